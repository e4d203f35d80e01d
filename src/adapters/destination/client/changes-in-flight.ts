/**
 * Tracks this node's requests that change configs, ACLs and group offsets. If all of them have ended when the node
 * gives up its lease, the next link coordinator need not wait for them before it stops a mirror.
 */
import { type Clock, sleep } from '../../../core/async/clock.ts'
import { LATE_REQUESTS_MS } from './members/shared-state.ts'

/** Runs a request, or throws if it must not be sent. */
export type SendChange = <T>(send: () => Promise<T>) => Promise<T>

/** A response that takes longer may report a timeout of the controller, which can still apply the change. */
const PROMPT_MS = 5000

export class ChangesInFlight {
  readonly #clock: Clock
  readonly #pending = new Set<Promise<void>>()
  #doubtUntilMs = Number.NEGATIVE_INFINITY
  #lostUntilMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock) {
    this.#clock = clock
  }

  readonly track: SendChange = send => {
    const sentMs = this.#clock.monotonicMs()
    const response = send()
    const ended = Promise.allSettled([response]).then(([{ status }]) => {
      const nowMs = this.#clock.monotonicMs()
      if (status === 'rejected' || nowMs - sentMs > PROMPT_MS) this.#doubtUntilMs = nowMs + LATE_REQUESTS_MS
      if (status === 'rejected') this.#lostUntilMs = nowMs + LATE_REQUESTS_MS
      this.#pending.delete(ended)
    })
    this.#pending.add(ended)
    return response
  }

  /**
   * Waits until the requests that have had no response so far are too old to arrive. Such a request could otherwise
   * undo a later one, which takes another connection.
   */
  async outlastLost(): Promise<void> {
    const waitMs = this.#lostUntilMs - this.#clock.monotonicMs()
    if (waitMs > 0) await sleep(this.#clock, waitMs)
  }

  /** False if a change may still take effect. */
  async drain(): Promise<boolean> {
    await Promise.all(this.#pending)
    return this.#clock.monotonicMs() >= this.#doubtUntilMs
  }
}
