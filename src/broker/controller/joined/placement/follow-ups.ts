/**
 * Sends the second request of a change that takes two reassignments: an eviction or a stalled removal, which first
 * shrinks the replica set, and a truncation, which first reorders it. A joined node runs one.
 */
import type { Clock } from '../../../../core/async/clock.ts'
import { SerialQueue } from '../../../../core/async/serial-queue.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Logger } from '../../../../core/logger.ts'
import { ErrorCode, errorName } from '../../../../kafka/protocol/errors.ts'
import type { Controller, ImageSubscriber } from '../../../metadata/controller-port.ts'
import { lockstepNodes } from '../../../metadata/lockstep-nodes.ts'
import type { MetadataDelta } from '../../../metadata/metadata-delta.ts'
import type { MetadataImage, PartitionImage } from '../../../metadata/metadata-image.ts'
import {
  alterNodeConfigs,
  type FollowUp,
  followUpKey,
  followUpsOf,
  followUpValue,
} from '../../../metadata/placement/node-configs.ts'
import { isRunning, reassignmentGoal, withPreferredLeader } from '../../../metadata/placement/reassignment.ts'
import { javaReplicas, lockstepReplicas } from '../../../metadata/placement/usable-brokers.ts'
import { CheckLoop } from './check-loop.ts'
import { type ReassigningController, type ReplicaTarget, replaceReassignments } from './replace-reassignments.ts'
import type { TopicOwner, topicOwners } from './topic-owner.ts'

export interface FollowUpsOptions {
  readonly brokerId: number
  readonly controller: ReassigningController & Pick<Controller, 'incrementalAlterConfigs'>
  readonly ownerOf: ReturnType<typeof topicOwners>
  readonly clock: Clock
  readonly logger: Logger
}

/** `unneeded`: the first request has not arrived yet, or has been undone. */
type Step = 'pending' | 'unneeded' | 'done' | readonly number[]

interface Progress {
  /** When the partition was last seen in the middle of the change. */
  neededMs: number
  nextMs: number
  attempts: number
}

interface Stored {
  readonly node: number
  readonly followUp: FollowUp
}

/** A node that is alive restores the order of the replicas itself within this time. */
const BRIEF_MS = 5000
/** Longer than the first request can be in flight. */
const UNNEEDED_MS = 60_000
const RETRY_MS = 500
const RETRY_MS_MAX = 30_000
/** The controller keeps rejecting a broker that the operator has cordoned. */
const ATTEMPTS_MAX = 20
const BATCH_MAX = 200

/** To be subscribed to the controller. */
export class FollowUps implements ImageSubscriber {
  readonly name = 'second reassignments'
  readonly #options: FollowUpsOptions
  readonly #loop: CheckLoop
  /** A first request can cancel a reassignment before it replaces that. No second request may come in between. */
  readonly #queue = new SerialQueue()
  /** Those that the controller has refused to store. They end with this process. */
  readonly #unstored = new Map<string, FollowUp>()
  #progress = new Map<string, Progress>()

  constructor(options: FollowUpsOptions) {
    this.#options = options
    const failed = (error: unknown): void =>
      options.logger.warn('could not restore the replicas of partitions', { reason: messageOf(error) })
    this.#loop = new CheckLoop({ clock: options.clock, check: () => this.#queue.run(() => this.#check()), failed })
  }

  onImage(_image: MetadataImage, delta: MetadataDelta): void {
    this.#loop.onDelta(delta)
  }

  start(): void {
    this.#loop.start()
  }

  close(): Promise<void> {
    return this.#loop.close()
  }

  /** Stores the follow-ups, and then sends the first request, also if the controller has refused to store them. */
  after<T>(followUps: readonly FollowUp[], firstRequest: () => Promise<T>): Promise<T> {
    return this.#queue.run(() => this.#store(followUps).then(firstRequest))
  }

