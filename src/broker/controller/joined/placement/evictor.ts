/**
 * Keeps other people's partitions off this cluster's Lockstep nodes: whatever is placed here and is no mirror is moved
 * away at once. A joined node runs one.
 */
import type { Clock } from '../../../../core/async/clock.ts'
import type { Random } from '../../../../core/async/random.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Logger } from '../../../../core/logger.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { ErrorCode, errorName } from '../../../../kafka/protocol/errors.ts'
import type { ClusterCommands, Reassignment } from '../../../metadata/cluster-commands.ts'
import type { Controller, ImageSubscriber } from '../../../metadata/controller-port.ts'
import type { MetadataDelta } from '../../../metadata/metadata-delta.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../../../metadata/metadata-image.ts'
import { CheckLoop } from './check-loop.ts'
import { evictionPlan, evictorOf, isOnLockstep, needsEviction } from './eviction-plan.ts'
import type { FollowUps } from './follow-ups.ts'
import type { TopicOwner } from './topic-owner.ts'

export interface EvictorOptions {
  readonly brokerId: number
  readonly controller: Pick<Controller, 'image'> & {
    readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments'>
  }
  /** From memory. Asked again and again: a mirror becomes foreign when it is promoted. */
  readonly ownerOf: (topic: TopicImage) => TopicOwner
  readonly followUps: Pick<FollowUps, 'after'>
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** A partition of somebody else that is on a Lockstep node. */
export interface ForeignPartition {
  readonly topic: string
  readonly partition: number
  /** Where its replicas are. */
  readonly replicas: readonly number[]
  readonly leader: number
  /** When this node saw it first, ms since 1970. */
  readonly sinceMs: number
  /** `waiting`: it leaves when a replica elsewhere has caught up. `stuck`: no real broker is alive to take it. */
  readonly state: 'leaving' | 'waiting' | 'stuck' | 'other-node'
  readonly attempts: number
  readonly error: string | null
}

/** Between attempts with one partition: doubled each time, up to the bound. */
const RETRY_MS = 500
const RETRY_MS_MAX = 30_000
/** Partitions of one request. */
const BATCH_MAX = 200

interface Eviction {
  readonly sinceMs: number
  attempts: number
  nextMs: number
  error: string | null
}

/** To be subscribed to the controller. Its commands run beside the publication of images, never in it. */
export class Evictor implements ImageSubscriber {
  readonly name = 'evictor'
  readonly #options: EvictorOptions
  readonly #hosted = new Set<Uuid>()
  readonly #evictions = new Map<string, Eviction>()
  readonly #loop: CheckLoop
  /** Partitions that left, and attempts that failed, since the start. */
  evictedTotal = 0
  failuresTotal = 0

  constructor(options: EvictorOptions) {
    this.#options = options
    const { clock, logger } = options
    const failed = (error: unknown) => {
      this.failuresTotal++
      logger.warn('could not reassign foreign partitions', { reason: messageOf(error) })
    }
    const idleTopics = (): number => (this.#evictions.size > 0 ? 0 : this.#hosted.size)
    this.#loop = new CheckLoop({ clock, check: () => this.#evict(), failed, idleTopics })
  }

  onImage(image: MetadataImage, delta: MetadataDelta): void {
    for (const id of delta.deletedTopics.keys()) this.#hosted.delete(id)
    for (const [id, { after }] of delta.changedTopics) {
      if (after.partitions.some(partition => isOnLockstep(image, partition))) this.#hosted.add(id)
      else this.#hosted.delete(id)
    }
    // Whoever registers or goes may make a Lockstep node of a broker id.
    if (delta.changedBrokers.size > 0) this.#checkAll(image)
    this.#loop.onDelta(delta)
  }

  /** Begins to act. Idempotent. */
  start(): void {
    this.#loop.start()
  }

  /** What is here and does not belong here, as far as this node can tell. */
  foreignPartitions(): ForeignPartition[] {
    const { image } = this.#options.controller
    return [...this.#foreign(image)].map(({ topic, partition, placed }) => {
      const eviction = this.#evictions.get(keyOf(topic.id, partition))
      return {
        topic: topic.name,
        partition,
        replicas: placed.replicas,
        leader: placed.leader,
        sinceMs: eviction?.sinceMs ?? this.#options.clock.nowMs(),
        state: this.#stateOf(image, placed),
        attempts: eviction?.attempts ?? 0,
        error: eviction?.error ?? null,
      }
    })
  }

