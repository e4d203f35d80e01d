/** A producer's requests in version 1 of the transaction protocol. The caller reads the error code of each result. */
import type { CallableApi } from '../network/broker-connection.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { InitProducerIdApi } from '../protocol/messages/22-init-producer-id.ts'
import { AddPartitionsToTxnApi } from '../protocol/messages/24-add-partitions-to-txn.ts'
import { EndTxnApi } from '../protocol/messages/26-end-txn.ts'
import type { Connection } from './shared-requests.ts'

/** Sends a request in the newest of these versions that the broker supports. */
export type SendInVersions = <Request, Response>(
  api: CallableApi<Request, Response>,
  request: NoInfer<Request>,
  versions: { readonly min: number; readonly max: number },
) => Promise<Response>

export interface Producer {
  readonly producerId: bigint
  readonly producerEpoch: number
}

export interface Transaction extends Producer {
  readonly transactionalId: string
}

interface Result {
  readonly errorCode: number
}

/** Later versions raise the epoch at every end of a transaction, or are for brokers only. */
const VERSIONS = { min: 0, max: 3 }

export const over =
  (to: Connection, signal?: AbortSignal): SendInVersions =>
  async (api, request, versions) =>
    (await to.send(api, request, { version: to.versionFor(api.request.apiKey, versions), signal })).response

/** With a transactional id, this ends its open transaction and fences its earlier producers. */
export const initProducerId = (
  send: SendInVersions,
  transactionalId: string | null = null,
  transactionTimeoutMs = 0,
): Promise<Producer & Result> =>
  // Later versions belong to two-phase commit.
  send(InitProducerIdApi, { transactionalId, transactionTimeoutMs }, { min: 0, max: 4 })

export async function addPartitionToTransaction(
  send: SendInVersions,
  { transactionalId, producerId, producerEpoch }: Transaction,
  { topic, partition }: { readonly topic: string; readonly partition: number },
): Promise<Result> {
  const request = {
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
  }
  const { resultsByTopicV3AndBelow: results } = await send(AddPartitionsToTxnApi, request, VERSIONS)
  return { errorCode: results[0]?.resultsByPartition[0]?.partitionErrorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR }
}

/** The coordinator responds before it writes the markers. */
export const endTransaction = (
  send: SendInVersions,
  { transactionalId, producerId, producerEpoch }: Transaction,
  outcome: 'commit' | 'abort',
): Promise<Result> =>
  send(EndTxnApi, { transactionalId, producerId, producerEpoch, committed: outcome === 'commit' }, VERSIONS)
