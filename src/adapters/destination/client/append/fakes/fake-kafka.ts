/** The brokers of one topic, behind connections that can lose and delay requests. Time is that of a manual clock. */
import { type Clock, sleep } from '../../../../../core/async/clock.ts'
import type { Random } from '../../../../../core/async/random.ts'
import type { Uuid } from '../../../../../core/uuid.ts'
import type { CallableApi, SendOptions } from '../../../../../kafka/network/broker-connection.ts'
import { ConnectionError } from '../../../../../kafka/network/connection-error.ts'
import { lastSequenceOf } from '../../../../../kafka/protocol/batches/batch-header.ts'
import { ErrorCode } from '../../../../../kafka/protocol/errors.ts'
import { ProduceApi } from '../../../../../kafka/protocol/messages/00-produce.ts'
import { FetchApi } from '../../../../../kafka/protocol/messages/01-fetch.ts'
import { ListOffsetsApi } from '../../../../../kafka/protocol/messages/02-list-offsets.ts'
import { FindCoordinatorApi } from '../../../../../kafka/protocol/messages/10-find-coordinator.ts'
import { DeleteRecordsApi } from '../../../../../kafka/protocol/messages/21-delete-records.ts'
import { InitProducerIdApi } from '../../../../../kafka/protocol/messages/22-init-producer-id.ts'
import { AddPartitionsToTxnApi } from '../../../../../kafka/protocol/messages/24-add-partitions-to-txn.ts'
import { EndTxnApi } from '../../../../../kafka/protocol/messages/26-end-txn.ts'
import { WriteTxnMarkersApi } from '../../../../../kafka/protocol/messages/27-write-txn-markers.ts'
import { DescribeProducersApi } from '../../../../../kafka/protocol/messages/61-describe-producers.ts'
import type { WriteConnection } from '../writer-ports.ts'
import { type Appended, FakePartition } from './fake-partition.ts'

export const TOPIC = 'orders'
export const TOPIC_ID = 'b3JkZXJzLW9yZGVycy0wMQ' as Uuid

/** What happens to a request. The client loses the connection unless the fault is `refuse`. */
export type Fault =
  | { readonly kind: 'drop' | 'lose-response' | 'refuse' }
  /** The broker handles the request after this long, and then those that follow it. */
  | { readonly kind: 'delay'; readonly ms: number }

interface Handler {
  readonly version: number
  handle(body: Buffer, served: Served): Promise<Buffer>
}

interface Served {
  readonly broker: number
  readonly isRefused: boolean
}

interface Transaction {
  readonly producerId: bigint
  epoch: number
  open: FakePartition | undefined
  isEnding: boolean
}

function handler<Request, Response>(
  api: {
    readonly key: number
    readonly request: { decode(body: Buffer, version: number): Request }
    readonly response: { encode(response: Response, version: number): Buffer }
  },
  version: number,
  respond: (request: Request, served: Served) => NoInfer<Response> | Promise<NoInfer<Response>>,
): [number, Handler] {
  const handle = async (body: Buffer, served: Served) =>
    api.response.encode(await respond(api.request.decode(body, version), served), version)
  return [api.key, { version, handle }]
}

export class FakeKafka {
  readonly partitions: readonly FakePartition[]
  /** The names of the APIs of all requests. */
  readonly requests: string[] = []
  faultOf: (api: string) => Fault | undefined = () => undefined
  allowsMarkers = true
  /** A client quota leaves every Fetch response without partitions. */
  throttlesFetches = false
  readonly #clock: Clock
  readonly #random: Random
  readonly #handlers: ReadonlyMap<number, Handler>
  readonly #transactions = new Map<string, Transaction>()
  #nextProducerId = 1000n

  constructor(partitions: number, { clock, random }: { readonly clock: Clock; readonly random: Random }) {
    this.partitions = Array.from({ length: partitions }, () => new FakePartition())
    this.#clock = clock
    this.#random = random
    this.#handlers = new Map([...this.#writes(), ...this.#reads(), ...this.#coordinator()])
  }

  partition(index: number): FakePartition {
    return this.partitions[index] as FakePartition
  }

  /** Advances the HW after a while. Resolves to false if the leader has changed by then. */
  async replicate(partition: FakePartition): Promise<boolean> {
    const { leaderEpoch, logEnd } = partition
    await this.#latency()
    if (partition.leaderEpoch !== leaderEpoch) return false
    partition.highWatermark = Math.max(partition.highWatermark, logEnd)
    return true
  }

