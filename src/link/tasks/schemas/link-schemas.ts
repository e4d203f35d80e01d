/** SchemaSync: releases the subjects that are due, then copies the others. It runs on the link coordinator. */

import { SerialQueue } from '../../../core/async/serial-queue.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { schemaSyncSettings } from '../../config/schema-settings.ts'
import { type SchemaSync, SchemaSyncError, type SubjectResult } from '../../ports/index.ts'
import type { PrimarySides } from '../../remote/status/primary-sides.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { noSchemas, type SchemasRecord } from '../../state/records/schemas-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import { topicError } from '../sync-task.ts'
import { type SchemaFacts, SchemaStatus, schemaTaskError } from './schema-status.ts'
import { SubjectRules } from './subject-rules.ts'

type Parts = Pick<EngineParts, 'desired' | 'linkChanges' | 'openSchemaSync' | 'coordinates' | 'clock' | 'logger'> & {
  readonly sides: () => PrimarySides
}

/** Each record of the time rewrites the link's record. */
const RECORD_TIME_EVERY_MS = 60_000

export interface Unreleased {
  readonly subjects: readonly string[]
  readonly reason: string
}

/** Survives reconnects to the source cluster. */
export class LinkSchemas {
  /** The result of the last `releaseAll`. The reconciler may complete a deletion before its request does. */
  unreleased: Unreleased | undefined
  readonly #parts: Parts
  readonly #linkId: Uuid
  readonly #configs: () => LinkConfigs
  readonly #queue = new SerialQueue()
  readonly #closed = new AbortController()
  #opened: { readonly text: string; readonly sync: SchemaSync } | undefined
  #interrupt = new AbortController()
  #key: string | undefined
  #isDeleting = false
  #round: SchemaFacts['round']
  #releaseErrors = new Map<string, string>()
  #lastSyncMs: number | undefined
  #status: SchemaStatus | undefined

  constructor(parts: Parts, linkId: Uuid, configs: () => LinkConfigs) {
    this.#parts = parts
    this.#linkId = linkId
    this.#configs = configs
  }

  get isEnabled(): boolean {
    return this.#configs().must('schema.sync.enable')
  }

  /** True also while a disabled sync has subjects to release. */
  get isActive(): boolean {
    return this.isEnabled || this.#stored.locked.length > 0
  }

