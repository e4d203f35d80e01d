/** The requests that change a partition's log, each on connections of its own to the leader. */

import type { Clock } from '../../../../core/async/clock.ts'
import { offsetFromWire } from '../../../../core/offset.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { BrokerError, checked } from '../../../../kafka/client/broker-error.ts'
import { entriesOf, deleteRecords as sendDeleteRecords } from '../../../../kafka/client/partition-requests.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import {
  ProduceApi,
  type ProduceRequest,
  type ProduceResponse,
} from '../../../../kafka/protocol/messages/00-produce.ts'
import { WriteTxnMarkersApi } from '../../../../kafka/protocol/messages/27-write-txn-markers.ts'
import type { Input } from '../../../../kafka/protocol/schema/message.ts'
import { type MarkedLog, readMarked } from './marker-check.ts'
import { type LaneApi, type LaneTiming, RequestLane } from './request-lane.ts'
import type { Route, WriterClient } from './writer-ports.ts'

/** A partition at its leader. */
export interface Target extends Route {
  readonly topicId: Uuid
  readonly partition: number
  /** As in `orders-3`. */
  readonly name: string
}

export interface Produced {
  readonly baseOffset: number
  /** Kafka returns a timestamp for a batch that repeats the sequences of an earlier one, and does not append it. */
  readonly isDuplicate: boolean
}

export interface Markers {
  readonly producerId: bigint
  readonly producerEpoch: number
  readonly count: number
}

/**
 * Selects the connection of a run of batches. A broker takes milliseconds to validate a filler batch, so fillers do not
 * share one with records. Backlogs of small batches all share one, so that each request carries many partitions.
 * `live` is a few small batches. Those of all partitions share a request, on a connection that is not held up.
 */
export type Traffic = 'live' | 'records' | 'small-batches' | 'fillers'

type ProducedPartition = ProduceResponse['responses'][number]['partitionResponses'][number]

type Write<Fields> = Fields & { readonly target: Target }

export type ProduceLane = RequestLane<ProduceItem, Produced>

/** The most batches of one partition that are sent before the first has a response. */
export const BATCHES_IN_FLIGHT_MAX = 5
/** The most markers of one partition in a request. */
export const MARKERS_MAX = 1000
/** A broker starts the next request of a connection only when the last one is replicated. */
const DATA_LANES = 4
const SHARED_LANES = { fillers: DATA_LANES, 'small-batches': DATA_LANES + 1 } as const
const MARKERS_VERSION = 1

const keyOf = ({ target }: Write<unknown>): string => target.name

/** A partition's entry in a Produce request. */
export type ProduceItem = Write<{ readonly index: number; readonly records: Buffer }>

function byTopic(items: readonly ProduceItem[]): Input<typeof ProduceRequest>['topicData'] {
  const topics = new Map<string, { name: string; topicId: Uuid; partitionData: ProduceItem[] }>()
  items.forEach(item => {
    const { topic: name, topicId } = item.target
    const known = topics.get(name)
    if (known) known.partitionData.push(item)
    else topics.set(name, { name, topicId, partitionData: [item] })
  })
  return [...topics.values()]
}

/** A longer list of a topic's results gets an index. */
const SEARCHED_MAX = 16

/** A response has either the names of the topics or their ids. */
function resultsOf({ responses }: ProduceResponse): (target: Target) => ProducedPartition | undefined {
  const isByName = Boolean(responses[0]?.name)
  const topics = new Map<string, readonly ProducedPartition[] | Map<number, ProducedPartition>>()
  for (const { name, topicId, partitionResponses } of responses) {
    const earlier = topics.get(name || topicId)
    const all = earlier ? [...earlier.values(), ...partitionResponses] : partitionResponses
    topics.set(name || topicId, all.length > SEARCHED_MAX ? new Map(all.map(each => [each.index, each])) : all)
  }
  return ({ topic, topicId, partition }) => {
    const results = topics.get(isByName ? topic : topicId)
    if (results instanceof Map) return results.get(partition)
    for (const result of results ?? []) if (result.index === partition) return result
    return undefined
  }
}

const produce = (timeoutMs: number): LaneApi<ProduceItem, Produced> => ({
  keyOf,
  sizeOf: ({ records }) => records.length,
  sizeMax: 4 * 1024 * 1024,
  inFlightMax: BATCHES_IN_FLIGHT_MAX,
  async send(connection, items, sendBy) {
    const { response } = await connection.send(
      ProduceApi,
      { acks: -1, timeoutMs, topicData: byTopic(items) },
      { sendBy },
    )
    const resultOf = resultsOf(response)
    return ({ target }) => {
      const result = resultOf(target)
      const { baseOffset, logAppendTimeMs } =
        result?.errorCode === ErrorCode.NONE ? result : checked(`Produce to ${target.name}`, result)
      return { baseOffset: offsetFromWire(baseOffset), isDuplicate: logAppendTimeMs !== -1n }
    }
  },
})

