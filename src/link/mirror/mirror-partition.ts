/**
 * The fetcher's sink for one partition. It passes fetch responses to the data path (`data-path.ts`), and handles what
 * interrupts that path: a new source epoch, a fetch error, a truncated source or a failed append. It then retries,
 * repairs the log or fails the mirror.
 */

import { Backoff } from '../../core/async/backoff.ts'
import type { MaybePromise } from '../../core/async/maybe-promise.ts'
import type { Random } from '../../core/async/random.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import { type Uuid, ZERO_UUID } from '../../core/uuid.ts'
import {
  type EpochEnd,
  type FetchedBatches,
  type FetchPosition,
  type FetchSink,
  type SinkDecision,
  SourceError,
  type TransientFetchError,
} from '../ports/index.ts'
import type { IncidentKind } from '../state/records/mirror-history.ts'
import type { MirrorTopicError } from '../state/records/mirror-topic-state.ts'
import { assertKeepsCut, DataPath, type DataPathOptions } from './data-path.ts'
import { GapGuard, type GapGuardOptions } from './gaps/gap-guard.ts'
import { NoRoomForMarkers } from './gaps/gap-incidents.ts'
import { followLogStart, followsTo, keepsRecordsBelow, releaseLogStart } from './log-start.ts'
import { DeferredAppend, FatalAppend } from './partition/append-batches.ts'
import { divergenceOf, tailDivergence } from './partition/divergence-point.ts'
import {
  type RepairParts,
  skipDeleted,
  type TruncationParts,
  truncateReported,
  truncateToBrokers,
  truncateToSource,
} from './partition/repairs.ts'
import { blockedReason, type TransientErrors, type TransientTopicError } from './transient-errors.ts'

/** The callbacks from a partition to its topic. */
export interface PartitionOwner {
  /** The partition has stopped mirroring. Resolves when the failure is durable. */
  failed(partition: number, failure: { error: MirrorTopicError; reason: string }): Promise<void>
  /** Decides whether the partition keeps retrying. */
  onTransientError(error: TransientTopicError): Promise<'continue' | 'stop'>
  /** An append has failed for a reason that may pass, and will be repeated. */
  onDelayed(partition: number, error: string): void
  /** Counted and kept in the history. Resolves when that is durable; rejects if it cannot be. */
  incident(kind: IncidentKind, message: string): Promise<void>
}

/** Settings of the link that may change while the partition is mirrored. */
export interface MirrorSettings {
  readonly truncationPolicy: 'fail' | 'truncate'
  /** How long a failure of the topic at the source is retried. */
  readonly retryTimeoutMs: number
  /** The link forwards produce requests, so the mirror counts how records reach its source. */
  readonly forwardsProduce?: boolean
}

export interface MirrorPartitionOptions extends DataPathOptions, Pick<GapGuardOptions, 'audits'> {
  /** Zero below Kafka 2.8. */
  readonly sourceTopicId: Uuid
  readonly truncate: TruncationParts['truncate'] | undefined
  readonly owner: PartitionOwner
  readonly topicErrors: Pick<TransientErrors, 'onResponse' | 'diagnose'>
  readonly settings: () => MirrorSettings
  readonly random: Random
  /** Names the topic. */
  readonly logger: Logger
}

/** How long a source partition must appear empty before the mirror skips to its log start offset. */
const emptyMs = 5000

export class MirrorPartition implements FetchSink {
  readonly topicId: Uuid | undefined
  readonly #options: MirrorPartitionOptions
  readonly #backoff: Backoff
  readonly #gaps: GapGuard
  readonly #path: DataPath
  #stopped = false
  #ended = false
  readonly #lastReports = new Map<IncidentKind, string>()
  #emptySince: { readonly earliest: number; readonly ms: number } | undefined

