/** Retries opening failed logs, for example after a full disk, each with its own backoff. */
import { Backoff } from '../../core/async/backoff.ts'
import type { Clock, Timer } from '../../core/async/clock.ts'
import { type Random, systemRandom } from '../../core/async/random.ts'

const FIRST_DELAY_MS = 1000
const DELAY_MS_MAX = 30_000

export class Reopening {
  readonly #clock: Clock
  readonly #random: Random
  readonly #timers = new Map<string, Timer>()
  readonly #backoffs = new Map<string, Backoff>()
  #closed = false

  constructor(options: { clock: Clock; random?: Random }) {
    this.#clock = options.clock
    this.#random = options.random ?? systemRandom
  }

  /** Runs `attempt` with backoff until it resolves to true. It must not reject. Each key has at most one schedule. */
  schedule(key: string, attempt: () => Promise<boolean>): void {
    if (this.#closed || this.#timers.has(key)) return
    const backoff = this.#backoffs.get(key) ?? this.#newBackoff()
    this.#backoffs.set(key, backoff)
    const run = async () => {
      const done = await attempt()
      if (this.#timers.get(key) !== timer) return
      this.#timers.delete(key)
      if (done) this.#backoffs.delete(key)
      else this.schedule(key, attempt)
    }
    const timer = this.#clock.after(backoff.nextMs(), () => void run())
    this.#timers.set(key, timer)
  }

  cancel(key: string): void {
    this.#timers.get(key)?.cancel()
    this.#timers.delete(key)
    this.#backoffs.delete(key)
  }

  close(): void {
    this.#closed = true
    for (const timer of this.#timers.values()) timer.cancel()
    this.#timers.clear()
  }

  #newBackoff(): Backoff {
    return new Backoff({ initialMs: FIRST_DELAY_MS, maxMs: DELAY_MS_MAX, random: this.#random })
  }
}
