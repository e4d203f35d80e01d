/**
 * Makes this node the leader of an existing topic that becomes a mirror, without losing records. It adds a replica on
 * this node, waits until that is in sync, and elects it. The slow copy (`stage`) can run before the topic is fenced.
 * Every step reads the metadata first, so a coordinator can resume after a crash.
 */

import type { ApiError } from '../../../broker/metadata/api-error.ts'
import type { ClusterCommands, NamedPartition, Reassignment } from '../../../broker/metadata/cluster-commands.ts'
import type { Controller } from '../../../broker/metadata/controller-port.ts'
import { isLockstepNode } from '../../../broker/metadata/lockstep-nodes.ts'
import type { PartitionImage, TopicImage } from '../../../broker/metadata/metadata-image.ts'
import {
  isMoving,
  isPending,
  isRunning,
  isStalled,
  reassignmentGoal,
  withPreferredLeader,
} from '../../../broker/metadata/placement/reassignment.ts'
import { mapAll } from '../../../core/async/bounded-work.ts'
import { type Clock, sharedSleep } from '../../../core/async/clock.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { BrokerClient } from '../../../kafka/client/broker-client.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { type PartitionCommand, preferredElections, reassignments } from '../controller-batches.ts'
import { fenceConfigs } from './fence-values.ts'

export interface TopicTakeoverOptions {
  readonly brokerId: number
  readonly controller: Pick<Controller, 'image'> & {
    readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments' | 'electLeaders'>
  }
  readonly client: Pick<BrokerClient, 'highWatermark' | 'logEnd' | 'topicConfig'>
  readonly clock: Clock
  readonly logger: Logger
}

/** A copy can take longer than this. The call then rejects, and the caller retries. */
const WAIT_MS = 10_000
const POLL_MS = 50
const FENCE_KEY = 'max.message.bytes'

interface Placed {
  readonly partition: number
  readonly placed: PartitionImage
}

export class TopicTakeover {
  readonly #options: TopicTakeoverOptions
  readonly #poll: () => Promise<void>
  readonly #move: PartitionCommand<Reassignment>
  readonly #elect: PartitionCommand<NamedPartition>

  constructor(options: TopicTakeoverOptions) {
    this.#options = options
    this.#poll = sharedSleep(options.clock, POLL_MS)
    this.#move = reassignments(options.controller.cluster)
    this.#elect = preferredElections(options.controller.cluster)
  }

  /** Resolves when this node leads all partitions and is their preferred leader. Rejects with what it waits for. */
  async lead(topicId: Uuid): Promise<void> {
    const { clock } = this.#options
    const deadline = clock.monotonicMs() + WAIT_MS
    for (;;) {
      const waitsFor = await this.#step(topicId)
      if (waitsFor === undefined) return
      if (clock.monotonicMs() >= deadline) throw new Error(waitsFor)
      await this.#poll()
    }
  }

  /**
   * Adds this node as the last replica, so that no preferred election picks it before the topic is fenced. Resolves to
   * a description of the pending copy, if any.
   */
  async stage(topicId: Uuid): Promise<string | undefined> {
    const { logger } = this.#options
    const topic = this.#topic(topicId)
    const misplaced = topic.partitions.flatMap((placed, partition) => {
      const replicas = this.#goal(placed)
      return replicas ? [{ topic: topic.name, partition, replicas }] : []
    })
    if (misplaced.length > 0) {
      await this.#reassign(misplaced)
      logger.info('adding replicas on this node for a topic that becomes a mirror', { topic: topic.name })
    }
    const [first, ...more] = this.#partitions(topicId).filter(({ placed }) => !this.#isInSync(placed))
    return first && `partition ${first.partition} is being copied to this node (and ${more.length} more)`
  }