/** The response has one error code for all markers of a partition, so success does not prove that all were appended. */
const writeMarkers: LaneApi<Write<Markers & { offset: number }>, MarkedLog> = {
  keyOf,
  sizeOf: ({ count }) => count,
  sizeMax: 5 * MARKERS_MAX,
  inFlightMax: 2,
  async send(connection, items, sendBy) {
    if (connection.versionFor(WriteTxnMarkersApi.key, { min: MARKERS_VERSION, max: MARKERS_VERSION }) === undefined)
      throw new BrokerError('WriteTxnMarkers', ErrorCode.UNSUPPORTED_VERSION)
    const markers = items.flatMap(({ target, producerId, producerEpoch, count }) => {
      const topics = [{ name: target.topic, partitionIndexes: [target.partition] }]
      const marker = { producerId, producerEpoch, coordinatorEpoch: 0, transactionResult: false, topics }
      return new Array<typeof marker>(count).fill(marker)
    })
    const [{ response }, logOf] = await Promise.all([
      connection.send(WriteTxnMarkersApi, { markers }, { version: MARKERS_VERSION, sendBy }),
      readMarked(connection, items),
    ])
    const results = response.markers.flatMap(({ topics }) => topics)
    const check = entriesOf('WriteTxnMarkers', results)
    return item => {
      check(item.target)
      return logOf(item)
    }
  },
}

const deleteRecords = (timeoutMs: number): LaneApi<Write<{ offset: number }>, number> => ({
  keyOf,
  sizeOf: () => 1,
  sizeMax: 10_000,
  inFlightMax: 1,
  async send(connection, items) {
    const starts = items.map(({ target, offset }) => ({ ...target, offset }))
    const startOf = await sendDeleteRecords(connection, starts, timeoutMs)
    return ({ target }) => startOf(target)
  },
})

/** The methods take the `permit` of `RequestLane.call`, and reject as it does. */
export class WriteRequests {
  readonly #client: WriterClient
  readonly #timing: LaneTiming
  readonly #opened: { close(): void }[] = []
  /** The partitions whose last request was slow. Its response does not say which of them was the cause. */
  readonly #slow = new Set<string>()
  readonly #produce
  readonly #markers
  readonly #deletes
  #isClosed = false

  constructor(client: WriterClient, clock: Clock) {
    const { requestTimeoutMs } = client.options.settings
    // The broker should respond before the connection gives up, because a lost response costs a long wait.
    const timeoutMs = Math.ceil(requestTimeoutMs / 2)
    this.#client = client
    this.#timing = { clock, requestTimeoutMs }
    this.#produce = this.#lanes({ ...produce(timeoutMs), onEnded: (items, isSlow) => this.#onProduced(items, isSlow) })
    this.#markers = this.#lanes(writeMarkers)
    this.#deletes = this.#lanes(deleteRecords(timeoutMs))
  }

  /** The batches of a partition that are in flight together must use the same lane, which keeps their order. */
  produceLane(target: Target, traffic: Traffic): ProduceLane {
    const index =
      traffic === 'live' ? this.#liveLane(target) : traffic === 'records' ? laneOf(target) : SHARED_LANES[traffic]
    return this.#produce(target.leader, index)
  }

  /**
   * The first idle lane, or else the one that has waited least. A request that is not replicated blocks its lane. The
   * partitions of a slow request therefore part, and the others avoid the lane that stays slow.
   */
  #liveLane(target: Target): number {
    let quickest = laneOf(target)
    let latestMs = Number.NEGATIVE_INFINITY
    if (this.#slow.size > 0 && this.#slow.has(target.name)) return quickest
    for (let index = 0; index < DATA_LANES; index++) {
      const { waitingSinceMs, wasSlow } = this.#produce(target.leader, index)
      if (wasSlow) continue
      if (waitingSinceMs === undefined) return index
      if (waitingSinceMs > latestMs) [quickest, latestMs] = [index, waitingSinceMs]
    }
    return quickest
  }

  #onProduced(items: readonly Write<unknown>[], isSlow: boolean): void {
    if (isSlow) for (const item of items) this.#slow.add(keyOf(item))
    else if (this.#slow.size > 0) for (const item of items) this.#slow.delete(keyOf(item))
  }

  /** `offset` is where the first marker must land. */
  writeMarkers(target: Target, markers: Markers & { offset: number }, permit: () => void): Promise<MarkedLog> {
    return this.#markers(target.leader).call({ target, ...markers }, permit)
  }

  /** Resolves to the log start offset. */
  deleteRecords(target: Target, offset: number, permit: () => void): Promise<number> {
    return this.#deletes(target.leader).call({ target, offset }, permit)
  }

  close(): void {
    this.#isClosed = true
    for (const lane of this.#opened) lane.close()
  }

  #lanes<Item, Result>(api: LaneApi<Item, Result>): (brokerId: number, index?: number) => RequestLane<Item, Result> {
    const byBroker = new Map<number, RequestLane<Item, Result>[]>()
    return (brokerId, index = 0) => {
      const lanes = byBroker.get(brokerId) ?? []
      let lane = lanes[index]
      if (!lane) {
        lane = new RequestLane(api, () => this.#client.pool.connectTo(brokerId), this.#timing)
        lanes[index] = lane
        byBroker.set(brokerId, lanes)
        this.#opened.push(lane)
        if (this.#isClosed) lane.close()
      }
      return lane
    }
  }
}

const laneOf = ({ topicId, partition }: Target): number => (topicId.charCodeAt(0) + partition) % DATA_LANES
