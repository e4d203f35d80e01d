/**
 * A connection to one broker that carries the writes of many partitions. A broker serves a connection in order, so the
 * writes of a partition are appended in the order of the calls. Nothing is ever sent twice.
 */

import { afterMicrotasks } from '../../../../core/async/after-microtasks.ts'
import { type Clock, sleep } from '../../../../core/async/clock.ts'
import { Deadline } from '../../../../core/async/deadline.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Connection } from '../../../../kafka/client/shared-requests.ts'
import type { WriteConnection } from './writer-ports.ts'

/** The write never left this process, so it cannot be appended later. */
export class NotSent extends Error {}

export interface LaneApi<Item, Result> {
  /** A request has at most one item with each key. */
  keyOf(item: Item): string
  sizeOf(item: Item): number
  /** A request exceeds this only with its first item. */
  readonly sizeMax: number
  readonly inFlightMax: number
  /** Sends the request before it first yields. The returned function finds an item's result, or throws its error. */
  send(connection: Connection, items: readonly Item[], sendBy: Deadline): Promise<(item: Item) => Result>
  /** Called when a request has ended, before its items get their results. */
  onEnded?(items: readonly Item[], isSlow: boolean): void
}

export interface LaneTiming {
  readonly clock: Clock
  readonly requestTimeoutMs: number
}

/**
 * For this long after a quota has throttled it, a lane sends one small request at a time. A request that waited in a
 * muted connection could outlive its permit, and large ones would prolong the throttle of the principal's other writes.
 */
const CAUTION_MS = 60_000
const CAUTIOUS_SIZE_SHARE = 1 / 16
/** A lane that waits for a throttle notices a close within this time. */
const MUTED_POLL_MS = 250
/** A request that takes this long probably waits for the slow follower of one of its partitions. */
const SLOW_MS = 100
const RECENTLY_MS = 1000

/** The lane calls either `resolve` or `reject`, once. Neither may throw. */
export interface LaneCaller<Item, Result> {
  /** Runs immediately before the item is sent, and throws to withhold it. */
  permit(item: Item): void
  resolve(result: Result, item: Item): void
  /** With NotSent, with BrokerError if the broker has responded, and otherwise with the error of the connection. */
  reject(error: unknown, item: Item): void
}

interface Call<Item, Result> {
  readonly item: Item
  readonly caller: LaneCaller<Item, Result>
}

export class RequestLane<Item, Result> {
  readonly #api: LaneApi<Item, Result>
  readonly #connect: () => Promise<WriteConnection>
  readonly #timing: LaneTiming
  #connection: WriteConnection | undefined
  #queued: Call<Item, Result>[] = []
  #inFlight = 0
  #waitingSinceMs: number | undefined
  #slowAtMs: number | undefined
  #mutedUntilMs = Number.NEGATIVE_INFINITY
  #isSending = false
  #isClosed = false

  constructor(api: LaneApi<Item, Result>, connect: () => Promise<WriteConnection>, timing: LaneTiming) {
    this.#api = api
    this.#connect = connect
    this.#timing = timing
  }

