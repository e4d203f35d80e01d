/** Applies `default.api.timeout.ms` to a request and its retries, and converts every failure to a SourceError. */

import { onAbort } from '../../../core/async/abort.ts'
import type { Clock } from '../../../core/async/clock.ts'
import { durationText } from '../../../core/duration-text.ts'
import { SourceError } from '../../../core/vocabulary/source-error.ts'
import { sourceErrorOf } from '../source-error-of.ts'

type Explain = (error: SourceError) => Promise<SourceError>

export class ApiTimeout {
  readonly #clock: Clock
  readonly #timeoutMs: number
  readonly #remote: string
  readonly #explain: Explain | undefined

  constructor(options: { clock: Clock; timeoutMs: number; remote?: string | undefined; explain?: Explain }) {
    this.#explain = options.explain
    this.#clock = options.clock
    this.#timeoutMs = options.timeoutMs
    this.#remote = options.remote ?? 'source'
  }

  /** `query` must stop when its signal aborts. Rejects with SourceError, or with the reason of the caller's signal. */
  async run<T>(query: (signal: AbortSignal) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const over = new AbortController()
    const cancel = onAbort(signal, () => over.abort(signal?.reason))
    const timer = this.#clock.after(this.#timeoutMs, () => {
      const message = `no response from the ${this.#remote} in ${durationText(this.#timeoutMs)} (default.api.timeout.ms)`
      over.abort(new SourceError('timeout', message))
    })
    try {
      return await query(over.signal)
    } catch (error) {
      signal?.throwIfAborted()
      const failure = sourceErrorOf(error)
      throw this.#explain && failure.failure === 'authorization' ? await this.#explain(failure) : failure
    } finally {
      timer.cancel()
      cancel()
    }
  }
}
