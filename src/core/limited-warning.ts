/** A warning that thousands of partitions may repeat at once, which would displace the rest of the log. */
import type { Clock } from './clock.ts'
import type { Logger } from './logger.ts'

const WINDOW_MS = 10_000
const LINES_PER_WINDOW = 5

/** Use it only for a condition that a status shows too. A line counts the ones that were suppressed before it. */
export class LimitedWarning {
  readonly #message: string
  readonly #logger: Logger
  readonly #clock: Clock
  #windowEndMs = Number.NEGATIVE_INFINITY
  #inWindow = 0

  constructor(message: string, { logger, clock }: { readonly logger: Logger; readonly clock: Clock }) {
    this.#message = message
    this.#logger = logger
    this.#clock = clock
  }

  log(fields: Record<string, unknown>): void {
    const nowMs = this.#clock.monotonicMs()
    let suppressed = 0
    if (nowMs >= this.#windowEndMs) {
      suppressed = this.#inWindow - LINES_PER_WINDOW
      this.#windowEndMs = nowMs + WINDOW_MS
      this.#inWindow = 0
    }
    if (++this.#inWindow > LINES_PER_WINDOW) return
    this.#logger.warn(this.#message, suppressed > 0 ? { ...fields, suppressed } : fields)
  }
}
