/** Limits how many offsets this node fills per second on each broker. Quotas count bytes, and exempt markers. */
import { type Clock, sleep } from '../../../../core/async/clock.ts'

/** Unused time up to this much is credited, so that small gaps do not wait for a timer. */
const BURST_MS = 100

export class BrokerPace {
  readonly perSecond: number
  readonly #clock: Clock
  readonly #freeAtMs = new Map<number, number>()

  constructor(clock: Clock, perSecond: number) {
    this.#clock = clock
    this.perSecond = perSecond
  }

  /** Waits for the turn of `count` offsets. Rejects if `signal` aborts. */
  async take(brokerId: number, count: number, signal: AbortSignal | undefined): Promise<void> {
    const nowMs = this.#clock.monotonicMs()
    const startMs = Math.max(nowMs - BURST_MS, this.#freeAtMs.get(brokerId) ?? Number.NEGATIVE_INFINITY)
    const costMs = (1000 * count) / this.perSecond
    this.#freeAtMs.set(brokerId, startMs + costMs)
    if (startMs > nowMs) await sleep(this.#clock, startMs - nowMs, signal)
    if (signal?.aborted) this.#freeAtMs.set(brokerId, (this.#freeAtMs.get(brokerId) ?? 0) - costMs)
    signal?.throwIfAborted()
  }
}
