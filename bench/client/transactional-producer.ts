/** Writes transactions to partition 0 of a topic, in a cluster of one broker. */
import { checked } from '../../src/kafka/client/broker-error.ts'
import { type BatchInput, buildBatch } from '../../src/kafka/protocol/batches/build-batch.ts'
import { ProduceApi } from '../../src/kafka/protocol/messages/00-produce.ts'
import { FindCoordinatorApi } from '../../src/kafka/protocol/messages/10-find-coordinator.ts'
import { InitProducerIdApi } from '../../src/kafka/protocol/messages/22-init-producer-id.ts'
import { AddPartitionsToTxnApi } from '../../src/kafka/protocol/messages/24-add-partitions-to-txn.ts'
import { EndTxnApi } from '../../src/kafka/protocol/messages/26-end-txn.ts'
import { eventually } from '../../test/support/eventually.ts'
import type { ClusterClient } from '../mirror/cluster-client.ts'

/** The last version of these APIs before the second transaction protocol. */
const V3 = { version: 3 }

/** Resolves to a function that writes one batch, and ends its transaction. Calls of it must not overlap. */
export async function transactionalProducer(
  { send }: ClusterClient,
  topic: string,
): Promise<(batch: BatchInput, outcome: 'commit' | 'abort') => Promise<void>> {
  const transactionalId = topic
  const { producerId, producerEpoch } = await eventually(async () => {
    await send(FindCoordinatorApi, { key: transactionalId, keyType: 1 }, V3)
    const { response } = await send(InitProducerIdApi, { transactionalId, transactionTimeoutMs: 60_000 }, V3)
    return checked('InitProducerId', response)
  })
  const addPartition = async (): Promise<void> => {
    const request = {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions: [0] }],
    }
    const { response } = await send(AddPartitionsToTxnApi, request, V3)
    const errorCode = response.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode ?? -1
    checked('AddPartitionsToTxn', { errorCode })
  }
  let baseSequence = 0
  return async (batch, outcome) => {
    // The coordinator refuses this until it has written the previous marker.
    await eventually(addPartition, { intervalMs: 1 })
    const records = buildBatch({ ...batch, producerId, producerEpoch, baseSequence, transactional: true })
    baseSequence += batch.records.length
    const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }]
    const produced = await send(ProduceApi, { transactionalId, acks: -1, timeoutMs: 30_000, topicData }, { version: 9 })
    checked('Produce', produced.response.responses[0]?.partitionResponses[0])
    const committed = outcome === 'commit'
    checked('EndTxn', (await send(EndTxnApi, { transactionalId, producerId, producerEpoch, committed }, V3)).response)
  }
}
