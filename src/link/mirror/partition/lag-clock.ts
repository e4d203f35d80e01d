/** Computes a mirror partition's lag, in offsets and in time, from its fetch responses. */
import type { Suspensions } from '../../../core/async/suspensions.ts'
import type { FetchedBatches } from '../../ports/index.ts'

/** Samples kept; beyond that every second one is dropped, which can only overstate the lag. */
const samplesMax = 64

/** Longer than the source takes to confirm an idle partition, and the link coordinator to poll the report of that. */
const UNCONFIRMED_MS_MAX = 15_000

/**
 * The time lag that operators see. The estimate assumes that nothing arrives between two fetch responses. That holds
 * only briefly, because a blocked append, a silent source and a silent node all keep the next response away.
 */
export const boundedLagMs = (estimateMs: number, unconfirmedMs: number): number =>
  unconfirmedMs < UNCONFIRMED_MS_MAX ? estimateMs : Math.max(estimateMs, unconfirmedMs)

interface Sample {
  readonly highWatermark: number
  /** The latest monotonic time up to which the source is known to have had no more. */
  atMs: number
}

/**
 * The time lag is the age of the latest source high watermark that the mirror has reached. Record timestamps are never
 * used.
 */
export class LagClock {
  readonly #suspensions: Suspensions | undefined
  #samples: Sample[] = []
  #highWatermark: number | undefined
  #seenAtMs: number | undefined

  constructor(suspensions?: Suspensions) {
    this.#suspensions = suspensions
  }

  /** The source's high watermark in the last response. Undefined before the first. */
  get highWatermark(): number | undefined {
    return this.#highWatermark
  }

  /** The monotonic time of the last response. Undefined before the first. */
  get seenAtMs(): number | undefined {
    return this.#seenAtMs
  }

  /**
   * Notes the high watermark of a response, even if it is lower than the previous one. Its age counts from the request,
   * because the response may have waited in the network, or in the socket of a frozen process.
   */
  seen({ highWatermark, sentMs, receivedMs }: Pick<FetchedBatches, 'highWatermark' | 'sentMs' | 'receivedMs'>): void {
    this.#suspensions?.checkSince(receivedMs)
    this.#highWatermark = highWatermark
    this.#seenAtMs = receivedMs
    const last = this.#samples.at(-1)
    if (last?.highWatermark === highWatermark) last.atMs = Math.max(last.atMs, sentMs)
    else this.#samples.push({ highWatermark, atMs: sentMs })
    if (this.#samples.length > samplesMax) this.#samples = this.#samples.filter((_, index) => index % 2 === 0)
  }

  /** Drops the samples that no end offset from this one on needs. */
  forgetBelow(endOffset: number): void {
    // A mirror that is held back would otherwise scan all samples after every append.
    if ((this.#samples[1]?.highWatermark ?? Infinity) > endOffset && (this.highWatermark ?? 0) > endOffset) return
    for (let older = this.#lastReached(endOffset); older > 0; older--) this.#samples.shift()
  }

  /** The offsets behind the last known high watermark. Null before the first response. */
  lag(endOffset: number): number | null {
    const { highWatermark } = this
    return highWatermark === undefined ? null : Math.max(0, highWatermark - endOffset)
  }

  /** The time since the source was last known to end at this offset or below. Null if it never was. */
  unconfirmedMs(endOffset: number, nowMs: number): number | null {
    const sample = this.#samples[this.#lastReached(endOffset)]
    if (!sample) return null
    return Math.max(0, Math.round(nowMs - sample.atMs + (this.#suspensions?.msSince(sample.atMs) ?? 0)))
  }

  #lastReached(endOffset: number): number {
    let index = this.#samples.length - 1
    while (index >= 0 && (this.#samples[index] as Sample).highWatermark > endOffset) index--
    return index
  }
}
