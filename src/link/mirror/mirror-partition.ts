/** The third stage of the pipeline: appends one partition's fetch responses to its mirror log. */

import { Backoff } from '../../core/async/backoff.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { MaybePromise } from '../../core/async/maybe-promise.ts'
import type { Random } from '../../core/async/random.ts'
import type { Suspensions } from '../../core/async/suspensions.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import { type Uuid, ZERO_UUID } from '../../core/uuid.ts'
import { bytesBetween } from '../../kafka/protocol/batches/batch-layout.ts'
import { committedBatches } from '../../kafka/protocol/batches/committed-batches.ts'
import {
  type AppendResult,
  type EpochEnd,
  type FetchedBatches,
  type FetchPosition,
  type FetchSink,
  type IsolationLevel,
  type MirrorLog,
  type MirrorLogState,
  type SinkDecision,
  SourceError,
  type TransientFetchError,
} from '../ports/index.ts'
import type { IncidentKind } from '../state/records/mirror-history.ts'
import type { MirrorTopicError } from '../state/records/mirror-topic-state.ts'
import { type Admission, GapGuard, type GapGuardOptions } from './gaps/gap-guard.ts'
import { NoRoomForMarkers } from './gaps/gap-incidents.ts'
import { assertAppended, DeferredAppend, FatalAppend } from './partition/append-batches.ts'
import { divergenceOf, tailDivergence } from './partition/divergence-point.ts'
import type { EpochLedger } from './partition/epoch-ledger.ts'
import type { LogStartTrail } from './partition/log-start-trail.ts'
import type { PartitionMetrics } from './partition/partition-metrics.ts'
import type { ProgressGate } from './partition/progress-gate.ts'
import {
  type RepairParts,
  skipDeleted,
  type TruncationParts,
  truncateReported,
  truncateToBrokers,
  truncateToSource,
} from './partition/repairs.ts'
import type { TransactionalIds } from './partition/transactional-ids.ts'
import { type VerifyContext, verifyBatches } from './partition/verify-batches.ts'
import { isQuiet, SteadySpell } from './steady-spell.ts'
import type { TopicRules } from './topic-rules.ts'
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

export interface MirrorPartitionOptions extends Pick<GapGuardOptions, 'copies' | 'audits'> {
  /** Zero below Kafka 2.8. */
  readonly sourceTopicId: Uuid
  readonly log: MirrorLog
  readonly isolation: IsolationLevel
  readonly truncate: TruncationParts['truncate'] | undefined
  readonly ledger: EpochLedger
  readonly metrics: PartitionMetrics
  readonly transactionalIds: TransactionalIds
  readonly trail: LogStartTrail
  readonly rules: TopicRules
  /** Applies while the topic is a progress topic. */
  readonly gate: ProgressGate
  readonly owner: PartitionOwner
  readonly topicErrors: Pick<TransientErrors, 'onResponse' | 'diagnose'>
  readonly suspensions: Suspensions
  /** True if the mirror deletes what the source has deleted. */
  readonly followsLogStart: () => boolean
  /** The source never had the records below this offset. See `MirrorRecord.historyEnds`. */
  readonly historyEnd: () => number
  readonly settings: () => MirrorSettings
  readonly clock: Clock
  readonly random: Random
  /** Names the topic. */
  readonly logger: Logger
}

/** A verified response on its way into the log. */
interface Arrival extends Admission {
  /** The response, without the batches that the progress gate holds back. */
  readonly batches: FetchedBatches
  readonly context: VerifyContext
  /** True if it continues a steady spell, so that the gap guard has nothing to do. */
  readonly isRoutine: boolean
}

type Step<T> = (this: MirrorPartition, arrival: Arrival, result: T) => MaybePromise<SinkDecision>

/** How long a source partition must appear empty before the mirror skips to its log start offset. */
const emptyMs = 5000

