/**
 * The ISR of a led partition: the committed set, a change in flight, and each follower's position. Only the controller
 * commits a change (AlterPartition, KIP-497).
 */

import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { PartitionImage } from '../../metadata/metadata-image.ts'
import { PartitionUnavailable } from '../partition-unavailable.ts'
import { type FollowerFetch, FollowerState, type SentOffsets } from './follower-state.ts'
import type { IsrProposal } from './isr-proposal.ts'
import type { LeaderContext } from './leader-context.ts'

export interface LeaderOffsets {
  /** Without the records that the leader holds back. */
  readonly logEndOffset: number
  readonly highWatermark: number
}

export class InSyncReplicas {
  readonly #brokerId: number
  readonly #context: LeaderContext
  /** There are few, and a search reads less memory than a Map. */
  #followers: readonly FollowerState[] = []
  #assignment: PartitionImage
  #proposal: IsrProposal | undefined
  /** A follower must reach this offset to join the ISR, because the previous leader may have committed up to it. */
  #epochStart: number
  /** The same for the highest offset that `commitOnArrival` has allowed, and the follower that it was sent to. */
  #arrivalEnd = 0
  #arrivalAt = -1

  constructor(options: {
    readonly brokerId: number
    readonly assignment: PartitionImage
    readonly logEndOffset: number
    readonly context: LeaderContext
  }) {
    this.#brokerId = options.brokerId
    this.#assignment = options.assignment
    this.#context = options.context
    this.#epochStart = options.logEndOffset
    this.#forgetFollowers()
  }

  /** The log end offset when this leader epoch began. The previous leader may have exposed any offset below it. */
  get epochStart(): number {
    return this.#epochStart
  }

  /** The change in flight. It stays until the metadata has a later partition epoch, or the controller rejects it. */
  get proposal(): IsrProposal | undefined {
    return this.#proposal
  }

  /** The committed members that the change in flight does not remove. */
  get certain(): readonly number[] {
    const { isr } = this.#assignment
    return this.#proposal ? isr.filter(id => this.#proposal?.isr.includes(id)) : isr
  }

