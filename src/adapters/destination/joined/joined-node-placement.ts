/**
 * Moves mirror partitions between joined nodes for the balancer. A new leader first becomes the standby, and is elected
 * in a second step. A single reassignment would elect it whenever its copy ends, which may be during a failover.
 */

import type { ClusterCommands } from '../../../broker/metadata/cluster-commands.ts'
import type { Controller } from '../../../broker/metadata/controller-port.ts'
import { isLockstepNode, lockstepNodes } from '../../../broker/metadata/lockstep-nodes.ts'
import type { MetadataImage, PartitionImage } from '../../../broker/metadata/metadata-image.ts'
import { pinsOf } from '../../../broker/metadata/placement/pins.ts'
import { isMoving, isPending, isRunning } from '../../../broker/metadata/placement/reassignment.ts'
import {
  isCordoned,
  isDraining,
  javaReplicas,
  lockstepReplicas,
} from '../../../broker/metadata/placement/usable-brokers.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import type { NodePlacement, PartitionMove, PartitionPlace } from '../../../link/ports/index.ts'

export interface JoinedNodePlacementOptions {
  readonly controller: Pick<Controller, 'image'> & {
    readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments' | 'electLeaders'>
  }
  /** Asks every node. The message is null for a healthy node, and covers its disk and its disk limit. */
  readonly probeNodes: () => Promise<
    readonly { readonly nodeId: number; readonly version: string | null; readonly healthMessage: string | null }[]
  >
}

export class JoinedNodePlacement implements NodePlacement {
  readonly #options: JoinedNodePlacementOptions

  constructor(options: JoinedNodePlacementOptions) {
    this.#options = options
  }

  /** A node that is down keeps its share until the operator drains it. */
  nodes(): number[] {
    const { image } = this.#options.controller
    return lockstepNodes(image).flatMap(({ brokerId }) => (isDraining(image, brokerId) ? [] : brokerId))
  }

  drainedCount(): number {
    return lockstepNodes(this.#options.controller.image).length - this.nodes().length
  }

  placesOf(topicId: Uuid): PartitionPlace[] {
    const { image } = this.#options.controller
    const partitions = image.topics.get(topicId)?.partitions ?? []
    const pinOf = pinsOf(image, this.nodes(), topicId)
    // The kill switch or an operator may be taking the topic away from the nodes.
    const isLeaving = partitions.some(({ replicas: [first = -1] }) => !isLockstepNode(image, first))
    return partitions.map((placed, partition) => {
      const nodes = lockstepReplicas(image, placed.replicas)
      return {
        leader: nodes.find(id => id === placed.leader),
        standby: nodes.find(id => id !== placed.leader),
        pinnedTo: pinOf(partition),
        state: isLeaving ? 'fixed' : stateOf(image, placed, nodes),
      }
    })
  }

  async blocker(): Promise<string | undefined> {
    const nodes = (await this.#options.probeNodes()).filter(({ nodeId }) => this.nodes().includes(nodeId))
    const unhealthy = nodes.find(({ healthMessage }) => healthMessage !== null)
    if (unhealthy) return `node ${unhealthy.nodeId} is not healthy`
    return new Set(nodes.map(({ version }) => version)).size > 1 ? 'the nodes run different releases' : undefined
  }

  async advance(moves: readonly PartitionMove[]): Promise<void> {
    const { image, cluster } = this.#options.controller
    const steps = moves.flatMap(({ topicId, partition, role, to }) => {
      const topic = image.topics.get(topicId)
      const placed = topic?.partitions[partition]
      if (!topic || !placed) return []
      const elects = role === 'leader' && placed.isr.includes(to)
      const nodes = elects ? [to, placed.leader] : [placed.leader, to]
      return {
        named: { topic: topic.name, partition },
        replicas: [...nodes, ...javaReplicas(image, placed.replicas)],
        elects,
      }
    })
    const results = await cluster.alterPartitionReassignments(
      steps.map(({ named, replicas }) => ({ ...named, replicas })),
    )
    const elected = steps.flatMap(({ named, elects }) => (elects ? named : []))
    // If an election fails, the preferred node requests it again by itself.
    if (elected.length > 0) await cluster.electLeaders('preferred', elected)
    for (const { topic, partition, errorCode, errorMessage } of results)
      if (errorCode !== ErrorCode.NONE)
        throw new Error(`${topic}-${partition} cannot be reassigned: ${errorMessage ?? errorName(errorCode)}`)
  }
}

function stateOf(image: MetadataImage, placed: PartitionImage, nodes: readonly number[]): PartitionPlace['state'] {
  const { leader, replicas, isr } = placed
  // While a standby leads, the counts are not those that the nodes return to.
  if (isMoving(image, placed) || leader !== replicas[0]) return 'moving'
  // A reassignment completes only with all replicas in sync, and Kafka rejects one that names a cordoned broker.
  const isAssignable = (id: number): boolean => {
    const broker = image.brokers.get(id)
    return (
      broker !== undefined && isRunning(image, id) && isr.includes(id) && (nodes.includes(id) || !isCordoned(broker))
    )
  }
  if (isPending(placed) || !replicas.every(isAssignable)) return 'fixed'
  // The leader is about to add the first standby.
  return nodes.length === 1 ? 'moving' : 'movable'
}