export class MirrorPartition implements FetchSink {
  readonly topicId: Uuid | undefined
  readonly #options: MirrorPartitionOptions
  readonly #backoff: Backoff
  readonly #gaps: GapGuard
  readonly #endsAnywhere: boolean
  #spell: SteadySpell | undefined
  #stopped = false
  #ended = false
  readonly #lastReports = new Map<IncidentKind, string>()
  /**
   * The source's log start offset, if it lies inside the next batch. A fetch at the mirror's log end would then be out
   * of range.
   */
  #fetchFrom = 0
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
    this.#endsAnywhere = options.copies.comparison === 'record'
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
      offset: Math.max(logEndOffset, this.#fetchFrom),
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

  /** Each step calls the next. A response needs a promise only from the first step on that has to wait. */
  onBatches(response: FetchedBatches): MaybePromise<SinkDecision> {
    if (this.#stopped) return 'stop'
    const reclaiming = this.#options.log.reclaim()
    return reclaiming?.then(this.#verify.bind(this, response), this.#delayed.bind(this)) ?? this.#verify(response)
  }

  #verify(response: FetchedBatches): MaybePromise<SinkDecision> {
    const { log, ledger, metrics, rules, gate, suspensions, clock } = this.#options
    const before = log.state()
    if (before.lostRange) return this.#returnToBrokers(response)
    // The log has changed since this fetch was sent, so the response is dropped and fetched again.
    if (response.fetchOffset !== Math.max(before.logEndOffset, this.#fetchFrom)) return 'continue'
    if (response.unchangedAtMs !== undefined) metrics.unchanged(response.unchangedAtMs)
    const isSteady = this.#isSteady(response, before)
    if (isSteady && isQuiet(response, before) && !rules.cutRange(metrics.partition))
      return this.#confirm(response, before)
    const admitted = rules.isProgressTopic ? gate.admitted(response) : response.records
    if (!admitted) {
      const { retryAfterMs, reason } = gate.wait(response.records, clock.monotonicMs())
      this.#responded(response, before)
      metrics.transientError = reason
      return { retryAfterMs }
    }
    const batches = admitted === response.records ? response : { ...response, records: admitted }
    const context = {
      wantedOffset: before.logEndOffset,
      logIsEmpty: before.isEmpty && before.logStartOffset === before.logEndOffset,
      endsAnywhere: this.#endsAnywhere,
      lastSourceEpoch: ledger.lastEpoch(before.logEndOffset),
    }
    const verified = verifyBatches(batches.records, context)
    const logEndOffset = context.logIsEmpty ? undefined : before.logEndOffset
    const { transactionalIds } = this.#options
    const timeMs = suspensions.wallTimeOf(response.receivedMs)
    metrics.writers.note(batches.records, verified, { logEndOffset, timeMs, transactionalIds })
    const records = bytesBetween(batches.records, 0, verified.bytes)
    const isRoutine = isSteady && !verified.hasGaps && verified.nextOffset >= response.highWatermark
    const arrival = { batches, context, before, verified, records, isRepaired: false, isRoutine }
    return this.#run(arrival, this.#admit)
  }

  /** Ends the spell unless the response continues it. */
  #isSteady(response: FetchedBatches, log: MirrorLogState): boolean {
    const { rules } = this.#options
    if (this.#spell?.continuesWith(response, log, rules.recentCompaction(response.receivedMs)))
      return !this.#spell.isDue(response)
    this.#spell = undefined
    return false
  }

  /** The only steps that have work if a steady spell brings nothing new. */
  #confirm(response: FetchedBatches, state: MirrorLogState): MaybePromise<SinkDecision> {
    const following = this.#options.log.onFollowing()
    if (following) {
      this.#spell = undefined
      return following.then(this.#verify.bind(this, response), this.#notAppended.bind(this))
    }
    this.#responded(response, state)
    return 'continue'
  }

  /** Runs a step and those that it calls, and turns their errors into a decision. */
  #run<T>(arrival: Arrival, step: Step<T>, result?: T): MaybePromise<SinkDecision> {
    try {
      return step.call(this, arrival, result as T)
    } catch (error) {
      return this.#interrupted(arrival, error)
    }
  }

  #after<T>(work: Promise<T>, arrival: Arrival, step: Step<T>): Promise<SinkDecision> {
    return work.then((this.#run<T>).bind(this, arrival, step), this.#interrupted.bind(this, arrival))
  }

  /** Under read_committed, the gap guard and the log see a source without transactions. */
  #admit(arrival: Arrival): MaybePromise<SinkDecision> {
    let { batches } = arrival
    if (this.#options.isolation === 'read_committed') {
      arrival.records = committedBatches(arrival.records, batches.abortedBatches, arrival.before.logEndOffset)
      // Compaction stops at the last stable offset, so a mirror that has reached it can miss nothing.
      if (batches.lastStableOffset !== batches.highWatermark)
        batches = { ...batches, highWatermark: batches.lastStableOffset }
    }
    const admitting = arrival.isRoutine ? undefined : this.#gaps.admit(batches, arrival)
    if (!admitting) return this.#follow(arrival)
    // An audit can take minutes, and the lag must show meanwhile.
    this.#options.metrics.lag.seen(arrival.batches)
    return this.#after(admitting, arrival, this.#follow)
  }

  #follow(arrival: Arrival): MaybePromise<SinkDecision> {
    const { log, metrics } = this.#options
    // An append can fill an offset gap for minutes, and the lag must show meanwhile.
    metrics.lag.seen(arrival.batches)
    const following = log.onFollowing()
    return following ? this.#after(following, arrival, this.#recordEpochs) : this.#recordEpochs(arrival)
  }

  #recordEpochs(arrival: Arrival): MaybePromise<SinkDecision> {
    const { ledger } = this.#options
    const { before, records, context } = arrival
    const { newEpochs } = arrival.isRepaired ? verifyBatches(records, context) : arrival.verified
    if (ledger.covers(newEpochs, before)) return this.#append(arrival)
    return this.#after(ledger.extend(newEpochs, before), arrival, this.#append)
  }

  #append(arrival: Arrival): MaybePromise<SinkDecision> {
    const { batches, before, records } = arrival
    const { hasGaps, nextOffset } = arrival.verified
    // A new leader may not have replayed the newest cut until it has written to the ledger.
    this.#assertKeepsCut(hasGaps ? nextOffset : 0, batches.leaderEpoch)
    if (records.length === 0) return this.#trim(arrival)
    const expected = { expectedEndOffset: before.logEndOffset, leaderEpoch: before.leaderEpoch, nextOffset }
    const result = this.#options.log.append(records, expected)
    return result instanceof Promise ? this.#after(result, arrival, this.#count) : this.#count(arrival, result)
  }

