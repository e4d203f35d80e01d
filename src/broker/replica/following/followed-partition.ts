/** A partition that this node follows, with the changes that its fetcher makes to the log. */
import assert from 'node:assert/strict'
import { messageOf } from '../../../core/errors.ts'
import type { TruncationEvidence } from '../../../core/vocabulary/evidence.ts'
import { ConnectionError } from '../../../kafka/network/connection-error.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { PartitionImage } from '../../metadata/metadata-image.ts'
import type { HiddenExports } from '../hidden-exports.ts'
import { PartitionUnavailable } from '../partition-unavailable.ts'
import { deleteBelow, dropAndSkip, restartAbove, truncateFrom } from '../remove-records.ts'
import { Replica, type ReplicaOptions } from '../replica.ts'

/** Where the next fetch continues, and under which epoch. */
export interface FollowPosition {
  readonly leaderEpoch: number
  readonly fetchOffset: number
  /** The leader epoch of the last local batch, or -1. */
  readonly lastFetchedEpoch: number
}

/** The leader's offsets in a Fetch response. */
export interface LeaderLog {
  readonly highWatermark: number
  readonly logStartOffset: number
}

/** Fetching less takes no longer than skipping it. */
const SKIPPED_BYTES_MIN = 1024 * 1024

/**
 * Every change runs in the write queue, and rejects with PartitionUnavailable if the leader epoch has changed since its
 * fetch. A late response of a deposed leader could otherwise append to or truncate the log.
 */
export class FollowedPartition extends Replica {
  /** How often the leader has refused an offset within its log since the last successful fetch. */
  refusals = 0
  /** Present if the topic was held back when this replica began to follow, until its log agrees with the leader's. */
  #hiddenExports: HiddenExports | undefined
  #problem: string | undefined
  /** The leader epoch of the last attempt to skip. Under load, a follower that kept skipping would never catch up. */
  #skippedEpoch = -1

  constructor(options: ReplicaOptions, hiddenExports?: HiddenExports) {
    super(options)
    this.#hiddenExports = hiddenExports
  }

  /** True while the log may still have records that this node has held back as the leader. */
  get isHeldBack(): boolean {
    return this.#hiddenExports !== undefined
  }

  override get mayDropHidden(): boolean {
    return this.isHeldBack
  }

  /** -1 if the partition has no leader. */
  get leader(): number {
    return this.assignment.leader
  }

  get position(): FollowPosition {
    const { logEndOffset, latestEpoch = -1 } = this.log
    return { leaderEpoch: this.leaderEpoch, fetchOffset: logEndOffset, lastFetchedEpoch: latestEpoch }
  }

  /** Why replication fails, or undefined while it works. */
  get problem(): string | undefined {
    return this.#problem
  }

  /** Returns true if the problem has changed, so that it is logged once. */
  noteProblem(problem: string | undefined): boolean {
    if (problem === this.#problem) return false
    this.#problem = problem
    return true
  }

  /** Applies new metadata. Writes of the previous leader epoch have ended when this resolves. */
  async follow(assignment: PartitionImage): Promise<void> {
    await this.writes.run(() => {
      assert(assignment.leader !== this.brokerId, `${this.name} is led elsewhere`)
      this.assignment = assignment
      this.changed()
    })
  }

  /** Appends whole verified batches of the leader. */
  async append(batches: Buffer, from: FollowPosition): Promise<void> {
    await this.#change(from, async () => {
      const { fetchOffset: expectedEndOffset, leaderEpoch } = from
      const append = () => this.log.appendAsFollower(batches, { expectedEndOffset, leaderEpoch })
      await (this.tails?.limit.counting(batches.length, append) ?? append())
      this.countAppended(batches.length)
    })
  }

  /** Adopts the leader's high watermark and log start offset, capped at the local log end. */
  async heard(leader: LeaderLog, from: FollowPosition): Promise<void> {
    this.#hiddenExports = undefined
    this.refusals = 0
    const { logStartOffset, logEndOffset } = this.log
    if (this.highWatermark >= Math.min(leader.highWatermark, logEndOffset) && logStartOffset >= leader.logStartOffset)
      return
    await this.#change(from, async () => {
      this.raiseHighWatermark(Math.min(leader.highWatermark, this.log.logEndOffset))
      const start = Math.min(leader.logStartOffset, this.highWatermark)
      await deleteBelow(this, start, { reason: 'leader_log_start', leaderLogStart: leader.logStartOffset })
    })
  }

  /** Drops everything from `offset` on. */
  async truncate(offset: number, evidence: TruncationEvidence, from: FollowPosition): Promise<void> {
    await this.#change(from, async () => {
      await this.#hiddenExports?.save(this, offset)
      await truncateFrom(this, offset, evidence)
      this.clampHighWatermark()
    })
  }

  /** Drops everything and begins at the leader's log start. */
  async startAt(leaderLogStart: number, from: FollowPosition): Promise<void> {
    await this.#change(from, async () => {
      await restartAbove(this, leaderLogStart, { reason: 'leader_log_start', leaderLogStart })
      this.clampHighWatermark()
    })
  }

  /**
   * True if the log should continue at the leader's high watermark. `backlogBytes` estimates what it would fetch
   * otherwise, and is undefined if the response had no records.
   */
  shouldSkip({ highWatermark }: LeaderLog, backlogBytes: number | undefined): boolean {
    const { log, assignment, leaderEpoch } = this
    if (!this.tails || highWatermark <= log.logEndOffset || this.#skippedEpoch === leaderEpoch) return false
    const isFarBehind = backlogBytes === undefined ? log.sizeBytes === 0 : backlogBytes > SKIPPED_BYTES_MIN
    return isFarBehind && !assignment.isr.includes(this.brokerId) && this.tails.limit.maySkip(this)
  }

  /** Leaves everything below the leader's high watermark to the Kafka brokers. */
  async skipToTail(leader: LeaderLog, from: FollowPosition): Promise<void> {
    const start = await this.tails?.findTailStart(this, leader).catch(error => {
      // After a refusal, the follower fetches everything. It drops that as it goes.
      if (!(error instanceof ConnectionError)) this.#skippedEpoch = from.leaderEpoch
      throw new PartitionUnavailable(ErrorCode.UNKNOWN_SERVER_ERROR, `cannot start at the tail: ${messageOf(error)}`)
    })
    this.#skippedEpoch = from.leaderEpoch
    await this.#change(from, async () => {
      const evidence = this.tails?.limit.skipEvidence(this, leader.highWatermark)
      if (!start || !evidence) return
      await dropAndSkip(this, start, evidence)
      this.clampHighWatermark()
    })
  }

  async #change(from: FollowPosition, work: () => Promise<void>): Promise<void> {
    await this.writes.run(async () => {
      this.assertAvailable()
      if (this.leaderEpoch !== from.leaderEpoch)
        throw new PartitionUnavailable(ErrorCode.FENCED_LEADER_EPOCH, `the leader epoch of ${this.name} has changed`)
      await work()
      this.changed()
    })
  }
}
