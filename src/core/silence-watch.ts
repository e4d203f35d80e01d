/** Tells a source that has stopped responding from a slow one, for the requests that an operator waits for. */
import type { Clock, Timer } from './async/clock.ts'
import { SourceError } from './vocabulary/source-error.ts'

/** Silence is counted in ticks, so that a stall of this process is not blamed on the source. */
const TICK_MS = 1000
const SILENT_TICKS_MAX = 10
const PROBE_TICK = 2

export interface SilenceWatchOptions {
  readonly clock: Clock
  /** Resolves if the source responds. The waiting work may have no request in flight, or only one that takes long. */
  readonly probe: (signal: AbortSignal) => Promise<unknown>
}

/** Work that follows other work within a tick inherits its silence, so an operation's steps share one wait. */
export class SilenceWatch {
  readonly #options: SilenceWatchOptions
  readonly #waiting = new Set<(error: SourceError) => void>()
  #timer: Timer | undefined
  #probing: AbortController | undefined
  #silentTicks = 0

  constructor(options: SilenceWatchOptions) {
    this.#options = options
  }

  /** Call it for each response on any connection. */
  responded(): void {
    this.#silentTicks = 0
  }

  /** Rejects with SourceError 'timeout' after 10 s without any response. `work` itself is not interrupted. */
  run<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const done = work()
      this.#waiting.add(reject)
      this.#timer ??= this.#options.clock.after(TICK_MS, () => this.#tick())
      void done.then(resolve, reject).then(() => this.#waiting.delete(reject))
    })
  }

  #tick(): void {
    const { clock, probe } = this.#options
    if (this.#waiting.size === 0) {
      this.#probing?.abort()
      this.#timer = undefined
      this.#silentTicks = 0
      return
    }
    this.#timer = clock.after(TICK_MS, () => this.#tick())
    if (++this.#silentTicks % SILENT_TICKS_MAX === PROBE_TICK) {
      this.#probing?.abort()
      this.#probing = new AbortController()
      probe(this.#probing.signal).then(
        () => this.responded(),
        () => {},
      )
    }
    if (this.#silentTicks < SILENT_TICKS_MAX) return
    const error = new SourceError(
      'timeout',
      `the source has not responded for ${(SILENT_TICKS_MAX * TICK_MS) / 1000} s`,
    )
    for (const reject of this.#waiting) reject(error)
    this.#waiting.clear()
  }
}
