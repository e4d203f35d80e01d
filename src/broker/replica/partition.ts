/** A partition that this node leads: its leader epoch, ISR and high watermark. */

import assert from 'node:assert/strict'
import type { LostRange } from '../../core/vocabulary/lost-range.ts'
import type { PartitionImage } from '../metadata/metadata-image.ts'
import type { FollowerFetch, SentOffsets } from './leading/follower-state.ts'
import { type Hold, HoldBack } from './leading/hold-back.ts'
import { InSyncReplicas } from './leading/in-sync-replicas.ts'
import type { IsrProposal } from './leading/isr-proposal.ts'
import { type LeaderContext, withoutPeers } from './leading/leader-context.ts'
import { Replica, type ReplicaOptions } from './replica.ts'
import type { FollowerRead } from './tail/follower-read.ts'
import { missingText } from './tail/missing-range.ts'
import { TransactionVerifications } from './transaction-verifications.ts'

/** Longer than a follower needs to learn of a new leader and to reconnect. */
const STALLED_MS = 10_000

export class Partition extends Replica {
  /** The pending verifications of transactional producers (KIP-890). */
  readonly verifications = new TransactionVerifications()
  /** How often this leader has truncated or restarted the log. */
  truncations = 0
  /** The leader epoch in which the log was checked for foreign batches. No other broker appends in that epoch. */
  reclaimedEpoch: number | undefined
  readonly #context: LeaderContext
  readonly #replicas: InSyncReplicas
  readonly #hold: HoldBack
  /** Since when the high watermark has stood still below the log end. Infinite if it is at the log end. */
  #waitingSinceMs = Number.POSITIVE_INFINITY

