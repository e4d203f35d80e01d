/** Reads one partition of the destination from its leader. It sees what consumers see: the log up to the HW. */

import type { Uuid } from '../../../../core/uuid.ts'
import type { RetentionLimits } from '../../../../core/vocabulary/retention-limits.ts'
import { DEBUGGING_REPLICA, EARLIEST, LATEST, type LogBound } from '../../../../kafka/client/partition-requests.ts'
import { batchesIn } from '../../../../kafka/protocol/batches/batch-iteration.ts'
import type { MirrorLogState, NodeLog, OpenTransaction } from '../../../../link/ports/index.ts'
import { isThinned } from '../../compaction-traces.ts'
import type { Target } from './write-requests.ts'
import type { SettledLog, WriterClient, WriterTopics } from './writer-ports.ts'

export interface LeaderLogOptions {
  readonly client: Pick<WriterClient, 'brokers'>
  readonly topics: WriterTopics
}

export class LeaderLog {
  readonly topicId: Uuid
  readonly partition: number
  readonly #options: LeaderLogOptions
  #logStartOffset = 0
  #logEndOffset = 0
  #leaderEpoch = -1

  constructor(topicId: Uuid, partition: number, options: LeaderLogOptions) {
    this.topicId = topicId
    this.partition = partition
    this.#options = options
  }

  get isCompacted(): boolean {
    return this.#options.topics.config(this.topicId, 'cleanup.policy')?.includes('compact') === true
  }

  /** The leader epoch in the cached metadata, or -1. */
  get routeEpoch(): number {
    return this.#options.topics.routeOf(this.topicId, this.partition)?.leaderEpoch ?? -1
  }

  get logStartOffset(): number {
    return this.#logStartOffset
  }

  state(): MirrorLogState {
    return this.#stateOf(this.#logStartOffset, this.#logEndOffset)
  }

  /** The state of the log up to this offset. */
  stateAt(logEndOffset: number): MirrorLogState {
    return this.#stateOf(Math.min(this.#logStartOffset, logEndOffset), logEndOffset)
  }

  #stateOf(logStartOffset: number, logEndOffset: number): MirrorLogState {
    const isEmpty = logStartOffset === logEndOffset
    return { logStartOffset, logEndOffset, highWatermark: logEndOffset, leaderEpoch: this.#leaderEpoch, isEmpty }
  }

  /** Takes offsets from the response to a write. */
  learn({ logStartOffset = this.#logStartOffset, logEndOffset = this.#logEndOffset }): void {
    this.#logStartOffset = logStartOffset
    this.#logEndOffset = logEndOffset
  }

  /** The leader by the cached metadata. Throws if there is none. */
  target(): Target {
    const { topicId, partition } = this
    const route = this.#options.topics.routeOf(topicId, partition)
    if (!route) throw new Error(`the destination has no partition ${partition} of the topic with id ${topicId}`)
    // A deposed leader reports a log end that its successor has passed.
    if (route.leader < 0 || route.leaderEpoch < this.#leaderEpoch)
      throw new Error(`${route.topic}-${partition} has no leader at the destination`)
    this.#leaderEpoch = route.leaderEpoch
    return {
      topic: route.topic,
      topicId,
      partition,
      name: `${route.topic}-${partition}`,
      leader: route.leader,
      leaderEpoch: route.leaderEpoch,
    }
  }

  /** Runs a read at the leader, and once more with fresh metadata if it fails. */
  async atLeader<T>(read: (target: Target) => Promise<T>): Promise<T> {
    try {
      return await read(this.target())
    } catch {
      await this.#options.topics.refresh(this.topicId)
      return await read(this.target())
    }
  }

  async refresh(): Promise<MirrorLogState> {
    const [logStartOffset, logEndOffset] = await this.atLeader(target => this.#bounds(target))
    this.learn({ logStartOffset: Math.min(logStartOffset, logEndOffset), logEndOffset })
    return this.state()
  }

  /** Includes what is not replicated yet, which a consumer's ListOffsets hides. */
  logEnd(target: Target): Promise<number> {
    const lookup = { ...target, timestamp: LATEST, replicaId: DEBUGGING_REPLICA }
    return this.#options.client.brokers.listOffset(target.leader, lookup)
  }

  /**
   * Rejects unless the log end equals an earlier HW of the same leader epoch. Nothing was then appended in between, so
   * the producers belong to that log end.
   */
  async settled(target: Target): Promise<SettledLog> {
    const { leader, topic, partition } = target
    const [logStartOffset, highWatermark] = await this.#bounds(target)
    const producers = await this.#options.client.brokers.producerStates(leader, topic, partition)
    const [logEndOffset, topicId] = await Promise.all([this.logEnd(target), this.#options.topics.idAt(leader, topic)])
    // These requests name the topic. A recreated one would look like a log that has lost its records.
    if (topicId !== this.topicId) throw new Error(`the mirror topic ${topic} was deleted at the destination`)
    if (logEndOffset !== highWatermark)
      throw new Error(`offsets ${highWatermark} to ${logEndOffset - 1} of ${topic}-${partition} are not replicated yet`)
    return { logStartOffset, logEndOffset, producers }
  }

  read(target: Target, range: { offset: number; maxBytes: number }, knownEnd?: number): Promise<Buffer> {
    return this.#options.client.brokers.readBatches(
      target.leader,
      { ...target, ...range, servedBy: 'leader' },
      knownEnd,
    )
  }

  /** The first offset whose timestamp is at least this one. Undefined does not prove that there is none. */
  async search(timestamp: number): Promise<number | undefined> {
    const { brokers } = this.#options.client
    const { offset } = await this.atLeader(at => brokers.findRecord(at.leader, { ...at, timestamp: BigInt(timestamp) }))
    return offset < 0 ? undefined : offset
  }

  #bounds(target: Target): Promise<[logStartOffset: number, highWatermark: number]> {
    const list = (timestamp: LogBound) =>
      this.#options.client.brokers.listOffset(target.leader, { ...target, timestamp })
    return Promise.all([list(EARLIEST), list(LATEST)])
  }
}

/** The engine's view of such a log. Every write was acknowledged by all in-sync replicas, so nothing needs a flush. */
export class ReplicatedLog implements NodeLog {
  readonly #log: LeaderLog

  constructor(log: LeaderLog) {
    this.#log = log
  }

  state(): MirrorLogState {
    return this.#log.state()
  }

  async refresh(): Promise<MirrorLogState> {
    await this.#log.refresh()
    return this.state()
  }

  settle(): Promise<MirrorLogState> {
    return this.refresh()
  }

  async flush(): Promise<void> {
    await this.settle()
  }

  readBatches(range: { offset: number; maxBytes: number }): Promise<Buffer> {
    return this.#log.atLeader(target => this.#log.read(target, range, this.#log.state().logEndOffset))
  }

  async compactedTo(): Promise<number> {
    return this.#log.isCompacted && (await isThinned(this)) ? this.state().logEndOffset : 0
  }

  /** The mirror's batches are not transactional, and a log is adopted only without open transactions. */
  openTransactions(): readonly OpenTransaction[] {
    return []
  }

  async lastBatch(): Promise<{ baseOffset: number; lastOffset: number; crc: number } | undefined> {
    const { isEmpty, logEndOffset } = this.state()
    if (isEmpty) return undefined
    return batchesIn(await this.readBatches({ offset: logEndOffset - 1, maxBytes: 1 })).next().value ?? undefined
  }

  retentionBytesAtRisk(_limits: RetentionLimits): Promise<number> {
    return Promise.reject(new Error("the sizes of the destination's segments cannot be read through the client port"))
  }
}
