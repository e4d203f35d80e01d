/** Subjects and their contexts. `:.CONTEXT:NAME` is a subject outside the default context, which is '' here. */
import type { SchemaSyncSettings } from '../../link/ports/index.ts'

const QUALIFIED = /^:\.([^:]*):(.*)$/s

export const contextOf = (subject: string): string => QUALIFIED.exec(subject)?.[1] ?? ''

export const nameOf = (subject: string): string => QUALIFIED.exec(subject)?.[2] ?? subject

export const qualified = (context: string, name: string): string => (context === '' ? name : `:.${context}:${name}`)

/** A reference without a context lies in the context of the subject that holds it. */
export const referencedSubject = (holder: string, reference: string): string =>
  qualified(contextOf(reference) || contextOf(holder), nameOf(reference))

/** The inverse of `referencedSubject`. */
export const referenceTo = (holder: string, subject: string): string =>
  contextOf(subject) === contextOf(holder) ? nameOf(subject) : subject

export function destinationSubjectOf({ context, rename }: SchemaSyncSettings, subject: string): string {
  const name = nameOf(subject)
  return qualified([context, contextOf(subject)].filter(Boolean).join('.'), rename?.(name) ?? name)
}

/** The start of the subjects that the sync creates for itself, and never copies. */
export const OWN_PREFIX = '_lockstep-'

export const isOwnSubject = (subject: string): boolean => nameOf(subject).startsWith(OWN_PREFIX)
