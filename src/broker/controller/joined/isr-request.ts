/** ISR changes as AlterPartition (key 56, KIP-497) and back; the joined Controller sends them. */

import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type {
  AlterPartitionRequest,
  AlterPartitionResponse,
} from '../../../kafka/protocol/messages/56-alter-partition.ts'
import type { Input } from '../../../kafka/protocol/schema/message.ts'
import type { ApiError, IsrChange } from '../../metadata/controller-port.ts'

/** From this version on members are named with their broker epochs (KIP-903). */
const MEMBER_EPOCHS_VERSION = 3

export function alterPartitionRequest(
  changes: readonly IsrChange[],
  by: {
    readonly broker: { readonly id: number; readonly epoch: number }
    readonly version: number
  },
): Input<typeof AlterPartitionRequest> {
  const { broker, version } = by
  // As in Kafka: who has not fetched in this leader epoch is not checked, since a broker that dies is removed by the
  // controller.
  const member = (brokerId: number, { memberEpochs }: IsrChange) => ({
    brokerId,
    brokerEpoch: BigInt(brokerId === broker.id ? broker.epoch : (memberEpochs?.get(brokerId) ?? -1)),
  })
  return {
    brokerId: broker.id,
    brokerEpoch: BigInt(broker.epoch),
    topics: [...Map.groupBy(changes, ({ topicId }) => topicId)].map(([topicId, ofTopic]) => ({
      topicId,
      partitions: ofTopic.map(change => ({
        partitionIndex: change.partition,
        leaderEpoch: change.leaderEpoch,
        partitionEpoch: change.partitionEpoch,
        // RECOVERED, the default: a leader after an unclean election has nothing to recover.
        ...(version < MEMBER_EPOCHS_VERSION
          ? { newIsr: [...change.isr] }
          : { newIsrWithEpochs: change.isr.map(id => member(id, change)) }),
      })),
    })),
  }
}

/** The state after the change; a refused one echoes what was asked. */
export function alteredPartitions(
  changes: readonly IsrChange[],
  response: AlterPartitionResponse,
): (ApiError & IsrChange)[] {
  const reported = new Map(
    response.topics.flatMap(({ topicId, partitions }) =>
      partitions.map(partition => [`${topicId}-${partition.partitionIndex}`, partition]),
    ),
  )
  return changes.map(change => {
    const partition = reported.get(`${change.topicId}-${change.partition}`)
    const errorCode = response.errorCode || (partition?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR)
    if (partition === undefined || errorCode !== ErrorCode.NONE) return { ...change, errorCode, errorMessage: null }
    const { leaderEpoch, partitionEpoch, isr } = partition
    return { ...change, leaderEpoch, partitionEpoch, isr, errorCode, errorMessage: null }
  })
}
