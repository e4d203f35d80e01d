/**
 * All replicas of this node. Follows the metadata image: opens, creates, reconfigures and deletes logs, leads or
 * follows, and starts leader epochs. The handlers and the destination of links find their partitions here.
 */

import assert from 'node:assert/strict'
import { forEachBounded } from '../../core/async/bounded-work.ts'
import type { Clock, Timer } from '../../core/async/clock.ts'
import { repeat } from '../../core/async/clock.ts'
import { SerialQueue } from '../../core/async/serial-queue.ts'
import { DeletionLog } from '../../core/deletion-log.ts'
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { ReplicaEvidence } from '../../core/vocabulary/evidence.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { CorruptSegment, LogError } from '../log/log-error.ts'
import type { ImageSubscriber } from '../metadata/controller-port.ts'
import type { MetadataDelta } from '../metadata/metadata-delta.ts'
import {
  ConfigResourceType,
  type MetadataImage,
  type PartitionImage,
  type TopicImage,
  topicByName,
} from '../metadata/metadata-image.ts'
import type { AppendContext } from './append-from-client.ts'
import { BackgroundFlush } from './background-flush.ts'
import type { FetchTarget, FollowerId, PartitionSource } from './fetch-query.ts'
import { FollowedPartition } from './following/followed-partition.ts'
import { HeldTopics } from './held-topics.ts'
import { HiddenExports } from './hidden-exports.ts'
import { HostedReplicas, replicaKey } from './hosted-replicas.ts'
import { Partition } from './partition.ts'
import { ledElsewhere, PartitionUnavailable, removedReplica } from './partition-unavailable.ts'
import { PeerReplication } from './peer-replication.ts'
import { deleteReplicaLog } from './remove-records.ts'
import { Reopening } from './reopening.ts'
import type { Replica, ReplicaOptions } from './replica.ts'
import type { FollowerSegments, ReplicaPeers } from './replica-peers.ts'
import type { ReplicaSetOptions } from './replica-set-options.ts'
import { SettingsOfTopics } from './settings-of-topics.ts'
import type { LogTails } from './tail/log-tails.ts'

/** Logs opened or deleted at the same time. */
const PARALLEL_LOGS = 16
/** Each removal waits for a rewrite of the checkpoint files, which concurrent removals share. */
const PARALLEL_REMOVALS = 512
/**
 * A machine crash can lose this much of the records that have no other copy. Small flushes cost as much as large ones.
 */
const FLUSH_INTERVAL_MS = 5000
/** Kafka's `producer.id.expiration.check.interval.ms`. */
const PRODUCER_EXPIRY_CHECK_MS = 600_000
const FAILURE_LOG_MS = 60_000

export class ReplicaSet implements ImageSubscriber, PartitionSource, AppendContext {
  readonly name = 'replica'
  readonly clock: Clock
  readonly deletions: DeletionLog
  readonly held: HeldTopics
  readonly hiddenExports: HiddenExports | undefined
  readonly followerSegments: FollowerSegments | undefined
  readonly #options: ReplicaSetOptions
  readonly #logger: Logger
  readonly #hosted = new HostedReplicas()
  readonly #flush: BackgroundFlush
  readonly #loggedFailures = new WeakMap<Replica, { readonly error: string; readonly atMs: number }>()
  readonly #reopening: Reopening
  /** Role changes that follow from metadata, from a reopened log and from the truncation guard must not interleave. */
  readonly #roleChanges = new SerialQueue()
  readonly #peers: PeerReplication | undefined
  #image: MetadataImage | undefined
  readonly #settings: SettingsOfTopics
  readonly #expiry: Timer
  #closed = false

