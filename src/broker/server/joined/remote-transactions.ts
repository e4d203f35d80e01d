/**
 * Verifies transactional records with their coordinator, which is a Kafka broker (KIP-890). A joined node needs this
 * while it leads a promoted topic, in the retry window of its forwarded producers.
 */

import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { AddPartitionsToTxnApi } from '../../../kafka/protocol/messages/24-add-partitions-to-txn.ts'
import { type PartitionSet, partitionKey } from '../../coordinator/transactions/transaction-metadata.ts'
import type { BrokerConnections } from '../../replica/broker-connections.ts'

export interface RemoteVerification {
  /** The broker id of the coordinator, or -1. */
  readonly coordinator: number
  readonly transactionalId: string
  readonly producerId: bigint
  readonly producerEpoch: number
  /** False if the coordinator is to add the partitions to the transaction. */
  readonly verifyOnly: boolean
  readonly partitions: PartitionSet
}

/** Resolves to the error code of each partition, by its key. Never rejects. */
export async function verifyRemotely(
  brokers: Pick<BrokerConnections, 'to'>,
  { coordinator, partitions, ...transaction }: RemoteVerification,
): Promise<ReadonlyMap<string, number>> {
  // A partition without a result is not verified, and the producer retries its batch.
  const errors = new Map<string, number>([...partitions.keys()].map(key => [key, ErrorCode.COORDINATOR_NOT_AVAILABLE]))
  const topics = [...Map.groupBy(partitions.values(), ({ topic }) => topic)].map(([name, ofTopic]) => ({
    name,
    partitions: ofTopic.map(({ partition }) => partition),
  }))
  try {
    const connection = await brokers.to(coordinator)
    const version = connection.versionFor(AddPartitionsToTxnApi.key, { min: 4, max: 5 })
    const request = { transactions: [{ ...transaction, topics }] }
    const { response } = await connection.send(AddPartitionsToTxnApi, request, { version })
    for (const { name: topic, resultsByPartition } of response.resultsByTransaction.flatMap(of => of.topicResults))
      for (const { partitionIndex: partition, partitionErrorCode } of resultsByPartition)
        errors.set(partitionKey({ topic, partition }), partitionErrorCode)
  } catch {
    // The coordinator is unreachable.
  }
  return errors
}
