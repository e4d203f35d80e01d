/** Lets a joined node keep only the tail of each mirror log. Its replicas share one, if the node has a limit. */

import { ByteBudget } from '../../../core/async/byte-budget.ts'
import { repeat, sharedSleep, type Timer } from '../../../core/async/clock.ts'
import type { Pending } from '../../../core/async/maybe-promise.ts'
import type { Logger } from '../../../core/logger.ts'
import type { LostRange } from '../../../core/vocabulary/lost-range.ts'
import { EARLIEST, type ProducerState } from '../../../kafka/client/partition-requests.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { ProducerEntry, timestampHalves } from '../../log/producer-entry.ts'
import type { TailStart } from '../../log/truncate-log.ts'
import { isActiveBroker, isJavaBroker } from '../../metadata/lockstep-nodes.ts'
import { isStorageFailure } from '../log-failure.ts'
import { PartitionUnavailable } from '../partition-unavailable.ts'
import { deleteBelow } from '../remove-records.ts'
import { BrokerReads } from './broker-reads.ts'
import { FollowerRead, type FollowerReadParts } from './follower-read.ts'
import { LocalLimit, type LocalLimitOptions } from './local-limit.ts'
import { asLost, type MissingRange } from './missing-range.ts'
import { RemovedTombstones } from './removed-tombstones.ts'
import { ReplayTurns } from './replay-turns.ts'
import { findTailStart, type LeaderEnd } from './tail-start.ts'
import type { TailedReplica, TailPeers } from './tailed-replica.ts'
import { WholeLog } from './whole-log.ts'

interface LedReplica extends TailedReplica {
  /** -1 for a follower that has not fetched in this leader epoch. */
  readonly followerEnds: ReadonlyMap<number, number>
  /** -1 also if the last fetch came from another process than the one that is registered. */
  registeredEnd(id: number): number
  endSinceTruncation(id: number): number
  logStartMoved(): void
}

export interface LogTailsOptions extends TailPeers, LocalLimitOptions {
  readonly led: () => Iterable<LedReplica>
  /** Gives up the leadership, and checks the log as a follower. */
  readonly resign: (replica: TailedReplica, reason: PartitionUnavailable) => void
  readonly logger: Logger
}

/** For the reads of all followers. */
const READ_AHEAD_BYTES = 64 * 1024 * 1024
const PERIOD_MS = 1000
/** How long a new leader waits for a Kafka broker to reach its log end. */
const PRODUCERS_MS = 5000
const REJOIN_MS = 3000
const POLL_MS = 20

export class LogTails {
  readonly limit: LocalLimit
  readonly brokers: BrokerReads
  readonly replays: ReplayTurns
  readonly #options: LogTailsOptions
  readonly #readParts: FollowerReadParts
  readonly #reads = new Map<TailedReplica, Map<number, FollowerRead>>()
  readonly #completing = new Map<TailedReplica, Promise<void>>()
  readonly #poll: () => Promise<void>
  readonly #timer: Timer

