/**
 * Keeps a damaged leader from making its followers drop committed records. A joined node's ReplicaSet owns one.
 *
 * Kafka's followers trust the leader's log unconditionally. That is safe for a log that another leader admitted to the
 * ISR while this process ran. A log that was found on disk is unverified: it may be an older copy of itself. The
 * controller still elects it if it was the last in-sync replica. The partition then stays offline while the guard
 * collects the followers' positions from their fetch requests:
 *
 * - No follower is ahead: the node leads.
 * - A follower is ahead: the node adds the most advanced one to the ISR and resigns, so that this follower is elected.
 *
 * Independently of that, a leader resigns if a follower is ahead of it within its own epoch.
 */
import type { Clock } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { isLockstepNode } from '../../metadata/lockstep-nodes.ts'
import type { MetadataImage, PartitionImage } from '../../metadata/metadata-image.ts'
import type { FetchTarget } from '../fetch-query.ts'
import { replicaKey } from '../hosted-replicas.ts'
import type { Partition } from '../partition.ts'
import { PartitionUnavailable } from '../partition-unavailable.ts'
import type { PartitionIdentity } from '../replica.ts'
import type { ReplicaPeers } from '../replica-peers.ts'
import { isAhead, type LogPosition, positionOf } from './log-position.ts'

export interface TruncationGuardOptions {
  readonly brokerId: number
  readonly peers: Pick<ReplicaPeers, 'alterPartition' | 'resign'>
  readonly image: () => MetadataImage | undefined
  /** How long an apparently complete log waits for followers that are down. */
  readonly lagTimeMaxMs: number
  /** Called when the followers have confirmed the log, so that the node can lead the partition. */
  readonly confirmed: (topicId: Uuid, index: number) => void
  /** Called when a leading partition turns out to be damaged. It must go offline. */
  readonly damaged: (partition: Partition, reason: PartitionUnavailable) => void
  readonly clock: Clock
  readonly logger: Logger
}

export interface Follower {
  readonly replicaId: number
  readonly brokerEpoch: number
}

/** The comparison of an unverified log with its followers, within one leader epoch. */
interface Comparison {
  readonly identity: PartitionIdentity
  readonly log: PartitionLog
  readonly leaderEpoch: number
  readonly own: LogPosition
  readonly sinceMs: number
  readonly followers: Map<number, Follower & LogPosition>
  /** `resigning` lasts while a request to the controller is in flight. */
  state: 'collecting' | 'damaged' | 'resigning' | 'confirmed'
}

export class TruncationGuard {
  /** How often a follower has shown that a log of this node lacks records. */
  damagedTotal = 0
  readonly #options: TruncationGuardOptions
  readonly #unverified = new Map<string, 'in-isr' | 'outside-isr'>()
  readonly #comparisons = new Map<string, Comparison>()

  constructor(options: TruncationGuardOptions) {
    this.#options = options
  }

  /** The logs of the comparisons, including those that have been confirmed. */
  get compared(): Iterable<Pick<Comparison, 'identity' | 'log'>> {
    return this.#comparisons.values()
  }

  /** Marks a log whose contents come from disk. */
  distrust(key: string): void {
    this.#unverified.set(key, 'in-isr')
    this.#comparisons.delete(key)
  }

  forget(key: string): void {
    this.#unverified.delete(key)
    this.#comparisons.delete(key)
  }

  /** Follows the metadata. A replica that returns to an ISR beside others was admitted by a leader. */
  observe(key: string, { isr, leader }: PartitionImage): void {
    const { brokerId } = this.#options
    if (leader >= 0 && leader !== brokerId) this.#comparisons.delete(key)
    const before = this.#unverified.get(key)
    if (before === undefined) return
    if (!isr.includes(brokerId)) this.#unverified.set(key, 'outside-isr')
    else if (before === 'outside-isr' && isr.length > 1) this.forget(key)
    else this.#unverified.set(key, 'in-isr')
  }

