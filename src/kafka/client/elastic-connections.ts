/**
 * Connections to one broker that exist only for speed: those of the backfill and of offset commits. Their number grows
 * with demand, and is halved when the broker accepts no more. A caller takes the first connection that is free, so an
 * attempt that fails or hangs delays no request while another connection is open.
 */
import { onAbort } from '../../core/async/abort.ts'
import type { Clock, Timer } from '../../core/async/clock.ts'
import { ConnectionError } from '../network/connection-error.ts'

export interface Closable {
  readonly isOpen: boolean
  close(): void
}

export interface ElasticOptions<C> {
  readonly open: () => Promise<C>
  /** The limit never falls below this. With 0, the owner needs another way to reach the broker. */
  readonly min: number
  readonly max: number
  readonly clock: Clock
  readonly onOpened?: () => void
}

/** Beyond this many attempts at once, the connections at most double per connection setup time. */
const INITIAL_ATTEMPTS = 4
const IDLE_MS = 10_000
/** Busy connections close after their response, so a lower limit takes this long to make room. */
const SETTLE_MS = 2000
/** How long a lower limit holds. It doubles each time that growing again fills the broker again. */
const HOLD_MS_MIN = 30_000
const HOLD_MS_MAX = 30 * 60_000

export class ElasticConnections<C extends Closable> {
  readonly #options: ElasticOptions<C>
  readonly #busy = new Set<C>()
  readonly #waiting = new Set<PromiseWithResolvers<C>>()
  #idle: C[] = []
  #attempts = 0
  /**
   * The error of a failed attempt. It applies once concurrent attempts end, which shows how many the broker accepts.
   */
  #failure: { readonly error: unknown } | undefined
  #lowered: { readonly limit: number; readonly sinceMs: number; readonly holdMs: number } | undefined
  #idleTimer: Timer | undefined

  constructor(options: ElasticOptions<C>) {
    this.#options = options
  }

  /** Open connections. */
  get size(): number {
    return [...this.#busy, ...this.#idle].filter(connection => connection.isOpen).length
  }

  get limit(): number {
    const { clock, max } = this.#options
    const lowered = this.#lowered
    return lowered && clock.monotonicMs() < lowered.sinceMs + lowered.holdMs ? lowered.limit : max
  }

  /** The caller must release the connection. Rejects if none is open and none can be opened. */
  async acquire(signal?: AbortSignal): Promise<C> {
    signal?.throwIfAborted()
    const waiter = Promise.withResolvers<C>()
    this.#waiting.add(waiter)
    const cancel = onAbort(signal, () => {
      if (this.#waiting.delete(waiter)) waiter.reject(signal?.reason)
    })
    this.#dispatch()
    return await waiter.promise.finally(cancel)
  }

  release(connection: C): void {
    this.#busy.delete(connection)
    this.#idle.push(connection)
    this.#dispatch()
  }

  /** Gives up half of the connections, because the broker accepts no more. */
  shrink(): void {
    if (this.#lowered && this.#options.clock.monotonicMs() < this.#lowered.sinceMs + SETTLE_MS) return
    this.#halveLimit()
    this.#dispatch()
  }

  rejectWaiting(error: unknown): void {
    for (const waiter of this.#waiting) waiter.reject(error)
    this.#waiting.clear()
  }

  #halveLimit(): void {
    const { clock, min } = this.#options
    const nowMs = clock.monotonicMs()
    const { sinceMs = Number.NEGATIVE_INFINITY, holdMs: heldMs = 0 } = this.#lowered ?? {}
    const liftedForMs = nowMs - sinceMs - heldMs
    const holdMs = liftedForMs < 0 ? heldMs : liftedForMs < heldMs ? Math.min(HOLD_MS_MAX, 2 * heldMs) : HOLD_MS_MIN
    const limit = Math.max(min, Math.floor(Math.min(this.size, this.limit) / 2))
    this.#lowered = { limit, sinceMs: nowMs, holdMs }
  }

  #dispatch(): void {
    const { limit } = this
    this.#idle = this.#idle.filter(connection => connection.isOpen)
    for (const surplus of this.#idle.splice(0, Math.max(0, this.size - limit))) surplus.close()
    for (const waiter of this.#waiting) {
      const connection = this.#idle.pop()
      if (!connection) break
      this.#waiting.delete(waiter)
      this.#busy.add(connection)
      waiter.resolve(connection)
    }
    if (limit === 0) this.rejectWaiting(new ConnectionError('retriable', 'the broker accepts no further connection'))
    const { size } = this
    const attemptsMax = Math.min(this.#waiting.size, limit - size, Math.max(INITIAL_ATTEMPTS, size))
    while (!this.#failure && this.#attempts < attemptsMax) void this.#open()
    this.#idleTimer?.cancel()
    if (this.#busy.size > 0 || this.#idle.length === 0) return
    this.#idleTimer = this.#options.clock.after(IDLE_MS, () => {
      for (const connection of this.#idle.splice(0)) connection.close()
    })
  }

  async #open(): Promise<void> {
    const { open, min, onOpened } = this.#options
    this.#attempts++
    try {
      // An opener that throws at once must not re-enter the loop that started this attempt.
      this.#addIdle(await Promise.resolve().then(open))
      onOpened?.()
    } catch (error) {
      this.#failure = { error }
    }
    this.#attempts--
    const failure = this.#attempts === 0 ? this.#failure : undefined
    if (failure) {
      if (this.size === 0) this.rejectWaiting(failure.error)
      if (this.size >= min) this.#halveLimit()
      this.#failure = undefined
    }
    this.#dispatch()
  }

  #addIdle(connection: C): void {
    if (!connection.isOpen) throw new ConnectionError('closed', 'the broker closed the connection')
    this.#idle.push(connection)
  }
}