  /** The broker serves the requests in order, each after the response to the last. */
  connect(broker: number): WriteConnection {
    const waiting = new Set<(error: Error) => void>()
    let served: Promise<unknown> = Promise.resolve()
    let isDropping = false
    const serve = async (api: string, key: number, body: Buffer): Promise<Buffer | undefined> => {
      await this.#latency()
      const fault = connection.isOpen ? this.faultOf(api) : undefined
      if (fault && fault.kind !== 'refuse' && fault.kind !== 'lose-response') connection.close()
      isDropping ||= fault?.kind === 'drop'
      if (fault?.kind === 'delay') await sleep(this.#clock, fault.ms)
      if (isDropping) return undefined
      const response = await this.#handlers.get(key)?.handle(body, { broker, isRefused: fault?.kind === 'refuse' })
      if (fault?.kind === 'lose-response') connection.close()
      return response
    }
    const connection = {
      isOpen: true,
      renewal: undefined,
      mutedUntilMs: Number.NEGATIVE_INFINITY,
      versionFor: (key: number) => this.#handlers.get(key)?.version,
      close: () => {
        connection.isOpen = false
        for (const reject of waiting) reject(new ConnectionError('closed', 'the connection was lost'))
      },
      send: async <Q, R>({ request, response }: CallableApi<Q, R>, value: Q, _options?: SendOptions) => {
        if (!connection.isOpen) throw new ConnectionError('closed', 'the connection is closed')
        const version = connection.versionFor(request.apiKey) ?? -1
        const name = request.name.replace(/Request$/, '')
        const body = Buffer.concat(request.encodeChunks(value, version))
        const { promise, resolve, reject } = Promise.withResolvers<Buffer>()
        this.requests.push(name)
        waiting.add(reject)
        served = served.then(async () => {
          const bytes = await serve(name, request.apiKey, body)
          waiting.delete(reject)
          if (bytes) resolve(bytes)
        })
        return { version, response: response.decode(await promise, version), release: () => {} }
      },
    }
    return connection
  }

  #latency(): Promise<void> {
    return sleep(this.#clock, 1 + Math.floor(this.#random() * 4))
  }

  #leaderError(index: number, { broker }: Served, leaderEpoch = -1): number {
    const partition = this.partition(index)
    if (leaderEpoch >= 0 && leaderEpoch !== partition.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH
    return partition.leader === broker ? 0 : ErrorCode.NOT_LEADER_OR_FOLLOWER
  }

  async #write(index: number, served: Served, append: (partition: FakePartition) => Appended): Promise<Appended> {
    const errorCode = served.isRefused ? ErrorCode.NOT_ENOUGH_REPLICAS : this.#leaderError(index, served)
    if (errorCode !== 0) return { errorCode }
    const result = append(this.partition(index))
    if (result.errorCode !== 0) return result
    return (await this.replicate(this.partition(index))) ? result : { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }
  }

