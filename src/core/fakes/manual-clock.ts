/** The clock of tests and simulations. */
import type { Clock, Timer } from '../async/clock.ts'

/** A clock that moves only when `advance` is called. Timers fire in the order of their deadlines. */
export class ManualClock implements Clock {
  #now: number
  #monotonic = 0
  /** The next one is last. */
  readonly #timers: { at: number; action: () => void }[] = []

  constructor(startMs = 1_700_000_000_000) {
    this.#now = startMs
  }

  nowMs(): number {
    return this.#now
  }

  monotonicMs(): number {
    return this.#monotonic
  }

  after(delayMs: number, action: () => void): Timer {
    const timer = { at: this.#monotonic + Math.max(0, delayMs), action }
    this.#timers.splice(this.#timers.findLastIndex(other => other.at > timer.at) + 1, 0, timer)
    return {
      cancel: () => {
        const index = this.#timers.indexOf(timer)
        if (index >= 0) this.#timers.splice(index, 1)
      },
    }
  }

  /** Number of timers that have not fired. */
  get pending(): number {
    return this.#timers.length
  }

  /** Somebody sets the wall clock, forward or back; no time passes. */
  setWallClock(ms: number): void {
    this.#now = ms
  }

  /** Time passes while the process is frozen. The timers that are overdue then fire at the next `advance`. */
  skip(ms: number): void {
    this.#now += ms
    this.#monotonic += ms
    for (const timer of this.#timers) timer.at = Math.max(timer.at, this.#monotonic)
  }

  /** Moves both clocks by `ms`, firing what falls due; awaits between timers so that promise chains can run. */
  async advance(ms: number): Promise<void> {
    const end = this.#monotonic + ms
    for (;;) {
      await new Promise<void>(resolve => setImmediate(resolve))
      const due = this.#timers.at(-1)
      if (!due || due.at > end) break
      this.#timers.pop()
      this.#now += due.at - this.#monotonic
      this.#monotonic = due.at
      due.action()
    }
    this.#now += end - this.#monotonic
    this.#monotonic = end
    await new Promise<void>(resolve => setImmediate(resolve))
  }
}
