/**
 * A connection to one broker that carries the writes of many partitions. A broker serves a connection in order, so the
 * writes of a partition are appended in the order of the calls. Nothing is ever sent twice.
 */
import type { Connection } from '../../../client/shared-requests.ts'
import type { Deadline } from '../../../core/deadline.ts'
import { messageOf } from '../../../core/errors.ts'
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
}

interface Call<Item, Result> {
  readonly item: Item
  readonly permit: () => void
  readonly resolve: (result: Result) => void
  readonly reject: (error: unknown) => void
}

export class RequestLane<Item, Result> {
  readonly #api: LaneApi<Item, Result>
  readonly #connect: () => Promise<WriteConnection>
  readonly #newDeadline: () => Deadline
  #connection: WriteConnection | undefined
  #queued: Call<Item, Result>[] = []
  #inFlight = 0
  #isSending = false
  #isClosed = false

  constructor(api: LaneApi<Item, Result>, connect: () => Promise<WriteConnection>, newDeadline: () => Deadline) {
    this.#api = api
    this.#connect = connect
    this.#newDeadline = newDeadline
  }

  /**
   * `permit` runs immediately before the item is sent, and throws to withhold it. Rejects with NotSent, with
   * BrokerError if the broker has responded, and otherwise with the error of the connection.
   */
  call(item: Item, permit: () => void): Promise<Result> {
    const result = new Promise<Result>((resolve, reject) => this.#queued.push({ item, permit, resolve, reject }))
    void this.#sendQueued()
    return result
  }

  close(): void {
    this.#isClosed = true
    this.#connection?.close()
  }

  async #sendQueued(): Promise<void> {
    if (this.#isSending || this.#queued.length === 0) return
    this.#isSending = true
    // The calls of this turn of the event loop share a request.
    await new Promise(resolve => queueMicrotask(() => process.nextTick(resolve)))
    try {
      while (this.#queued.length > 0 && this.#inFlight < this.#api.inFlightMax) {
        const connection = this.#connection
        if (this.#isClosed) throw new Error('the node is stopping')
        if (!connection?.isOpen) await this.#reconnect()
        // A request that waited for a re-authentication inside `send` could outlive its permit.
        else if (connection.renewal) await connection.renewal
        else void this.#send(connection)
      }
    } catch (error) {
      this.#connection?.close()
      for (const { reject } of this.#queued.splice(0)) reject(new NotSent(messageOf(error), { cause: error }))
    }
    this.#isSending = false
  }

  async #reconnect(): Promise<void> {
    this.#connection = await this.#connect()
    if (!this.#connection.isOpen) throw new Error('the broker has closed the connection')
  }

  #takeRequest(): Call<Item, Result>[] {
    const { keyOf, sizeOf, sizeMax } = this.#api
    const taken: Call<Item, Result>[] = []
    const keys = new Set<string>()
    let size = 0
    this.#queued = this.#queued.filter(call => {
      const key = keyOf(call.item)
      const isFirstOfKey = !keys.has(key)
      keys.add(key)
      if (!isFirstOfKey || (taken.length > 0 && size + sizeOf(call.item) > sizeMax)) return true
      try {
        call.permit()
        taken.push(call)
        size += sizeOf(call.item)
      } catch (error) {
        call.reject(new NotSent(messageOf(error), { cause: error }))
      }
      return false
    })
    return taken
  }

  async #send(connection: Connection): Promise<void> {
    // The deadline begins before the permits, so that it also covers a freeze between a permit and the socket.
    const sendBy = this.#newDeadline()
    const calls = this.#takeRequest()
    if (calls.length === 0) return
    this.#inFlight++
    const items = calls.map(({ item }) => item)
    const resultOf = await this.#api.send(connection, items, sendBy).catch(error => () => {
      throw error
    })
    for (const { item, resolve, reject } of calls) {
      try {
        resolve(resultOf(item))
      } catch (error) {
        reject(error)
      }
    }
    this.#inFlight--
    void this.#sendQueued()
  }
}
