/**
 * Bounds what consumers that read below a tail take from live data. Each of their bytes passes through the node twice,
 * and would delay mirroring in the event loop, in the memory for responses and at the brokers. Followers never wait here.
 */
import { ByteBudget } from '../../../core/async/byte-budget.ts'
import type { Clock } from '../../../core/async/clock.ts'
import { READ_BYTES_MAX } from './broker-reads.ts'

/** The size limit of such a Fetch response, unless its first batch is larger. */
export const TURN_BYTES_MAX = READ_BYTES_MAX
/** With two, one slow read does not stop all others. */
const TURNS = 2
/** A turn is followed by a pause of this multiple of its duration, so replays slow down when the node is busy. */
const PAUSE_FACTOR = 2
/** A longer turn has waited for a broker, and has cost this node nothing. */
const PAUSE_MS_MAX = 100

export class ReplayTurns {
  readonly #clock: Clock
  readonly #turns = new ByteBudget(TURNS)

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Runs the reads of one request, in order of arrival. Resolves to undefined if the client disconnects before. */
  async take<T>(read: () => Promise<T>, signal: AbortSignal): Promise<T | undefined> {
    const release = await this.#turns.acquire(1, signal).catch(() => undefined)
    if (!release) return undefined
    const beganMs = this.#clock.monotonicMs()
    try {
      return await read()
    } finally {
      const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_FACTOR * (this.#clock.monotonicMs() - beganMs))
      if (pauseMs > 0) this.#clock.after(pauseMs, () => release())
      else release()
    }
  }
}
