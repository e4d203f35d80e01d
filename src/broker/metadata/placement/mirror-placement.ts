/**
 * Where the partitions of a new mirror, and of Lockstep's own topics, live in a joined cluster; the joined destination
 * asks before it creates them.
 */
import type { Random } from '../../../core/async/random.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { ApiError } from '../api-error.ts'
import { isLockstepNode, javaBrokers } from '../lockstep-nodes.ts'
import type { BrokerImage, MetadataImage, TopicImage } from '../metadata-image.ts'
import { least, placeJavaReplicas, shuffled } from './java-replicas.ts'
import { OWN_TOPICS } from './own-topics.ts'
import { isCordoned, isDraining, lockstepReplicas, usableJavaBrokers, usableLockstepNodes } from './usable-brokers.ts'

/**
 * Lockstep nodes that hold a mirror partition beside the one that leads it: they take over before any Java broker does.
 * More would only cost disks.
 */
export const STANDBYS_MAX = 1

export interface MirrorPlacementWanted {
  /** Partitions. */
  readonly count: number
  /** Replicas on real brokers, at least 1: the cluster's default is known to its controller alone. */
  readonly replicationFactor: number
  readonly random: Random
  /** The result of `firstPlaces`, which is updated. Topics that are placed on the same image must share it. */
  readonly leads?: Map<number, number>
}

export type Placement =
  | { readonly ok: true; readonly assignments: readonly (readonly number[])[] }
  | { readonly ok: false; readonly error: ApiError }

/**
 * `[lockstep nodes…, java brokers…]` per partition: the first is the preferred leader. Refused with
 * INVALID_REPLICATION_FACTOR where brokers are missing.
 */
export function placeMirror(image: MetadataImage, wanted: MirrorPlacementWanted): Placement {
  const { count, replicationFactor, random } = wanted
  const nodes = usableLockstepNodes(image).map(({ brokerId }) => brokerId)
  if (replicationFactor < 1) return refused('Replication factor must be larger than 0, or -1 for the default.')
  const behind = placeOnBrokers(image, { count, replicationFactor, random })
  if (!behind.ok) return behind
  if (nodes.length === 0) return withoutNode
  const ahead = placeLockstepReplicas(nodes, { ...wanted, image, each: 1 + STANDBYS_MAX })
  return {
    ok: true,
    assignments: behind.assignments.map((replicas, partition) => [...(ahead[partition] ?? []), ...replicas]),
  }
}

/**
 * Places the partitions that a mirror gains. Kafka requires as many replicas as the first partition has, so nodes and
 * brokers that are down keep their places, and catch up when they return. Refused like `placeMirror`.
 */
export function placeGrowth(
  image: MetadataImage,
  wanted: { readonly topic: TopicImage; readonly newCount: number; readonly random: Random },
): Placement {
  const { topic, newCount, random } = wanted
  const count = newCount - topic.partitions.length
  const present = topic.partitions[0]?.replicas ?? []
  const nodes = usableLockstepNodes(image).map(({ brokerId }) => brokerId)
  if (nodes.length === 0) return withoutNode
  const presentNodes = lockstepReplicas(image, present)
  const each = Math.min(Math.max(1, presentNodes.length), nodes.length)
  const unusable = presentNodes.filter(id => !nodes.includes(id))
  const down = unusable.filter(id => !isDraining(image, id)).slice(0, Math.max(0, presentNodes.length - each))
  // A draining node gets a replica only if there is no Kafka broker to take its place.
  const lacking = present.length - each - down.length - assignableJavaBrokers(image).length
  const kept = [...down, ...unusable.filter(id => !down.includes(id)).slice(0, Math.max(0, lacking))]
  const behind = placeOnBrokers(image, { count, replicationFactor: present.length - each - kept.length, random })
  if (!behind.ok) return behind
  const ahead = placeLockstepReplicas(nodes, { image, count, each, random })
  const assignments = ahead.map((replicas, index) => [...replicas, ...kept, ...(behind.assignments[index] ?? [])])
  return { ok: true, assignments }
}

