/**
 * Measures the share of the last few seconds for which a condition held. The fetch throttle uses it to find a limit
 * that binds.
 */

/** The weight of a moment falls to 1/e in this time. */
const DECAY_MS = 4000

export class RecentShare {
  #share = 0
  #fromMs = 0
  #untilMs = 0

  /** The condition holds from now on for at least `ms`. Overlapping periods count once. */
  holdFor(ms: number, nowMs: number): void {
    this.#share = this.at(nowMs)
    this.#fromMs = nowMs
    this.#untilMs = Math.max(this.#untilMs, nowMs + ms)
  }

  /** From 0 to 1. */
  at(nowMs: number): number {
    const endMs = Math.min(nowMs, this.#untilMs)
    const atEnd = 1 - (1 - this.#share) * Math.exp((this.#fromMs - endMs) / DECAY_MS)
    return atEnd * Math.exp((endMs - nowMs) / DECAY_MS)
  }
}