  #count(arrival: Arrival, result: AppendResult): MaybePromise<SinkDecision> {
    const { metrics } = this.#options
    const { batches, records, verified } = arrival
    assertAppended(result)
    metrics.sourceLeaderEpoch = batches.leaderEpoch
    metrics.mirrored(records, verified, batches.receivedMs)
    return this.#trim(arrival)
  }

  #trim(arrival: Arrival): MaybePromise<SinkDecision> {
    const { log } = this.#options
    const state = log.state()
    const raising = this.#followLogStart(arrival.batches.logStartOffset, arrival.batches.highWatermark, state)
    return raising ? this.#after(raising, arrival, this.#conclude) : this.#conclude(arrival, state)
  }

  #conclude({ batches, verified, isRoutine }: Arrival, state: MirrorLogState): MaybePromise<SinkDecision> {
    this.#responded(batches, state)
    if (verified.refusal) return this.#failed(verified.refusal)
    if (this.#spell) this.#spell.endOffset = state.logEndOffset
    if (isRoutine) return 'continue'
    this.#backoff.reset()
    const { rules } = this.#options
    if (this.#gaps.isSettled)
      this.#spell ??= new SteadySpell(batches, state, rules.recentCompaction(batches.receivedMs))
    else this.#spell = undefined
    this.#spell?.checked(batches)
    return 'continue'
  }

  /** Only a response that passes every step resets the backoff, so the spell ends. */
  #backOff(): number {
    this.#spell = undefined
    return this.#backoff.nextMs()
  }

  /** After an interruption, the next response passes every step. */
  #forgetChecks(): void {
    this.#gaps.reset()
    this.#spell = undefined
  }

  #interrupted({ batches, before }: Arrival, error: unknown): Promise<SinkDecision> {
    const { log, metrics } = this.#options
    // The reported lag must keep growing while the mirror cannot append.
    metrics.lag.seen(batches)
    // A backlog with many offset gaps is appended in many steps, and an error may end each attempt.
    if (log.state().logEndOffset > before.logEndOffset) this.#backoff.reset()
    return this.#notAppended(error)
  }

  /** The Kafka brokers end below this node's tail, so nothing that it appends could be replicated. */
  async #returnToBrokers(response: FetchedBatches): Promise<SinkDecision> {
    const { log, truncate, metrics } = this.#options
    metrics.lag.seen(response)
    try {
      await this.#followLogStart(response.logStartOffset, response.highWatermark)
      const { lostRange, loss } = log.state()
      if (!lostRange) return 'continue'
      // The tail may be the last copy of records that the source has deleted.
      if (!truncate || response.logStartOffset > lostRange.to) throw new Error(loss)
      this.#forgetChecks()
      await truncateToBrokers({ ...this.#repairParts, truncate }, lostRange)
      this.#fetchFrom = 0
      return 'continue'
    } catch (error) {
      return this.#delayed(error)
    }
  }

  /** Makes the log start offset follow the source's at once. Undefined if it does already. */
  releaseLogStart(): Promise<unknown> | undefined {
    const { log, trail } = this.#options
    const offset = trail.release()
    const evidence = { reason: 'source_log_start', sourceLogStart: offset } as const
    return offset > log.state().logStartOffset && this.#follows(offset)
      ? log.raiseLogStart(offset, evidence)
      : undefined
  }

  /** True if the source has deleted the records below this log start offset, and the mirror deletes them too. */
  #follows(sourceLogStart: number): boolean {
    const { historyEnd, followsLogStart } = this.#options
    return sourceLogStart > historyEnd() && followsLogStart()
  }

  #responded(response: FetchedBatches, state: MirrorLogState): void {
    const { highWatermark, lastStableOffset, logStartOffset, leaderEpoch, receivedMs } = response
    const { isolation, metrics, topicErrors, suspensions } = this.#options
    const { logEndOffset } = state
    const isHeldBack =
      isolation === 'read_committed' && lastStableOffset <= logEndOffset && logEndOffset < highWatermark
    metrics.onResponse(response, state, suspensions.wallTimeOf(receivedMs), isHeldBack)
    metrics.sourceLeaderEpoch = leaderEpoch
    metrics.sourceLogStart = Math.max(0, logStartOffset)
    topicErrors.onResponse(metrics.partition)
  }

  async onTransientError(error: TransientFetchError): Promise<SinkDecision> {
    const { metrics } = this.#options
    if (this.#stopped) return 'stop'
    this.#forgetChecks()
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

  /** Raises the log start offset as far as the log allows. The next fetch raises it further. */
  #followLogStart(
    sourceLogStart: number,
    sourceEnd: number,
    { logStartOffset, logEndOffset }: MirrorLogState = this.#options.log.state(),
  ): Promise<MirrorLogState> | undefined {
    const { log, trail, metrics } = this.#options
    const hasOlder = sourceLogStart > logStartOffset
    const follows = hasOlder && this.#follows(sourceLogStart)
    metrics.deletableEnd = hasOlder ? trail.allowed(sourceLogStart) : 0
    metrics.trailsLogStart = follows && metrics.deletableEnd < sourceLogStart
    const target = follows ? Math.min(metrics.deletableEnd, logEndOffset) : 0
    if (target <= logStartOffset) return undefined
    return log.raiseLogStart(
      target,
      { reason: 'source_log_start', sourceLogStart },
      { isBehind: sourceEnd > logEndOffset },
    )
  }

  /**
   * A log that has lost a part of its cut would look intact if it fetched other records for that part. That can happen
   * with offset gaps, which lie below `gapsEnd`, or with another leader at the source. The log then waits until the link
   * coordinator has given up the cut.
   */
  #assertKeepsCut(gapsEnd: number, leaderEpoch?: number): void {
    const { log, metrics, rules } = this.#options
    const cut = rules.cutRange(metrics.partition)
    const mayDiffer = cut !== undefined && (gapsEnd > cut.start || (leaderEpoch ?? cut.sourceEpoch) !== cut.sourceEpoch)
    metrics.cannotRefillCut = mayDiffer && log.state().logEndOffset < cut.end
    if (metrics.cannotRefillCut) throw new Error('the source may no longer have the records of the torn cut')
  }

  /** True if the records below an offset gap must stay for a cut or a recovery point. Stale keys outlive it only in a cut. */
  #keepsRecordsBelow(earliest: number): boolean {
    const { log, trail, rules } = this.#options
    const { logEndOffset } = log.state()
    if (trail.isHeldByCut) return true
    if (rules.compaction().isCompacted || !log.mayLeaveGap(earliest - logEndOffset)) return false
    return trail.isNeededBelow(logEndOffset)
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
    this.#fetchFrom = 0
    if (latest < logEndOffset)
      return this.#truncated(`the source ends at offset ${latest}, but the mirror has data up to ${logEndOffset}`)
    // The offset is in range again. The error came from a leader that had just been elected.
    if (earliest <= logEndOffset) return 'continue'
    metrics.lag.seen({ highWatermark: latest, sentMs, receivedMs: this.#options.clock.monotonicMs() })
    if (earliest === latest && !this.#isLastingEmpty(earliest)) return { retryAfterMs: 1000 }
    try {
      this.#assertKeepsCut(earliest)
      const skipped = await skipDeleted(this.#repairParts, {
        earliest,
        followLogStart: this.#follows(earliest) && !this.#keepsRecordsBelow(earliest),
        closeTransactions: next => this.#gaps.closeDeleted({ earliest, next }),
      })
      this.#fetchFrom = earliest
      metrics.sourceLogStart = earliest
      await this.#followLogStart(earliest, latest)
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
    this.#forgetChecks()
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
      this.#fetchFrom = 0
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
    this.#forgetChecks()
    const reason = `the source was truncated: ${divergence}`
    try {
      const topicError = await this.#topicError()
      if (topicError)
        return (await this.onTransientError(topicError)) === 'stop' ? 'stop' : { retryAfterMs: this.#backOff() }
      const truncation = this.#truncation
      if (!truncation) return this.#failedByTruncation(reason)
      const done = await truncateToSource(truncation, reason)
      // The source may have records below the old fetch offset again. If not, it returns OFFSET_OUT_OF_RANGE.
      this.#fetchFrom = 0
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