export const assignableJavaBrokers = (image: MetadataImage): BrokerImage[] =>
  javaBrokers(image).filter(broker => !isCordoned(broker))

/** Like Kafka's own placer, this uses brokers that are down only if too few are running, and needs one that runs. */
function placeOnBrokers(image: MetadataImage, wanted: MirrorPlacementWanted): Placement {
  const { count, replicationFactor, random } = wanted
  const all = assignableJavaBrokers(image)
  const running = usableJavaBrokers(image)
  if (all.length < replicationFactor) return tooFew(replicationFactor, all.length)
  if (running.length >= replicationFactor) return { ok: true, assignments: placeJavaReplicas(running, wanted) }
  if (running.length === 0) return refused('No running Kafka broker accepts new replicas. Start or uncordon a broker.')
  const first = placeJavaReplicas(running, { count, replicationFactor: running.length, random })
  const present = first.map(() => running)
  const rest = placeJavaReplicas(all, { count, replicationFactor: replicationFactor - running.length, present, random })
  return { ok: true, assignments: first.map((replicas, partition) => [...replicas, ...(rest[partition] ?? [])]) }
}

/**
 * Nodes per partition, whoever is to lead first. Counts what the nodes are first in already, so that many topics of one
 * partition are spread too; stand-ins are spread among all others, so that a node that dies burdens them equally.
 */
export function placeLockstepReplicas(
  nodes: readonly number[],
  wanted: {
    readonly image: MetadataImage
    readonly count: number
    /** Nodes of a partition; fewer if there are fewer. */
    readonly each: number
    readonly leads?: Map<number, number>
    readonly random: Random
  },
): number[][] {
  const { image, count, each, random, leads = firstPlaces(image) } = wanted
  const order = shuffled(nodes, random)
  const standsIn = new Map<string, number>()
  const pair = (leader: number, other: number): string => `${leader} ${other}`
  return Array.from({ length: count }, () => {
    const leader = least(order, id => [leads.get(id) ?? 0])
    if (leader === undefined) return []
    leads.set(leader, (leads.get(leader) ?? 0) + 1)
    const others = order.filter(id => id !== leader)
    const chosen = [leader]
    while (chosen.length < each) {
      const next = least(
        others.filter(id => !chosen.includes(id)),
        id => [standsIn.get(pair(leader, id)) ?? 0],
      )
      if (next === undefined) break
      standsIn.set(pair(leader, next), (standsIn.get(pair(leader, next)) ?? 0) + 1)
      chosen.push(next)
    }
    return chosen
  })
}

const ownTopics: ReadonlySet<string> = new Set(OWN_TOPICS)

/**
 * How many partitions each Lockstep node is the preferred leader of; those of Lockstep's own topics are no load to
 * speak of.
 */
export function firstPlaces(image: MetadataImage): Map<number, number> {
  const counts = new Map<number, number>()
  for (const { name, partitions } of image.topics.values())
    for (const { replicas } of ownTopics.has(name) ? [] : partitions) {
      const [first] = replicas
      if (first !== undefined && isLockstepNode(image, first)) counts.set(first, (counts.get(first) ?? 0) + 1)
    }
  return counts
}

const refused = (message: string): Placement => ({
  ok: false,
  error: { errorCode: ErrorCode.INVALID_REPLICATION_FACTOR, errorMessage: message },
})

const tooFew = (wanted: number, present: number): Placement =>
  refused(
    `Unable to replicate the partition ${wanted} time(s): The target replication factor of ${wanted} cannot be ` +
      `reached because only ${present} Kafka broker(s) are registered and accept new replicas; ` +
      'Lockstep nodes do not count.',
  )

const withoutNode: Placement = refused(
  'No running Lockstep node accepts new mirrors. Start a node, or resume a drained one.',
)
