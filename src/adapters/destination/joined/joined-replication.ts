/** The link engine's Replication port: replicas from the metadata, and follower positions from the led partitions. */

import {
  isActiveBroker,
  isJavaBroker,
  isLockstepNode,
  javaBrokerTest,
} from '../../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage } from '../../../broker/metadata/metadata-image.ts'
import type { Partition } from '../../../broker/replica/partition.ts'
import { PartitionUnavailable } from '../../../broker/replica/partition-unavailable.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { PartitionReplicas, Replication } from '../../../link/ports/index.ts'
import { stateTopicName } from '../state-topic.ts'

type LedPartition = Pick<Partition, 'assignment' | 'followerEnd' | 'highWatermark' | 'expectedCommitBlocker'>

export interface JoinedReplicationOptions {
  readonly image: () => MetadataImage
  readonly replicas: { lookup(topicId: Uuid, partition: number): LedPartition }
}

export type JoinedReplication = Replication & { stateBlocker(): string | undefined }

export function joinedReplication({ image, replicas }: JoinedReplicationOptions): JoinedReplication {
  const led = (topicId: Uuid | undefined, partition: number): LedPartition | undefined => {
    try {
      return topicId && replicas.lookup(topicId, partition)
    } catch (error) {
      if (error instanceof PartitionUnavailable) return undefined
      throw error
    }
  }
  const isKafkaBroker = javaBrokerTest(image)
  return {
    replicasOf: (topicId, partition) => replicasOf(image(), topicId, partition),
    brokersEnd(topicId, partition) {
      const found = led(topicId, partition)
      return found && brokersEnd(found, isKafkaBroker)
    },
    commitBlocker: (topicId, partition) => led(topicId, partition)?.expectedCommitBlocker,
    stateBlocker: () => led(image().topicIds.get(stateTopicName), 0)?.expectedCommitBlocker,
  }
}

function replicasOf(image: MetadataImage, topicId: Uuid, partition: number): PartitionReplicas | undefined {
  const placed = image.topics.get(topicId)?.partitions[partition]
  if (!placed) return undefined
  const { leader, replicas, isr, addingReplicas } = placed
  const brokers = replicas
    .filter(id => isJavaBroker(image, id) && (isr.includes(id) || !addingReplicas.includes(id)))
    .map(id => {
      const broker = image.brokers.get(id)
      return { id, isInSync: isr.includes(id), isActive: broker !== undefined && isActiveBroker(broker) }
    })
  return {
    leader: leader < 0 ? undefined : { id: leader, kind: isLockstepNode(image, leader) ? 'node' : 'kafka' },
    brokers,
    nodes: replicas.filter(id => isLockstepNode(image, id)),
  }
}

/** The high watermark counts only while a Kafka broker is in the ISR: the nodes alone may have advanced it. */
function brokersEnd(partition: LedPartition, isKafkaBroker: (brokerId: number) => boolean): number | undefined {
  const { assignment, highWatermark } = partition
  let hasInSync = false
  for (const id of assignment.isr) hasInSync ||= isKafkaBroker(id)
  let end = hasInSync ? highWatermark : -1
  for (const id of hasInSync ? assignment.isr : assignment.replicas)
    if (partition.followerEnd(id) > end && isKafkaBroker(id)) end = partition.followerEnd(id)
  return end < 0 ? undefined : end
}
