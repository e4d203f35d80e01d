/**
 * The metrics of one mirror partition, which outlast restarts of its pipeline. Views and other nodes read them as a
 * PartitionReport.
 */
import type { Suspensions } from '../../../core/async/suspensions.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { PartitionReport } from '../../api/node-api.ts'
import type { FetchedBatches, MirrorLogState, RateLimit } from '../../ports/index.ts'
import { type IncidentKind, incidentKinds } from '../../state/records/mirror-history.ts'
import { boundedLagMs, LagClock } from './lag-clock.ts'
import { minIsrProblem, readableEnd } from './min-isr.ts'
import { ReplicationClock } from './replication-clock.ts'
import { type ForwardedProducerTest, TrafficMeter } from './traffic-meter.ts'
import { TransactionalWriters } from './transactional-writers.ts'
import type { VerifiedBatches } from './verify-batches.ts'

/** How the Kafka brokers replicate the partitions of a topic; see the Replication port. */
export interface BrokerProgress {
  end(partition: number): number | undefined
  commitBlocker(partition: number): string | undefined
}

/** The part of a report that the periodic views read. */
export type PartitionProgress = Pick<
  PartitionReport,
  | 'lag'
  | 'lagMs'
  | 'unconfirmedMs'
  | 'behindMs'
  | 'stableLag'
  | 'sinceHeldBackMs'
  | 'unreplicatedMs'
  | 'commitBlocker'
  | 'limitedBy'
  | 'mirroredBytes'
  | 'reason'
  | 'reasonKind'
  | 'silentMs'
  | 'traffic'
  | 'forwardingRefusal'
  | 'retentionRefusal'
>

/** The part that the charts and the balancer sample. */
export type PartitionSample = Pick<PartitionProgress, 'lag' | 'lagMs' | 'limitedBy' | 'mirroredBytes' | 'silentMs'>

/** Slightly longer than a quiet partition waits for its next response. */
const SAMPLE_AGE_MS_MAX = 6000
/** A shorter transaction is routine. */
const heldBackMsMax = 30_000
/** Without another forwarded batch, the node cannot know whether the source still refuses them. */
const REFUSAL_MS = 300_000

export class PartitionMetrics {
  readonly partition: number
  readonly lag: LagClock
  readonly traffic = new TrafficMeter()
  readonly writers = new TransactionalWriters()
  mirroredBytes = 0
  mirroredBatches = 0
  /** The log end offset after the last fetch response, or -1 if there was none. */
  lastSourceFetchOffset = -1
  /** The wall time of the last fetch response, if there was one. */
  #lastFetchTimeMs = Number.NaN
  /** A copy of `traffic.isOn`, because every response asks. */
  #isMetered = false
  /** The stall that the watchdog found. It applies only while the log ends at `logEnd`. */
  stall: { readonly logEnd: number; readonly message: string } | undefined
  /** The source's last refusal of the link's writes, unless it has accepted one since. */
  refusal: { readonly atMs: number; readonly message: string } | undefined
  /** Why the second check last stopped a deletion by the mirror's own retention. */
  retentionRefusal: { readonly untilMs: number; readonly reason: string } | undefined
  /** The partition waits while it is compared with its source. */
  isAuditing = false
  /** The source offset that the comparison is reading. */
  auditOffset: number | undefined
  trailsLogStart = false
  sourceLeaderEpoch: number | undefined
  sourceLogStart = 0
  /** The source has deleted the records below this offset, and no failover needs them. */
  deletableEnd = 0
  cannotRefillCut = false
  /** Receives the appended batches while the link coordinator looks for a consistent cut. */
  onAppended: ((batches: Buffer) => void) | undefined
  transientErrorsSeen = 0
  #transientError: string | undefined
  /** True from the first fetch response until fetching stops. */
  #isFetching = false
  /** The monotonic time since which the source has not responded. Undefined while it responds. */
  silentSinceMs: number | undefined
  /** When a rate limit last delayed a fetch for long, unless a later response has been appended. */
  #throttledAtMs: number | undefined
  /** The number of offsets that the source deleted before they were mirrored. */
  lostOffsets = 0
  #log: { state(): MirrorLogState } | undefined
  #lastStableOffset: number | undefined
  /** The responses in which an open transaction at this offset has kept the source from returning more. */
  #heldBack: { readonly offset: number; readonly sinceMs: number; readonly lastMs: number } | undefined
  /** The time of the last such response, even if the transaction has ended since. */
  #heldBackAtMs: number | undefined
  readonly #brokers: BrokerProgress | undefined
  readonly #bindingLimit: (() => RateLimit | undefined) | undefined
  readonly #replication = new ReplicationClock()
  /** Monotonic time at which this node began to fetch, or to try. */
  #startedAtMs: number | undefined
  /** The last response left nothing to fetch. */
  #isCaughtUp = false
  /** The end of what the cluster held after the last response. */
  #heldEnd: number | undefined
  /** Until when the partition is assumed to have been caught up. An idle one gets a response only every few seconds. */
  #caughtUpAtMs = Number.NEGATIVE_INFINITY

