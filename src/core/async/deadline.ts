/** A time limit on which safety depends, such as the end of a lease. */
import type { Clock } from './clock.ts'

/**
 * It has passed as soon as either clock says so. The monotonic clock stops while the machine is suspended, and the
 * wall clock can be set back.
 */
export class Deadline {
  readonly #clock: Clock
  readonly #monotonicMs: number
  readonly #wallMs: number

  constructor(clock: Clock, afterMs: number) {
    this.#clock = clock
    this.#monotonicMs = clock.monotonicMs() + afterMs
    this.#wallMs = clock.nowMs() + afterMs
  }

  get remainingMs(): number {
    return Math.max(0, Math.min(this.#monotonicMs - this.#clock.monotonicMs(), this.#wallMs - this.#clock.nowMs()))
  }

  get hasPassed(): boolean {
    return this.remainingMs === 0
  }
}