  get status(): SchemaStatus {
    this.#status ??= new SchemaStatus({
      rules: this.#rules(),
      stored: { ...this.#stored, lastSyncMs: this.#lastSyncMs ?? this.#stored.lastSyncMs },
      round: this.#isPaused ? { problem: 'the link is paused' } : this.#round,
      releaseErrors: this.#releaseErrors,
    })
    return this.#status
  }

  /**
   * Called after every change of the link's records. Returns true if a round is due. The round in flight then starts
   * again, so that it locks no subject of a stopped mirror, and no release waits for a source that does not respond.
   */
  changed(): boolean {
    this.#status = undefined
    const key =
      this.#parts.coordinates() && this.isActive ? `${this.#isPaused}${this.#text}${this.#rules().key}` : undefined
    if (this.#isPaused) this.#round = undefined
    if (key === this.#key) return false
    this.#key = key
    this.#interrupt.abort()
    return true
  }

  /** Also interrupts the round in flight. */
  forgetTerm(): void {
    this.#forget()
    this.#status = undefined
    this.#key = undefined
    this.#interrupt.abort()
  }

  /** The periodic round. Returns all errors. */
  async sync(signal: AbortSignal): Promise<readonly TaskError[]> {
    return (await this.#run([], signal)).errors
  }

  /** The last round before a promote. Returns the errors that block these mirrors. */
  async finalSync(mirrors: readonly MirrorRecord[], signal: AbortSignal): Promise<readonly TaskError[]> {
    if (!this.isEnabled) return []
    const status = await this.#run(mirrors, signal)
    return mirrors.flatMap(({ mirrorTopic, sourceTopic }) => {
      const blocker = status.blockerOf(sourceTopic)
      return blocker ? topicError(blocker.code, mirrorTopic, blocker.message) : []
    })
  }

  /** Releases every subject for the link's deletion. Returns those that stay locked, and why. */
  async releaseAll(): Promise<Unreleased | undefined> {
    if (!this.isActive) return undefined
    this.#isDeleting = true
    this.changed()
    const { errors, locked } = await this.#run([], this.#closed.signal)
    const reason = errors[0]?.message ?? 'the link coordinator changed'
    this.unreleased = locked.length === 0 ? undefined : { subjects: locked, reason }
    return this.unreleased
  }

  /** The deletion was refused after `releaseAll`. */
  keep(): void {
    this.#isDeleting = false
    this.changed()
  }

  async close(): Promise<void> {
    this.#closed.abort()
    await this.#queue.run(() => this.#forget())
  }

  get #stored(): SchemasRecord {
    return this.#parts.desired.link(this.#linkId)?.schemas ?? noSchemas
  }

  get #isPaused(): boolean {
    return this.#configs().must('cluster.link.paused')
  }

  get #text(): string {
    return JSON.stringify(schemaSyncSettings(this.#configs()))
  }

  #rules(): SubjectRules {
    const { desired, sides } = this.#parts
    const link = desired.link(this.#linkId)
    const isEnding = this.#isDeleting || !link || link.deletingSinceMs !== undefined
    return new SubjectRules(this.#configs(), desired.mirrorsOf(this.#linkId), { isEnding, sides })
  }

  /** Another coordinator may change the destination, so nothing that this one has seen stays true. */
  #forget(): void {
    this.#opened?.sync.close()
    this.#opened = undefined
    this.#round = undefined
    this.#lastSyncMs = undefined
  }

  #open(): SchemaSync {
    if (this.#opened?.text === this.#text) return this.#opened.sync
    const { openSchemaSync } = this.#parts
    if (!openSchemaSync) throw new SchemaSyncError('configuration', 'this node cannot connect to schema registries')
    // The last results may be those of another registry or context.
    this.#round = undefined
    this.#status = undefined
    this.#opened?.sync.close()
    this.#opened = { text: this.#text, sync: openSchemaSync(schemaSyncSettings(this.#configs())) }
    return this.#opened.sync
  }

  /** Never rejects. Resolves to the status after a round that began after this call. */
  #run(urgent: readonly MirrorRecord[], signal: AbortSignal): Promise<SchemaStatus> {
    return this.#queue.run(async () => {
      let round: SchemaFacts['round']
      do {
        this.#interrupt = new AbortController()
        const interrupted = AbortSignal.any([signal, this.#interrupt.signal])
        round = await this.#releaseAndCopy(urgent, interrupted).catch(error => ({
          problem: messageOf(error),
          error: schemaTaskError(error),
        }))
      } while (this.#interrupt.signal.aborted && !signal.aborted)
      this.#round = signal.aborted ? undefined : round
      this.#status = undefined
      return this.status
    })
  }

  async #releaseAndCopy(urgent: readonly MirrorRecord[], signal: AbortSignal): Promise<SchemaFacts['round']> {
    if (!this.#parts.coordinates() || signal.aborted) return undefined
    const rules = this.#rules()
    const due = this.#stored.locked.filter(subject => rules.isReleased(subject))
    await this.#release(due, { rules, signal })
    if (rules.isFinished || this.#isPaused) return undefined
    const startMs = this.#parts.clock.nowMs()
    const urgentTopics = new Set(urgent.map(({ sourceTopic }) => sourceTopic))
    const results = await this.#open().sync(
      {
        isSelected: subject => rules.isSelected(subject),
        isReleased: subject => rules.isReleased(subject),
        isUrgent: subject => urgentTopics.has(rules.mirrorOf(subject)?.sourceTopic ?? ''),
        beforeLock: subjects => this.#recordLocks(subjects),
      },
      signal,
    )
    if (results.every(({ error }) => !error)) await this.#recordTime(startMs)
    // A subject may be missing from the results only because its referrer could not be read.
    if (results.every(({ versions }) => versions !== undefined))
      await this.#release(this.#deselected(results, rules), { rules, signal })
    return { results }
  }

  #deselected(results: readonly SubjectResult[], rules: SubjectRules): string[] {
    const synced = new Set(results.map(({ subject }) => subject))
    return this.#stored.locked.filter(name => !synced.has(name) && !rules.isSelected(name) && !rules.isReleased(name))
  }

  async #release(subjects: readonly string[], round: { rules: SubjectRules; signal: AbortSignal }): Promise<void> {
    if (subjects.length === 0) return
    for (const subject of subjects) this.#releaseErrors.delete(subject)
    const errors = await this.#open().release(subjects, round.signal)
    for (const [subject, { message }] of errors) this.#releaseErrors.set(subject, message)
    const done = new Set(subjects.filter(subject => !errors.has(subject)))
    if (done.size === 0) return
    await this.#record(({ locked, released }) => ({
      locked: locked.filter(subject => !done.has(subject)),
      released: [...released, ...locked.filter(subject => done.has(subject) && round.rules.isReleased(subject))].sort(),
    }))
    this.#parts.logger.info('released subjects in the schema registry', { count: done.size })
  }

  async #recordLocks(subjects: readonly string[]): Promise<void> {
    const known = new Set(this.#stored.locked)
    const added = new Set(subjects.filter(subject => !known.has(subject)))
    if (added.size === 0) return
    await this.#record(({ locked, released }) => ({
      locked: [...new Set([...locked, ...added])].sort(),
      released: released.filter(subject => !added.has(subject)),
    }))
  }

  async #recordTime(lastSyncMs: number): Promise<void> {
    this.#lastSyncMs = lastSyncMs
    const recordedMs = this.#stored.lastSyncMs ?? Number.NEGATIVE_INFINITY
    if (Math.abs(lastSyncMs - recordedMs) >= RECORD_TIME_EVERY_MS) await this.#record(() => ({ lastSyncMs }))
  }

  async #record(change: (stored: SchemasRecord) => Partial<SchemasRecord>): Promise<void> {
    const link = await this.#parts.linkChanges.update(this.#linkId, current => {
      const stored = current.schemas ?? noSchemas
      return { ...current, schemas: { ...stored, ...change(stored) } }
    })
    if (!link) throw new Error('the link was deleted')
  }
}