  async #store(wanted: readonly FollowUp[]): Promise<void> {
    const { controller, brokerId, logger } = this.#options
    for (const followUp of wanted) this.#progress.delete(idOf({ node: brokerId, followUp }))
    // A first request can stall and shrink again. The replication factor is that of the earlier plan.
    const countOf = (each: FollowUp): number =>
      'replicas' in each ? javaReplicas(controller.image, each.replicas).length : 0
    const counts = new Map(followUpsOf(controller.image, brokerId).map(each => [followUpKey(each), countOf(each)]))
    const followUps = wanted.filter(followUp => countOf(followUp) >= (counts.get(followUpKey(followUp)) ?? 0))
    const values = followUps.map(followUp => [followUpKey(followUp), followUpValue(followUp)] as const)
    const reason = await alterNodeConfigs(controller, brokerId, values)
    if (reason === undefined) return
    for (const followUp of followUps) this.#unstored.set(followUpKey(followUp), followUp)
    logger.warn('could not store a reassignment, so no other node can complete it', { reason })
  }

  async #check(): Promise<boolean> {
    const { controller, clock, ownerOf } = this.#options
    const { image } = controller
    const nowMs = clock.monotonicMs()
    const earlier = this.#progress
    this.#progress = new Map()
    const due = new Map<string, Stored & ReplicaTarget>()
    const ended: Stored[] = []
    for (const stored of this.#responsibilities(image)) {
      const { followUp } = stored
      const nextMs = 'briefLeader' in followUp ? nowMs + BRIEF_MS : 0
      const progress = earlier.get(idOf(stored)) ?? { neededMs: nowMs, nextMs, attempts: 0 }
      this.#progress.set(idOf(stored), progress)
      const { topicId, partition } = followUp
      const topic = image.topics.get(topicId)
      const placed = topic?.partitions[partition]
      const step = topic && placed ? stepOf(image, { placed, owner: ownerOf(topic), followUp }) : 'done'
      if (step !== 'unneeded') progress.neededMs = nowMs
      if (!topic || step === 'done' || nowMs - progress.neededMs >= UNNEEDED_MS) ended.push(stored)
      else if (typeof step !== 'string' && progress.nextMs <= nowMs && due.size < BATCH_MAX) {
        progress.nextMs = nowMs + Math.min(RETRY_MS_MAX, RETRY_MS * 2 ** ++progress.attempts)
        due.set(`${topic.name}-${partition}`, { ...stored, topic: topic.name, partition, replicas: step })
      }
    }
    await this.#delete([...ended, ...(await this.#reassign(due))])
    return due.size >= BATCH_MAX
  }

  /** A node completes its own changes. The first running node also completes those of stopped nodes. */
  #responsibilities(image: MetadataImage): Stored[] {
    const { brokerId } = this.#options
    const nodes = lockstepNodes(image)
    const isFirst = nodes.find(({ isActive }) => isActive)?.brokerId === brokerId
    const stored = nodes
      .filter(node => (node.isActive ? node.brokerId === brokerId : isFirst))
      .flatMap(({ brokerId: node }) => followUpsOf(image, node).map(followUp => ({ node, followUp })))
    return [...stored, ...this.#unstored.values().map(followUp => ({ node: brokerId, followUp }))]
  }

  /** Resolves to those that need no further attempt. The controller completes a reassignment that it has accepted. */
  async #reassign(due: ReadonlyMap<string, Stored & ReplicaTarget>): Promise<Stored[]> {
    if (due.size === 0) return []
    const { controller, logger } = this.#options
    const results = await replaceReassignments(controller, [...due.values()])
    return results.flatMap(({ topic, partition, errorCode, errorMessage }) => {
      const target = due.get(`${topic}-${partition}`)
      if (!target || errorCode === ErrorCode.NONE) return target ?? []
      const givesUp = (this.#progress.get(idOf(target))?.attempts ?? 0) >= ATTEMPTS_MAX
      const about = { topic, partition, replicas: target.replicas, error: errorMessage ?? errorName(errorCode) }
      logger.warn(givesUp ? 'could not restore the replicas of a partition' : 'could not reassign a partition', about)
      return givesUp ? target : []
    })
  }

  async #delete(ended: readonly Stored[]): Promise<void> {
    const keys = ended
      .map(({ node, followUp }) => ({ node, key: followUpKey(followUp) }))
      .filter(({ key }) => !this.#unstored.delete(key))
    for (const [node, ofNode] of Map.groupBy(keys, ({ node }) => node)) {
      const values = ofNode.slice(0, BATCH_MAX).map(({ key }) => [key, null] as const)
      const reason = await alterNodeConfigs(this.#options.controller, node, values)
      if (reason !== undefined) throw new Error(`the configs of node ${node} could not be changed: ${reason}`)
    }
  }
}

const idOf = ({ node, followUp }: Stored): string => `${node} ${followUpKey(followUp)}`

function stepOf(
  image: MetadataImage,
  { placed, owner, followUp }: { placed: PartitionImage; owner: TopicOwner; followUp: FollowUp },
): Step {
  const [node] = lockstepReplicas(image, reassignmentGoal(placed))
  if (placed.removingReplicas.length > 0) return 'pending'
  if ('briefLeader' in followUp) {
    if (node === undefined) return 'done'
    if (placed.replicas[0] !== followUp.briefLeader) return 'unneeded'
    return owner === 'mirror' ? withPreferredLeader(image, placed, node) : 'pending'
  }
  if (node !== undefined && (owner === 'foreign' || owner === 'unknown')) return 'pending'
  // The controller rejects a broker that has been unregistered since.
  const brokers = javaReplicas(image, followUp.replicas)
  const present = javaReplicas(image, placed.replicas)
  // A broker that has taken the place of a planned one counts.
  const added = brokers.filter(id => !present.includes(id)).slice(0, Math.max(0, brokers.length - present.length))
  const planned = brokers.filter(id => present.includes(id) || added.includes(id))
  const nodes = lockstepReplicas(image, placed.replicas)
  const targets = lockstepReplicas(image, followUp.replicas).filter(id => isRunning(image, id))
  // The node died after it had cancelled the stalled removal, which is therefore requested again.
  const isUndone = targets.length > 0 && nodes.some(id => !followUp.replicas.includes(id))
  if (added.length === 0 && !isUndone) return 'done'
  return [...(isUndone ? targets : nodes), ...present.filter(id => !planned.includes(id)), ...planned]
}