  /** For an elected node. If the result is false, `confirmed` is called later or the node resigns. */
  async mayLead(identity: PartitionIdentity, log: PartitionLog, { leaderEpoch }: PartitionImage): Promise<boolean> {
    const key = replicaKey(identity.topicId, identity.index)
    if (!this.#unverified.has(key)) return true
    if (this.#followersOf(identity).length === 0) {
      this.forget(key)
      return true
    }
    if (this.#comparisons.get(key)?.leaderEpoch === leaderEpoch) return false
    const own = await positionOf(log)
    const sinceMs = this.#options.clock.monotonicMs()
    this.#comparisons.set(key, { identity, log, leaderEpoch, own, sinceMs, followers: new Map(), state: 'collecting' })
    return false
  }

  /** Sees a follower's fetch request first. Throws PartitionUnavailable if a response could destroy committed data. */
  checkFetch(target: FetchTarget, follower: Follower, led: Partition | undefined): void {
    if (led && target.lastFetchedEpoch === led.leaderEpoch && target.fetchOffset > led.log.logEndOffset)
      this.#overtaken(led, follower, target.fetchOffset)
    if (this.#comparisons.size === 0) return
    const key = replicaKey(target.topicId, target.partition)
    const comparison = this.#comparisons.get(key)
    if (!comparison || !this.#followersOf(comparison.identity).includes(follower.replicaId)) return
    const reported = { ...follower, epoch: target.lastFetchedEpoch, endOffset: target.fetchOffset }
    if (comparison.state === 'confirmed') return this.#checkLateFollower(comparison, reported)
    if (target.currentLeaderEpoch !== comparison.leaderEpoch) return
    comparison.followers.set(follower.replicaId, reported)
    this.#decide(key, comparison)
  }

  /** One sentence per partition that is offline or refuses a follower. */
  problems(): string[] {
    return [...this.#comparisons.values()].flatMap(comparison => {
      const name = nameOf(comparison.identity)
      const ahead = this.#mostAdvanced(comparison)?.replicaId
      if (comparison.state === 'confirmed')
        return ahead === undefined
          ? []
          : `${name}: broker ${ahead} returned with records that this leader lacks; ` +
              'back up that replica, then restart this node, after which the broker may truncate them'
      const state = ahead === undefined ? 'is unverified after a restart' : `lacks records that broker ${ahead} has`
      const silent = this.#silent(comparison)
      if (silent.length === 0) return `${name} ${state}`
      return (
        `${name} ${state} and waits for broker ${silent.join(', ')}; ` +
        'start that broker, or remove its replica by reassignment'
      )
    })
  }

  #decide(key: string, comparison: Comparison): void {
    const { identity, own } = comparison
    const ahead = this.#mostAdvanced(comparison)
    if (ahead) {
      if (comparison.state === 'collecting') {
        comparison.state = 'damaged'
        this.#alarm(identity, own.endOffset, ahead)
      }
      // A silent replica may be further ahead, and the elected follower would truncate it.
      if (comparison.state === 'damaged' && this.#silent(comparison).length === 0) void this.#resign(comparison, ahead)
    } else if (this.#hasEnoughReports(comparison)) {
      comparison.state = 'confirmed'
      this.#unverified.delete(key)
      if (this.#silent(comparison).length === 0) this.#comparisons.delete(key)
      this.#options.confirmed(identity.topicId, identity.index)
    }
  }

  /** Other Lockstep nodes do not suffice, because one deployment change can replace all their volumes. */
  #hasEnoughReports(comparison: Comparison): boolean {
    if (this.#silent(comparison).length === 0) return true
    const { clock, lagTimeMaxMs } = this.#options
    const image = this.#options.image()
    if (!image || clock.monotonicMs() - comparison.sinceMs < lagTimeMaxMs) return false
    return [...comparison.followers.keys()].some(id => !isLockstepNode(image, id))
  }

  /** The next fetch request retries after a failure. */
  async #resign(comparison: Comparison, { replicaId, brokerEpoch }: Follower): Promise<void> {
    const { brokerId, peers, logger } = this.#options
    const { identity, leaderEpoch } = comparison
    const assignment = this.#assignmentOf(identity)
    if (assignment?.leaderEpoch !== leaderEpoch) return
    comparison.state = 'resigning'
    try {
      if (assignment.isr.length === 1) {
        const [result] = await peers.alterPartition([
          {
            topicId: identity.topicId,
            partition: identity.index,
            leaderEpoch,
            partitionEpoch: assignment.partitionEpoch,
            isr: [brokerId, replicaId],
            memberEpochs: new Map([[replicaId, brokerEpoch]]),
          },
        ])
        if (result && result.errorCode !== ErrorCode.NONE) throw new Error(errorName(result.errorCode))
      }
      peers.resign()
    } catch (error) {
      logger.warn('a damaged leader could not resign yet', { partition: nameOf(identity), error: messageOf(error) })
    } finally {
      comparison.state = 'damaged'
    }
  }

  /** The node already leads and may have acknowledged writes, so neither log can replace the other. */
  #checkLateFollower(comparison: Comparison, reported: Follower & LogPosition): void {
    const { identity, own, followers, leaderEpoch } = comparison
    if (reported.epoch < 0 || reported.epoch >= leaderEpoch || !isAhead(reported, own)) {
      followers.delete(reported.replicaId)
      return
    }
    if (!followers.has(reported.replicaId)) this.#alarm(identity, own.endOffset, reported)
    followers.set(reported.replicaId, reported)
    throw lacksRecords(identity, reported)
  }

  #overtaken(partition: Partition, follower: Follower, endOffset: number): void {
    if (!partition.assignment.replicas.includes(follower.replicaId)) return
    const reason = lacksRecords(partition, follower)
    this.#alarm(partition, partition.log.logEndOffset, { ...follower, endOffset })
    this.#options.damaged(partition, reason)
    throw reason
  }

  #alarm(identity: PartitionIdentity, logEndOffset: number, follower: Follower & { endOffset: number }): void {
    this.damagedTotal++
    this.#options.logger.error('a follower is ahead of this leader: the local log has lost records', {
      partition: nameOf(identity),
      logEndOffset,
      follower: follower.replicaId,
      followerEndOffset: follower.endOffset,
    })
  }

  /** The most advanced follower, if it is ahead of the local log. */
  #mostAdvanced({ identity, own, followers }: Comparison): (Follower & LogPosition) | undefined {
    let best: (Follower & LogPosition) | undefined
    for (const id of this.#followersOf(identity)) {
      const follower = followers.get(id)
      if (follower && isAhead(follower, best ?? own)) best = follower
    }
    return best
  }

  #silent({ identity, followers }: Comparison): number[] {
    return this.#followersOf(identity).filter(id => !followers.has(id))
  }

  /** Leaves out a replica that is down and that the operator has given up by reassignment or unregistration. */
  #followersOf(identity: PartitionIdentity): number[] {
    const { brokerId, image } = this.#options
    const assignment = this.#assignmentOf(identity)
    return (assignment?.replicas ?? []).filter(id => {
      const broker = image()?.brokers.get(id)
      return id !== brokerId && broker !== undefined && !(broker.fenced && assignment?.removingReplicas.includes(id))
    })
  }

  #assignmentOf({ topicId, index }: PartitionIdentity): PartitionImage | undefined {
    return this.#options.image()?.topics.get(topicId)?.partitions[index]
  }
}

const nameOf = ({ topic, index }: PartitionIdentity): string => `${topic}-${index}`

const lacksRecords = (identity: PartitionIdentity, { replicaId }: Follower): PartitionUnavailable =>
  new PartitionUnavailable(
    ErrorCode.KAFKA_STORAGE_ERROR,
    `${nameOf(identity)} lacks records that broker ${replicaId} has`,
  )
