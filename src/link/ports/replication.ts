/** What the Kafka brokers of the destination hold of a mirror. The views read it from memory. */
import type { Uuid } from '../../core/uuid.ts'

/** A Kafka broker that is a replica of a partition. */
export interface BrokerReplica {
  readonly id: number
  readonly isInSync: boolean
  /** False if it is fenced or shutting down. */
  readonly isActive: boolean
}

export interface PartitionReplicas {
  /** Undefined if the partition is offline. */
  readonly leader: { readonly id: number; readonly kind: 'node' | 'kafka' } | undefined
  /** Without those that a reassignment is still adding. */
  readonly brokers: readonly BrokerReplica[]
  /** The Lockstep nodes among the replicas. */
  readonly nodes: readonly number[]
}

export interface Replication {
  replicasOf(topicId: Uuid, partition: number): PartitionReplicas | undefined
  /** The offset up to which a Kafka broker has the log. Undefined if unknown, or if this node does not lead. */
  brokersEnd(topicId: Uuid, partition: number): number | undefined
  /** Why the high watermark of a partition that this node leads cannot advance, with the remedy. */
  commitBlocker(topicId: Uuid, partition: number): string | undefined
}