  #writes(): [number, Handler][] {
    return [
      handler(ProduceApi, 9, async ({ topicData }, served) => {
        const results = topicData
          .flatMap(topic => topic.partitionData)
          .map(async ({ index, records }) => {
            const result = await this.#write(index, served, partition => partition.produce(records as Buffer))
            return { index, baseOffset: -1n, ...result }
          })
        return { responses: [{ name: TOPIC, partitionResponses: await Promise.all(results) }] }
      }),
      handler(WriteTxnMarkersApi, 1, async ({ markers }, served) => {
        // Like Kafka, this keeps one error code per partition. A refusal hits only the first marker.
        const results = new Map<number, { producerId: bigint; errorCode: number }>()
        const writes = markers.map(async ({ producerId, producerEpoch, topics }, position) => {
          const index = topics[0]?.partitionIndexes[0] ?? 0
          const { errorCode } = this.allowsMarkers
            ? await this.#write(index, { ...served, isRefused: served.isRefused && position === 0 }, partition =>
                partition.mark(producerId, producerEpoch, this.#clock.nowMs()),
              )
            : { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED }
          results.set(index, { producerId, errorCode })
        })
        await Promise.all(writes)
        return {
          markers: [...results].map(([partitionIndex, { producerId, errorCode }]) => ({
            producerId,
            topics: [{ name: TOPIC, partitions: [{ partitionIndex, errorCode }] }],
          })),
        }
      }),
      handler(DeleteRecordsApi, 2, ({ topics }, served) => {
        const partitions = topics
          .flatMap(topic => topic.partitions)
          .map(({ partitionIndex, offset }) => {
            const partition = this.partition(partitionIndex)
            const errorCode = this.#leaderError(partitionIndex, served) || partition.deleteRecords(Number(offset))
            return { partitionIndex, errorCode, lowWatermark: BigInt(partition.logStart) }
          })
        return { throttleTimeMs: 0, topics: [{ name: TOPIC, partitions }] }
      }),
    ]
  }

  #reads(): [number, Handler][] {
    return [
      handler(ListOffsetsApi, 7, ({ replicaId, topics }, served) => {
        const partitions = topics
          .flatMap(topic => topic.partitions)
          .map(({ partitionIndex, currentLeaderEpoch, timestamp }) => {
            const { logStart, logEnd, highWatermark } = this.partition(partitionIndex)
            const offset = BigInt(timestamp !== -1n ? logStart : replicaId === -2 ? logEnd : highWatermark)
            return { partitionIndex, offset, errorCode: this.#leaderError(partitionIndex, served, currentLeaderEpoch) }
          })
        return { topics: [{ name: TOPIC, partitions }] }
      }),
      handler(FetchApi, 10, ({ topics }, served) => {
        if (this.throttlesFetches) return { throttleTimeMs: 100, responses: [] }
        const partitions = topics
          .flatMap(topic => topic.partitions)
          .map(({ partition: partitionIndex, currentLeaderEpoch, fetchOffset, partitionMaxBytes }) => ({
            partitionIndex,
            errorCode: this.#leaderError(partitionIndex, served, currentLeaderEpoch),
            highWatermark: BigInt(this.partition(partitionIndex).highWatermark),
            abortedTransactions: null,
            records: this.partition(partitionIndex).read(Number(fetchOffset), partitionMaxBytes),
          }))
        return { throttleTimeMs: 0, responses: [{ topic: TOPIC, partitions }] }
      }),
      handler(DescribeProducersApi, 0, ({ topics }) => {
        const partitions = topics
          .flatMap(topic => topic.partitionIndexes)
          .map(partitionIndex => ({
            partitionIndex,
            errorCode: 0,
            activeProducers: [...this.partition(partitionIndex).producers].map(([producerId, producer]) => {
              const last = producer.batches.at(-1)
              const { epoch: producerEpoch, lastTimestamp } = producer
              const lastSequence = last ? lastSequenceOf(last) : -1
              return { producerId, producerEpoch, lastSequence, lastTimestamp, coordinatorEpoch: 0 }
            }),
          }))
        return { throttleTimeMs: 0, topics: [{ name: TOPIC, partitions }] }
      }),
    ]
  }

  #coordinator(): [number, Handler][] {
    const errorOf = (transactionalId: string, epoch: number): number => {
      const transaction = this.#transactions.get(transactionalId)
      if (transaction?.epoch !== epoch) return ErrorCode.PRODUCER_FENCED
      return transaction.isEnding ? ErrorCode.CONCURRENT_TRANSACTIONS : 0
    }
    return [
      handler(FindCoordinatorApi, 3, () => ({ errorCode: 0, nodeId: 0 })),
      handler(InitProducerIdApi, 4, ({ transactionalId }) => {
        const known = this.#transactions.get(transactionalId ?? '')
        const transaction = known ?? { producerId: this.#nextProducerId++, epoch: -1, open: undefined, isEnding: false }
        if (transactionalId) this.#transactions.set(transactionalId, transaction)
        if (!transaction.isEnding) transaction.epoch++
        void this.#end(transaction)
        const errorCode = transaction.isEnding ? ErrorCode.CONCURRENT_TRANSACTIONS : 0
        return { throttleTimeMs: 0, errorCode, producerId: transaction.producerId, producerEpoch: transaction.epoch }
      }),
      handler(AddPartitionsToTxnApi, 3, request => {
        const partitionIndex = request.v3AndBelowTopics[0]?.partitions[0] ?? 0
        const partitionErrorCode = errorOf(request.v3AndBelowTransactionalId, request.v3AndBelowProducerEpoch)
        const transaction = this.#transactions.get(request.v3AndBelowTransactionalId)
        if (transaction && partitionErrorCode === 0) transaction.open = this.partition(partitionIndex)
        const resultsByPartition = [{ partitionIndex, partitionErrorCode }]
        return { throttleTimeMs: 0, resultsByTopicV3AndBelow: [{ name: TOPIC, resultsByPartition }] }
      }),
      handler(EndTxnApi, 3, ({ transactionalId, producerEpoch }) => {
        const errorCode = errorOf(transactionalId, producerEpoch)
        const transaction = this.#transactions.get(transactionalId)
        if (transaction && errorCode === 0) void this.#end(transaction)
        return { throttleTimeMs: 0, errorCode }
      }),
    ]
  }

  /** Like Kafka's coordinator, this repeats a marker whose leader has changed, although the log may have it. */
  async #end(transaction: Transaction): Promise<void> {
    const partition = transaction.open
    if (!partition) return
    transaction.open = undefined
    transaction.isEnding = true
    do {
      await this.#latency()
      partition.mark(transaction.producerId, transaction.epoch, this.#clock.nowMs())
    } while (!(await this.replicate(partition)))
    transaction.isEnding = false
  }
}
