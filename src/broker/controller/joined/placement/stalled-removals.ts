/**
 * Completes reassignments that remove a Lockstep node and wait for a replica that is down: those of drains, moves and
 * evictions, whichever node or release requested them. A joined node runs one.
 *
 * The partition moves to the running replicas of its target first. FollowUps then adds the stopped Kafka brokers
 * again, which stays pending until they return. Stopped nodes get their replicas back from the keepers.
 */
import type { Clock } from '../../../../core/async/clock.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Logger } from '../../../../core/logger.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { ErrorCode, errorName } from '../../../../kafka/protocol/errors.ts'
import type { ImageSubscriber } from '../../../metadata/controller-port.ts'
import { isJavaBroker, isLockstepNode, lockstepNodes } from '../../../metadata/lockstep-nodes.ts'
import type { MetadataDelta } from '../../../metadata/metadata-delta.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../../../metadata/metadata-image.ts'
import {
  isRunning,
  isStalled,
  mayCancel,
  needsCancellation,
  reassignmentGoal,
} from '../../../metadata/placement/reassignment.ts'
import { javaReplicas } from '../../../metadata/placement/usable-brokers.ts'
import { CheckLoop } from './check-loop.ts'
import type { FollowUps } from './follow-ups.ts'
import { type ReassigningController, type ReplicaTarget, replaceReassignments } from './replace-reassignments.ts'
import type { TopicOwner } from './topic-owner.ts'

export interface StalledRemovalsOptions {
  readonly brokerId: number
  readonly controller: ReassigningController
  readonly ownerOf: (topic: TopicImage) => TopicOwner
  readonly followUps: Pick<FollowUps, 'after'>
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Before the first attempt and between attempts. The component that requested the reassignment may replace it first.
 */
const WAIT_MS = 3000
const BATCH_MAX = 200

interface Completion extends ReplicaTarget {
  readonly topicId: Uuid
  /** The target of the stalled reassignment. */
  readonly goal: readonly number[]
}

/** To be subscribed to the controller. */
export class StalledRemovals implements ImageSubscriber {
  readonly name = 'stalled reassignments'
  readonly #options: StalledRemovalsOptions
  readonly #loop: CheckLoop
  /** Topics with a pending removal. */
  readonly #topics = new Set<Uuid>()
  #dueMs = new Map<string, number>()

  constructor(options: StalledRemovalsOptions) {
    this.#options = options
    const { clock, logger } = options
    const failed = (error: unknown): void =>
      logger.warn('could not complete stalled reassignments', { reason: messageOf(error) })
    this.#loop = new CheckLoop({ clock, check: () => this.#check(), failed })
  }

  onImage(_image: MetadataImage, delta: MetadataDelta): void {
    for (const id of delta.deletedTopics.keys()) this.#topics.delete(id)
    for (const [id, { after }] of delta.changedTopics) {
      if (after.partitions.some(({ removingReplicas }) => removingReplicas.length > 0)) this.#topics.add(id)
      else this.#topics.delete(id)
    }
    this.#loop.onDelta(delta)
  }

  start(): void {
    this.#loop.start()
  }

  close(): Promise<void> {
    return this.#loop.close()
  }

  async #check(): Promise<boolean> {
    const due = this.#dueTargets()
    if (due.length === 0) return false
    const followUps = due.map(({ topicId, partition, goal }) => ({ topicId, partition, replicas: goal }))
    await this.#options.followUps.after(followUps, () => this.#reassign(due))
    return due.length >= BATCH_MAX
  }

  #dueTargets(): Completion[] {
    const { controller, brokerId, clock, ownerOf, logger } = this.#options
    const { image } = controller
    const nowMs = clock.monotonicMs()
    const earlier = this.#dueMs
    this.#dueMs = new Map()
    // One node acts.
    if (lockstepNodes(image).find(({ isActive }) => isActive)?.brokerId !== brokerId) return []
    const due: Completion[] = []
    for (const topic of [...this.#topics].flatMap(id => image.topics.get(id) ?? []))
      for (const [partition, placed] of topic.partitions.entries()) {
        const replicas = runningTarget(image, placed, ownerOf(topic))
        if (!replicas) continue
        const key = `${topic.id}-${partition}`
        const dueMs = earlier.get(key) ?? nowMs + WAIT_MS
        const isDue = dueMs <= nowMs && due.length < BATCH_MAX
        this.#dueMs.set(key, isDue ? nowMs + WAIT_MS : dueMs)
        if (!isDue) continue
        logger.info('completing a reassignment without its stopped replicas', {
          topic: topic.name,
          partition,
          replicas,
        })
        due.push({ topic: topic.name, topicId: topic.id, partition, replicas, goal: reassignmentGoal(placed) })
      }
    return due
  }

  async #reassign(targets: readonly ReplicaTarget[]): Promise<void> {
    const { controller, logger } = this.#options
    for (const { topic, partition, errorCode, errorMessage } of await replaceReassignments(controller, targets))
      if (errorCode !== ErrorCode.NONE)
        logger.warn('could not reassign a partition', { topic, partition, error: errorMessage ?? errorName(errorCode) })
  }
}

/** The replicas that a stalled removal can complete with now. Undefined if it is not Lockstep's, or has to wait. */
function runningTarget(image: MetadataImage, placed: PartitionImage, owner: TopicOwner): number[] | undefined {
  if (owner === 'unknown' || !isStalled(image, placed)) return undefined
  const { removingReplicas, isr } = placed
  const running = reassignmentGoal(placed).filter(id => isRunning(image, id))
  const removedNodes = removingReplicas.filter(id => !isJavaBroker(image, id))
  if (removedNodes.length === 0) return undefined
  if (owner !== 'foreign') {
    // Kafka brokers are removed by the operator or by a mirror's stop. Without a node, nothing could fail over.
    if (removedNodes.length < removingReplicas.length) return undefined
    if (!running.some(id => isLockstepNode(image, id))) return undefined
  }
  // A stopped broker may hold the only copy outside the Lockstep nodes.
  if (!javaReplicas(image, running).some(id => isr.includes(id))) return undefined
  // A cancellation restarts the copies, so it does not wait for them.
  if (needsCancellation(placed, running)) return mayCancel(image, placed) ? running : undefined
  return running.every(id => isr.includes(id)) ? running : undefined
}
