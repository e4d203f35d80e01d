/** What an operation reports beside its result. Programs decide by the code, and people read the message. */
import type { WarningCode } from './warning-codes.ts'

export interface Warning {
  readonly code: WarningCode
  /** Names the cause and, if there is one, the remedy. */
  readonly message: string
}

/** One warning for each message. `undefined` and `false` stand for a condition that does not hold. */
export const coded = (code: WarningCode, ...messages: readonly (string | undefined | false)[]): Warning[] =>
  messages.flatMap(message => (typeof message === 'string' ? [{ code, message }] : []))

export const textsOf = (warnings: readonly Warning[] = []): string[] => warnings.map(({ message }) => message)

export const distinct = (warnings: readonly Warning[]): Warning[] => [
  ...new Map(warnings.map(warning => [warning.message, warning])).values(),
]

/** Appends to the warnings of a result. */
export const warned = <T extends { readonly warnings?: readonly Warning[] }>(result: T, more: readonly Warning[]): T =>
  more.length === 0 ? result : { ...result, warnings: [...(result.warnings ?? []), ...more] }
