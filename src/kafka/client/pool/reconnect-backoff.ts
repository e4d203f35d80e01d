/** Applies `reconnect.backoff.ms` and `reconnect.backoff.max.ms` to the connections of one link, per address. */
import { abortable } from '../../../core/async/abort.ts'
import { Backoff } from '../../../core/async/backoff.ts'
import { type Clock, sleep } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import { isRetriable } from '../../network/connection-error.ts'
import type { ClientSettings } from '../properties/client-settings.ts'

export type ConnectionPurpose = 'fetch' | 'request'

/**
 * Covers the default backoff. A slot that waited longer would hide the error, and keep its partitions from a new
 * leader.
 */
const FETCH_WAIT_MS_MAX = 1200

interface Failure {
  readonly error: unknown
  readonly untilMs: number
  readonly backoff: Backoff
  /** The attempt in flight. Other callers wait for its result, so that the broker gets one attempt per backoff. */
  retry?: Promise<void> | undefined
}

interface Options {
  readonly settings: Pick<ClientSettings, 'reconnectBackoff' | 'connectTimeoutMs'>
  readonly clock: Clock
  readonly random: Random
}

export class ReconnectBackoff {
  readonly #options: Options
  readonly #failures = new Map<string, Failure>()

  constructor(options: Options) {
    this.#options = options
  }

  /** The time left until the next attempt is due. */
  remainingMs(address: string): number {
    return Math.max(0, (this.#failures.get(address)?.untilMs ?? 0) - this.#options.clock.monotonicMs())
  }

  /** Repeats a retriable failure for up to the connect timeout. During a backoff it may reject with the last error. */
  async connect<T>(
    address: string,
    purpose: ConnectionPurpose,
    open: () => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const { clock, settings } = this.#options
    const deadlineMs = clock.monotonicMs() + settings.connectTimeoutMs
    const mayWait = (): boolean => clock.monotonicMs() + this.remainingMs(address) < deadlineMs
    for (;;) {
      try {
        const last = this.#failures.get(address)
        if (last && this.#binds(last, purpose)) {
          const delayMs = this.remainingMs(address)
          const waits = isRetriable(last.error) ? mayWait() : purpose === 'fetch' && delayMs <= FETCH_WAIT_MS_MAX
          if (delayMs > 0 && !waits) throw last.error
          if (delayMs > 0) await sleep(clock, delayMs, signal)
          while (last.retry) await abortable(last.retry, signal)
          signal.throwIfAborted()
          const newer = this.#failures.get(address)
          if (newer && newer !== last) throw newer.error
        }
        return await this.#attempt(address, open, signal)
      } catch (error) {
        if (signal.aborted || !isRetriable(error) || !mayWait()) throw error
      }
    }
  }

  /** By default a request tries at once: a failover must not wait for a dead source, nor fail on an outdated error. */
  #binds({ error }: Failure, purpose: ConnectionPurpose): boolean {
    return purpose === 'fetch' || this.#options.settings.reconnectBackoff.isExplicit || isRetriable(error)
  }

  async #attempt<T>(address: string, open: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const { clock, random, settings } = this.#options
    const last = this.#failures.get(address)
    const retry = Promise.withResolvers<void>()
    if (last) last.retry = retry.promise
    try {
      const connection = await open()
      this.#failures.delete(address)
      return connection
    } catch (error) {
      // Concurrent attempts count as one failure.
      if (!signal.aborted && this.#failures.get(address) === last) {
        const backoff = last?.backoff ?? new Backoff({ ...settings.reconnectBackoff, random })
        this.#failures.set(address, { error, backoff, untilMs: clock.monotonicMs() + backoff.nextMs() })
      }
      throw error
    } finally {
      if (last?.retry === retry.promise) last.retry = undefined
      retry.resolve()
    }
  }
}
