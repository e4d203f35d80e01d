/** The base of Partition and FollowedPartition: a replica's log, high watermark and waiting requests. */
import type { Clock } from '../../core/async/clock.ts'
import { SerialQueue } from '../../core/async/serial-queue.ts'
import type { DeletionLog } from '../../core/deletion-log.ts'
import type { Uuid } from '../../core/uuid.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { PartitionImage } from '../metadata/metadata-image.ts'
import type { TopicSettings } from '../metadata/topic-settings.ts'
import { OffsetWaiters, type WaitResult } from './offset-waiters.ts'
import type { PartitionUnavailable } from './partition-unavailable.ts'
import type { LogTails } from './tail/log-tails.ts'
import type { LogReads } from './tail/whole-log.ts'

export interface PartitionIdentity {
  readonly topic: string
  readonly topicId: Uuid
  readonly index: number
}

export interface ReplicaOptions {
  readonly identity: PartitionIdentity
  readonly log: PartitionLog
  readonly deletions: DeletionLog
  readonly brokerId: number
  readonly assignment: PartitionImage
  readonly settings: TopicSettings
  /** The last checkpointed high watermark. */
  readonly highWatermark?: number | undefined
  readonly tails?: LogTails | undefined
}

/** Called after anything that a fetch can see has changed: high watermark, log end, log start, epoch, availability. */
export type PartitionWatcher = () => void

export abstract class Replica {
  readonly topic: string
  readonly topicId: Uuid
  readonly index: number
  readonly log: PartitionLog
  readonly deletions: DeletionLog
  /** Reads the log, including what this node has dropped. */
  readonly whole: LogReads
  /** Undefined if the node keeps its logs in full. */
  readonly tails: LogTails | undefined
  /** Serializes the partition's writes, so that a check and the append that relies on it are one step. */
  readonly writes = new SerialQueue()
  /** Set while the background flush has the replica on its list. It is `mirrored` only if all such appends are. */
  unflushed: 'mirrored' | 'local' | undefined
  protected readonly brokerId: number
  /** A mirror seldom has any. */
  #waiters: OffsetWaiters | undefined
  /** Most replicas have at most one watcher, and a set would cost every append two more reads of memory. */
  #watcher: PartitionWatcher | undefined
  #otherWatchers: Set<PartitionWatcher> | undefined
  #settings: TopicSettings
  #assignment: PartitionImage
  #highWatermark: number
  #appendedBytes = 0
  #gone: PartitionUnavailable | undefined
  #stopping = false

  constructor(options: ReplicaOptions) {
    this.topic = options.identity.topic
    this.topicId = options.identity.topicId
    this.index = options.identity.index
    this.log = options.log
    this.deletions = options.deletions
    this.tails = options.tails
    this.whole = options.tails?.opened(this) ?? options.log
    this.brokerId = options.brokerId
    this.#assignment = options.assignment
    this.#settings = options.settings
    this.#highWatermark = this.#withinLog(options.highWatermark ?? 0)
  }

  get name(): string {
    return `${this.topic}-${this.index}`
  }

  get leaderEpoch(): number {
    return this.#assignment.leaderEpoch
  }

  get assignment(): PartitionImage {
    return this.#assignment
  }

  get settings(): TopicSettings {
    return this.#settings
  }

