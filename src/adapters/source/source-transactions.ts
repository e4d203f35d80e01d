/** Finds the open transactions and the transactional ids in partitions of a source cluster (KIP-664). */

import { partitionOf } from '../../core/vocabulary/cluster-metadata.ts'
import { BrokerError } from '../../kafka/client/broker-error.ts'
import { describeProducers, type ProducerState } from '../../kafka/client/partition-requests.ts'
import type { BrokerPool } from '../../kafka/client/pool/broker-pool.ts'
import { type Connections, perBroker } from '../../kafka/client/shared-requests.ts'
import { sourceErrorOf } from '../../kafka/client/source-error-of.ts'
import { listTransactions } from '../../kafka/client/unfinished-transactions.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type {
  DescribedTransactions,
  SourceFailure,
  SourceTopic,
  SourceTransaction,
  TransactionalWriters,
} from '../../link/ports/index.ts'

const permanentFailures: ReadonlySet<SourceFailure> = new Set(['unsupported-version', 'authorization', 'protocol'])

/** Per topic. A Flink job uses a new transactional id for each subtask and checkpoint. */
const WRITERS_MAX = 2000

export class SourceTransactions {
  readonly #pool: Pick<BrokerPool, 'brokers'>
  readonly #describeProducers
  readonly #listTransactions

  constructor(pool: Pick<BrokerPool, 'brokers'>, connections: Connections) {
    this.#pool = pool
    this.#describeProducers = perBroker(connections, describeProducers)
    this.#listTransactions = perBroker(connections, listTransactions)
  }

  /** Rejects if a transient failure leaves every partition undescribed. */
  async open(topic: SourceTopic, partitions: readonly number[], signal?: AbortSignal): Promise<DescribedTransactions> {
    const results = await Promise.allSettled(partitions.map(partition => this.#openIn(topic, partition, signal)))
    const failures = results.flatMap(result => (result.status === 'rejected' ? sourceErrorOf(result.reason) : []))
    if (failures.length === partitions.length) {
      signal?.throwIfAborted()
      for (const error of failures) if (!permanentFailures.has(error.failure)) throw error
    }
    return { transactions: fulfilled(results), error: failures[0] }
  }

  /** Never rejects. */
  async writers(topic: SourceTopic, signal?: AbortSignal): Promise<TransactionalWriters> {
    const described = await Promise.allSettled(
      topic.partitions.map(async ({ partition }) =>
        (await this.#producersOf(topic, partition, signal)).filter(isTransactional),
      ),
    )
    const newestFirst = fulfilled(described).sort((a, b) => Number(b.lastTimestamp - a.lastTimestamp))
    const producerIds = [...new Set(newestFirst.map(({ producerId }) => producerId))]
    const requested = producerIds.slice(0, WRITERS_MAX)
    const lists = await Promise.allSettled(
      this.#pool.brokers.flatMap(({ id }) =>
        requested.map(producerId => this.#listTransactions(id, producerId, signal)),
      ),
    )
    const names = new Map(fulfilled(lists).map(({ producerId, transactionalId }) => [producerId, transactionalId]))
    const unnamed = requested.length - names.size
    // A coordinator that failed does not matter if the others have named every producer.
    const failed = [...described, ...(unnamed > 0 ? lists : [])].find(result => result.status === 'rejected')
    const truncated =
      producerIds.length > requested.length
        ? new Error(`only the latest ${WRITERS_MAX} of ${producerIds.length} transactional producers were looked up`)
        : undefined
    return { transactionalIds: [...names.values()], unnamed, error: failed ? sourceErrorOf(failed.reason) : truncated }
  }

  async producerIds(topic: SourceTopic, signal?: AbortSignal, sinceMs = Number.NEGATIVE_INFINITY): Promise<bigint[]> {
    const described = await Promise.all(
      topic.partitions.map(({ partition }) => this.#producersOf(topic, partition, signal)),
    )
    return described
      .flat()
      .filter(isTransactional)
      .filter(({ transactionStart, lastTimestamp }) => transactionStart !== undefined || lastTimestamp >= sinceMs)
      .map(({ producerId }) => producerId)
  }

  /** Rejects if a broker that may be the producer's coordinator has failed. */
  async idOf(producerId: bigint, signal?: AbortSignal): Promise<string | undefined> {
    const lists = await Promise.allSettled(
      this.#pool.brokers.map(({ id }) => this.#listTransactions(id, producerId, signal)),
    )
    const [listed] = fulfilled(lists)
    const failed = lists.find(result => result.status === 'rejected')
    if (!listed && failed) throw sourceErrorOf(failed.reason)
    return listed?.transactionalId
  }

  async #producersOf(topic: SourceTopic, partition: number, signal?: AbortSignal): Promise<ProducerState[]> {
    const leader = partitionOf(topic, partition)?.leader ?? -1
    if (leader < 0)
      throw new BrokerError(`DescribeProducers for ${topic.name}-${partition}`, ErrorCode.LEADER_NOT_AVAILABLE)
    return await this.#describeProducers(leader, { topic: topic.name, partition }, signal)
  }

  async #openIn(topic: SourceTopic, partition: number, signal?: AbortSignal): Promise<SourceTransaction[]> {
    const producers = await this.#producersOf(topic, partition, signal)
    const transactions = producers.map(async ({ producerId, transactionStart: startOffset, lastTimestamp }) => {
      if (startOffset === undefined) return []
      // Any broker may be the coordinator.
      const lists = this.#pool.brokers.map(({ id }) => this.#listTransactions(id, producerId, signal))
      const [listed] = fulfilled(await Promise.allSettled(lists))
      const { transactionalId, transactionState: state } = listed ?? {}
      const lastWriteMs = lastTimestamp < 0n ? undefined : Number(lastTimestamp)
      return [{ partition, producerId, startOffset, transactionalId, lastWriteMs, state }]
    })
    return (await Promise.all(transactions)).flat()
  }
}

const isTransactional = ({ coordinatorEpoch, transactionStart }: ProducerState): boolean =>
  coordinatorEpoch >= 0 || transactionStart !== undefined

const fulfilled = <T>(results: readonly PromiseSettledResult<readonly T[]>[]): T[] =>
  results.flatMap(result => (result.status === 'fulfilled' ? result.value : []))
