/** Computes a mirror partition's lag, in offsets and in time, from its fetch responses. */
import type { Suspensions } from '../../../core/async/suspensions.ts'
import type { FetchedBatches } from '../../ports/index.ts'
import { TimedOffsets } from './timed-offsets.ts'

/** Longer than the source takes to confirm an idle partition, and the link coordinator to poll the report of that. */
export const UNCONFIRMED_MS_MAX = 15_000

/**
 * The time lag that operators see. The estimate assumes that nothing arrives between two fetch responses. That holds
 * only briefly, because a blocked append, a silent source and a silent node all keep the next response away.
 */
export const boundedLagMs = (estimateMs: number, unconfirmedMs: number): number =>
  unconfirmedMs < UNCONFIRMED_MS_MAX ? estimateMs : Math.max(estimateMs, unconfirmedMs)

/**
 * The time lag is the age of the latest source high watermark that the mirror has reached. Record timestamps are never
 * used. A sample's time is the latest up to which the source is known to have had no more. Thinning can only overstate
 * the lag.
 */
export class LagClock extends TimedOffsets {
  readonly #suspensions: Suspensions | undefined
  #highWatermark = -1
  #seenAtMs = Number.NaN

  constructor(suspensions?: Suspensions) {
    super()
    this.#suspensions = suspensions
  }

  /** The source's high watermark in the last response. Undefined before the first. */
  get highWatermark(): number | undefined {
    return this.size === 0 ? undefined : this.#highWatermark
  }

  /** The monotonic time of the last response. Undefined before the first. */
  get seenAtMs(): number | undefined {
    return this.size === 0 ? undefined : this.#seenAtMs
  }

  /**
   * Notes the high watermark of a response, even if it is lower than the previous one. Its age counts from the request,
   * because the response may have waited in the network, or in the socket of a frozen process.
   */
  seen({ highWatermark, sentMs, receivedMs }: Pick<FetchedBatches, 'highWatermark' | 'sentMs' | 'receivedMs'>): void {
    this.#suspensions?.checkSince(receivedMs)
    this.#highWatermark = highWatermark
    this.#seenAtMs = receivedMs
    const last = this.size - 1
    const isRepeated = last >= 0 && this.offsetAt(last) === highWatermark
    const atMs = isRepeated ? Math.max(this.timeAt(last), sentMs) : sentMs
    if (isRepeated) this.dropNewest()
    this.add(highWatermark, atMs, 'earlier')
  }

  /** Drops the samples that no end offset from this one on needs. */
  forgetBelow(endOffset: number): void {
    // A mirror that is held back would otherwise scan all samples after every append.
    if (this.size < 2 || (this.offsetAt(1) > endOffset && this.#highWatermark > endOffset)) return
    this.dropOldest(this.#lastReached(endOffset))
  }

  /** The offsets behind the last known high watermark. Null before the first response. */
  lag(endOffset: number): number | null {
    const { highWatermark } = this
    return highWatermark === undefined ? null : Math.max(0, highWatermark - endOffset)
  }

  /** The time since the source was last known to end at this offset or below. Null if it never was. */
  unconfirmedMs(endOffset: number, nowMs: number): number | null {
    const index = this.#lastReached(endOffset)
    if (index < 0) return null
    const atMs = this.timeAt(index)
    return Math.max(0, Math.round(nowMs - atMs + (this.#suspensions?.msSince(atMs) ?? 0)))
  }

  #lastReached(endOffset: number): number {
    let index = this.size - 1
    while (index >= 0 && this.offsetAt(index) > endOffset) index--
    return index
  }
}