  /**
   * First offset that is not known to be on every in-sync replica. Falls only when the log is truncated; never below
   * the log start.
   */
  get highWatermark(): number {
    // A log that restarts has its new start before the operation ends.
    return Math.max(this.#highWatermark, this.log.logStartOffset)
  }

  /** The end of what a follower can fetch. */
  get visibleEnd(): number {
    return this.log.logEndOffset
  }

  /** True if this is a former leader whose log has not agreed with the new leader's yet. */
  get mayDropHidden(): boolean {
    return false
  }

  /** First offset that a read_committed consumer may not see yet. */
  get lastStableOffset(): number {
    return this.log.lastStableOffset(this.highWatermark)
  }

  /** Bytes appended since this replica was made; the difference of two values estimates what a fetch would get. */
  get appendedBytes(): number {
    return this.#appendedBytes
  }

  /** Why the partition cannot be used; undefined while it can. */
  get unavailable(): PartitionUnavailable | undefined {
    return this.#gone
  }

  /** Throws PartitionUnavailable after `leave`. */
  assertAvailable(): void {
    if (this.#gone) throw this.#gone
  }

  /**
   * Kafka's check of a request's current leader epoch: NONE if it matches or is -1, FENCED_LEADER_EPOCH if it is older,
   * and UNKNOWN_LEADER_EPOCH if it is newer.
   */
  leaderEpochError(claimed: number): number {
    if (claimed === -1 || claimed === this.leaderEpoch) return ErrorCode.NONE
    return claimed < this.leaderEpoch ? ErrorCode.FENCED_LEADER_EPOCH : ErrorCode.UNKNOWN_LEADER_EPOCH
  }

  async applySettings(settings: TopicSettings): Promise<void> {
    this.#settings = settings
    await this.log.updateConfig(settings)
  }

  /** To be called after the log start moved. */
  logStartMoved(): void {
    this.#highWatermark = Math.max(this.#highWatermark, this.log.logStartOffset)
    this.changed()
  }

  /** Resolves once the high watermark is at least `offset`. */
  async reachHighWatermark(offset: number, until: { timeoutMs: number; clock: Clock }): Promise<WaitResult> {
    if (this.#gone) return 'gone'
    if (this.#highWatermark >= offset) return 'reached'
    this.#waiters ??= new OffsetWaiters()
    return await this.#waiters.wait(offset, until)
  }

  /** Calls `watcher` after every change until the returned function is called. It must not throw. */
  watch(watcher: PartitionWatcher): () => void {
    if (this.#watcher) this.#otherWatchers = (this.#otherWatchers ?? new Set()).add(watcher)
    else this.#watcher = watcher
    return () => {
      if (this.#watcher === watcher) this.#watcher = undefined
      if (this.#otherWatchers?.delete(watcher) && this.#otherWatchers.size === 0) this.#otherWatchers = undefined
    }
  }

  /** True if the node is about to stop. Fetches then return without waiting. */
  get isStopping(): boolean {
    return this.#stopping
  }

  /** Ends the waits of fetches, and lets no new ones begin. */
  stopWaiting(): void {
    this.#stopping = true
    this.changed()
  }

  /** Fetches waiting on this partition, and appends waiting for its high watermark. */
  get waiting(): number {
    return (this.#watcher ? 1 : 0) + (this.#otherWatchers?.size ?? 0) + (this.#waiters?.size ?? 0)
  }

  /** Releases waiting requests, and fails later ones with `reason`. The owner closes the log. */
  async leave(reason: PartitionUnavailable): Promise<void> {
    // Until its stack is formatted, an error keeps its callers in memory, and with them a whole metadata image.
    void reason.stack
    this.#gone ??= reason
    this.#waiters?.close()
    this.changed()
    await this.writes.idle()
  }

  protected set assignment(assignment: PartitionImage) {
    this.#assignment = assignment
  }

  protected countAppended(bytes: number): void {
    this.#appendedBytes += bytes
  }

  /** Never lowers the high watermark. Returns true if it moved. */
  protected raiseHighWatermark(offset: number): boolean {
    if (offset <= this.#highWatermark) return false
    this.#highWatermark = offset
    this.#waiters?.advance(offset)
    return true
  }

  /**
   * Keeps the high watermark within the log after a truncation. A Kafka follower stops replicating the partition if it
   * receives a log start offset above the high watermark.
   */
  protected clampHighWatermark(): void {
    const offset = this.#withinLog(this.#highWatermark)
    // A log that restarts at a higher offset has passed the offsets for which requests wait.
    if (!this.raiseHighWatermark(offset)) this.#highWatermark = offset
  }

  protected changed(): void {
    this.#watcher?.()
    if (this.#otherWatchers) for (const watcher of this.#otherWatchers) watcher()
  }

  #withinLog(offset: number): number {
    // Only committed records are dropped.
    return Math.max(this.log.tail.startOffset, Math.min(offset, this.log.logEndOffset))
  }
}