  submit<Own extends Item>(item: Own, caller: LaneCaller<Own, Result>): void {
    this.#queued.push({ item, caller })
    if (!this.#isSending) void this.#sendQueued()
  }

  call(item: Item, permit: () => void): Promise<Result> {
    return new Promise((resolve, reject) => this.submit(item, { permit, resolve, reject }))
  }

  /** Since when the lane has waited for its connection, or for the next response. Undefined if it is idle. */
  get waitingSinceMs(): number | undefined {
    return this.#waitingSinceMs
  }

  /** True if a request was slow, or the lane could not connect, in the last second. */
  get wasSlow(): boolean {
    if (this.#slowAtMs !== undefined && this.#timing.clock.monotonicMs() - this.#slowAtMs >= RECENTLY_MS)
      this.#slowAtMs = undefined
    return this.#slowAtMs !== undefined
  }

  close(): void {
    this.#isClosed = true
    this.#connection?.close()
  }

  #isCautious(): boolean {
    return this.#timing.clock.monotonicMs() < this.#mutedUntilMs + CAUTION_MS
  }

  async #sendQueued(): Promise<void> {
    if (this.#isSending || this.#queued.length === 0) return
    this.#isSending = true
    // The calls of this turn of the event loop share a request.
    await new Promise(afterMicrotasks)
    try {
      while (this.#queued.length > 0 && this.#inFlight < (this.#isCautious() ? 1 : this.#api.inFlightMax)) {
        const connection = this.#connection
        const mutedMs = this.#mutedUntilMs - this.#timing.clock.monotonicMs()
        if (this.#isClosed) throw new Error('the node is stopping')
        if (mutedMs > 0) await sleep(this.#timing.clock, Math.min(mutedMs, MUTED_POLL_MS))
        else if (!connection?.isOpen) await this.#reconnect()
        // A request that waited for a re-authentication inside `send` could outlive its permit.
        else if (connection.renewal) await connection.renewal
        else void this.#send(connection)
      }
    } catch (error) {
      this.#slowAtMs = this.#timing.clock.monotonicMs()
      this.#connection?.close()
      for (const { item, caller } of this.#queued.splice(0))
        caller.reject(new NotSent(messageOf(error), { cause: error }), item)
    }
    this.#isSending = false
  }

  async #reconnect(): Promise<void> {
    this.#waitingSinceMs ??= this.#timing.clock.monotonicMs()
    try {
      this.#connection = await this.#connect()
    } finally {
      if (this.#inFlight === 0) this.#waitingSinceMs = undefined
    }
    if (!this.#connection.isOpen) throw new Error('the broker has closed the connection')
  }

  #takeRequest(): Call<Item, Result>[] {
    const { keyOf, sizeOf } = this.#api
    const sizeMax = this.#api.sizeMax * (this.#isCautious() ? CAUTIOUS_SIZE_SHARE : 1)
    const taken: Call<Item, Result>[] = []
    const keys = new Set<string>()
    let size = 0
    this.#queued = this.#queued.filter(call => {
      const key = keyOf(call.item)
      const isFirstOfKey = !keys.has(key)
      keys.add(key)
      if (!isFirstOfKey || (taken.length > 0 && size + sizeOf(call.item) > sizeMax)) return true
      try {
        call.caller.permit(call.item)
        taken.push(call)
        size += sizeOf(call.item)
      } catch (error) {
        call.caller.reject(new NotSent(messageOf(error), { cause: error }), call.item)
      }
      return false
    })
    return taken
  }

  async #send(connection: WriteConnection): Promise<void> {
    // The deadline begins before the permits, so that it also covers a freeze between a permit and the socket.
    const sendBy = new Deadline(this.#timing.clock, this.#timing.requestTimeoutMs)
    const calls = this.#takeRequest()
    if (calls.length === 0) return
    this.#inFlight++
    const sentMs = this.#timing.clock.monotonicMs()
    this.#waitingSinceMs ??= sentMs
    const items = calls.map(({ item }) => item)
    const resultOf = await this.#api.send(connection, items, sendBy).catch(error => () => {
      throw error
    })
    const endedMs = this.#timing.clock.monotonicMs()
    const isSlow = endedMs - sentMs >= SLOW_MS
    if (isSlow) this.#slowAtMs = endedMs
    this.#api.onEnded?.(items, isSlow)
    this.#mutedUntilMs = Math.max(this.#mutedUntilMs, connection.mutedUntilMs)
    calls.forEach(({ item, caller }) => {
      try {
        caller.resolve(resultOf(item), item)
      } catch (error) {
        caller.reject(error, item)
      }
    })
    this.#inFlight--
    this.#waitingSinceMs = this.#inFlight > 0 ? endedMs : undefined
    void this.#sendQueued()
  }
}
