/** The state of each subject of a link, and what blocks a promote, as of one round of schema sync. Pure. */
import { messageOf } from '../../../core/errors.ts'
import { subjectStates } from '../../../core/vocabulary/link-states.ts'
import type { SchemaSyncView, SubjectView } from '../../api/schema-api.ts'
import type { TaskError } from '../../api/statuses.ts'
import { topicOfSubject } from '../../config/schema-settings.ts'
import { type SchemaFailure, SchemaSyncError, type SubjectResult } from '../../ports/index.ts'
import type { SchemasRecord } from '../../state/records/schemas-record.ts'
import type { SubjectRules } from './subject-rules.ts'

export interface SchemaFacts {
  readonly rules: SubjectRules
  readonly stored: SchemasRecord
  /** Undefined if no round has ended on this link coordinator. */
  readonly round:
    | { readonly results: readonly SubjectResult[] }
    | { readonly problem: string; readonly error?: TaskError }
    | undefined
  readonly releaseErrors: ReadonlyMap<string, string>
}

const codes: Partial<Record<SchemaFailure, string>> = {
  authentication: 'AUTHENTICATION_ERROR',
  authorization: 'AUTHORIZATION_ERROR',
  configuration: 'MISCONFIGURATION_ERROR',
  'ids-ignored': 'MISCONFIGURATION_ERROR',
}

const NOT_FOUND = "the last round did not find it among the source's selected subjects"

export const schemaTaskError = (error: unknown): TaskError => ({
  code: (error instanceof SchemaSyncError ? codes[error.failure] : undefined) ?? 'INTERNAL_ERROR',
  message: messageOf(error),
})

export class SchemaStatus {
  /** In the order of their names. */
  readonly subjects: readonly SubjectView[]
  readonly locked: readonly string[]
  readonly errors: readonly TaskError[]
  readonly #facts: SchemaFacts
  /** Why nothing is known of the subjects. */
  readonly #problem: string | undefined
  readonly #error: TaskError | undefined
  /** The first failed subject by source topic. The key `undefined` holds one that any topic may use. */
  readonly #blockers = new Map<string | undefined, TaskError>()
  readonly #counts: SchemaSyncView['counts']

  constructor(facts: SchemaFacts) {
    const { rules, stored, round = { problem: 'no round of schema sync has ended yet' } } = facts
    this.#facts = facts
    this.#problem = 'problem' in round ? round.problem : undefined
    this.#error = 'problem' in round ? round.error : undefined
    this.locked = stored.locked
    const results = new Map('results' in round ? round.results.map(result => [result.subject, result]) : [])
    const locked = new Set(stored.locked)
    const names = [...new Set([...locked, ...stored.released, ...results.keys()])].sort()
    this.subjects = names.map(name => this.#view(name, locked.has(name), results.get(name)))
    const errors = this.#error ? [this.#error] : []
    for (const { subject, state, reason } of this.subjects) {
      if (state !== 'FAILED' && !(state === 'PENDING_RELEASE' && facts.releaseErrors.has(subject))) continue
      const result = results.get(subject)
      const error = { code: schemaTaskError(result?.error).code, message: `subject ${subject}: ${reason}` }
      errors.push(error)
      // A subject that is only referenced blocks through its referrers, which fail if they lack a version of it.
      const topic = topicOfSubject(subject)
      if (state === 'FAILED' && rules.isSelected(subject) && !this.#blockers.has(topic))
        this.#blockers.set(topic, error)
    }
    this.errors = errors
    const byState = Map.groupBy(this.subjects, ({ state }) => state)
    this.#counts = subjectStates.map(state => ({ state, count: byState.get(state)?.length ?? 0 }))
  }

  /** Why a schema that the topic's records may need is missing at the destination, or may be. */
  blockerOf(sourceTopic: string): TaskError | undefined {
    if (this.#problem === undefined) return this.#blockers.get(sourceTopic) ?? this.#blockers.get(undefined)
    return { code: this.#error?.code ?? 'INTERNAL_ERROR', message: `the schemas are not confirmed: ${this.#problem}` }
  }

  view(nowMs: number): SchemaSyncView {
    const { rules, stored } = this.#facts
    const { lastSyncMs = null } = stored
    return {
      lastSyncMs,
      ageMs: lastSyncMs === null || rules.isFinished ? null : Math.max(0, Math.round(nowMs - lastSyncMs)),
      reason: (rules.isFinished ? this.#error?.message : this.#problem) ?? null,
      counts: this.#counts,
    }
  }

  #view(subject: string, isLocked: boolean, result: SubjectResult | undefined): SubjectView {
    const { rules, releaseErrors } = this.#facts
    const names = {
      subject,
      destinationSubject: result?.destinationSubject ?? null,
      mirrorTopic: rules.mirrorOf(subject)?.mirrorTopic ?? null,
    }
    const without = (state: SubjectView['state'], reason: string | null) => ({
      ...names,
      state,
      versions: null,
      syncedVersions: null,
      reason,
    })
    if (!isLocked && (!result || rules.isReleased(subject))) return without('RELEASED', null)
    if (rules.isReleased(subject) || (!result && !rules.isSelected(subject) && releaseErrors.has(subject)))
      return without('PENDING_RELEASE', releaseErrors.get(subject) ?? this.#error?.message ?? null)
    if (!result) return without('UNKNOWN', this.#problem ? null : NOT_FOUND)
    const { versions = null, syncedVersions, error } = result
    return { ...names, state: error ? 'FAILED' : 'SYNCED', versions, syncedVersions, reason: error?.message ?? null }
  }
}
