/**
 * Tracks the errors of a whole source topic that are retried until a deadline. Their start times are durable, so that a
 * restart does not reset the deadline.
 */
import type { Clock } from '../../core/async/clock.ts'
import { WakeLoop } from '../../core/async/wake-loop.ts'
import { messageOf } from '../../core/errors.ts'
import { LimitedWarning } from '../../core/limited-warning.ts'
import type { Logger } from '../../core/logger.ts'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import type { SourceCluster, TransientFetchError } from '../ports/index.ts'
import type { MirrorChanges, MirrorId } from '../state/mirror-changes.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { MirrorTopicError } from '../state/records/mirror-topic-state.ts'
import { isSameTopicId } from './partition/topic-identity.ts'

/** A failure of the whole topic at the source, which is retried for a time. */
export type TransientTopicError = Extract<
  TransientFetchError,
  { kind: 'topic-missing' | 'partition-missing' | 'topic-id-changed' | 'authorization' }
>

const errors = {
  'topic-missing': 'SOURCE_TOPIC_MAY_BE_DELETED',
  'partition-missing': 'SOURCE_PARTITIONS_DECREASED',
  'topic-id-changed': 'SOURCE_TOPIC_ID_CHANGED',
  authorization: 'AUTHORIZATION_ERROR',
} as const satisfies Record<TransientTopicError['kind'], MirrorTopicError>

const KEEP_DATA =
  "fail over to keep the mirror's data, which may be the only copy. Only if you do not need it, delete the mirror"

/** A broker with outdated metadata can cause any of these errors for a moment. */
const remedies: Readonly<Record<TransientTopicError['kind'], string>> = {
  'topic-missing': `If the topic was deleted, ${KEEP_DATA}`,
  'partition-missing': `If the topic was recreated, ${KEEP_DATA} and create it again`,
  'topic-id-changed': `If this persists, ${KEEP_DATA} and create it again`,
  authorization: "Grant the link's principal READ on the source topic, or remove a DENY ACL that overrides the grant",
}

const causeOf = (error: TransientTopicError): string =>
  error.kind === 'topic-id-changed'
    ? `the source topic has id ${error.found} instead of ${error.expected}: it was deleted and recreated`
    : error.message

/** The reason of a partition while its error is retried. */
export const blockedReason = (error: TransientTopicError): string =>
  `${causeOf(error).replace(/\.$/, '')}. ${remedies[error.kind]}`

export type FetchWarnings = Readonly<Record<TransientTopicError['kind'], LimitedWarning>>

/** The mirrors of a link share these, because one revoked ACL blocks them all. Their health names every topic. */
export function fetchWarningsOf(parts: Pick<TransientErrorsOptions, 'logger' | 'clock'>): FetchWarnings {
  const message = 'a mirror cannot fetch, and will fail after cluster.link.retry.timeout.ms'
  const warning = (): LimitedWarning => new LimitedWarning(message, { lines: 1, windowMs: 60_000 }, parts)
  return {
    'topic-missing': warning(),
    'partition-missing': warning(),
    'topic-id-changed': warning(),
    authorization: warning(),
  }
}

export interface TransientErrorsOptions {
  readonly fetchWarnings: FetchWarnings
  readonly record: MirrorRecord
  readonly source: SourceCluster
  readonly changes: MirrorChanges
  /** How many partitions the mirror has now. */
  readonly partitions: () => number
  /** `cluster.link.retry.timeout.ms` */
  readonly retryTimeoutMs: () => number
  readonly clock: Clock
  readonly logger: Logger
}

/** The wall time is stored. The monotonic time decides, so that a clock adjustment cannot fail a mirror. */
interface Since {
  readonly wallMs: number
  readonly monotonicMs: number
}

export class TransientErrors {
  readonly #id: MirrorId
  readonly #options: TransientErrorsOptions
  /** When each kind of error began. */
  readonly #since: Map<string, Since>
  /** What is recorded differs from `#since`. */
  #dirty = false
  /** False only if `#since` is empty. Every response asks. */
  #mayHaveErrors = true
  readonly #storing = new WakeLoop(() => this.#write())