  /** The Kafka brokers among the certain members. */
  get kafkaBrokers(): number[] {
    return this.certain.filter(id => this.#context.isKafkaBroker(id))
  }

  /** True if a Kafka broker in the ISR keeps up with the leader and has records above the high watermark. */
  hasBrokerAhead({ logEndOffset, highWatermark }: LeaderOffsets): boolean {
    const endOf = (id: number): number => this.#follower(id)?.endOffset ?? logEndOffset
    return this.kafkaBrokers.some(id => endOf(id) > highWatermark && !this.#isLate(id, logEndOffset))
  }

  /**
   * True if the ISR has Kafka brokers, and none has fetched for the lag time. They stay in sync while nothing is
   * appended.
   */
  get areBrokersSilent(): boolean {
    const oldestMs = this.#context.nowMs() - this.#context.lagTimeMaxMs
    let hasBroker = false
    for (const id of this.certain) {
      if (!this.#context.isKafkaBroker(id)) continue
      if ((this.#follower(id)?.seenMs ?? oldestMs) >= oldestMs) return false
      hasBroker = true
    }
    return hasBroker
  }

  /** Applies new metadata. */
  follow(assignment: PartitionImage, logEndOffset: number): void {
    const before = this.#assignment
    this.#assignment = assignment
    const epochChanged = assignment.leaderEpoch !== before.leaderEpoch
    if (epochChanged) this.#epochStart = logEndOffset
    if (epochChanged || assignment.partitionEpoch > (this.#proposal?.partitionEpoch ?? -1)) this.#proposal = undefined
    if (epochChanged) this.#forgetFollowers()
    else this.#followers = this.#others().map(id => this.#follower(id) ?? this.#unseen(id))
  }

  /** After a truncation, the epoch starts no later than the new log end. */
  truncated(logEndOffset: number): void {
    this.#epochStart = Math.min(this.#epochStart, logEndOffset)
    this.#arrivalEnd = Math.min(this.#arrivalEnd, logEndOffset)
    for (const follower of this.#followers) {
      follower.sharedEnd = Math.min(follower.sharedEnd, logEndOffset)
      follower.mayHaveTruncatedRecords = true
    }
  }

  /** Records a follower's position. Throws PartitionUnavailable if it is no replica, or has a stale broker epoch. */
  fetched(fetch: FollowerFetch, logEndOffset: number): void {
    const { replicaId, brokerEpoch } = fetch
    const follower = this.#follower(replicaId)
    // Kafka returns this retriable error too, because the leader's metadata may be behind.
    if (!follower)
      throw new PartitionUnavailable(
        ErrorCode.UNKNOWN_LEADER_EPOCH,
        `broker ${replicaId} is not a replica of the partition`,
      )
    const known = this.#context.brokerEpoch(replicaId)
    if (brokerEpoch !== -1 && known !== undefined && known > brokerEpoch)
      throw new PartitionUnavailable(
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        `broker ${replicaId} fetched with epoch ${brokerEpoch}, but is registered with epoch ${known}`,
      )
    follower.fetched(fetch, logEndOffset, this.#context.nowMs())
  }

  /**
   * The limit for the high watermark: the lowest log end in the committed ISR, in the proposed ISR, and of followers
   * that are about to join. The controller may already have committed the proposal, and could elect any of its members.
   */
  end(logEndOffset: number): number {
    let end = logEndOffset
    for (const follower of this.#followers) {
      const { id, sharedEnd: shared } = follower
      if (shared < end && (this.#mayBeMember(id) || this.#isJoining(follower, { id, logEndOffset }))) end = shared
    }
    return end
  }

  /**
   * True if the records below `endOffset` are committed as soon as this follower has them, because it is an in-sync Kafka
   * broker and the only follower. A replica that is added later must then have them to join the ISR.
   */
  commitOnArrival(replicaId: number, endOffset: number): boolean {
    const { replicas, isr } = this.#assignment
    const isLast = replicas.length === 2 && !this.#proposal && isr.includes(replicaId)
    // A follower that sends no broker epoch always looks restarted, and would leave the ISR for a discarded response.
    if (!isLast || !this.#context.isKafkaBroker(replicaId) || this.#hasRestarted(replicaId)) return false
    this.#arrivalEnd = Math.max(this.#arrivalEnd, endOffset)
    this.#arrivalAt = replicaId
    return true
  }

  /** How far `commitOnArrival` may have raised this follower's own high watermark. */
  committedOnArrival(replicaId: number): number {
    return replicaId === this.#arrivalAt ? this.#arrivalEnd : 0
  }

  /** Proposes adding the follower if it is in sync. Returns false if there is nothing to propose. */
  expandBy(replicaId: number, leader: LeaderOffsets): boolean {
    const { isr } = this.#assignment
    const follower = this.#follower(replicaId)
    if (this.#proposal || !follower || isr.includes(replicaId)) return false
    if (!this.#context.isEligible(replicaId, follower.brokerEpoch)) return false
    const exposedEnd = Math.min(Math.max(this.#epochStart, this.#arrivalEnd), leader.logEndOffset)
    if (follower.endOffset < Math.max(leader.highWatermark, exposedEnd)) return false
    return this.#propose([...isr, replicaId])
  }

  /**
   * Proposes removing the followers that lag, and returns false if there are none. If all Kafka brokers lag, they stay.
   * They have every committed record, and the controller could not elect one outside the ISR when the Lockstep nodes
   * die.
   */
  shrink({ logEndOffset }: LeaderOffsets): boolean {
    const { isr } = this.#assignment
    if (this.#proposal) return false
    const isLate = (id: number): boolean => this.#isLate(id, logEndOffset)
    const { kafkaBrokers } = this
    const spared = kafkaBrokers.every(isLate) ? kafkaBrokers : []
    const left = isr.filter(id => !isLate(id) || spared.includes(id))
    return left.length < isr.length && this.#propose(left)
  }

  /**
   * Proposes removing a member that has restarted without all committed records, even the last Kafka broker. A broker
   * fetches before it registers, and the controller removes its previous process only when that one's session ends.
   */
  removeRestarted(replicaId: number, highWatermark: number): boolean {
    const committedEnd = Math.max(highWatermark, this.committedOnArrival(replicaId))
    if (this.#proposal || this.followerEnd(replicaId) >= committedEnd || !this.#hasRestarted(replicaId)) return false
    return this.#propose(this.#assignment.isr.filter(id => id !== replicaId))
  }

  /** Call only after a definite rejection. A proposal that may be committed must keep limiting the high watermark. */
  refused(proposal: IsrProposal): void {
    if (this.#proposal === proposal) this.#proposal = undefined
  }

  /** True if these offsets have not been sent to the follower yet. */
  lacks(replicaId: number, offsets: SentOffsets): boolean {
    return this.#follower(replicaId)?.lacks(offsets) ?? false
  }

  recordSent(replicaId: number, offsets: SentOffsets): void {
    this.#follower(replicaId)?.recordSent(offsets)
  }

  followerEnd(id: number): number {
    return this.#follower(id)?.endOffset ?? -1
  }

  /** As `followerEnd`, but -1 if the last fetch came from another process than the one that is registered. */
  registeredEnd(id: number): number {
    return this.#hasRestarted(id) ? -1 : this.followerEnd(id)
  }

  /** As `followerEnd`, but -1 until the follower has fetched after the last truncation. */
  endSinceTruncation(id: number): number {
    return this.#follower(id)?.mayHaveTruncatedRecords ? -1 : this.followerEnd(id)
  }

  /** Log ends of the followers, -1 for one that has not fetched in this epoch. */
  get followerEnds(): ReadonlyMap<number, number> {
    return new Map(this.#followers.map(({ id, endOffset }) => [id, endOffset]))
  }

  #propose(isr: readonly number[]): boolean {
    const { leaderEpoch, partitionEpoch } = this.#assignment
    const memberEpochs = new Map(isr.map(id => [id, this.#follower(id)?.brokerEpoch ?? -1]))
    this.#proposal = { isr, leaderEpoch, partitionEpoch, memberEpochs }
    return true
  }

  #hasRestarted(id: number): boolean {
    const registered = this.#context.brokerEpoch(id)
    return registered !== undefined && registered !== this.#follower(id)?.brokerEpoch
  }

  #isLate(id: number, logEndOffset: number): boolean {
    const leader = { endOffset: logEndOffset, nowMs: this.#context.nowMs() }
    return this.#follower(id)?.isCaughtUp(leader, this.#context.lagTimeMaxMs) === false
  }

  #mayBeMember(id: number): boolean {
    return this.#assignment.isr.includes(id) || this.#proposal?.isr.includes(id) === true
  }

  #isJoining(follower: FollowerState, at: { readonly id: number; readonly logEndOffset: number }): boolean {
    const leader = { endOffset: at.logEndOffset, nowMs: this.#context.nowMs() }
    return (
      follower.isCaughtUp(leader, this.#context.lagTimeMaxMs) && this.#context.isEligible(at.id, follower.brokerEpoch)
    )
  }

  #others(): number[] {
    return this.#assignment.replicas.filter(id => id !== this.#brokerId)
  }

  #forgetFollowers(): void {
    this.#followers = this.#others().map(id => this.#unseen(id))
  }

  #follower(id: number): FollowerState | undefined {
    for (const follower of this.#followers) if (follower.id === id) return follower
    return undefined
  }

  #unseen(id: number): FollowerState {
    return new FollowerState({ id, inSync: this.#assignment.isr.includes(id), nowMs: this.#context.nowMs() })
  }
}