  constructor(options: ReplicaSetOptions) {
    this.#options = options
    this.clock = options.clock
    this.followerSegments = options.peers?.segments
    this.#logger = options.logger.child({ component: 'replica' })
    this.deletions = new DeletionLog({ logger: this.#logger, clock: options.clock })
    const bytesMax = options.peers?.tails?.bytesMax
    this.held = new HeldTopics({
      file: options.heldTopics,
      partitions: () => this.partitions,
      bytesMax,
      clock: options.clock,
      logger: this.#logger,
    })
    const { exportFiles: files, clock } = options
    const replicaOf = (topicId: Uuid, index: number): Replica | undefined =>
      this.#hosted.get(replicaKey(topicId, index))
    this.hiddenExports = options.peers && files && new HiddenExports({ files, replicaOf, clock, logger: this.#logger })
    this.#settings = new SettingsOfTopics(options)
    this.#reopening = new Reopening(options)
    this.#flush = new BackgroundFlush({
      intervalMs: FLUSH_INTERVAL_MS,
      clock: options.clock,
      failed: (partition, error) => this.storageFailed(partition, error),
    })
    this.#peers = options.peers && this.#replication(options.peers)
    this.#expiry = repeat(options.clock, PRODUCER_EXPIRY_CHECK_MS, () => this.#expireProducers())
  }

  /** Undefined if the node keeps its logs in full. */
  get tails(): LogTails | undefined {
    return this.#peers?.tails
  }

  /** Every partition led here. */
  get partitions(): Iterable<Partition> {
    return this.#hosted.led
  }

  /** Every partition that another broker leads and that is followed here. */
  get followed(): Iterable<FollowedPartition> {
    return this.#hosted.followed
  }

  /** Every replica that is led or followed here. */
  get hosted(): Iterable<Replica> {
    return this.#hosted
  }

  /**
   * The partition that this node leads. Throws PartitionUnavailable: UNKNOWN_TOPIC_OR_PARTITION,
   * NOT_LEADER_OR_FOLLOWER, or KAFKA_STORAGE_ERROR where the log could not be opened.
   */
  lookup(topicId: Uuid, index: number): Partition {
    return (
      this.#hosted.available(topicId, index) ??
      this.#hosted.leader(replicaKey(topicId, index), this.#knows(topicId, index))
    )
  }

  /** Like `lookup`, by the topic's name. */
  lookupByName(topic: string, index: number): Partition {
    return this.lookup(this.#idOf(topic), index)
  }

  /** The replica of this node, led or followed: to be read up to its high watermark. Throws as `lookup`. */
  lookupReplica(topicId: Uuid, index: number): Replica {
    return (
      this.#hosted.available(topicId, index) ??
      this.#hosted.any(replicaKey(topicId, index), this.#knows(topicId, index))
    )
  }

  lookupForFollower(target: FetchTarget, follower: FollowerId): Partition {
    const { topicId, partition } = target
    const led = this.#hosted.available(topicId, partition)
    this.#peers?.guard.checkFetch(target, follower, led)
    // The guard may have taken the partition offline.
    return (
      this.#hosted.available(topicId, partition) ??
      this.#hosted.leader(replicaKey(topicId, partition), led !== undefined || this.#knows(topicId, partition))
    )
  }

  /** One sentence per replica that cannot do its work. */
  problems(): string[] {
    const failed = [...this.#hosted.offline].filter(({ errorCode }) => errorCode === ErrorCode.KAFKA_STORAGE_ERROR)
    return [...failed.map(({ message }) => message), ...(this.#peers?.guard.problems() ?? [])]
  }

  /** How often a follower has shown that a log of this node lacks records. */
  get damagedTotal(): number {
    return this.#peers?.guard.damagedTotal ?? 0
  }

  flushSoon(partition: Replica, origin?: 'mirrored'): void {
    this.#flush.add(partition, origin)
  }

  /** Takes a failed log offline, and retries reopening it with recovery. */
  storageFailed(replica: Replica, error: unknown): void {
    this.#logFailure(replica, messageOf(error))
    const present = this.#hosted.get(replicaKey(replica.topicId, replica.index))
    if (present !== replica) return
    this.#options.storageFailed?.(error)
    // Recovery drops what follows the damage, so another in-sync replica must have it.
    const hasOtherCopy = replica.assignment.isr.some(id => id !== this.#options.brokerId)
    if (error instanceof CorruptSegment && hasOtherCopy) replica.log.failAsCorrupt(error)
    else if (!(error instanceof LogError && error.failed)) return
    this.#recover(
      present,
      new PartitionUnavailable(ErrorCode.KAFKA_STORAGE_ERROR, `${replica.name}: ${messageOf(error)}`),
    )
  }

  /** On a full disk, each retry of each append and flush has the same error. */
  #logFailure(replica: Replica, error: string): void {
    const nowMs = this.clock.monotonicMs()
    const last = this.#loggedFailures.get(replica)
    if (last?.error === error && nowMs - last.atMs < FAILURE_LOG_MS) return
    this.#loggedFailures.set(replica, { error, atMs: nowMs })
    this.#logger.error('the log of a partition failed', { partition: replica.name, error })
  }

  onImage(image: MetadataImage, delta: MetadataDelta): Promise<void> {
    return this.#roleChanges.run(() => this.#applyImage(image, delta))
  }

  async #applyImage(image: MetadataImage, delta: MetadataDelta): Promise<void> {
    if (this.#closed) return
    const isFirst = this.#image === undefined
    this.#image = image
    this.#settings.follow(image)
    await forEachBounded(delta.deletedTopics.values(), PARALLEL_LOGS, topic => this.#removeTopic(topic))
    const changed = [...delta.changedTopics.values()].flatMap(({ after: topic, partitions }) =>
      partitions.map(index => ({ topic, index })),
    )
    if (isFirst) for (const { topic, index } of changed) this.#peers?.guard.distrust(replicaKey(topic.id, index))
    const { hosted = [], elsewhere = [] } = Object.groupBy(changed, ({ topic, index }) =>
      topic.partitions[index]?.replicas.includes(this.#options.brokerId) ? 'hosted' : 'elsewhere',
    )
    await forEachBounded(hosted, PARALLEL_LOGS, ({ topic, index }) => this.#applyPartition(topic, index))
    await forEachBounded(elsewhere, Math.min(elsewhere.length, PARALLEL_REMOVALS), ({ topic, index }) =>
      this.#applyPartition(topic, index),
    )
    await this.#applyConfigs(image, delta)
  }

  /** Completes waiting fetches, so that their connections can close cleanly. Writes continue. */
  stopWaiting(): void {
    for (const replica of this.#hosted) replica.stopWaiting()
  }

  /** Rejects further use, releases waiting requests and awaits writes in flight. The owner closes the logs. */
  async close(): Promise<void> {
    this.#closed = true
    this.#expiry.cancel()
    this.hiddenExports?.close()
    this.#flush.close()
    this.#reopening.close()
    await this.#peers?.close()
    await this.held.close()
    const reason = new PartitionUnavailable(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'this node is shutting down')
    for (const replica of this.#hosted) {
      await replica.leave(reason)
      this.#options.logs.noteHighWatermark(replica.log, replica.highWatermark)
    }
    this.#hosted.clear()
  }

  async #applyPartition(topic: TopicImage, index: number): Promise<void> {
    const assignment = topic.partitions[index]
    assert(assignment, `the delta names partition ${topic.name}-${index}, which the image lacks`)
    const key = replicaKey(topic.id, index)
    try {
      if (assignment.replicas.includes(this.#options.brokerId)) return await this.#host(topic, index, 'openLog')
      this.#peers?.guard.forget(key)
      if (this.#hosted.has(key))
        await this.#removeReplica(topic, index, { reason: 'replica_moved', replicas: assignment.replicas })
    } catch (error) {
      const present = this.#hosted.get(key)
      const reason = this.#goOffline(topic, index, error)
      if (present) await this.#retire(present, reason)
      this.#leaveIsr(assignment)
      this.#reopenLater(topic.id, index)
    }
  }

  /** Makes the replica a leader or a follower, according to the metadata. */
  async #host(topic: TopicImage, index: number, how: 'openLog' | 'reopenLog'): Promise<void> {
    const assignment = topic.partitions[index]
    assert(assignment)
    const key = replicaKey(topic.id, index)
    const present = this.#hosted.get(key)
    const leads = assignment.leader === this.#options.brokerId
    const guard = this.#peers?.guard
    guard?.observe(key, assignment)
    if (leads && present instanceof Partition) return await present.lead(assignment)
    if (!leads && present instanceof FollowedPartition) {
      await present.follow(assignment)
      this.#peers?.follow(present)
      return
    }
    if (present) await this.#retire(present, ledElsewhere(present.name, assignment.leader))
    const options = await this.#replicaOptions(topic, index, how)
    if (leads && guard && !(await guard.mayLead(options.identity, options.log, assignment))) {
      this.tails?.limit.opened(options)
      const message = `${topic.name}-${index} is being compared with its followers`
      return this.#hosted.goOffline(key, new PartitionUnavailable(ErrorCode.NOT_LEADER_OR_FOLLOWER, message))
    }
    const context = this.#peers?.leadership
    const hold = this.held.of(topic.id, index)
    const replica = leads
      ? new Partition({ ...options, context, hold })
      : new FollowedPartition(options, hold && this.hiddenExports)
    if (replica instanceof Partition) await replica.lead(assignment)
    if (this.#closed) return
    this.#hosted.set(key, replica)
    const newest = this.held.of(topic.id, index)
    if (replica instanceof Partition && newest !== hold) replica.holdBack(newest)
    if (replica instanceof FollowedPartition) this.#peers?.follow(replica)
    // Recovered data may not be flushed yet. Startup does not wait for that, because it is slow with many logs.
    if (replica.log.flushedOffset < replica.log.logEndOffset) this.#flush.add(replica)
  }

  async #replicaOptions(topic: TopicImage, index: number, how: 'openLog' | 'reopenLog'): Promise<ReplicaOptions> {
    const assignment = topic.partitions[index]
    assert(assignment)
    const { logs, brokerId, refusesDamage } = this.#options
    const settings = this.#settings.of(topic.name)
    const withoutPeers = refusesDamage?.(topic.name) ? 'refuse' : 'truncate'
    const damage = this.#peers ? 'refetch' : withoutPeers
    const log = await logs[how]({ topic: topic.name, partition: index, topicId: topic.id, config: settings, damage })
    if (log.failure) throw log.failure
    const highWatermark = logs.savedHighWatermark(topic.name, index)
    const identity = { topic: topic.name, topicId: topic.id, index }
    return {
      identity,
      log,
      brokerId,
      assignment,
      settings,
      highWatermark,
      tails: this.tails,
      deletions: this.deletions,
    }
  }

  #goOffline(topic: TopicImage, index: number, error: unknown): PartitionUnavailable {
    const message = `the log of ${topic.name}-${index} cannot be opened: ${messageOf(error)}`
    const reason = new PartitionUnavailable(ErrorCode.KAFKA_STORAGE_ERROR, message)
    this.#hosted.goOffline(replicaKey(topic.id, index), reason)
    this.#logger.error('a partition is offline', { partition: `${topic.name}-${index}`, error: messageOf(error) })
    return reason
  }

  /** Takes a replica out of service and schedules the recovery of its log. */
  #recover(replica: Partition | FollowedPartition, reason: PartitionUnavailable): void {
    this.#hosted.goOffline(replicaKey(replica.topicId, replica.index), reason)
    void this.#retire(replica, reason)
    this.#leaveIsr(replica.assignment)
    this.#reopenLater(replica.topicId, replica.index)
  }

  /** The last in-sync replica stays, because the controller would only elect it again. */
  #leaveIsr({ isr }: PartitionImage): void {
    if (isr.length > 1 && isr.includes(this.#options.brokerId)) this.#options.peers?.resign()
  }

  #reopenLater(topicId: Uuid, index: number): void {
    const key = replicaKey(topicId, index)
    this.#peers?.guard.distrust(key)
    this.#reopening.schedule(key, () => this.#bringOnline(topicId, index, 'reopenLog'))
  }

  /** Resolves to false if the log cannot be opened. */
  #bringOnline(topicId: Uuid, index: number, how: 'openLog' | 'reopenLog'): Promise<boolean> {
    return this.#roleChanges.run(async () => {
      const key = replicaKey(topicId, index)
      const topic = this.#image?.topics.get(topicId)
      const isOurs = topic?.partitions[index]?.replicas.includes(this.#options.brokerId)
      if (!topic || !isOurs || this.#closed || this.#hosted.get(key)) return true
      try {
        await this.#host(topic, index, how)
        if (this.#hosted.get(key))
          this.#logger.info('a partition is back online', { partition: `${topic.name}-${index}` })
        return true
      } catch (error) {
        this.#goOffline(topic, index, error)
        this.#reopenLater(topicId, index)
        return false
      }
    })
  }

  /** Ends the use of a replica; its log stays as it is. */
  async #retire(replica: Partition | FollowedPartition, reason: PartitionUnavailable): Promise<void> {
    if (replica instanceof FollowedPartition) this.#peers?.forget(replica)
    await replica.leave(reason)
    this.#options.logs.noteHighWatermark(replica.log, replica.highWatermark)
  }

  async #removeTopic(topic: TopicImage): Promise<void> {
    const evidence = { reason: 'topic_deleted', deletedTopicId: topic.id } as const
    for (const index of topic.partitions.keys()) await this.#removeReplica(topic, index, evidence)
  }

  /** Also deletes the replica's log. */
  async #removeReplica(topic: TopicImage, index: number, evidence: ReplicaEvidence): Promise<void> {
    const why = evidence.reason === 'replica_moved' ? 'moved' : 'deleted'
    const key = replicaKey(topic.id, index)
    const replica = this.#hosted.get(key)
    if (!this.#hosted.delete(key) && this.#options.peers) return
    this.#reopening.cancel(key)
    this.#peers?.guard.forget(key)
    const name = `${topic.name}-${index}`
    if (replica) await this.#retire(replica, removedReplica(name, why))
    if (replica?.isHeldBack && why === 'moved') await this.hiddenExports?.save(replica, replica.highWatermark)
    try {
      const removed = { topic: topic.name, topicId: topic.id, index, log: replica?.log }
      await deleteReplicaLog({ ...this.#options, deletions: this.deletions }, removed, evidence)
      if (why === 'moved') this.#logger.info('a partition no longer has a replica on this node', { partition: name })
    } catch (error) {
      this.#logger.error('could not remove the log of a deleted partition', {
        partition: name,
        error: messageOf(error),
      })
    }
  }

  /** Without expiry, a log would keep the state of every producer that ever wrote to it. */
  #expireProducers(): void {
    for (const replica of this.#hosted) {
      replica.log.removeExpiredProducers()
      if (replica instanceof Partition)
        replica.verifications.removeOlderThan(replica.settings.producerIdExpirationMs, this.clock)
    }
  }

  async #applyConfigs(image: MetadataImage, delta: MetadataDelta): Promise<void> {
    const everyTopic = delta.changedConfigs.some(resource => resource.type === ConfigResourceType.BROKER)
    const named = delta.changedConfigs.filter(resource => resource.type === ConfigResourceType.TOPIC)
    const topics = everyTopic ? image.topics.values() : named.flatMap(({ name }) => topicByName(image, name) ?? [])
    for (const topic of topics)
      for (const index of topic.partitions.keys())
        await this.#hosted.get(replicaKey(topic.id, index))?.applySettings(this.#settings.of(topic.name))
  }

  #replication(peers: ReplicaPeers): PeerReplication {
    return new PeerReplication({
      ...this.#options,
      peers,
      image: () => this.#image,
      hosted: this.#hosted,
      confirmed: (topicId, index) => void this.#bringOnline(topicId, index, 'openLog'),
      damaged: (partition, reason) => this.#recover(partition, reason),
      storageFailed: (partition, error) => this.storageFailed(partition, error),
      flushSoon: partition => this.flushSoon(partition),
    })
  }

  #knows(topicId: Uuid, index: number): boolean {
    return this.#image?.topics.get(topicId)?.partitions[index] !== undefined
  }

  #idOf(topic: string): Uuid {
    const found = this.#image && topicByName(this.#image, topic)
    if (!found) throw new PartitionUnavailable(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `there is no topic ${topic}`)
    return found.id
  }
}
