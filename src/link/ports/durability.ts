/** How many copies of a topic the local cluster keeps, and how many it would accept for a new one. */

import type { Uuid } from '../../core/uuid.ts'

export interface ReplicatedTopic {
  readonly name: string
  readonly partitions: number
  /** -1 is the cluster's default. */
  readonly replicationFactor: number
  /** An override of `min.insync.replicas`. */
  readonly minIsr?: number | undefined
}

export type ReplicationVerdict =
  /** The factor is undefined if it is the default, and the controller has not returned that. */
  | { readonly kind: 'accepted'; readonly replicationFactor: number | undefined }
  /** The cluster has enough brokers, but a policy refuses the topic. */
  | { readonly kind: 'forbidden' }
  /** The cluster has too few brokers, or refuses the name before it counts them. */
  | { readonly kind: 'unplaced' }

export interface ReplicaRules {
  /** The fewest replicas on Kafka brokers that a partition has. Undefined if that is unknown. */
  replicasOf(topicId: Uuid): number | undefined
  /** Changes nothing. Rejects on an outage. */
  validate(topic: ReplicatedTopic): Promise<ReplicationVerdict>
}
