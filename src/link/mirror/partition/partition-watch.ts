/**
 * Restarts and reports a mirror partition that makes no progress while its source is ahead. The link's watchdog polls
 * it. A partition that keeps reporting an error, such as an unreachable source, is not restarted.
 */
import { Backoff } from '../../../core/async/backoff.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import type { PartitionMetrics } from './partition-metrics.ts'
import type { PartitionPipeline } from './partition-pipeline.ts'

export interface PartitionWatchOptions {
  readonly sourceTopic: string
  readonly metrics: PartitionMetrics
  readonly pipeline: Pick<PartitionPipeline, 'isWanted' | 'restart'>
  /** The idle time before the source is checked. It must exceed the longest interval between retries of an error. */
  readonly stallMs: number
  /** Reports a stall. `isFirst` marks the first one at this log end offset, which the history keeps. */
  readonly report: (message: string, isFirst: boolean) => void
  readonly clock: Clock
  readonly random: Random
}

/** Longest wait between two restarts at the same log end. */
const restartMsMax = 3_600_000
/** One check adds at most this much idle time, so that a suspended process is not mistaken for a stall. */
const checkMsMax = 30_000

export class PartitionWatch {
  readonly #options: PartitionWatchOptions
  readonly #backoff: Backoff
  #logEnd: number | undefined
  #transientErrorsSeen = 0
  #checkedAtMs: number
  #idleMs = 0
  /** The idle time after which the source is checked. */
  #idleLimitMs: number

  constructor(options: PartitionWatchOptions) {
    this.#options = options
    const { stallMs, random, clock } = options
    this.#backoff = new Backoff({ initialMs: 2 * stallMs, maxMs: Math.max(restartMsMax, 2 * stallMs), random })
    this.#idleLimitMs = stallMs
    this.#checkedAtMs = clock.monotonicMs()
  }

  get sourceTopic(): string {
    return this.#options.sourceTopic
  }

  get partition(): number {
    return this.#options.metrics.partition
  }

  /** Called once per period. True if the source's end offset is needed, after a long idle time or during an audit. */
  check(): boolean {
    const { metrics, pipeline, clock } = this.#options
    const nowMs = clock.monotonicMs()
    const passedMs = Math.min(nowMs - this.#checkedAtMs, checkMsMax)
    this.#checkedAtMs = nowMs
    const { logEndOffset: logEnd, fillingTo, lostRange } = metrics.logState() ?? {}
    // The log goes back to the brokers at the next response, and an idle partition gets one only after a restart.
    if (lostRange) pipeline.restart()
    const hasMoved = logEnd !== this.#logEnd
    // Only a recurring error explains the lack of progress. After a single one, the fetcher may have lost the
    // partition.
    const isReported = metrics.transientError !== undefined && metrics.transientErrorsSeen !== this.#transientErrorsSeen
    this.#logEnd = logEnd
    this.#transientErrorsSeen = metrics.transientErrorsSeen
    if (hasMoved || !pipeline.isWanted) this.#goesOn()
    else if (isReported || metrics.isAuditing || fillingTo !== undefined || this.#isAtTheEnd()) this.excuse()
    else this.#idleMs += passedMs
    return metrics.isAuditing || this.#idleMs >= this.#idleLimitMs
  }

  /** Resets the idle time, because the lack of progress has another cause, such as an unreachable source. */
  excuse(): void {
    this.#idleMs = 0
  }

  /** Takes the source's end offset after `check` has returned true, and restarts the partition if it is stalled. */
  judge(sourceEnd: number): void {
    const { metrics, pipeline, report, clock } = this.#options
    // No fetch response updates the lag during an audit.
    if (metrics.isAuditing && sourceEnd >= 0)
      metrics.lag.seen({ highWatermark: sourceEnd, sentMs: this.#checkedAtMs, receivedMs: clock.monotonicMs() })
    if (metrics.isAuditing || this.#idleMs < this.#idleLimitMs) return
    const logEnd = metrics.logState()?.logEndOffset
    if (logEnd === undefined || logEnd !== this.#logEnd || !pipeline.isWanted) return this.excuse()
    if (sourceEnd <= logEnd) return this.#goesOn()
    // The lag must show these records, although no fetch response has.
    const { seenAtMs: receivedMs } = metrics.lag
    if (receivedMs !== undefined) metrics.lag.seen({ highWatermark: sourceEnd, sentMs: this.#checkedAtMs, receivedMs })
    const isFirst = this.#backoff.attempts === 0
    const what = `no progress at offset ${logEnd} while the source ends at ${sourceEnd}`
    const cause = this.#cause()
    const isRestarted = pipeline.restart()
    const done = isRestarted
      ? `restarted (${this.#backoff.attempts + 1})`
      : 'the restart is blocked by an unfinished operation'
    metrics.stall = { logEnd, message: `${what}; ${cause}; ${done}` }
    this.excuse()
    if (!isRestarted) return
    this.#idleLimitMs = Math.max(this.#options.stallMs, this.#backoff.nextMs())
    report(metrics.stall.message, isFirst)
  }

  #cause(): string {
    const { metrics, stallMs } = this.#options
    const limit = metrics.throttledBy
    if (limit === 'SOURCE_QUOTA') return "the source throttles every fetch, so raise the link's client quota there"
    if (limit === 'LINK_RATE_LIMIT') return 'fetches wait for the rate limit, so raise mirror.max.bytes.per.second'
    return this.#hadResponseWithin(stallMs) ? 'fetch responses contain no data' : 'no fetch response was received'
  }

  #goesOn(): void {
    this.excuse()
    this.#backoff.reset()
    this.#idleLimitMs = this.#options.stallMs
    this.#options.metrics.stall = undefined
  }

  #hadResponseWithin(ms: number): boolean {
    const { metrics, clock } = this.#options
    const { seenAtMs } = metrics.lag
    return seenAtMs !== undefined && clock.monotonicMs() - seenAtMs < ms
  }

  /** True if a recent response shows that the partition is caught up, so that the source needs no check. */
  #isAtTheEnd(): boolean {
    const { metrics, stallMs } = this.#options
    return this.#logEnd !== undefined && this.#hadResponseWithin(stallMs / 4) && metrics.lag.lag(this.#logEnd) === 0
  }
}
