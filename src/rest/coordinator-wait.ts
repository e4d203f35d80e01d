/** Bounds how long link requests wait for a link coordinator. The forwarding hook keeps one for all requests. */
import { type Clock, sleep } from '../core/async/clock.ts'

/**
 * Longer than the default session of a killed coordinator, which is 9 s in joined mode and 10 s in client mode. Shorter
 * than the 15 s after which the admin client gives up a poll, so that it still receives the reason.
 */
export const COORDINATOR_WAIT_MS = 14_000
const POLL_MS = 100

export class CoordinatorWait {
  readonly #clock: Clock
  /** When requests first and last found no coordinator. */
  #absence: { readonly sinceMs: number; readonly seenMs: number } | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** A coordinator has taken a request. */
  found(): void {
    this.#absence = undefined
  }

  /**
   * Pauses before another attempt, or resolves to false if the request should fail. All requests share the limit, so
   * they fail at once during a long outage.
   */
  async mayRetry(signal: AbortSignal): Promise<boolean> {
    const nowMs = this.#clock.monotonicMs()
    const known = this.#absence
    // Without requests, this node cannot know that an earlier outage has continued.
    const sinceMs = known && nowMs - known.seenMs < COORDINATOR_WAIT_MS ? known.sinceMs : nowMs
    this.#absence = { sinceMs, seenMs: nowMs }
    if (nowMs - sinceMs >= COORDINATOR_WAIT_MS) return false
    await sleep(this.#clock, POLL_MS, signal)
    return !signal.aborted
  }
}