  /** Resolves when all Kafka leaders have applied the fence. Rejects on timeout and names the others. */
  async blockWrites(topicId: Uuid): Promise<void> {
    const { clock, controller } = this.#options
    const deadline = clock.monotonicMs() + WAIT_MS
    for (;;) {
      const leaders = new Set(this.#partitions(topicId).map(({ placed }) => placed.leader))
      const kafka = [...leaders].filter(id => id >= 0 && !isLockstepNode(controller.image, id))
      const { name } = this.#topic(topicId)
      const known = await Promise.all(kafka.map(id => this.#knowsFence(id, name)))
      if (known.every(Boolean)) return
      const late = kafka.filter((_, index) => !known[index])
      if (clock.monotonicMs() >= deadline)
        throw new Error(`broker ${late.join(', ')} has not applied the write fence yet`)
      await this.#poll()
    }
  }

  /**
   * Elects this node where it is in sync, and otherwise a Kafka broker. A change of order never waits for a replica.
   */
  async deposeOtherNodes(topicId: Uuid): Promise<void> {
    const { brokerId, controller } = this.#options
    const { image } = controller
    const { name: topic } = this.#topic(topicId)
    const moves = this.#partitions(topicId).flatMap(({ partition, placed }) => {
      if (placed.leader === brokerId || !isLockstepNode(image, placed.leader)) return []
      const candidates = [brokerId, ...placed.replicas.filter(id => !isLockstepNode(image, id))]
      const next = candidates.find(id => placed.isr.includes(id) && isRunning(image, id))
      return next === undefined ? [] : [{ topic, partition, replicas: withPreferredLeader(image, placed, next) }]
    })
    await this.#reassign(moves)
    const refused = refusalOf(await mapAll(moves, ({ partition }) => this.#elect({ topic, partition })))
    if (refused !== undefined) throw new Error(refused)
  }

  /** Advances each partition as far as possible. Resolves to what the takeover still waits for, if anything. */
  async #step(topicId: Uuid): Promise<string | undefined> {
    const copying = await this.stage(topicId)
    const others = this.#partitions(topicId).filter(({ placed }) => !this.#isLedHere(placed))
    const inSync = others.filter(({ placed }) => this.#isInSync(placed))
    const elected = await this.#electQuiet(this.#topic(topicId).name, inSync)
    const [left] = this.#partitions(topicId).filter(({ placed }) => !this.#isLedHere(placed))
    if (!left) return undefined
    const { partition, placed } = left
    if (!this.#isInSync(placed)) return copying ?? `partition ${partition} is being copied to this node`
    return `partition ${partition} is led by broker ${placed.leader}${elected === undefined ? '' : `: ${elected}`}`
  }

  #isInSync(placed: PartitionImage): boolean {
    return !isMoving(this.#options.controller.image, placed) && placed.isr.includes(this.#options.brokerId)
  }

  /** The target replicas. Undefined if they are already assigned, or if an operator's reassignment is pending. */
  #goal(placed: PartitionImage): readonly number[] | undefined {
    const { brokerId, controller } = this.#options
    const present = reassignmentGoal(placed)
    const java = present.filter(id => !isLockstepNode(controller.image, id))
    const isOurs = java.length < present.length
    // After a failover without a broker, the addition of that broker stays pending until it returns.
    const awaitsBroker = placed.removingReplicas.length === 0 && isStalled(controller.image, placed)
    if (!isOurs && isPending(placed) && !awaitsBroker) return undefined
    // The target drops a node that leads, and its first replica succeeds it. A Kafka broker would reject producers.
    const succeedsNode = isLockstepNode(controller.image, placed.leader) && placed.leader !== brokerId
    const isFirst = present[0] === brokerId || (succeedsNode && placed.isr.includes(brokerId))
    const goal = isFirst ? [brokerId, ...java] : [...java, brokerId]
    return goal.length === present.length && goal.every((id, index) => id === present[index]) ? undefined : goal
  }

  /**
   * Elects this node only where the leader is fenced and its whole log is replicated. An earlier election could drop
   * records that the leader has acknowledged with acks=1. Resolves to the reason if a partition was not elected.
   */
  async #electQuiet(topic: string, inSync: readonly Placed[]): Promise<string | undefined> {
    if (inSync.length === 0) return undefined
    const fenced = new Map<number, Promise<boolean>>()
    const isQuiet = await Promise.all(inSync.map(of => this.#isQuiet(topic, of, fenced)))
    const calm = inSync.filter((_, index) => isQuiet[index])
    const quiet = calm.map(({ partition }) => ({ topic, partition }))
    // A preferred election picks the first replica.
    const behind = calm.flatMap(({ partition, placed }) => {
      const replicas = [this.#options.brokerId, ...placed.replicas.filter(id => id !== this.#options.brokerId)]
      return placed.replicas[0] === this.#options.brokerId ? [] : [{ topic, partition, replicas }]
    })
    await this.#reassign(behind)
    const refused = refusalOf(await mapAll(quiet, this.#elect))
    return refused ?? (quiet.length < inSync.length ? 'the latest records are still being replicated' : undefined)
  }

  async #isQuiet(
    topic: string,
    { partition, placed }: Placed,
    fenced: Map<number, Promise<boolean>>,
  ): Promise<boolean> {
    const { controller, client, brokerId } = this.#options
    const { leader } = placed
    if (leader < 0 || leader === brokerId) return true
    // A Lockstep leader is not checked: its write gate rejects clients, and it reports the intended configs.
    if (!isLockstepNode(controller.image, leader)) {
      const isFenced = fenced.get(leader) ?? this.#knowsFence(leader, topic)
      fenced.set(leader, isFenced)
      if (!(await isFenced)) return false
    }
    const end = await client.logEnd(leader, topic, partition)
    return (await client.highWatermark(leader, topic, partition)) >= end
  }

  async #knowsFence(leader: number, topic: string): Promise<boolean> {
    return (await this.#options.client.topicConfig(leader, topic, FENCE_KEY)) === fenceConfigs.get(FENCE_KEY)
  }

  async #reassign(all: readonly Reassignment[]): Promise<void> {
    const refused = refusalOf(await mapAll(all, this.#move))
    if (refused !== undefined) throw new Error(refused)
  }

  #isLedHere({ leader, replicas }: PartitionImage): boolean {
    const { brokerId } = this.#options
    return leader === brokerId && replicas[0] === brokerId
  }

  #partitions(topicId: Uuid): Placed[] {
    return this.#topic(topicId).partitions.map((placed, partition) => ({ partition, placed }))
  }

  #topic(topicId: Uuid): TopicImage {
    const topic = this.#options.controller.image.topics.get(topicId)
    if (!topic) throw new Error(`topic ${topicId} no longer exists in this cluster`)
    return topic
  }
}

function refusalOf(responses: readonly (ApiError & NamedPartition)[]): string | undefined {
  const refused = responses.find(
    ({ errorCode }) => errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.ELECTION_NOT_NEEDED,
  )
  return refused && `partition ${refused.partition}: ${refused.errorMessage ?? errorName(refused.errorCode)}`
}
