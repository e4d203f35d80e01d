/**
 * Starts a new leader epoch of a partition that this node leads, before the node truncates replicated records.
 * Followers detect a truncation only across epochs, and would otherwise keep those records. Kafka has no request for
 * this, so an in-sync Kafka broker leads briefly, behind the write fence. Forwarded producers would not retry that
 * broker's error, so their partition goes to the standby node, which truncates it in its own new epoch.
 */

import type { ApiError } from '../../../broker/metadata/api-error.ts'
import type { ClusterCommands, NamedPartition } from '../../../broker/metadata/cluster-commands.ts'
import type { Controller } from '../../../broker/metadata/controller-port.ts'
import { isActiveBroker, isLockstepNode } from '../../../broker/metadata/lockstep-nodes.ts'
import type { PartitionImage } from '../../../broker/metadata/metadata-image.ts'
import { alterNodeConfigs, followUpKey, followUpValue } from '../../../broker/metadata/placement/node-configs.ts'
import { isPending, isStalled } from '../../../broker/metadata/placement/reassignment.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'

export interface EpochBumpOptions {
  readonly brokerId: number
  readonly controller: Pick<Controller, 'image' | 'incrementalAlterConfigs'> & {
    readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments' | 'electLeaders'>
  }
  /** True if producers write to the mirror through the node that leads it. */
  readonly forwards: (topicId: Uuid) => boolean
  /** Has this node fenced for one heartbeat, which ends all its leader epochs. */
  readonly resign: () => void
  readonly logger: Logger
}

export class EpochBump {
  readonly #options: EpochBumpOptions

  constructor(options: EpochBumpOptions) {
    this.#options = options
  }

  /** Resolves when this node leads in a later epoch. Rejects otherwise, and the caller must not truncate. */
  async begin(topicId: Uuid, partition: number): Promise<void> {
    const { brokerId, controller, logger } = this.#options
    const before = this.#placed(topicId, partition)
    if (before.leader !== brokerId) throw new Error(`partition ${partition} is led by ${before.leader} now`)
    // Adding a stopped broker can stay pending for days. It is no blocker, because reordering replicas preserves it.
    if (before.removingReplicas.length > 0 || (isPending(before) && !isStalled(controller.image, before)))
      throw new Error(`partition ${partition} cannot be truncated during a reassignment`)
    const gone = this.#unregistered(before)
    if (gone !== undefined)
      throw new Error(
        `partition ${partition} cannot be truncated while its replica ${gone} is unregistered. Reassign it without ${gone}`,
      )
    const topic = this.#nameOf(topicId)
    const about = { topic, partition }
    const node = this.#options.forwards(topicId) ? this.#inSync(before, 'node') : undefined
    if (node !== undefined) {
      await this.#passTo(node, about, before)
      // That node mirrors at once, so the caller's truncation offset will be outdated when this node leads again.
      throw new Error(`partition ${partition} was passed to node ${node}, which truncates it in a new leader epoch`)
    }
    // A Kafka broker has all committed records and, unlike a node, mirrors nothing while it leads.
    const standby = this.#inSync(before, 'broker')
    // Removing a replica would start an epoch too, but a broker outside the ISR may hold the only copy on Kafka.
    if (standby === undefined)
      throw new Error(`partition ${partition} cannot be truncated until a Kafka broker is in sync. Start its brokers`)
    // If this node dies while the broker is the preferred leader, this tells the order from one that an operator chose.
    const followUp = { topicId, partition, briefLeader: standby }
    const reason = await alterNodeConfigs(controller, brokerId, [[followUpKey(followUp), followUpValue(followUp)]])
    if (reason !== undefined)
      logger.warn('could not store a reassignment, so no other node can complete it', { reason })
    await this.#ledBy(standby, about, before)
    if (reason === undefined) await alterNodeConfigs(controller, brokerId, [[followUpKey(followUp), null]])
    const { leader, leaderEpoch } = this.#placed(topicId, partition)
    if (leader !== brokerId || leaderEpoch <= before.leaderEpoch)
      throw new Error(`partition ${partition} is led by ${leader} in epoch ${leaderEpoch} now`)
    logger.info('started a new leader epoch so that followers detect the truncation', { topic, partition, leaderEpoch })
  }

  /** Ends this node's epoch while no Kafka broker is in sync. The standby leads the next one, or else this node. */
  async end(topicId: Uuid, partition: number): Promise<void> {
    const before = this.#placed(topicId, partition)
    if (before.leader !== this.#options.brokerId) return
    const canReorder = !isPending(before) && this.#unregistered(before) === undefined
    const node = canReorder ? this.#inSync(before, 'node') : undefined
    if (node === undefined) this.#options.resign()
    else await this.#passTo(node, { topic: this.#nameOf(topicId), partition }, before)
  }

  /** Kafka rejects every order of the replicas while one of them is unregistered. */
  #unregistered({ replicas }: PartitionImage): number | undefined {
    return replicas.find(id => !this.#options.controller.image.brokers.has(id))
  }

  /** Another replica of this kind that can lead. */
  #inSync({ isr, leader }: PartitionImage, kind: 'broker' | 'node'): number | undefined {
    const { image } = this.#options.controller
    return isr.find(id => {
      const broker = image.brokers.get(id)
      const isOfKind = isLockstepNode(image, id) === (kind === 'node')
      return id !== leader && broker !== undefined && isActiveBroker(broker) && isOfKind
    })
  }

  /** The order of the replicas is restored, so the leadership returns to the preferred node later. */
  async #passTo(node: number, about: NamedPartition, { replicas }: PartitionImage): Promise<void> {
    try {
      await this.#reassign(about, [node, ...replicas.filter(id => id !== node)])
      await this.#elect(about)
    } finally {
      await this.#reassign(about, replicas)
    }
  }

  /**
   * A preferred election picks the first replica, so the replicas are reordered. This node is put first again even
   * after a failure, or the leadership would not return to it.
   */
  async #ledBy(standby: number, about: NamedPartition, { replicas }: PartitionImage): Promise<void> {
    const { brokerId } = this.#options
    const others = (first: number) => replicas.filter(id => id !== first)
    try {
      await this.#reassign(about, [standby, ...others(standby)])
      await this.#elect(about)
    } finally {
      await this.#reassign(about, [brokerId, ...others(brokerId)])
    }
    await this.#elect(about)
    if (replicas[0] !== brokerId) await this.#reassign(about, replicas)
  }

  async #reassign(about: NamedPartition, replicas: readonly number[]): Promise<void> {
    assertDone(await this.#options.controller.cluster.alterPartitionReassignments([{ ...about, replicas }]), about)
  }

  async #elect(about: NamedPartition): Promise<void> {
    assertDone(await this.#options.controller.cluster.electLeaders('preferred', [about]), about)
  }

  #placed(topicId: Uuid, partition: number): PartitionImage {
    const placed = this.#options.controller.image.topics.get(topicId)?.partitions[partition]
    if (!placed) throw new Error(`partition ${partition} of topic ${topicId} does not exist on this cluster`)
    return placed
  }

  #nameOf(topicId: Uuid): string {
    return this.#options.controller.image.topics.get(topicId)?.name ?? topicId
  }
}

function assertDone(responses: readonly ApiError[], { topic, partition }: NamedPartition): void {
  const [response = { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage: null }] = responses
  const { errorCode, errorMessage } = response
  if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.ELECTION_NOT_NEEDED) return
  throw new Error(
    `could not start a new leader epoch for ${topic}-${partition}: ${errorMessage ?? errorName(errorCode)}`,
  )
}
