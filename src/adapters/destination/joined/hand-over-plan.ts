/** Compares the replicas of a mirror's partitions with the handover plan. TopicHandOver does so at every step. */
import { isActiveBroker, isJavaBroker } from '../../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../../../broker/metadata/metadata-image.ts'
import { reassignmentGoal } from '../../../broker/metadata/placement/reassignment.ts'
import { javaReplicas } from '../../../broker/metadata/placement/usable-brokers.ts'

/** The final replicas by partition, with the preferred leader first. */
export interface HandOverPlan {
  readonly replicas: readonly (readonly number[])[]
}

/** The progress of one partition's handover to the Kafka brokers. */
export interface PartitionStanding {
  readonly partition: number
  readonly leader: number
  /** True while a Lockstep node, registered or not, is still a replica. */
  readonly isOurs: boolean
  /** The active Kafka brokers in the ISR, in plan order. */
  readonly inSync: readonly number[]
  /** The planned Kafka brokers that are not in `inSync`. */
  readonly missing: readonly number[]
  /** Those of `missing` that are running. */
  readonly catchingUp: readonly number[]
}

export const planOf = (image: MetadataImage, topic: TopicImage): HandOverPlan => ({
  replicas: topic.partitions.map(partition => javaReplicas(image, reassignmentGoal(partition))),
})

/** Encodes the plan for the state record. `parsePlan` reads invalid text as an empty plan. */
export const planText = ({ replicas }: HandOverPlan): string => JSON.stringify(replicas)

export function parsePlan(text: string): HandOverPlan {
  try {
    const value: unknown = JSON.parse(text)
    if (Array.isArray(value) && value.every(isIds)) return { replicas: value }
  } catch {
    // No plan was recorded, or it has another version's format.
  }
  return { replicas: [] }
}

const isIds = (value: unknown): value is number[] =>
  Array.isArray(value) && value.every(id => Number.isSafeInteger(id) && id >= 0)

/** True if all replicas are Kafka brokers, or will be after a pending reassignment. */
export const isTakenAway = (image: MetadataImage, partition: PartitionImage | undefined): boolean =>
  partition !== undefined && reassignmentGoal(partition).every(id => isJavaBroker(image, id))

export function standingOf(
  image: MetadataImage,
  { topic, partition, plan }: { readonly topic: TopicImage; readonly partition: number; readonly plan: HandOverPlan },
): PartitionStanding {
  const placed = topic.partitions[partition]
  if (!placed) throw new RangeError(`topic ${topic.name} has no partition ${partition}`)
  const java = javaReplicas(image, reassignmentGoal(placed))
  const wanted = plan.replicas[partition]?.length ? plan.replicas[partition] : java
  const isRunning = (id: number): boolean => {
    const broker = image.brokers.get(id)
    return broker !== undefined && isJavaBroker(image, id) && isActiveBroker(broker)
  }
  // Plan order preserves the planned preferred leader.
  const inSync = [...new Set([...wanted, ...java])].filter(id => isRunning(id) && placed.isr.includes(id))
  const missing = wanted.filter(id => !inSync.includes(id))
  return {
    partition,
    leader: placed.leader,
    isOurs: placed.replicas.some(id => !isJavaBroker(image, id)),
    inSync,
    missing,
    catchingUp: missing.filter(isRunning),
  }
}
