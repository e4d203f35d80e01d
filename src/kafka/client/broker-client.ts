/** The Kafka client for the partitions of a source cluster or a joined cluster. The caller chooses the broker. */
import { completeBytes } from '../protocol/batches/batch-iteration.ts'
import { describeWriteDenial } from './acl-requests.ts'
import { describeConfig } from './config-requests.ts'
import { explainEmptyFetch } from './empty-fetch.ts'
import {
  DEBUGGING_REPLICA,
  describeProducers,
  EARLIEST,
  EARLIEST_LOCAL,
  type Fetched,
  type FetchRange,
  fetchPartitions,
  findRecords,
  LATEST,
  listEnds,
  listOffsets,
  offsetForLeaderEpoch,
  type ProducerState,
  writeEndMarkers,
} from './partition-requests.ts'
import { type Connections, perBroker } from './shared-requests.ts'

/** The room of a partition in a shared fetch starts at the producer's default `batch.size`, and grows on a miss. */
const ROOM_BYTES = 16 * 1024

/** Concurrent calls share one request per broker. A call rejects with its own BrokerError, or a connection's error. */
export class BrokerClient {
  readonly listOffset
  readonly listEnds
  readonly findRecord
  readonly endOfEpoch
  readonly #describeProducers
  readonly abortTransaction
  readonly #describeConfig
  /** True if that broker's authorizer has a literal DENY WRITE ACL for `User:*` on the topic. */
  readonly deniesWrites
  readonly #fetch

  constructor(connections: Connections) {
    this.listOffset = perBroker(connections, listOffsets)
    this.listEnds = perBroker(connections, listEnds)
    this.findRecord = perBroker(connections, findRecords)
    this.endOfEpoch = perBroker(connections, offsetForLeaderEpoch)
    this.#describeProducers = perBroker(connections, describeProducers)
    this.abortTransaction = perBroker(connections, writeEndMarkers)
    this.#describeConfig = perBroker(connections, describeConfig)
    this.deniesWrites = perBroker(connections, describeWriteDenial)
    this.#fetch = perBroker(connections, fetchPartitions)
  }

  highWatermark(leader: number, topic: string, partition: number): Promise<number> {
    return this.listOffset(leader, { topic, partition, timestamp: LATEST })
  }

  logStart(leader: number, topic: string, partition: number): Promise<number> {
    return this.listOffset(leader, { topic, partition, timestamp: EARLIEST })
  }

  logEnd(replica: number, topic: string, partition: number): Promise<number> {
    return this.listOffset(replica, { topic, partition, timestamp: LATEST, replicaId: DEBUGGING_REPLICA })
  }

  producerStates(replica: number, topic: string, partition: number): Promise<ProducerState[]> {
    return this.#describeProducers(replica, { topic, partition })
  }

  /** The effective value at that broker, which may come from its own properties. */
  topicConfig(broker: number, topic: string, key: string): Promise<string | null> {
    return this.#describeConfig(broker, { topic, key })
  }

  /** Reads one partition. If a shared response has no room for it, the partition joins the next request. */
  async fetch(broker: number, range: FetchRange, signal?: AbortSignal): Promise<Fetched> {
    let result: Fetched | number = ROOM_BYTES
    while (typeof result === 'number') result = await this.#fetch(broker, { ...range, roomBytes: result }, signal)
    return result
  }

  /** Whole batches from `offset` on and below the high watermark: at least one, if one exists. */
  async readBatches(leader: number, range: FetchRange, knownEnd = 0): Promise<Buffer> {
    const { topic, partition, offset } = range
    const fetched = await this.fetch(leader, range)
    const { records } = fetched
    if (records.length > 0) return records.subarray(0, completeBytes(records))
    const localStart = () => this.listOffset(leader, { topic, partition, timestamp: EARLIEST_LOCAL })
    const empty = await explainEmptyFetch(fetched, { offset, localStart, knownEnd })
    if (empty.kind === 'no-records') return records
    throw new Error(
      `broker ${leader} returned no records of ${topic}-${partition} at offset ${offset}, ${empty.reason}`,
    )
  }
}
