/** Limits the rate at which one verification reads the source, so that it does not starve mirroring or clients. */
import { type Clock, sleep } from '../../../core/async/clock.ts'

const readBytesMin = 512 * 1024
const readBytesMax = 16 * 1024 * 1024

export class ReadPace {
  readonly #clock: Clock
  readonly #bytesPerSecond: number
  #freeAtMs = 0

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock
    this.#bytesPerSecond = bytesPerSecond
  }

  /** An upper bound for one read of the source, which keeps a low rate limit smooth. */
  get readBytes(): number {
    return Math.min(readBytesMax, Math.max(readBytesMin, this.#bytesPerSecond))
  }

  /**
   * Resolves when the next read may begin, or the signal aborts. The caller charges the bytes afterwards with `pay`.
   */
  async turn(signal: AbortSignal): Promise<void> {
    const waitMs = this.#freeAtMs - this.#clock.monotonicMs()
    if (waitMs > 0) await sleep(this.#clock, waitMs, signal)
  }

  pay(bytes: number): void {
    this.#freeAtMs = Math.max(this.#freeAtMs, this.#clock.monotonicMs()) + (bytes * 1000) / this.#bytesPerSecond
  }
}
