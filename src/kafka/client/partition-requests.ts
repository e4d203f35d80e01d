/** Requests about partitions. Each goes to a broker that hosts the partition, usually its leader. */
import { offsetFromWire, offsetToWire } from '../../core/offset.ts'
import { type Uuid, ZERO_UUID } from '../../core/uuid.ts'
import { abortedBatchesOf } from '../protocol/batches/committed-batches.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { FetchApi } from '../protocol/messages/01-fetch.ts'
import { ListOffsetsApi } from '../protocol/messages/02-list-offsets.ts'
import { DeleteRecordsApi } from '../protocol/messages/21-delete-records.ts'
import { OffsetForLeaderEpochApi } from '../protocol/messages/23-offset-for-leader-epoch.ts'
import { WriteTxnMarkersApi } from '../protocol/messages/27-write-txn-markers.ts'
import { DescribeProducersApi } from '../protocol/messages/61-describe-producers.ts'
import { checked } from './broker-error.ts'
import type { Connection, SharedApi } from './shared-requests.ts'

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
  readonly topicId?: Uuid
  /** If set, a broker with another leader epoch returns an error. */
  readonly leaderEpoch?: number
}

const keyOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`

export const byTopic = <Item extends TopicPartition, Entry>(items: readonly Item[], entryOf: (item: Item) => Entry) =>
  [...Map.groupBy(items, ({ topic }) => topic)].map(([name, ofTopic]) => ({
    name,
    topic: name,
    topicId: ofTopic[0]?.topicId ?? ZERO_UUID,
    partitions: ofTopic.map(entryOf),
  }))

const partitionIndexesOf = (items: readonly TopicPartition[]) =>
  byTopic(items, ({ partition }) => partition).map(({ name, partitions }) => ({ name, partitionIndexes: partitions }))

/** Indexes the partitions of a response. The lookup throws BrokerError. */
export function entriesOf<Entry extends { readonly partitionIndex: number; readonly errorCode: number }>(
  api: string,
  topics: readonly { readonly name: string; readonly partitions: readonly Entry[] }[],
): (item: TopicPartition) => Entry {
  const entries = new Map<string, Entry[]>()
  for (const { name, partitions } of topics) {
    const ofTopic = entries.getOrInsertComputed(name, () => [])
    for (const entry of partitions) ofTopic[entry.partitionIndex] = entry
  }
  return item => {
    const entry = entries.get(item.topic)?.[item.partition]
    return entry?.errorCode === ErrorCode.NONE ? entry : checked(`${api} for ${keyOf(item)}`, entry)
  }
}

export const LATEST = -1n as const
export const EARLIEST = -2n as const
export const MAX_TIMESTAMP = -3n
export const EARLIEST_LOCAL = -4n as const
/** The last offset that the broker knows to be in tiered storage, or -1 (KIP-1005). */
export const LATEST_TIERED = -5n as const
/** The first ListOffsets version that knows MAX_TIMESTAMP (KIP-734). Earlier brokers take it for a time. */
const MAX_TIMESTAMP_VERSION = 7
/** The first ListOffsets version that knows EARLIEST_LOCAL (KIP-405). */
const TIERED_VERSION = 8
const CONSUMER = -1
/** With this replica id, any replica returns the end of its own log. */
export const DEBUGGING_REPLICA = -2

export interface OffsetLookup extends TopicPartition {
  readonly timestamp: bigint
  readonly isolationLevel?: number
  readonly replicaId?: number
  /** For lookups in tiered storage. Defaults to the broker's setting. */
  readonly timeoutMs?: number
}

/** The offset is -1 if the broker has found no record. One may still match: see `searchByTime`. */
export interface FoundRecord {
  readonly offset: number
  readonly timestamp: bigint
  readonly leaderEpoch: number
}

const NO_RECORD: FoundRecord = { offset: -1, timestamp: -1n, leaderEpoch: -1 }

export const findRecords: SharedApi<OffsetLookup, FoundRecord> = {
  keyOf,
  variantOf: ({ replicaId, isolationLevel = 0, timeoutMs }) => `${replicaId} ${isolationLevel} ${timeoutMs}`,
  async send(connection, items) {
    const [{ replicaId = CONSUMER, isolationLevel = 0, timeoutMs = 0 }] = items
    const version = connection.versionFor(ListOffsetsApi.key) ?? 0
    const knowsTiers = version >= TIERED_VERSION
    const topics = byTopic(items, ({ partition, leaderEpoch = -1, timestamp }) => ({
      partitionIndex: partition,
      currentLeaderEpoch: leaderEpoch,
      timestamp: timestamp === EARLIEST_LOCAL && !knowsTiers ? EARLIEST : timestamp,
    }))
    const { response } = await connection.send(ListOffsetsApi, { replicaId, isolationLevel, topics, timeoutMs })
    const entryOf = entriesOf('ListOffsets', response.topics)
    return item => {
      const { offset, timestamp, leaderEpoch } = entryOf(item)
      if (item.timestamp === MAX_TIMESTAMP && version < MAX_TIMESTAMP_VERSION) return NO_RECORD
      return { offset: offsetFromWire(offset), timestamp, leaderEpoch }
    }
  },
}

export type LogBound = typeof LATEST | typeof EARLIEST | typeof EARLIEST_LOCAL | typeof LATEST_TIERED

/** A search by time does not have a plain offset as its result, and goes through `time-search.ts`. */
export const listOffsets: SharedApi<OffsetLookup & { readonly timestamp: LogBound }, number> = {
  ...findRecords,
  async send(connection, items) {
    const resultOf = await findRecords.send(connection, items)
    return item => resultOf(item).offset
  },
}

export interface EndsLookup {
  readonly topic: string
  readonly partitions: readonly { readonly partition: number; readonly leaderEpoch: number }[]
  readonly includesUnreplicated: boolean
}

/**
 * The result returns the end of a partition, or throws its error. One call for each partition would cost several times
 * as much.
 */
export const listEnds: SharedApi<EndsLookup, (partition: number) => number> = {
  keyOf: ({ topic }) => topic,
  variantOf: ({ includesUnreplicated }) => String(includesUnreplicated),
  async send(connection, items) {
    const replicaId = items[0].includesUnreplicated ? DEBUGGING_REPLICA : CONSUMER
    const topics = items.map(({ topic: name, partitions }) => ({
      name,
      partitions: partitions.map(({ partition, leaderEpoch }) => ({
        partitionIndex: partition,
        currentLeaderEpoch: leaderEpoch,
        timestamp: LATEST,
      })),
    }))
    const { response } = await connection.send(ListOffsetsApi, { replicaId, isolationLevel: 0, topics, timeoutMs: 0 })
    const entryOf = entriesOf('ListOffsets', response.topics)
    return item => partition => offsetFromWire(entryOf({ topic: item.topic, partition }).offset)
  },
}

/** Both values of a result are -1 if the leader does not know the epoch. */
export const offsetForLeaderEpoch: SharedApi<TopicPartition & { epoch: number }, { epoch: number; endOffset: number }> =
  {
    keyOf,
    async send(connection, items) {
      const topics = byTopic(items, ({ partition, leaderEpoch = -1, epoch }) => ({
        partition,
        currentLeaderEpoch: leaderEpoch,
        leaderEpoch: epoch,
      }))
      const { response } = await connection.send(OffsetForLeaderEpochApi, { replicaId: CONSUMER, topics })
      const results = response.topics.map(({ topic, partitions }) => ({
        name: topic,
        partitions: partitions.map(entry => ({ ...entry, partitionIndex: entry.partition })),
      }))
      const entryOf = entriesOf('OffsetForLeaderEpoch', results)
      return item => ({ epoch: entryOf(item).leaderEpoch, endOffset: offsetFromWire(entryOf(item).endOffset) })
    },
  }

export interface ProducerState {
  readonly producerId: bigint
  readonly producerEpoch: number
  /** The coordinator epoch of the producer's last marker, or -1. */
  readonly coordinatorEpoch: number
  readonly lastSequence: number
  readonly lastTimestamp: bigint
  /** The first offset of the producer's open transaction. */
  readonly transactionStart: number | undefined
}

export const describeProducers: SharedApi<TopicPartition, ProducerState[]> = {
  keyOf,
  async send(connection, items) {
    const { response } = await connection.send(DescribeProducersApi, { topics: partitionIndexesOf(items) })
    const entryOf = entriesOf('DescribeProducers', response.topics)
    return item =>
      entryOf(item).activeProducers.map(({ currentTxnStartOffset: start, ...producer }) => ({
        ...producer,
        transactionStart: start < 0n ? undefined : offsetFromWire(start),
      }))
  },
}

/** Writes an ABORT marker, unless `commits` is set. The leader responds when all in-sync replicas have it. */
export const writeEndMarkers: SharedApi<TopicPartition & { producer: ProducerState; commits?: true }, void> = {
  keyOf,
  variantOf: ({ producer, commits }) =>
    `${producer.producerId} ${producer.producerEpoch} ${producer.coordinatorEpoch} ${commits}`,
  async send(connection, items) {
    const [{ producer, commits = false }] = items
    const coordinatorEpoch = Math.max(0, producer.coordinatorEpoch)
    const markers = [{ ...producer, coordinatorEpoch, transactionResult: commits, topics: partitionIndexesOf(items) }]
    const { response } = await connection.send(WriteTxnMarkersApi, { markers })
    return entriesOf('WriteTxnMarkers', response.markers[0]?.topics ?? [])
  },
}

/** The result is a lookup of the new log start offsets, which throws BrokerError. */
export async function deleteRecords(
  to: Connection,
  items: readonly (TopicPartition & { readonly offset: number })[],
  timeoutMs: number,
): Promise<(item: TopicPartition) => number> {
  const topics = byTopic(items, ({ partition, offset }) => ({
    partitionIndex: partition,
    offset: offsetToWire(offset),
  }))
  const entryOf = entriesOf('DeleteRecords', (await to.send(DeleteRecordsApi, { topics, timeoutMs })).response.topics)
  return item => offsetFromWire(entryOf(item).lowWatermark)
}

export interface FetchRange extends TopicPartition {
  readonly offset: number
  readonly maxBytes: number
  readonly maxWaitMs?: number
  readonly minBytes?: number
  /** With `any`, a follower serves the fetch and the leader may redirect it. That is the default with a topic id. */
  readonly servedBy?: 'leader' | 'any'
  /** The default is read_uncommitted. */
  readonly isolation?: 'read_uncommitted' | 'read_committed' | undefined
  /** Provides the memory for the records. By default it is new. */
  readonly allocate?: ((bytes: number) => Buffer) | undefined
}

export interface Fetched {
  /** May end in a partial batch. */
  readonly records: Buffer
  /**
   * Under read_committed, the last stable offset. -1 if the response was throttled, and therefore says nothing about
   * the log.
   */
  readonly highWatermark: number
  /** Under read_committed, the base offsets of the batches of aborted transactions. */
  readonly abortedBatches?: ReadonlySet<number> | undefined
  /** The same as the broker lists them. */
  readonly abortedTransactions?: readonly { readonly producerId: bigint; readonly firstOffset: bigint }[]
  /** The replica to read from instead (KIP-392), or -1. Only a fetch that any replica may serve is redirected. */
  readonly preferredReadReplica: number
}

/** These versions name topics, and the leader serves them without a redirect. */
const NAMED_FETCH = { min: 4, max: 10 }
/** The last version that names topics. Followers serve it. */
const NAMED_FETCH_FROM_ANY = { min: 4, max: 12 }
const SHARED_FETCH_BYTES_MAX = 8 * 1024 * 1024
const throttled: Fetched = { records: Buffer.alloc(0), highWatermark: -1, preferredReadReplica: -1 }

const hasTopicId = ({ topicId = ZERO_UUID }: TopicPartition): boolean => topicId !== ZERO_UUID
const versionsOf = (range: FetchRange) => {
  if (range.servedBy === 'leader') return NAMED_FETCH
  if (hasTopicId(range)) return undefined
  return range.servedBy === 'any' ? NAMED_FETCH_FROM_ANY : NAMED_FETCH
}
const hasWholeBatch = (records: Buffer): boolean =>
  records.length >= 12 && records.length >= 12 + records.readInt32BE(8)

/** A view would keep the whole response in memory. */
function copyOf(records: Buffer, allocate: (bytes: number) => Buffer = Buffer.allocUnsafe): Buffer {
  const copy = allocate(records.length)
  records.copy(copy)
  return copy
}

/**
 * Kafka exceeds a size limit only for the first partition of a fetch. The others therefore get at least `roomBytes`.
 * If a first batch may not have fitted, the result is the `roomBytes` for the next attempt.
 */
export const fetchPartitions: SharedApi<FetchRange & { roomBytes: number }, Fetched | number> = {
  keyOf,
  variantOf: item =>
    `${item.maxWaitMs} ${item.minBytes} ${versionsOf(item)?.max} ${item.isolation === 'read_committed'}`,
  async send(connection, items) {
    const [first] = items
    const { maxWaitMs = 0, minBytes = 0 } = first
    const maxBytes = items.length === 1 ? first.maxBytes : SHARED_FETCH_BYTES_MAX
    const topics = byTopic(items, item => ({
      partition: item.partition,
      currentLeaderEpoch: item.leaderEpoch ?? -1,
      fetchOffset: offsetToWire(item.offset),
      partitionMaxBytes: item === first ? item.maxBytes : Math.max(item.maxBytes, item.roomBytes),
    }))
    const version = connection.versionFor(FetchApi.key, versionsOf(first))
    const isolationLevel = first.isolation === 'read_committed' ? 1 : 0
    const request = { maxWaitMs, minBytes, maxBytes, isolationLevel, topics, forgottenTopicsData: [], replicaState: {} }
    const { response, release } = await connection.send(FetchApi, request, { version })
    const names = new Map(topics.map(({ topicId, name }) => [topicId, name]))
    const allocators = new Map(items.map(item => [keyOf(item), item.allocate]))
    const results = response.responses.map(({ topic, topicId, partitions }) => {
      const name = topic || (names.get(topicId) ?? '')
      const own = (entry: (typeof partitions)[number]): Buffer =>
        copyOf(
          entry.records ?? Buffer.alloc(0),
          allocators.get(keyOf({ topic: name, partition: entry.partitionIndex })),
        )
      return { name, partitions: partitions.map(entry => ({ ...entry, records: own(entry) })) }
    })
    release()
    const isThrottled = checked('Fetch', response).throttleTimeMs > 0
    if (isThrottled && results.length === 0) return () => throttled
    const entryOf = entriesOf('Fetch', results)
    const usedBytes = results.flatMap(topic => topic.partitions).reduce((sum, { records }) => sum + records.length, 0)
    return item => {
      const entry = entryOf(item)
      const { records, preferredReadReplica } = entry
      const highWatermark = isolationLevel === 1 ? entry.lastStableOffset : entry.highWatermark
      const isMissing = item.offset < highWatermark && preferredReadReplica < 0 && !hasWholeBatch(records)
      if (isMissing && item !== first)
        return usedBytes + item.roomBytes > maxBytes / 2 ? item.roomBytes : 4 * item.roomBytes
      const fetched = { records, highWatermark: isThrottled ? -1 : offsetFromWire(highWatermark), preferredReadReplica }
      if (isolationLevel === 0) return fetched
      const abortedTransactions = entry.abortedTransactions ?? []
      return { ...fetched, abortedTransactions, abortedBatches: abortedBatchesOf(records, abortedTransactions) }
    }
  },
}