  constructor(options: LogTailsOptions) {
    const { clock } = options
    this.#options = options
    this.limit = new LocalLimit(options)
    this.brokers = new BrokerReads(options)
    this.replays = new ReplayTurns(clock)
    const memory = new ByteBudget(READ_AHEAD_BYTES)
    this.#readParts = {
      brokers: this.brokers,
      memory,
      tombstones: new RemovedTombstones(clock),
      clock,
      logger: options.logger,
    }
    this.#poll = sharedSleep(clock, POLL_MS)
    this.#timer = repeat(clock, PERIOD_MS, () => this.#check())
  }

  /** Call it for every new replica, whose log counts against the limit at once. */
  opened(replica: TailedReplica): WholeLog {
    this.limit.opened(replica)
    return this.wholeLogOf(replica)
  }

  wholeLogOf(replica: TailedReplica): WholeLog {
    return new WholeLog(replica, this.brokers)
  }

  /** Undefined if the follower's offset lies in the tail. */
  followerRead(
    replica: LedReplica,
    { follower, offset, onRead }: { follower: number; offset: number; onRead: () => void },
  ): FollowerRead | undefined {
    const known = this.#reads.get(replica)?.get(follower)
    if (offset >= replica.log.tail.startOffset) return void known?.pause()
    const read = known ?? new FollowerRead(replica, this.#readParts, { follower, onRead })
    this.#reads.set(replica, (this.#reads.get(replica) ?? new Map<number, FollowerRead>()).set(follower, read))
    return read
  }

  /** Call it after a truncation, which makes what was read ahead obsolete. */
  forgetReads(replica: TailedReplica): void {
    for (const read of this.#reads.get(replica)?.values() ?? []) read.pause()
    this.#reads.delete(replica)
  }

  findTailStart(replica: TailedReplica, leader: LeaderEnd): Promise<TailStart | undefined> {
    return findTailStart(replica, leader, { ...this.#options, nowMs: this.#options.clock.nowMs() })
  }

  /** The dropped offsets that a Kafka replica needs, while no broker is in sync to serve them. */
  missingRange(replica: LedReplica): MissingRange | undefined {
    const { log } = replica
    if (!log.tail.isPartial || this.brokers.brokersOf(replica).length > 0) return undefined
    const brokers = [...replica.followerEnds].filter(([id]) => isJavaBroker(this.#options.image(), id))
    const to = log.tail.startOffset
    const { lacking, others = [] } = Object.groupBy(brokers, ([, end]) => (end >= 0 && end < to ? 'lacking' : 'others'))
    if (!lacking) return undefined
    const from = Math.max(log.logStartOffset, ...lacking.map(([, end]) => end))
    return { from, to, brokerEnds: brokers, holders: others.map(([id]) => id) }
  }

  /** The dropped offsets that every Kafka replica has reported not to have. */
  lostRange(replica: LedReplica): LostRange | undefined {
    const missing = this.missingRange(replica)
    return missing && asLost(missing)
  }

  /**
   * The Kafka replicas of a tail, while none is in sync. The log may have to go back to them, so its end is not final.
   * `isAwaited` selects those that run, and have not fetched in this leader epoch yet.
   */
  absentBrokers(replica: LedReplica): { readonly id: number; readonly isAwaited: boolean }[] {
    if (!replica.log.tail.isPartial || this.brokers.brokersOf(replica).length > 0) return []
    const image = this.#options.image()
    return [...replica.followerEnds].flatMap(([id, end]) => {
      const broker = image.brokers.get(id)
      return broker && isJavaBroker(image, id) ? { id, isAwaited: end < 0 && isActiveBroker(broker) } : []
    })
  }

  /**
   * Resolves when the leader knows the producers and open transactions of the whole log, or no replica can know them.
   * It must not append before. Rejects with PartitionUnavailable.
   */
  completeProducers(replica: LedReplica): Pending {
    if (replica.log.tail.knowsProducers) return undefined
    const running =
      this.#completing.get(replica) ?? this.#complete(replica).finally(() => this.#completing.delete(replica))
    this.#completing.set(replica, running)
    return running
  }

  /** Gives the brokers a moment to join the ISR after the log has gone back to them, so that a stop keeps them all. */
  async awaitBrokers(replica: LedReplica, { brokerEnds }: LostRange): Promise<void> {
    const { clock } = this.#options
    const untilMs = clock.monotonicMs() + REJOIN_MS
    const isWaiting = (): boolean => this.brokers.brokersOf(replica).length < brokerEnds.length
    while (isWaiting() && !replica.unavailable && clock.monotonicMs() < untilMs) await this.#poll()
  }

  async close(): Promise<void> {
    this.#timer.cancel()
    await this.limit.close()
  }

  async #complete(replica: LedReplica): Promise<void> {
    const { clock } = this.#options
    const { log, name } = replica
    const untilMs = clock.monotonicMs() + PRODUCERS_MS
    while (!this.lostRange(replica)) {
      if (replica.unavailable) throw replica.unavailable
      const { logEndOffset } = log
      const { leaderEpoch } = replica.assignment
      const brokers = await this.#brokersAtEnd(replica)
      const producers = brokers.length > 0 && (await this.brokers.producers(replica, brokers))
      const isCurrent = log.logEndOffset === logEndOffset && replica.assignment.leaderEpoch === leaderEpoch
      if (producers && isCurrent && !replica.unavailable) return log.tail.addProducers(producers.map(entryOf))
      if (clock.monotonicMs() >= untilMs)
        throw new PartitionUnavailable(
          ErrorCode.NOT_ENOUGH_REPLICAS,
          `only the Kafka brokers know the open transactions of ${name}, and none of them is in sync`,
        )
      await this.#poll()
    }
  }

  /** A log can end in an offset gap, which its followers do not enter. */
  async #brokersAtEnd(replica: LedReplica): Promise<number[]> {
    const { log } = replica
    const lastEnd = ((await log.lastBatch())?.lastOffset ?? log.tail.startOffset - 1) + 1
    return this.brokers.brokersOf(replica).filter(id => {
      const end = replica.endSinceTruncation(id)
      return end >= lastEnd && end <= log.logEndOffset
    })
  }

  #check(): Promise<void> {
    for (const [replica, reads] of this.#reads) {
      for (const [follower, read] of reads) if (read.expire()) reads.delete(follower)
      if (replica.unavailable || reads.size === 0) this.forgetReads(replica)
    }
    for (const replica of [...this.#options.led()]) {
      this.#readParts.tombstones.noteLogEnd(replica)
      // The next read that fails asks for another attempt.
      if (this.brokers.outOfRange.delete(replica)) this.#followBrokersStart(replica).catch(() => {})
      if (this.#hasMissedTruncation(replica)) this.#resign(replica)
      // Consumers of a paused mirror need the last stable offset too.
      else this.completeProducers(replica)?.catch(() => {})
    }
    for (const replica of this.#options.hosted)
      if (replica.settings.compacts && replica.log.tail.dropped.length > 1) this.#forgetSizes(replica)
    return this.limit.sweep()
  }

  /**
   * Without the write fence, as in a retry window, the brokers apply retention themselves. Consumers would retry the
   * deleted offsets for as long as this node claims to have them.
   */
  async #followBrokersStart(replica: LedReplica): Promise<void> {
    const { leaderEpoch } = replica.assignment
    const startOf = async (id: number): Promise<number> =>
      (await this.brokers.find(replica, EARLIEST, { brokers: [id] })).offset
    const brokerStarts = await Promise.all(this.brokers.brokersOf(replica).map(startOf))
    await replica.writes.run(async () => {
      if (replica.unavailable || replica.assignment.leaderEpoch !== leaderEpoch) return
      const offset = Math.min(...brokerStarts, replica.log.tail.startOffset, replica.highWatermark)
      await deleteBelow(replica, offset, { reason: 'brokers_log_start', brokerStarts })
      replica.logStartMoved()
    })
  }

  /** The brokers shrink what this node has dropped. The sizes would stay wrong after a change of `cleanup.policy`. */
  #forgetSizes(replica: TailedReplica): void {
    replica.writes
      .run(async () => (replica.unavailable ? undefined : await replica.log.tail.forgetSizes()))
      .catch(error => {
        if (!replica.unavailable && isStorageFailure(error)) this.#options.storageFailed(replica, error)
      })
  }

  /**
   * True if all in-sync brokers end below the tail. The previous leader has then truncated them, and died before this
   * node did the same. The node cannot give them the dropped records back.
   * A broker that has restarted with a shorter log does not count. It is about to leave the ISR.
   */
  #hasMissedTruncation(replica: LedReplica): boolean {
    const { tail } = replica.log
    if (!tail.isPartial) return false
    const ends = this.brokers.brokersOf(replica).map(id => replica.registeredEnd(id))
    return ends.length > 0 && ends.every(end => end >= 0 && end < tail.startOffset)
  }

  #resign(replica: LedReplica): void {
    const message = `${replica.name} was truncated below the records that this node has`
    this.#options.logger.warn('resigning, so that a Kafka broker can lead', { reason: message })
    this.#options.resign(replica, new PartitionUnavailable(ErrorCode.NOT_LEADER_OR_FOLLOWER, message))
  }
}

/** DescribeProducers omits the offsets of a producer's last batch. */
function entryOf(producer: ProducerState): ProducerEntry {
  const { producerId, producerEpoch, coordinatorEpoch, lastSequence, lastTimestamp, transactionStart } = producer
  const timestamp = timestampHalves(lastTimestamp)
  return Object.assign(new ProducerEntry(producerId), timestamp, {
    producerEpoch,
    coordinatorEpoch,
    transactionFirstOffset: transactionStart ?? -1,
    batches: lastSequence < 0 ? [] : [{ lastSequence, lastOffset: -1, offsetDelta: 0, ...timestamp }],
  })
}
