/** How durable a topic is, and how near to that the local cluster can come. New mirrors and the comparison use it. */

import type { Destination, ReplicatedTopic } from '../ports/index.ts'

export const MIN_ISR = 'min.insync.replicas'

export interface Durability {
  readonly replicas: number
  /** The replicas that must have a record before a write with `acks=all` is acknowledged. */
  readonly minIsr: number
  /** The topic accepts such writes while a broker is down. */
  readonly hasSpare: boolean
}

/** Kafka caps `min.insync.replicas` at the number of replicas. */
export function durabilityOf(replicas: number, config: string | null | undefined): Durability {
  const minIsr = Math.min(replicas, Number(config ?? 1))
  return { replicas, minIsr, hasSpare: minIsr < replicas }
}

/**
 * Raises the replication factor and `min.insync.replicas` of a new topic towards `wanted`, as far as the cluster accepts
 * that. It lowers neither of the cluster's defaults. Rejects on an outage, which must not leave a topic with one replica.
 */
export async function withDurability(
  destination: Pick<Destination, 'replicaRules' | 'defaultTopicConfig'>,
  topic: Omit<ReplicatedTopic, 'minIsr'>,
  wanted: Durability,
): Promise<ReplicatedTopic> {
  const rules = destination.replicaRules
  const defaultMinIsr = Number(destination.defaultTopicConfig(MIN_ISR) ?? 1)
  const needsReplicas = wanted.replicas > Math.max(1, topic.replicationFactor)
  if (!rules || (!needsReplicas && wanted.minIsr <= defaultMinIsr)) return topic
  const plain = await rules.validate(topic)
  let raised = topic
  let replicas = Math.max(1, topic.replicationFactor, (plain.kind === 'accepted' && plain.replicationFactor) || 1)
  for (let factor = wanted.replicas; factor > replicas; factor--) {
    const { kind } = await rules.validate({ ...topic, replicationFactor: factor })
    // A policy that also refuses the plain topic may only object to its name, or to the lack of a config.
    if (kind === 'accepted' || (kind === 'forbidden' && plain.kind === 'forbidden')) {
      raised = { ...topic, replicationFactor: factor }
      replicas = factor
    }
  }
  // With fewer replicas than the original, its minimum could block every write during the restart of a broker.
  for (let minIsr = Math.min(wanted.minIsr, replicas - Number(wanted.hasSpare)); minIsr > defaultMinIsr; minIsr--)
    if ((await rules.validate({ ...raised, minIsr })).kind === 'accepted') return { ...raised, minIsr }
  return raised
}