  close(): Promise<void> {
    return this.#loop.close()
  }

  #checkAll(image: MetadataImage): void {
    this.#hosted.clear()
    for (const topic of image.topics.values())
      if (topic.partitions.some(partition => isOnLockstep(image, partition))) this.#hosted.add(topic.id)
  }

  *#foreign(image: MetadataImage) {
    for (const id of this.#hosted) {
      const topic = image.topics.get(id)
      if (!topic || this.#options.ownerOf(topic) !== 'foreign') continue
      for (const [partition, placed] of topic.partitions.entries())
        if (isOnLockstep(image, placed)) yield { topic, partition, placed }
    }
  }

  #stateOf(image: MetadataImage, placed: PartitionImage): ForeignPartition['state'] {
    if (!needsEviction(image, placed)) return 'waiting'
    if (evictionPlan(image, placed, this.#options.random) === undefined) return 'stuck'
    return evictorOf(image, placed) === this.#options.brokerId ? 'leaving' : 'other-node'
  }

  /** Resolves to whether there were more than one request takes. */
  async #evict(): Promise<boolean> {
    const { controller, clock, random, brokerId, logger } = this.#options
    const { image } = controller
    const nowMs = clock.monotonicMs()
    const requested: (Reassignment & { readonly topicId: Uuid; readonly settle: readonly number[] })[] = []
    const seen = new Set<string>()
    for (const { topic, partition, placed } of this.#foreign(image)) {
      const key = keyOf(topic.id, partition)
      seen.add(key)
      const eviction = this.#evictions.getOrInsertComputed(key, () => ({
        sinceMs: clock.nowMs(),
        attempts: 0,
        nextMs: 0,
        error: null,
      }))
      if (requested.length >= BATCH_MAX || eviction.nextMs > nowMs || evictorOf(image, placed) !== brokerId) continue
      const plan = evictionPlan(image, placed, random)
      if (!plan) continue
      if (eviction.attempts === 0)
        logger.info('reassigning a foreign partition', { topic: topic.name, partition, replicas: placed.replicas })
      eviction.attempts++
      eviction.nextMs = nowMs + Math.min(RETRY_MS_MAX, RETRY_MS * 2 ** Math.min(eviction.attempts, 10))
      const { leave, settle } = plan
      requested.push({ topic: topic.name, topicId: topic.id, partition, replicas: leave, settle })
    }
    this.#forget(seen)
    if (requested.length === 0) return false
    const followUps = requested
      .filter(({ replicas, settle }) => settle.length > (replicas?.length ?? 0))
      .map(({ topicId, partition, settle }) => ({ topicId, partition, replicas: settle }))
    const failed = await this.#options.followUps.after(followUps, () => this.#reassign(requested))
    for (const { topicId, partition, topic } of requested) {
      const eviction = this.#evictions.get(keyOf(topicId, partition))
      if (eviction) eviction.error = failed.get(`${topic}-${partition}`) ?? null
    }
    return requested.length >= BATCH_MAX
  }

  #forget(seen: ReadonlySet<string>): void {
    for (const key of this.#evictions.keys()) {
      if (seen.has(key)) continue
      if ((this.#evictions.get(key)?.attempts ?? 0) > 0) this.evictedTotal++
      this.#evictions.delete(key)
    }
  }

  /** Resolves to what was refused. */
  async #reassign(requested: readonly Reassignment[]): Promise<Map<string, string>> {
    const { controller, logger } = this.#options
    const responses = await controller.cluster.alterPartitionReassignments(
      requested.map(({ topic, partition, replicas }) => ({ topic, partition, replicas })),
    )
    const failed = new Map<string, string>()
    for (const { topic, partition, errorCode, errorMessage } of responses) {
      if (errorCode === ErrorCode.NONE) continue
      const error = errorMessage ?? errorName(errorCode)
      failed.set(`${topic}-${partition}`, error)
      this.failuresTotal++
      logger.warn('could not reassign a partition', { topic, partition, error })
    }
    return failed
  }
}

const keyOf = (topicId: Uuid, partition: number): string => `${topicId}-${partition}`