  constructor(options: MirrorPartitionOptions) {
    this.#options = options
    this.topicId = options.sourceTopicId === ZERO_UUID ? undefined : options.sourceTopicId
    this.#backoff = new Backoff({ initialMs: 100, maxMs: 10_000, random: options.random })
    const report = (kind: IncidentKind, message: string) => {
      options.logger.warn(message, { partition: options.metrics.partition })
      return this.#reported(kind, message)
    }
    this.#gaps = new GapGuard({ ...options, compaction: () => options.rules.compaction(), report })
    this.#path = new DataPath(options, this.#gaps, this.#backoff, {
      delayed: error => this.#delayed(error),
      notAppended: error => this.#notAppended(error),
      refused: refusal => this.#failed(refusal),
      lostByBrokers: response => this.#returnToBrokers(response),
    })
  }

  /** True once the sink has stopped the fetcher permanently and the reason is durable. */
  get ended(): boolean {
    return this.#ended
  }

  /** The destination's log end is the only resume point. */
  position(): FetchPosition {
    const { logStartOffset, logEndOffset } = this.#options.log.state()
    const isEmpty = logStartOffset === logEndOffset
    return {
      offset: Math.max(logEndOffset, this.#path.fetchFrom),
      lastSourceEpoch: isEmpty ? undefined : this.#options.ledger.lastEpoch(logEndOffset),
    }
  }

  async onEpochEnd(response: EpochEnd & { readonly requestedEpoch: number }): Promise<SinkDecision> {
    if (this.#stopped) return 'stop'
    const knownEnd = this.#options.log.state().logEndOffset
    const foreign = await this.#foreignTail()
    if (foreign) return foreign
    const state = this.#options.log.state()
    if (state.logStartOffset === state.logEndOffset) return 'continue'
    const { ledger } = this.#options
    const divergence = divergenceOf(response, { ...state, ranges: ledger.ranges(state.logEndOffset) })
    if (!divergence) return 'continue'
    // Another owner has mirrored on, maybe after the source responded. Those records would look like a truncation.
    if (state.logEndOffset > knownEnd) return { retryAfterMs: this.#backOff() }
    // With outdated ranges, a new leader epoch of the source looks like a truncation.
    try {
      await ledger.confirm()
    } catch (error) {
      return this.#delayed(error)
    }
    const isCurrent = ledger.lastEpoch(state.logEndOffset) === response.requestedEpoch
    return isCurrent ? this.#truncated(divergence.reason) : { retryAfterMs: this.#backOff() }
  }

  async onEpochsUnavailable(): Promise<SinkDecision> {
    const { copies, metrics, clock } = this.#options
    if (this.#stopped) return 'stop'
    const foreign = await this.#foreignTail()
    if (foreign) return foreign
    let divergence: string | undefined
    try {
      divergence = await tailDivergence(copies)
    } catch (error) {
      if (!(error instanceof SourceError)) return this.#delayed(error)
      const message = `the last batch cannot be compared with the source: ${error.message}`
      if (error.failure === 'authorization') {
        if ((await this.onTransientError({ kind: 'authorization', message })) === 'stop') return 'stop'
      } else metrics.silent(message, clock.monotonicMs())
      return { retryAfterMs: this.#backOff() }
    }
    return divergence === undefined ? 'continue' : this.#truncated(divergence)
  }

  onBatches(response: FetchedBatches): MaybePromise<SinkDecision> {
    return this.#stopped ? 'stop' : this.#path.deliver(response)
  }

  releaseLogStart(): Promise<unknown> | undefined {
    return releaseLogStart(this.#options)
  }

  /** Only a response that passes every step resets the backoff, so the spell ends. */
  #backOff(): number {
    this.#path.endSpell()
    return this.#backoff.nextMs()
  }

  /** The Kafka brokers end below this node's tail, so nothing that it appends could be replicated. */
  async #returnToBrokers(response: FetchedBatches): Promise<SinkDecision> {
    const { log, truncate, metrics } = this.#options
    metrics.lag.seen(response)
    try {
      await followLogStart(this.#options, response.logStartOffset, response.highWatermark)
      const { lostRange, loss } = log.state()
      if (!lostRange) return 'continue'
      // The tail may be the last copy of records that the source has deleted.
      if (!truncate || response.logStartOffset > lostRange.to) throw new Error(loss)
      this.#path.forgetChecks()
      await truncateToBrokers({ ...this.#repairParts, truncate }, lostRange)
      this.#path.fetchFrom = 0
      return 'continue'
    } catch (error) {
      return this.#delayed(error)
    }
  }

  async onTransientError(error: TransientFetchError): Promise<SinkDecision> {
    const { metrics } = this.#options
    if (this.#stopped) return 'stop'
    this.#path.forgetChecks()
    switch (error.kind) {
      case 'offset-out-of-range':
        return this.#outOfRange(error)
      case 'corrupt':
        return this.#failed({ error: 'CORRUPT_BATCH', reason: error.message })
      case 'unreachable':
        metrics.silent(error.message, this.#options.clock.monotonicMs())
        return 'continue'
      case 'topic-missing':
      case 'partition-missing':
      case 'topic-id-changed':
      case 'authorization':
        metrics.transientError = blockedReason(error)
        return this.#onTopicError(error)
    }
  }

  onThrottled(atMs: number): void {
    this.#options.metrics.throttled(atMs)
  }

  async #onTopicError(error: TransientTopicError): Promise<SinkDecision> {
    const decision = await this.#options.owner.onTransientError(error)
    this.#ended ||= decision === 'stop'
    return decision
  }

  /**
   * Returns undefined if the log ends with mirrored batches, and a retry otherwise. Another broker may have led the
   * partition too briefly for the pipeline to stop, and the mirror must not continue after batches that it appended.
   */
  #foreignTail(): Promise<SinkDecision | undefined> | undefined {
    return this.#options.log.reclaim()?.then(
      () => undefined,
      error => this.#delayed(error),
    )
  }

  async #outOfRange(
    transientError: Extract<TransientFetchError, { kind: 'offset-out-of-range' }>,
  ): Promise<SinkDecision> {
    const foreign = await this.#foreignTail()
    if (foreign) return foreign
    const { log, metrics, logger } = this.#options
    const { earliest, latest, sentMs } = transientError
    const { logEndOffset } = log.state()
    if (transientError.fetchOffset !== this.position().offset) return 'continue'
    this.#path.fetchFrom = 0
    if (latest < logEndOffset)
      return this.#truncated(`the source ends at offset ${latest}, but the mirror has data up to ${logEndOffset}`)
    // The offset is in range again. The error came from a leader that had just been elected.
    if (earliest <= logEndOffset) return 'continue'
    metrics.lag.seen({ highWatermark: latest, sentMs, receivedMs: this.#options.clock.monotonicMs() })
    if (earliest === latest && !this.#isLastingEmpty(earliest)) return { retryAfterMs: 1000 }
    try {
      assertKeepsCut(this.#options, earliest)
      const skipped = await skipDeleted(this.#repairParts, {
        earliest,
        followLogStart: followsTo(this.#options, earliest) && !keepsRecordsBelow(this.#options, earliest),
        closeTransactions: next => this.#gaps.closeDeleted({ earliest, next }),
      })
      this.#path.fetchFrom = earliest
      metrics.sourceLogStart = earliest
      await followLogStart(this.#options, earliest, latest)
      if (!skipped) return 'continue'
      metrics.lostOffsets += skipped.lost
      logger.warn(skipped.message, { partition: metrics.partition })
      return 'continue'
    } catch (error) {
      return this.#notAppended(error)
    }
  }

  /** Transactions that cannot be aborted can only be truncated, and that is the operator's decision. */
  async #notAppended(error: unknown): Promise<SinkDecision> {
    this.#path.forgetChecks()
    if (error instanceof FatalAppend)
      return this.#failed({ error: error.isForeignWrite ? 'FOREIGN_WRITE' : 'UNKNOWN', reason: error.message })
    if (!(error instanceof NoRoomForMarkers)) return this.#delayed(error)
    const { message, firstOffset } = error
    const { logStartOffset, logEndOffset } = this.#options.log.state()
    if (firstOffset < logStartOffset || !this.#options.truncate)
      return this.#failedByTruncation(`${message}. Recreate the mirror, or fail over`)
    const offsets = `offsets ${firstOffset} to ${logEndOffset - 1}`
    const truncation = this.#truncation
    if (!truncation)
      return this.#failedByTruncation(
        `${message}. To truncate ${offsets} and continue, set mirror.unclean.truncation.policy=truncate and resume`,
      )
    try {
      const evidence = { reason: 'lost_marker', transactionStart: firstOffset, policy: truncation.policy } as const
      await truncateReported(truncation, firstOffset, evidence, `${message}. The mirror's ${offsets} were truncated`)
      this.#path.fetchFrom = 0
      return 'continue'
    } catch (failure) {
      return this.#delayed(failure)
    }
  }

  /**
   * True if the source partition has appeared empty for `emptyMs`. A new leader may not know its high watermark yet,
   * and so cannot return the batch in which its log starts. Skipping at once could lose that batch.
   */
  #isLastingEmpty(earliest: number): boolean {
    const nowMs = this.#options.clock.monotonicMs()
    if (this.#emptySince?.earliest !== earliest) this.#emptySince = { earliest, ms: nowMs }
    return nowMs - this.#emptySince.ms >= emptyMs
  }

  /** Handles a source that has lost mirrored records, or has different ones at their offsets. */
  async #truncated(divergence: string): Promise<SinkDecision> {
    const { logger, metrics } = this.#options
    this.#path.forgetChecks()
    const reason = `the source was truncated: ${divergence}`
    try {
      const topicError = await this.#topicError()
      if (topicError)
        return (await this.onTransientError(topicError)) === 'stop' ? 'stop' : { retryAfterMs: this.#backOff() }
      const truncation = this.#truncation
      if (!truncation) return this.#failedByTruncation(reason)
      const done = await truncateToSource(truncation, reason)
      // The source may have records below the old fetch offset again. If not, it returns OFFSET_OUT_OF_RANGE.
      this.#path.fetchFrom = 0
      if (done && 'refused' in done) return this.#failedByTruncation(done.refused)
      if (done) logger.warn(done.truncated, { partition: metrics.partition })
      return 'continue'
    } catch (error) {
      return this.#delayed(error)
    }
  }

  #failedByTruncation(reason: string): Promise<SinkDecision> {
    this.#report('truncation', reason)
    return this.#failed({ error: 'UNEXPECTED_TRUNCATION', reason })
  }

  /** Undefined unless the link's policy allows a truncation and the destination supports it. */
  get #truncation(): TruncationParts | undefined {
    const { truncate, settings } = this.#options
    const policy = settings().truncationPolicy
    if (!truncate || policy !== 'truncate') return undefined
    const assertSameTopic = async (): Promise<void> => {
      const topicError = await this.#topicError()
      if (topicError) throw new Error(blockedReason(topicError))
    }
    return { ...this.#repairParts, truncate, policy, assertSameTopic }
  }

  /** The requests that find a divergence name the topic, so a recreated one would look like a truncation. */
  #topicError(): Promise<TransientTopicError | undefined> {
    const { topicErrors, metrics, copies } = this.#options
    return topicErrors.diagnose(metrics.partition, copies.signal)
  }

  get #repairParts(): RepairParts {
    const { copies, ledger } = this.#options
    return { copies, ledger, report: (kind, message) => this.#reported(kind, message) }
  }

  /** Records an incident, unless it repeats the last one of its kind. Resolves when it is durable. */
  async #reported(kind: IncidentKind, message: string): Promise<void> {
    const { owner, metrics } = this.#options
    if (message !== this.#lastReports.get(kind))
      await owner.incident(kind, `partition ${metrics.partition}: ${message}`)
    this.#lastReports.set(kind, message)
  }

  /** Records an incident in the background. */
  #report(kind: IncidentKind, message: string): void {
    const { logger } = this.#options
    const failed = (error: unknown) => logger.warn('an incident could not be recorded', { error: messageOf(error) })
    this.#reported(kind, message).catch(failed)
  }

  async #failed(failure: { error: MirrorTopicError; reason: string }): Promise<SinkDecision> {
    this.#stopped = true
    this.#options.metrics.transientError = failure.reason
    if (failure.error === 'CORRUPT_BATCH') this.#report('corruption', failure.reason)
    await this.#options.owner.failed(this.#options.metrics.partition, failure)
    this.#ended = true
    return 'stop'
  }

  /** Backs off after an error that may pass, such as one of the disk, the state log or the leadership. */
  #delayed(error: unknown): SinkDecision {
    const { metrics, owner } = this.#options
    const limitMs = error instanceof DeferredAppend ? error.retryWithinMs : Number.POSITIVE_INFINITY
    const retryAfterMs = Math.min(this.#backOff(), limitMs)
    metrics.transientError = `waiting to append: ${messageOf(error)}`
    owner.onDelayed(metrics.partition, messageOf(error))
    return { retryAfterMs }
  }
}
