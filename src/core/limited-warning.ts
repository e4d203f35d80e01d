/** A warning that thousands of partitions or requests may repeat at once, which would displace the rest of the log. */
import type { Clock } from './async/clock.ts'
import type { Logger } from './logger.ts'

export interface WarningLimit {
  readonly lines: number
  readonly windowMs: number
}

/**
 * Use it only for a condition that a status or a response shows too. A line counts the ones that were suppressed before
 * it.
 */
export class LimitedWarning {
  readonly #message: string
  readonly #logger: Logger
  readonly #clock: Clock
  readonly #limit: WarningLimit
  #windowEndMs = Number.NEGATIVE_INFINITY
  #inWindow = 0

  constructor(
    message: string,
    limit: WarningLimit,
    { logger, clock }: { readonly logger: Logger; readonly clock: Clock },
  ) {
    this.#message = message
    this.#limit = limit
    this.#logger = logger
    this.#clock = clock
  }

  log(fields: Record<string, unknown>): void {
    const { lines, windowMs } = this.#limit
    const nowMs = this.#clock.monotonicMs()
    let suppressed = 0
    if (nowMs >= this.#windowEndMs) {
      suppressed = this.#inWindow - lines
      this.#windowEndMs = nowMs + windowMs
      this.#inWindow = 0
    }
    if (++this.#inWindow > lines) return
    this.#logger.warn(this.#message, suppressed > 0 ? { ...fields, suppressed } : fields)
  }
}
