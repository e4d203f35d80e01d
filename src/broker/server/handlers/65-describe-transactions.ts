/**
 * DescribeTransactions (65), version 0 (KIP-664); the dispatch table calls it.
 *
 * Needs DESCRIBE on each transactional id; topics that the client may not describe are left out.
 */

import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import {
  DescribeTransactionsApi,
  type DescribeTransactionsResponse,
} from '../../../kafka/protocol/messages/65-describe-transactions.ts'
import type { Input } from '../../../kafka/protocol/schema/message.ts'
import { CoordinatorError } from '../../coordinator/runtime/coordinator-error.ts'
import type { TransactionMetadata } from '../../coordinator/transactions/transaction-metadata.ts'
import { partitionIdsByTopic } from '../../coordinator/transactions/transaction-records.ts'
import { allowed } from '../authorization.ts'
import { type BrokerContext, handlerOf, type RequestOrigin } from '../handler.ts'

type Description = Input<typeof DescribeTransactionsResponse>['transactionStates'][number]

export const describeTransactions = handlerOf(DescribeTransactionsApi, {
  versions: { min: 0, max: 0 },
  handle: (broker, request, origin) => ({
    throttleTimeMs: 0,
    transactionStates: request.transactionalIds.map(id => describe(broker, origin, id)),
  }),
  failed: (request, errorCode) => ({
    throttleTimeMs: 0,
    transactionStates: request.transactionalIds.map(id => refused(id, errorCode)),
  }),
})

function describe(broker: BrokerContext, origin: RequestOrigin, transactionalId: string): Description {
  if (!allowed(broker, origin, { operation: 'DESCRIBE', resource: 'TRANSACTIONAL_ID', name: transactionalId }))
    return refused(transactionalId, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
  try {
    const { producerId, producerEpoch, state, timeoutMs, startMs, partitions } =
      broker.transactions.describe(transactionalId)
    return {
      errorCode: ErrorCode.NONE,
      transactionalId,
      transactionState: state,
      transactionTimeoutMs: timeoutMs,
      transactionStartTimeMs: BigInt(startMs),
      producerId,
      producerEpoch,
      topics: byTopic(partitions).filter(({ topic }) =>
        allowed(broker, origin, { operation: 'DESCRIBE', resource: 'TOPIC', name: topic }),
      ),
    }
  } catch (error) {
    if (error instanceof CoordinatorError) return refused(transactionalId, error.errorCode)
    throw error
  }
}

const byTopic = (partitions: TransactionMetadata['partitions']): { topic: string; partitions: number[] }[] =>
  partitionIdsByTopic(partitions.values()).map(({ topic, partitionIds }) => ({ topic, partitions: partitionIds }))

const refused = (transactionalId: string, errorCode: number): Description => ({
  errorCode,
  transactionalId,
  transactionState: '',
  transactionTimeoutMs: 0,
  transactionStartTimeMs: 0n,
  producerId: 0n,
  producerEpoch: 0,
  topics: [],
})