  /** `brokers` is absent if the destination reports no replication. */
  constructor(
    partition: number,
    brokers?: BrokerProgress,
    bindingLimit?: () => RateLimit | undefined,
    suspensions?: Suspensions,
  ) {
    this.partition = partition
    this.lag = new LagClock(suspensions)
    this.#brokers = brokers
    this.#bindingLimit = bindingLimit
  }

  /** The error that currently blocks the partition. */
  get transientError(): string | undefined {
    return this.#transientError
  }

  set transientError(error: string | undefined) {
    this.#transientError = error
    if (error !== undefined) this.transientErrorsSeen++
  }

  /** Why the partition makes no progress: an audit, a fill, a transient error, a small ISR or a stall. */
  get reason(): string | undefined {
    return this.#reasonIn(this.logState())
  }

  #reasonIn(log: MirrorLogState | undefined): string | undefined {
    if (this.isAuditing) {
      const progress = this.auditOffset === undefined ? '' : ` (reading source offset ${this.auditOffset})`
      return `checking whether the source removed markers or tombstones before they were mirrored${progress}`
    }
    if (log?.loss !== undefined) return log.loss
    if (log?.fillingTo !== undefined)
      return `filling offsets that have no records, up to ${log.fillingTo} (at offset ${log.logEndOffset})`
    const stall = this.stall?.logEnd === log?.logEndOffset ? this.stall?.message : undefined
    return this.transientError ?? (log && minIsrProblem(log)) ?? stall ?? this.#openTransaction
  }

  get #openTransaction(): string | undefined {
    const held = this.#heldBack
    if (!held || !this.#isFetching || held.lastMs - held.sinceMs < heldBackMsMax) return undefined
    return (
      `a transaction at the source is open since offset ${held.offset}, and no later record can be mirrored ` +
      'before it ends. End it in its producer, or abort it with kafka-transactions'
    )
  }

  attach(log: { state(): MirrorLogState } | undefined): void {
    this.#log = log
  }

  logState(): MirrorLogState | undefined {
    return this.#log?.state()
  }

  /**
   * Called after a fetch response is appended, so that both end offsets belong to the same response. With `isHeldBack`,
   * the mirror has all that its isolation level lets it read, and the source has more.
   */
  onResponse(
    response: Pick<FetchedBatches, 'highWatermark' | 'lastStableOffset' | 'sentMs' | 'receivedMs'>,
    log: MirrorLogState,
    wallClockMs: number,
    isHeldBack = false,
  ): void {
    // Old brokers do not return the last stable offset.
    this.#lastStableOffset = response.lastStableOffset < 0 ? undefined : response.lastStableOffset
    const { lastStableOffset: offset, receivedMs: lastMs } = response
    const sinceMs = this.#heldBack?.offset === offset ? this.#heldBack.sinceMs : lastMs
    this.#heldBack = isHeldBack ? { offset, sinceMs, lastMs } : undefined
    if (isHeldBack) this.#heldBackAtMs = lastMs
    this.#assumeCaughtUpUntil(response.receivedMs)
    this.lag.seen(response)
    if (!this.#isThrottled()) this.#throttledAtMs = undefined
    const brokersEnd = this.#brokersEnd(log)
    this.#heldEnd = heldEnd(log, brokersEnd)
    this.lag.forgetBelow(Math.min(log.highWatermark, this.#heldEnd ?? -1))
    this.#isCaughtUp = readableEnd(log) >= response.highWatermark
    this.#startedAtMs ??= response.receivedMs
    if (this.#brokers) {
      this.#replication.replicated(brokersEnd ?? -1)
      this.#replication.appended(log.visibleEnd ?? log.logEndOffset, response.receivedMs)
    }
    this.lastSourceFetchOffset = log.logEndOffset
    this.#lastFetchTimeMs = wallClockMs
    this.#isFetching = true
    this.silentSinceMs = undefined
    this.transientError = undefined
    this.#observeTraffic(response.receivedMs)
  }

  /** Counts verified batches that were appended. */
  mirrored(records: Buffer, verified: Pick<VerifiedBatches, 'bytes' | 'batches'>, atMs: number): void {
    this.onAppended?.(records)
    this.mirroredBytes += verified.bytes
    this.mirroredBatches += verified.batches
    if (this.#isMetered) this.traffic.mirrored(records, atMs)
  }

  /** Undefined if the link does not forward produce requests. */
  meterTraffic(isForwardedProducer: ForwardedProducerTest | undefined, atMs: number): void {
    this.traffic.configure(isForwardedProducer)
    this.#isMetered = this.traffic.isOn
    // An idle partition gets no fetch response that would start the observation.
    this.#observeTraffic(atMs)
  }

  #observeTraffic(atMs: number): void {
    if (this.#isMetered && this.#isResponding()) this.traffic.noteLag(this.lagsAt(atMs).lagMs, atMs)
  }

  /** The partition is to be fetched from now on. */
  started(atMs: number): void {
    this.#startedAtMs ??= atMs
  }

  /** Called after a pause, a failure or a stop. */
  onFetchStopped(atMs: number): void {
    this.#assumeCaughtUpUntil(atMs)
    this.#isFetching = false
    this.trailsLogStart = false
    this.silentSinceMs = undefined
    this.traffic.reset()
  }

  /** The source's leader did not respond. */
  silent(message: string, atMs: number): void {
    this.#assumeCaughtUpUntil(atMs)
    this.transientError = message
    this.silentSinceMs ??= atMs
  }

  /** A rate limit delays the next fetch. That is no error, but the time lag grows until the next response. */
  throttled(atMs: number): void {
    this.#assumeCaughtUpUntil(atMs)
    this.#throttledAtMs = atMs
  }

  /** A fetch found nothing new. The quiet time before it would otherwise count as lag during the next append. */
  unchanged(atMs: number): void {
    this.#assumeCaughtUpUntil(atMs)
  }

  /** A partition that already saw nothing of its source keeps its time lag, which would otherwise start again at 0. */
  #assumeCaughtUpUntil(atMs: number): void {
    if (this.#isCaughtUp && this.#isUpToDate()) this.#caughtUpAtMs = atMs
  }

  /** The limit that has kept the partition from a fetch response, if any. */
  get throttledBy(): RateLimit | undefined {
    return this.#isThrottled() ? this.#bindingLimit?.() : undefined
  }

  #isThrottled(): boolean {
    return this.#throttledAtMs !== undefined && this.#throttledAtMs >= (this.lag.seenAtMs ?? 0)
  }

  /** The source would have reported new records. */
  #isUpToDate(): boolean {
    return this.#isResponding() && !this.#isThrottled()
  }

  /** False during any error, because a source that responds with an error does not reveal the partition's end. */
  #isResponding(): boolean {
    return this.#isFetching && this.silentSinceMs === undefined && this.#transientError === undefined
  }

  /** Of this node's own log, both from the same moment. Gap audits rely on the time of a partition that is behind. */
  lagsAt(atMs: number, log: MirrorLogState | undefined = this.logState()): Pick<PartitionReport, 'lag' | 'lagMs'> {
    if (!log) return { lag: null, lagMs: null }
    const end = readableEnd(log)
    const [lag, unconfirmedMs] = [this.lag.lag(end), this.lag.unconfirmedMs(end, atMs)]
    return {
      lag,
      lagMs: unconfirmedMs && lag === 0 && this.#isUpToDate() ? boundedLagMs(0, unconfirmedMs) : unconfirmedMs,
    }
  }

  #brokersEnd(log: MirrorLogState | undefined): number | undefined {
    return this.#brokers ? this.#brokers.end(this.partition) : log?.logEndOffset
  }

  /** Does not read the log if a recent response has found no lag. Health and decisions need `progressAt`. */
  sampleAt(atMs: number): PartitionSample {
    const { highWatermark, seenAtMs = Number.NEGATIVE_INFINITY } = this.lag
    const hasNoLag = this.#isUpToDate() && atMs - seenAtMs < SAMPLE_AGE_MS_MAX && this.#heldEnd === highWatermark
    return hasNoLag ? { lag: 0, lagMs: 0, mirroredBytes: this.mirroredBytes, silentMs: null } : this.progressAt(atMs)
  }

  /** The lag that operators see. If the destination reports replication, it is the lag of the Kafka brokers. */
  progressAt(atMs: number): PartitionProgress {
    const log = this.logState()
    const brokersEnd = this.#brokersEnd(log)
    const end = log && heldEnd(log, brokersEnd)
    if (brokersEnd !== undefined) this.#replication.replicated(brokersEnd)
    const isReplicated = log && (brokersEnd === log.logEndOffset || brokersEnd === (log.visibleEnd ?? -1))
    const unreplicatedMs = isReplicated ? 0 : this.#replication.waitedMs(atMs)
    const ownMs = this.lagsAt(atMs, log).lagMs
    const unconfirmedMs = end === undefined ? null : this.lag.unconfirmedMs(end, atMs)
    const estimateMs = Math.max(unreplicatedMs, Math.min(ownMs ?? 0, Math.round(atMs - this.#caughtUpAtMs)))
    const hasHidden = log?.visibleEnd !== undefined && log.visibleEnd < log.logEndOffset
    const lagMs = unconfirmedMs === null || hasHidden ? unconfirmedMs : boundedLagMs(estimateMs, unconfirmedMs)
    const stable = this.#lastStableOffset
    // Without a broker's position, the node may have been fetching for long before the brokers fell behind.
    const boundMs =
      ownMs === null || hasHidden ? Math.round(atMs - (this.#startedAtMs ?? atMs)) : Math.max(ownMs, unreplicatedMs)
    return {
      lag: end === undefined ? null : this.lag.lag(end),
      lagMs,
      unconfirmedMs: unconfirmedMs ?? undefined,
      behindMs: lagMs === null && this.#startedAtMs !== undefined ? boundMs : undefined,
      stableLag: end === undefined || stable === undefined ? null : Math.max(0, stable - end),
      sinceHeldBackMs: this.#heldBackAtMs === undefined ? undefined : Math.round(atMs - this.#heldBackAtMs),
      unreplicatedMs,
      commitBlocker: this.#brokers?.commitBlocker(this.partition),
      limitedBy: this.#limitedBy(log),
      mirroredBytes: this.mirroredBytes,
      reason: this.#reasonIn(log) ?? null,
      reasonKind: this.#reasonKind(log),
      silentMs: this.silentSinceMs === undefined ? null : Math.max(0, Math.round(atMs - this.silentSinceMs)),
      ...(atMs < (this.retentionRefusal?.untilMs ?? -Infinity) && { retentionRefusal: this.retentionRefusal?.reason }),
      ...(this.#isMetered && {
        traffic: this.traffic.report(this.#isResponding() ? lagMs : null, atMs),
        forwardingRefusal: this.refusal && atMs - this.refusal.atMs < REFUSAL_MS ? this.refusal.message : undefined,
      }),
    }
  }

  /** A higher limit would not help a partition that has an error, or that is known to have everything. */
  #limitedBy(log: MirrorLogState | undefined): RateLimit | undefined {
    const hasMoreToFetch = log !== undefined && Boolean(this.lag.lag(log.logEndOffset))
    return (hasMoreToFetch || this.#isThrottled()) && this.reason === undefined ? this.#bindingLimit?.() : undefined
  }

  #reasonKind(log: MirrorLogState | undefined): PartitionReport['reasonKind'] {
    if (this.isAuditing) return 'audit'
    if (log?.loss !== undefined) return 'loss'
    if (log?.fillingTo !== undefined) return 'fill'
    return this.transientError === undefined && log?.underMinIsr ? 'min-isr' : undefined
  }

  /** The report for other nodes. */
  report(topicId: Uuid, atMs: number, { withWriters = false } = {}): PartitionReport {
    const log = this.logState()
    return {
      topicId,
      partition: this.partition,
      ...this.progressAt(atMs),
      lastSourceFetchOffset: this.lastSourceFetchOffset,
      logStartOffset: log?.logStartOffset ?? null,
      logEndOffset: log?.logEndOffset ?? null,
      sourceHighWatermark: this.lag.highWatermark ?? null,
      sourceLastStableOffset: this.#lastStableOffset ?? null,
      mirroredBatches: this.mirroredBatches,
      lastFetchTimeMs: this.lastSourceFetchOffset < 0 ? null : this.#lastFetchTimeMs,
      sourceLeaderEpoch: this.sourceLeaderEpoch,
      ...(this.trailsLogStart && { trailsLogStart: true }),
      ...(withWriters && { recentWriters: this.writers.report() }),
    }
  }
}

/** The end of what the cluster holds. Undefined while the position of the Kafka brokers is unknown. */
const heldEnd = (log: MirrorLogState, brokersEnd: number | undefined): number | undefined =>
  brokersEnd === undefined ? undefined : Math.min(readableEnd(log), brokersEnd, log.visibleEnd ?? brokersEnd)

/** How often which kind of incident happened on this node since it started; /metrics reads it. */
export class IncidentCounts {
  readonly #counts = new Map<IncidentKind, number>(incidentKinds.map(kind => [kind, 0]))

  count(kind: IncidentKind): void {
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1)
  }

  all(): ReadonlyMap<IncidentKind, number> {
    return this.#counts
  }
}
