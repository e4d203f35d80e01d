/** An internal topic's partition that this node leads. It replays durable records, and appends by compare-and-set. */

import { isAppendConflict } from '../../broker/replica/log-failure.ts'
import type { Partition } from '../../broker/replica/partition.ts'
import { PartitionUnavailable } from '../../broker/replica/partition-unavailable.ts'
import type { ReplicaSet } from '../../broker/replica/replica-set.ts'
import type { Clock } from '../../core/async/clock.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { NotLinkCoordinator, type StateRecord } from '../../link/ports/index.ts'
import type { ReplayedTopic } from './replayed-topic.ts'

/** Bytes read at a time while replaying. */
const readBytes = 1024 * 1024

/**
 * How long an append waits for the in-sync replicas. By default, a follower that hangs leaves the ISR after 30 seconds.
 */
const replicationTimeoutMs = 35_000
const blockerCheckMs = 500

export interface LedTopicOptions {
  readonly replayed: ReplayedTopic
  readonly partition: Partition
  readonly replicas: Pick<ReplicaSet, 'lookup' | 'storageFailed'>
  readonly clock: Clock
}

/** Calls must not overlap. */
export class LedTopic {
  /** The only leader epoch in which this instance appends. A new epoch needs a new instance. */
  readonly leaderEpoch: number
  readonly #options: LedTopicOptions
  #partition: Partition

  constructor(options: LedTopicOptions) {
    this.#options = options
    this.#partition = options.partition
    this.leaderEpoch = options.partition.leaderEpoch
  }

  /** Delivers the durable records that were not replayed yet. Resolves to true if the replay advanced. */
  replay(): Promise<boolean> {
    return this.#replay(this.#leading())
  }

  /**
   * Appends one batch at the replayed offset. Rejects with NotLinkCoordinator if the log has further records or the
   * leader has changed. The caller decided on stale state then, and must decide again.
   */
  async append(records: readonly StateRecord[]): Promise<void> {
    const partition = this.#leading()
    // A record that is appended now would take effect whenever the blocker ends, long after its request has failed.
    const { commitBlocker } = partition
    if (commitBlocker !== undefined) throw new NotLinkCoordinator(commitBlocker)
    // An earlier append with an unknown outcome may have left records. The caller decided without them.
    if (await this.#replay(partition))
      throw new NotLinkCoordinator(`${partition.name} had records that were not replayed yet; try again`)
    await this.#appendBatch(partition, records)
    await this.#replay(partition).catch(error => {
      if (!(error instanceof NotLinkCoordinator)) throw error
      throw new NotLinkCoordinator(`${error.message}. The change is not committed, but can still take effect`)
    })
  }

  /** Throws NotLinkCoordinator if the leader epoch has changed since construction. */
  #leading(): Partition {
    this.#partition = this.#served(this.#partition)
    if (this.#partition.leaderEpoch !== this.leaderEpoch)
      throw new NotLinkCoordinator(`leader epoch ${this.leaderEpoch} of ${this.#partition.name} has ended`)
    return this.#partition
  }

  /** A failed log is reopened as a new Partition object. */
  #served(partition: Partition): Partition {
    if (!partition.unavailable) return partition
    try {
      return this.#options.replicas.lookup(partition.topicId, partition.index)
    } catch (error) {
      throw error instanceof PartitionUnavailable ? new NotLinkCoordinator(error.message) : error
    }
  }

  /** Compare-and-set on the log end under the leader epoch. */
  async #appendBatch(partition: Partition, records: readonly StateRecord[]): Promise<void> {
    const { leaderEpoch } = this
    const baseOffset = this.#options.replayed.offset
    const timestamp = BigInt(this.#options.clock.nowMs())
    const batch = buildBatch({
      baseOffset,
      leaderEpoch,
      records: records.map(({ key, value }, offsetDelta) => ({ offsetDelta, timestamp, key, value })),
    })
    try {
      await partition.writes.run(async () => {
        partition.assertAvailable()
        if (partition.leaderEpoch !== leaderEpoch)
          throw new NotLinkCoordinator(`leader epoch ${leaderEpoch} of ${partition.name} has ended`)
        await partition.log.appendMirror(batch, { leaderEpoch, expectedEndOffset: baseOffset })
        partition.appended(batch.length)
      })
    } catch (error) {
      if (error instanceof NotLinkCoordinator) throw error
      if (error instanceof PartitionUnavailable || isAppendConflict(error)) throw new NotLinkCoordinator(error.message)
      this.#options.replicas.storageFailed(partition, error)
      throw error
    }
  }

  async #replay(partition: Partition): Promise<boolean> {
    const { replayed } = this.#options
    const { log } = partition
    const begin = Math.max(replayed.offset, log.logStartOffset)
    const end = log.logEndOffset
    if (end < replayed.offset)
      throw new Error(`${partition.name} ends at ${end}: durable records up to ${replayed.offset} are lost`)
    await this.#makeDurable(partition, end)
    let offset = begin
    while (offset < end) {
      const result = await log.read({ offset, maxBytes: readBytes, maxOffset: end, minOneBatch: true })
      // Skipping a record could make a mirror writable.
      if (result.kind !== 'batches' || result.nextOffset <= offset)
        throw new Error(`${partition.name} cannot be read at offset ${offset}`)
      replayed.deliver(result.records)
      offset = result.nextOffset
    }
    // Compaction can leave an offset gap at the log end.
    replayed.skipTo(end)
    return end > begin
  }

  /** Flushes the log and waits until the high watermark reaches `end`, which takes `min.insync.replicas` replicas. */
  async #makeDurable(partition: Partition, end: number): Promise<void> {
    const { clock, replicas } = this.#options
    try {
      await partition.log.flush()
    } catch (error) {
      replicas.storageFailed(partition, error)
      throw error
    }
    const deadline = clock.monotonicMs() + replicationTimeoutMs
    for (;;) {
      const result = await partition.reachHighWatermark(end, { timeoutMs: blockerCheckMs, clock })
      if (result === 'reached') return
      if (result === 'gone') throw new NotLinkCoordinator(`this node no longer leads ${partition.name}`)
      // The periodic check would remove a follower that hangs up to half a lag time later.
      partition.checkFollowers()
      const { commitBlocker, followerEnds } = partition
      if (commitBlocker !== undefined) throw new NotLinkCoordinator(commitBlocker)
      if (clock.monotonicMs() < deadline) continue
      const behind = partition.assignment.isr.filter(id => (followerEnds.get(id) ?? end) < end)
      if (behind.length === 0) throw new NotLinkCoordinator(`an ISR change of ${partition.name} is still in flight`)
      const shrink = partition.isrProposal ? ', and the controller has not confirmed its removal from the ISR' : ''
      throw new NotLinkCoordinator(
        `broker ${behind.join(', ')} has not replicated ${partition.name} to offset ${end}${shrink}`,
      )
    }
  }
}
