/**
 * What a pending reassignment waits for, and how to replace it. Pure.
 *
 * Every supported controller completes a reassignment whose target and adding replicas are all in sync. If one of them
 * is down, it may stay pending: always on Kafka 3.9, and on later versions if that replica is new or the replica set
 * shrinks. A new request keeps the pending list of adding replicas if it adds none itself, and likewise for removals.
 */
import { isActiveBroker, isJavaBroker } from '../lockstep-nodes.ts'
import type { MetadataImage, PartitionImage } from '../metadata-image.ts'

/** False for a broker that is fenced, shutting down or not registered. */
export function isRunning(image: MetadataImage, brokerId: number): boolean {
  const broker = image.brokers.get(brokerId)
  return broker !== undefined && isActiveBroker(broker)
}

/** The replicas that the partition has when its pending reassignment, if any, completes. */
export const reassignmentGoal = ({ replicas, removingReplicas }: PartitionImage): number[] =>
  replicas.filter(id => !removingReplicas.includes(id))

export const isPending = ({ addingReplicas, removingReplicas }: PartitionImage): boolean =>
  addingReplicas.length + removingReplicas.length > 0

/** True if a pending reassignment waits for a replica that is down, or for one that it both adds and removes. */
export const isStalled = (image: MetadataImage, placed: PartitionImage): boolean =>
  isPending(placed) &&
  (reassignmentGoal(placed).some(id => !isRunning(image, id)) ||
    placed.addingReplicas.some(id => placed.removingReplicas.includes(id)))

/** The running replicas that a pending reassignment is still copying the partition to. */
export const copyingReplicas = (image: MetadataImage, placed: PartitionImage): number[] =>
  reassignmentGoal(placed).filter(
    id => placed.addingReplicas.includes(id) && isRunning(image, id) && !placed.isr.includes(id),
  )

/** True while a pending reassignment makes progress. Only then may anything wait for it. */
export const isMoving = (image: MetadataImage, placed: PartitionImage): boolean =>
  copyingReplicas(image, placed).length > 0 || (placed.removingReplicas.length > 0 && !isStalled(image, placed))

/**
 * The request that makes `leader` the preferred leader and leaves a pending reassignment as it is. It omits
 * unregistered brokers, which the controller rejects.
 */
export function withPreferredLeader(image: MetadataImage, placed: PartitionImage, leader: number): number[] {
  const replicas = placed.removingReplicas.includes(leader) ? placed.replicas : reassignmentGoal(placed)
  return [leader, ...replicas.filter(id => id !== leader && image.brokers.has(id))]
}

/** True if a request for `target` would inherit a pending addition or removal that contradicts it. */
export function needsCancellation(placed: PartitionImage, target: readonly number[]): boolean {
  const { replicas, addingReplicas, removingReplicas } = placed
  const inheritsRemoval = removingReplicas.length > 0 && replicas.every(id => target.includes(id))
  const inheritsAddition = target.every(id => replicas.includes(id)) && addingReplicas.some(id => !target.includes(id))
  return inheritsRemoval || inheritsAddition
}

/** A cancellation deletes the adding replicas. It must not delete the only Kafka broker that is in sync. */
export function mayCancel(image: MetadataImage, { isr, addingReplicas }: PartitionImage): boolean {
  const brokers = isr.filter(id => isJavaBroker(image, id))
  return brokers.length === 0 || brokers.some(id => !addingReplicas.includes(id))
}

/**
 * True if pending additions would hold up a reassignment to the `inSync` brokers, and one of those survives their
 * cancellation.
 */
export const blocksHandOver = (addingReplicas: readonly number[], inSync: readonly number[]): boolean =>
  addingReplicas.some(id => !inSync.includes(id)) && inSync.some(id => !addingReplicas.includes(id))
