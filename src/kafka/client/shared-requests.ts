/** Turns concurrent calls about single partitions, topics or groups into one request per broker. */
import { isDeepStrictEqual } from 'node:util'
import { Batcher } from '../../core/async/batcher.ts'
import { type Clock, sleep } from '../../core/async/clock.ts'
import type { BrokerConnection } from '../network/broker-connection.ts'

export type Connection = Pick<BrokerConnection, 'send' | 'versionFor'>

/** The connections to the brokers of one cluster. Their owner opens and closes them. */
export interface Connections {
  to(brokerId: number): Promise<Connection>
}

/** How one Kafka API carries many items. */
export interface SharedApi<Item, Result> {
  /** Kafka rejects or merges repeated entries, so a request has at most one item with each key. */
  keyOf(item: Item): string
  /** The values that apply to a whole request. Items share a request only if they agree on them. */
  variantOf?(item: Item): string
  /** Bounds the size of a response. Further requests are pipelined. */
  readonly itemsMax?: number
  /** Sends the request and returns a function that finds an item's result in the response, or throws its error. */
  send(connection: Connection, items: readonly [Item, ...Item[]]): Promise<(item: Item) => Result>
}

export type BrokerCall<Item, Result> = (brokerId: number, item: Item, signal?: AbortSignal) => Promise<Result>

/** A slow broker delays only its own items. */
export function perBroker<Item, Result>(
  connections: Connections,
  api: SharedApi<Item, Result>,
): BrokerCall<Item, Result> {
  const begin = (brokerId: number) => {
    const items = new Map<string, Item>()
    const response = connections.to(brokerId).then(to => api.send(to, [...items.values()] as [Item, ...Item[]]))
    return { items, response }
  }
  const send = async (calls: readonly (readonly [number, Item])[]): Promise<Promise<Result>[]> => {
    const requests = new Map<string, ReturnType<typeof begin>>()
    return calls.map(([brokerId, item]) => {
      const key = api.keyOf(item)
      for (let index = 0; ; index++) {
        const id = `${brokerId} ${index} ${api.variantOf?.(item)}`
        const request = requests.get(id) ?? begin(brokerId)
        const entry = request.items.get(key) ?? item
        if (entry !== item && !isDeepStrictEqual(entry, item)) continue
        requests.set(id, request)
        request.items.set(key, entry)
        return request.response.then(resultOf => resultOf(entry))
      }
    })
  }
  const batcher = new Batcher<readonly [number, Item], Result>(send, { itemsMax: api.itemsMax ?? 10_000 })
  return (brokerId, item, signal) => batcher.call([brokerId, item], signal)
}

export type NamesCall<Response> = (names: readonly string[], signal?: AbortSignal) => Promise<Response>

/** For APIs that any broker serves: concurrent callers all get the response for the union of their names. */
export function mergingNames<Response>(send: NamesCall<Response>): NamesCall<Response> {
  const batcher = new Batcher<readonly string[], Response>(async (lists, signal) => {
    const response = await send([...new Set(lists.flat())], signal)
    return lists.map(() => response)
  })
  return (names, signal) => batcher.call(names, signal)
}

/** Takes delays in milliseconds. Calls that failed together wake together, so that their retries share a request. */
export const sharedDelay = (clock: Clock): Batcher<number, unknown> =>
  new Batcher<number, unknown>(async (delaysMs, signal) => {
    const longestMs = delaysMs.reduce((a, b) => Math.max(a, b))
    await sleep(clock, longestMs, signal)
    return delaysMs
  })
