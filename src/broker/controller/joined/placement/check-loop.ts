/**
 * Looks at the cluster again and again: at once when something changed, and periodically otherwise. The evictor and the
 * watch over mirrors each run one.
 */

import { type Clock, sleep } from '../../../../core/async/clock.ts'
import { scanPeriodMs } from '../../../../core/async/scan-period.ts'
import type { MetadataDelta } from '../../../metadata/metadata-delta.ts'

export interface CheckLoopOptions {
  readonly clock: Clock
  /** One look, with what follows from it; resolves to whether there is more to do at once. */
  readonly check: () => Promise<boolean>
  /** The number of topics to check, or 0 while any of them needs work. */
  readonly idleTopics?: () => number
  /** The look failed; the next one comes after a while. */
  readonly failed: (error: unknown) => void
}

const EVERY_MS = 1000

export class CheckLoop {
  readonly #options: CheckLoopOptions
  readonly #closing = new AbortController()
  #wait = new AbortController()
  #woken = false
  #running: Promise<void> | undefined

  constructor(options: CheckLoopOptions) {
    this.#options = options
  }

  /** Idempotent. */
  start(): void {
    this.#running ??= this.#run()
  }

  /** An idle controller appends a no-op record twice a second, which needs no check. */
  onDelta({ changedTopics, deletedTopics, changedBrokers, changedConfigs }: MetadataDelta): void {
    if (changedTopics.size + deletedTopics.size + changedBrokers.size + changedConfigs.length > 0) this.wake()
  }

  wake(): void {
    this.#woken = true
    this.#wait.abort()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#wait.abort()
    await this.#running
  }

  async #run(): Promise<void> {
    const { clock, check, failed, idleTopics } = this.#options
    const { signal } = this.#closing
    while (!signal.aborted) {
      this.#woken = false
      this.#wait = new AbortController()
      let more = false
      try {
        more = await check()
      } catch (error) {
        // What is said when everything is being closed is of no interest.
        if (signal.aborted) return
        failed(error)
        await sleep(clock, EVERY_MS, signal)
      }
      if (!more && !this.#woken && !signal.aborted)
        await sleep(clock, scanPeriodMs(EVERY_MS, idleTopics?.() ?? 0), this.#wait.signal)
    }
  }
}
