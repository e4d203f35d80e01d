/** Finds the open transactions in partitions of a source cluster, and their transactional ids (KIP-664). */
import { BrokerError } from '../client/broker-error.ts'
import { listTransactions } from '../client/cluster-requests.ts'
import { describeProducers } from '../client/partition-requests.ts'
import type { BrokerPool } from '../client/pool/broker-pool.ts'
import { type Connections, perBroker } from '../client/shared-requests.ts'
import { sourceErrorOf } from '../client/source-error-of.ts'
import { partitionOf } from '../client/topic-directory.ts'
import type { DescribedTransactions, SourceFailure, SourceTopic, SourceTransaction } from '../link/ports/index.ts'
import { ErrorCode } from '../protocol/errors.ts'

const permanentFailures: ReadonlySet<SourceFailure> = new Set(['unsupported-version', 'authorization', 'protocol'])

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

  async #openIn(topic: SourceTopic, partition: number, signal?: AbortSignal): Promise<SourceTransaction[]> {
    const leader = partitionOf(topic, partition)?.leader ?? -1
    if (leader < 0)
      throw new BrokerError(`DescribeProducers for ${topic.name}-${partition}`, ErrorCode.LEADER_NOT_AVAILABLE)
    const producers = await this.#describeProducers(leader, { topic: topic.name, partition }, signal)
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

const fulfilled = <T>(results: readonly PromiseSettledResult<readonly T[]>[]): T[] =>
  results.flatMap(result => (result.status === 'fulfilled' ? result.value : []))