  constructor(id: MirrorId, options: TransientErrorsOptions) {
    this.#id = id
    this.#options = options
    const { clock, record } = options
    this.#since = new Map(
      record.transientErrors.map(({ kind, sinceMs }) => {
        const lastedMs = Math.max(0, clock.nowMs() - sinceMs)
        return [kind, { wallMs: sinceMs, monotonicMs: clock.monotonicMs() - lastedMs }]
      }),
    )
  }

  /**
   * Notes an error of a partition. Resolves to the topic's failure after the deadline, and to undefined for a retry.
   */
  async seen(
    error: TransientTopicError,
    signal: AbortSignal,
  ): Promise<{ error: MirrorTopicError; reason: string } | undefined> {
    const { clock } = this.#options
    const known = this.#since.get(error.kind)
    const since = known ?? { wallMs: clock.nowMs(), monotonicMs: clock.monotonicMs() }
    if (known === undefined) {
      this.#since.set(error.kind, since)
      this.#mayHaveErrors = true
      this.#options.fetchWarnings[error.kind].log({ topic: this.#id.mirrorTopic, error: errors[error.kind] })
      await this.#store()
    }
    const lastedMs = clock.monotonicMs() - since.monotonicMs
    if (lastedMs < this.#options.retryTimeoutMs()) return undefined
    if (!(await this.#isConfirmed(error.kind, signal))) return undefined
    return { error: errors[error.kind], reason: `${causeOf(error)} (retried for ${Math.round(lastedMs / 1000)} s)` }
  }

  /**
   * The error that a fetch would report, for a read that has failed with `cause` or has found other records. Undefined if
   * the topic is not the reason.
   */
  async diagnose(partition: number, signal?: AbortSignal, cause?: unknown): Promise<TransientTopicError | undefined> {
    const failure = cause instanceof SourceError ? cause.failure : undefined
    if (failure === 'authorization') return { kind: 'authorization', message: messageOf(cause) }
    if (cause !== undefined && failure !== 'unknown-topic') return undefined
    const { sourceTopic, sourceTopicId: expected } = this.#options.record
    const [topic] = await this.#options.source.describeTopics([sourceTopic], signal)
    if (!topic) return { kind: 'topic-missing', message: `the source has no topic ${sourceTopic}` }
    if (!isSameTopicId(topic.topicId, expected)) return { kind: 'topic-id-changed', expected, found: topic.topicId }
    if (partition < topic.partitions.length) return undefined
    return { kind: 'partition-missing', message: `topic ${sourceTopic} has no partition ${partition}` }
  }

  /** A successful fetch of this partition clears the errors. */
  onResponse(partition: number): void {
    if (!this.#mayHaveErrors && !this.#dirty) return
    for (const kind of [...this.#since.keys()]) {
      // The highest partitions go missing first, so only a response for the last one clears this error.
      if (kind === 'partition-missing' && partition !== this.#options.partitions() - 1) continue
      this.#since.delete(kind)
      this.#dirty = true
    }
    this.#mayHaveErrors = this.#since.size > 0
    if (this.#dirty) void this.#store()
  }

  /** Clears the errors after a resume has removed them from the record. */
  forget(): void {
    this.#since.clear()
  }

  /** A missing topic or partition fails the mirror only if a separate metadata request confirms it. */
  async #isConfirmed(kind: TransientTopicError['kind'], signal: AbortSignal): Promise<boolean> {
    if (kind !== 'topic-missing' && kind !== 'partition-missing') return true
    try {
      const [found] = await this.#options.source.describeTopics([this.#options.record.sourceTopic], signal)
      return kind === 'topic-missing'
        ? found === undefined
        : (found?.partitions.length ?? 0) < this.#options.partitions()
    } catch {
      return false
    }
  }

  /** Stores the current errors. A failed write is repeated after the next change or response. */
  async #store(): Promise<void> {
    this.#dirty = true
    await this.#storing.wake()
  }

  async #write(): Promise<void> {
    while (this.#dirty) {
      this.#dirty = false
      try {
        await this.#options.changes.note(this.#id, record => {
          const transientErrors = [...this.#since].map(([kind, { wallMs }]) => ({ kind, sinceMs: wallMs }))
          return transientErrors.length === 0 && record.transientErrors.length === 0
            ? record
            : { ...record, transientErrors }
        })
      } catch (error) {
        this.#dirty = true
        this.#options.logger.warn('could not record a transient mirror error', { error: messageOf(error) })
        return
      }
    }
  }
}