  /** Without a `context`, the node is standalone. */
  constructor(
    options: ReplicaOptions & { readonly context?: LeaderContext | undefined; readonly hold?: Hold | undefined },
  ) {
    super(options)
    const { brokerId, assignment, context = withoutPeers } = options
    const { logEndOffset } = options.log
    this.#context = context
    this.#hold = new HoldBack(options.hold, { logEndOffset, highWatermark: this.highWatermark })
    if (options.hold) {
      const shown = options.log.tail.segmentsBelow(this.#hold.limit).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
      this.#hold.appended(logEndOffset, options.log.sizeBytes - shown)
    }
    this.#replicas = new InSyncReplicas({ brokerId, assignment, logEndOffset, context })
    this.#advanceHighWatermark()
  }

  /** The end of what consumers and followers can see. It is the log end, unless the topic is held back. */
  override get visibleEnd(): number {
    return Math.min(this.log.logEndOffset, this.holdLimit)
  }

  /** The offset up to which the log may become visible. Infinite without a hold. */
  get holdLimit(): number {
    return Math.max(this.#hold.limit, this.highWatermark)
  }

  get isHeldBack(): boolean {
    return this.#hold.isActive
  }

  get hiddenBytes(): number {
    return this.#hold.bytes
  }

  override get lastStableOffset(): number {
    const stable = this.log.lastStableOffset(this.highWatermark)
    return Math.min(stable, Math.max(this.#hold.stableLimit, this.log.logStartOffset))
  }

  /** It takes effect between two writes, so that a truncation of hidden records cannot remove a visible one. */
  holdBack(hold: Hold | undefined): void {
    void this.writes.run(async () => {
      if (this.unavailable) return
      const [visibleEnd, stableEnd] = [this.visibleEnd, this.lastStableOffset]
      this.#hold.change(hold, this.log.logEndOffset)
      const hasMoved = this.#advanceHighWatermark()
      if (hasMoved || this.visibleEnd !== visibleEnd || this.lastStableOffset !== stableEnd) this.changed()
    })
  }

  /** The committed ISR, without members whose removal is in flight. */
  get isr(): readonly number[] {
    return this.#replicas.certain
  }

  /** False until the high watermark has reached every offset that the previous leader may have exposed (KIP-207). */
  get knowsEnd(): boolean {
    return this.#hold.isKnown && this.highWatermark >= Math.min(this.#replicas.epochStart, this.visibleEnd)
  }

  /** The ISR change in flight, if any. */
  get isrProposal(): IsrProposal | undefined {
    return this.#replicas.proposal
  }

  /** Log ends of the followers, -1 for one that has not fetched in this leader epoch. */
  get followerEnds(): ReadonlyMap<number, number> {
    return this.#replicas.followerEnds
  }

  /** One entry of `followerEnds`, or -1. */
  followerEnd(id: number): number {
    return this.#replicas.followerEnd(id)
  }

  registeredEnd(id: number): number {
    return this.#replicas.registeredEnd(id)
  }

  endSinceTruncation(id: number): number {
    return this.#replicas.endSinceTruncation(id)
  }

  /**
   * The largest log end of any electable replica, including this one. It exceeds the local log end until all of them
   * have applied a truncation. Undefined if one has not fetched in this leader epoch, or if the ISR is below
   * `min.insync.replicas`, because replicas outside it are then electable too.
   */
  get replicasEnd(): number | undefined {
    const { isr } = this.assignment
    if (isr.length < this.effectiveMinIsr) return undefined
    let end = this.log.logEndOffset
    for (const id of isr) {
      if (id === this.brokerId) continue
      const followerEnd = this.followerEnd(id)
      if (followerEnd < 0) return undefined
      end = Math.max(end, followerEnd)
    }
    return end
  }

  /** `min.insync.replicas`, never more than there are replicas. */
  get effectiveMinIsr(): number {
    return Math.min(this.settings.minInsyncReplicas, this.assignment.replicas.length)
  }

  /** What this node has dropped and all Kafka replicas have lost. They cannot get past it. */
  get lostRange(): LostRange | undefined {
    return this.tails?.lostRange(this)
  }

  /** Describes a range that is lost, or that no in-sync replica has, with the remedy. */
  get loss(): string | undefined {
    const missing = this.tails?.missingRange(this)
    return missing && missingText(missing, this)
  }

  /** Undefined unless the follower fetches what this node has dropped. */
  followerRead(follower: number, offset: number): FollowerRead | undefined {
    return this.tails?.followerRead(this, { follower, offset, onRead: this.#onRead })
  }

  readonly #onRead = (): void => {
    this.changed()
  }

  /** Why the high watermark cannot advance until the operator acts, with the remedy. Undefined if it can. */
  get commitBlocker(): string | undefined {
    const { isr, effectiveMinIsr, highWatermark, visibleEnd: logEndOffset } = this
    const { loss } = this
    if (loss !== undefined) return loss
    if (this.#lacksKafkaBroker()) {
      const brokers = this.#outsideIsr.filter(id => this.#context.isKafkaBroker(id))
      const advice = brokers.length > 0 ? this.#remedy(brokers) : 'Reassign the partition to a Kafka broker'
      return `no Kafka broker is in the ISR of ${this.name}. ${advice}`
    }
    if (isr.length < effectiveMinIsr)
      return (
        `${this.name} has ${isr.length} of the ${effectiveMinIsr} in-sync replicas ` +
        `that min.insync.replicas requires. ${this.#remedy(this.#outsideIsr)}`
      )
    const waitedMs = this.#context.nowMs() - this.#waitingSinceMs
    if (highWatermark === logEndOffset || waitedMs < STALLED_MS) return undefined
    if (this.#replicas.hasBrokerAhead({ logEndOffset, highWatermark })) return undefined
    return this.#notReplicated
  }

  /**
   * The commit blocker, or the one that the next append would meet. For reports: an idle partition stalls on nothing.
   */
  get expectedCommitBlocker(): string | undefined {
    return this.commitBlocker ?? (this.#replicas.areBrokersSilent ? this.#notReplicated : undefined)
  }

  get #outsideIsr(): number[] {
    return this.assignment.replicas.filter(id => !this.isr.includes(id))
  }

  get #notReplicated(): string {
    return `no Kafka broker is replicating ${this.name}. ${this.#remedy(this.#replicas.kafkaBrokers)}`
  }

  #remedy(brokers: readonly number[]): string {
    const ids = brokers.toSorted((a, b) => a - b).join(', ')
    const subject = brokers.length > 1 ? `brokers ${ids} are` : `broker ${ids} is`
    return `Check that ${subject} running and can reach the inter-broker listener of node ${this.brokerId}`
  }

  /** Applies new metadata. A new leader epoch starts at the log end, after every write that was queued before it. */
  async lead(assignment: PartitionImage): Promise<void> {
    await this.writes.run(async () => {
      assert(assignment.leader === this.brokerId, `${this.name} is led by this node`)
      assert(assignment.leaderEpoch >= this.leaderEpoch, `leader epochs of ${this.name} do not decrease`)
      if ((this.log.latestEpoch ?? -1) < assignment.leaderEpoch)
        await this.log.assignEpochStart(assignment.leaderEpoch, this.log.logEndOffset)
      this.#replicas.follow(assignment, this.log.logEndOffset)
      this.assignment = assignment
      this.#advanceHighWatermark()
      this.changed()
    })
  }

  /**
   * Records a follower's position, and proposes the ISR change that follows from it. The caller has checked its epoch
   * and offset. Throws PartitionUnavailable if it is no replica, or has a stale broker epoch.
   */
  followerFetched(fetch: FollowerFetch): void {
    this.#replicas.fetched(fetch, this.visibleEnd)
    this.#hold.shown(fetch.fetchOffset)
    const { highWatermark, visibleEnd: logEndOffset } = this
    const hasProposed = this.assignment.isr.includes(fetch.replicaId)
      ? this.#replicas.removeRestarted(fetch.replicaId, highWatermark)
      : this.#hold.isKnown && this.#replicas.expandBy(fetch.replicaId, { logEndOffset, highWatermark })
    if (hasProposed) this.#context.isrChangeWanted(this)
    if (this.#advanceHighWatermark()) this.changed()
  }

  /** Called periodically. Proposes removing lagging followers, and stops waiting for those that failed to join. */
  checkFollowers(): void {
    const { visibleEnd: logEndOffset } = this
    if (this.#replicas.shrink({ logEndOffset, highWatermark: this.highWatermark })) this.#context.isrChangeWanted(this)
    if (this.#advanceHighWatermark()) this.changed()
  }

  isrRefused(proposal: IsrProposal): void {
    this.#replicas.refused(proposal)
    if (this.#advanceHighWatermark()) this.changed()
  }

  /**
   * True if the follower has not received these offsets. Its fetch must not wait then, because its consumers need them.
   */
  followerLacks(replicaId: number, offsets: SentOffsets): boolean {
    return this.#replicas.lacks(replicaId, offsets)
  }

  /**
   * If true, the response with these records may carry their end as the high watermark, which saves a round trip. The
   * log may have been truncated since they were read in `leaderEpoch`.
   */
  commitOnArrival(replicaId: number, endOffset: number, leaderEpoch: number): boolean {
    const isCurrent = !this.unavailable && leaderEpoch === this.leaderEpoch && endOffset <= this.visibleEnd
    return isCurrent && this.#replicas.commitOnArrival(replicaId, endOffset)
  }

  /** A lower high watermark would hide records that the follower's consumers have read. */
  committedOnArrival(replicaId: number): number {
    return this.#replicas.committedOnArrival(replicaId)
  }

  sentToFollower(replicaId: number, offsets: SentOffsets): void {
    this.#replicas.recordSent(replicaId, offsets)
  }

  /** Must be called after every append, in the event loop turn in which it completes. */
  appended(bytes: number): void {
    this.countAppended(bytes)
    this.#hold.appended(this.log.logEndOffset, bytes)
    this.#advanceHighWatermark()
    this.changed()
  }

  /**
   * True if followers could not detect a truncation to `offset`. They may already have batches of the current leader
   * epoch, and would keep them when other batches of the same epoch take their offsets. A leader may therefore truncate
   * only before its first append in an epoch.
   */
  truncationNeedsNewEpoch(offset: number): boolean {
    const { logEndOffset } = this.log
    // Brokers that end below a lost range have nothing to truncate.
    const isAboveBrokers = offset >= (this.lostRange?.from ?? Number.POSITIVE_INFINITY)
    const hasFollowers = this.assignment.replicas.some(
      id => id !== this.brokerId && !(isAboveBrokers && this.#context.isKafkaBroker(id)),
    )
    return hasFollowers && offset < logEndOffset && this.log.epochAt(logEndOffset - 1) === this.leaderEpoch
  }

  /** Must be called after the log is truncated or restarted. Nothing else lowers the high watermark. */
  truncated(): void {
    this.truncations++
    this.clampHighWatermark()
    this.#hold.truncated(this.log.logEndOffset)
    this.tails?.forgetReads(this)
    this.#replicas.truncated(this.log.logEndOffset)
    this.#advanceHighWatermark()
    this.changed()
  }

  /** Lockstep nodes can all be lost at once, so a record that only they have is not committed. */
  #lacksKafkaBroker(): boolean {
    return this.assignment.replicas.length > 1 && !this.isr.some(this.#context.isKafkaBroker, this.#context)
  }

  #advanceHighWatermark(): boolean {
    const { visibleEnd: logEndOffset } = this
    const hasMoved =
      this.highWatermark < logEndOffset &&
      // The high watermark must not advance below min.insync.replicas, or an eligible leader replica (KIP-966) could
      // lack committed records.
      this.isr.length >= this.effectiveMinIsr &&
      !this.#lacksKafkaBroker() &&
      this.raiseHighWatermark(this.#replicas.end(logEndOffset))
    if (this.highWatermark === logEndOffset) this.#waitingSinceMs = Number.POSITIVE_INFINITY
    else if (hasMoved || this.#waitingSinceMs === Number.POSITIVE_INFINITY) this.#waitingSinceMs = this.#context.nowMs()
    return hasMoved
  }
}
