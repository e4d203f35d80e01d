/** Requests reassignments that replace pending ones. Used by whatever changes the replica set of a partition. */
import type { ApiError } from '../../../metadata/api-error.ts'
import type { ClusterCommands, NamedPartition } from '../../../metadata/cluster-commands.ts'
import type { Controller } from '../../../metadata/controller-port.ts'
import { topicByName } from '../../../metadata/metadata-image.ts'
import { mayCancel, needsCancellation } from '../../../metadata/placement/reassignment.ts'

export type ReassigningController = Pick<Controller, 'image'> & {
  readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments'>
}

export interface ReplicaTarget extends NamedPartition {
  readonly replicas: readonly number[]
}

/** A cancellation fails if the reassignment has just completed, so only the results of the targets are returned. */
export async function replaceReassignments(
  { image, cluster }: ReassigningController,
  targets: readonly ReplicaTarget[],
): Promise<(ApiError & NamedPartition)[]> {
  const cancellations = targets.flatMap(({ topic, partition, replicas }) => {
    const placed = topicByName(image, topic)?.partitions[partition]
    const cancels = placed !== undefined && needsCancellation(placed, replicas) && mayCancel(image, placed)
    return cancels ? [{ topic, partition, replicas: null }] : []
  })
  if (cancellations.length > 0) await cluster.alterPartitionReassignments(cancellations)
  return await cluster.alterPartitionReassignments(
    targets.map(({ topic, partition, replicas }) => ({ topic, partition, replicas })),
  )
}
