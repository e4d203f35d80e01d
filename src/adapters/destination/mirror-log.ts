/** Adapts a partition that this node leads to the link engine's MirrorLog port. */

import { isAppendConflict } from '../../broker/replica/log-failure.ts'
import { type MirrorContext, MirrorWriter } from '../../broker/replica/mirror-writer.ts'
import type { Partition } from '../../broker/replica/partition.ts'
import { PartitionUnavailable } from '../../broker/replica/partition-unavailable.ts'
import type { ReplicaSet } from '../../broker/replica/replica-set.ts'
import { estimatedBytesAtRisk } from '../../broker/replica/tail/tail-retention.ts'
import type { ByteBudget } from '../../core/async/byte-budget.ts'
import type { MaybePromise, Pending } from '../../core/async/maybe-promise.ts'
import { messageOf } from '../../core/errors.ts'
import type { StartEvidence, TruncationEvidence } from '../../core/vocabulary/evidence.ts'
import type { RetentionLimits } from '../../core/vocabulary/retention-limits.ts'
import { hasProducerState } from '../../kafka/protocol/batches/reset-marker.ts'
import {
  APPENDED,
  type AppendResult,
  type MirrorLog,
  MirrorLogConflict,
  type MirrorLogState,
  type OpenTransaction,
  type TransactionId,
} from '../../link/ports/index.ts'
import { isThinned } from './compaction-traces.ts'
import type { Truncation } from './joined/tiered-truncation.ts'
import type { LockstepLog } from './producer-logs.ts'

/** The extra steps for a partition that other brokers replicate and can lead. */
export interface LogReclaim {
  /** Removes what other leaders appended after the mirrored data, or rejects. */
  reclaim(partition: Partition, mirror: MirrorWriter): Pending
  /** Resolves when this node leads the partition in a later epoch, in which nothing is appended yet. */
  beginEpoch(partition: Partition): Promise<void>
  /** Resolves to the reason if the other brokers cannot follow this truncation. */
  truncationRefusal?(truncation: Truncation): Promise<string | undefined>
}

export class LocalMirrorLog implements MirrorLog, LockstepLog {
  readonly ledBy = 'node'
  readonly #replicas: MirrorContext & Pick<ReplicaSet, 'lookup'>
  readonly #reclaim: LogReclaim | undefined
  readonly #diskSlots: ByteBudget
  #partition: Partition
  #mirror: MirrorWriter

  constructor(
    partition: Partition,
    replicas: MirrorContext & Pick<ReplicaSet, 'lookup'>,
    { reclaim, diskSlots }: { readonly reclaim: LogReclaim | undefined; readonly diskSlots: ByteBudget },
  ) {
    this.#diskSlots = diskSlots
    this.#replicas = replicas
    this.#reclaim = reclaim
    this.#partition = partition
    this.#mirror = new MirrorWriter(partition, replicas)
  }

  state(): MirrorLogState {
    return this.#current().mirror.state()
  }

  async refresh(): Promise<MirrorLogState> {
    const { partition, mirror } = this.#current()
    const { log, replicasEnd } = partition
    const { logStartOffset, logEndOffset } = log
    const lastEpoch = logEndOffset > logStartOffset ? log.epochAt(logEndOffset - 1) : undefined
    return { ...mirror.state(), lastEpoch, replicasEnd }
  }

  /** No failure is fatal: a failed log is reopened, and the engine resumes at its end. */
  append(batches: Buffer, options: Parameters<MirrorLog['append']>[1]): MaybePromise<AppendResult> {
    const { mirror } = this.#current()
    const { expectedEndOffset: endOffset, leaderEpoch = mirror.state().leaderEpoch } = options
    const appended = mirror.append(batches, { endOffset, leaderEpoch })
    if (!(appended instanceof Promise)) return APPENDED
    return appended.then(
      () => APPENDED,
      error => ({ kind: 'retry', reason: messageOf(error) }),
    )
  }

  reclaim(): Pending {
    const { partition, mirror } = this.#current()
    const pending =
      this.#reclaim?.reclaim(partition, mirror)?.then(this.completeProducers.bind(this)) ?? mirror.completeProducers()
    return pending && conflicts(pending)
  }

  /** A node that has only the tail of the log must ask a Kafka broker for the producers before it. */
  completeProducers(): Promise<void> {
    return conflicts(this.#current().mirror.completeProducers())
  }

  // Writes are quick, and an offset gap costs nothing.
  supervise(): void {}

  async assertMaySkip(): Promise<void> {}

  mayLeaveGap(): boolean {
    return true
  }

  onFollowing(): undefined {}

  startAt(offset: number): Promise<MirrorLogState> {
    return conflicts(this.#current().mirror.startAt(offset))
  }

  settle(): Promise<MirrorLogState> {
    return conflicts(this.#current().mirror.settle())
  }

  raiseLogStart(offset: number, evidence: StartEvidence): Promise<MirrorLogState> {
    return conflicts(this.#current().mirror.raiseLogStart(offset, evidence))
  }

  async truncate(offset: number, evidence: TruncationEvidence): Promise<MirrorLogState> {
    const { partition } = this.#current()
    const { topicId, index, log } = partition
    // Going back to the brokers' log end removes nothing from them, and none of them is in sync then.
    const affectsBrokers = offset < log.logEndOffset && evidence.reason !== 'brokers_log_end'
    const refusal = affectsBrokers && (await this.#reclaim?.truncationRefusal?.({ topicId, partition: index, offset }))
    if (refusal) throw new Error(refusal)
    if (this.#reclaim && partition.truncationNeedsNewEpoch(offset)) await this.#reclaim.beginEpoch(partition)
    return await conflicts(this.#current().mirror.truncate(offset, evidence))
  }

  openTransactions(): readonly OpenTransaction[] {
    return this.#current().mirror.openTransactions()
  }

  dropHidden(offset: number): Promise<void> {
    return this.#withDiskSlot(async () => void (await conflicts(this.#current().mirror.dropHidden(offset))))
  }

  commitTransactions(committed: readonly TransactionId[]): Promise<void> {
    return this.#withDiskSlot(() => conflicts(this.#current().mirror.commitTransactions(committed)))
  }

  abortOpenTransactions(forwardingKey?: string): Promise<readonly OpenTransaction[]> {
    return this.#withDiskSlot(() => conflicts(this.#current().mirror.abortOpenTransactions(forwardingKey)))
  }

  resetProducers(producerIds: readonly bigint[]): Promise<void> {
    return this.#withDiskSlot(() => conflicts(this.#current().mirror.resetProducers(producerIds)))
  }

  retryingProducerIds(): readonly bigint[] {
    return this.#current().partition.log.retryingProducerIds()
  }

  lastBatch(): Promise<{ baseOffset: number; lastOffset: number; crc: number } | undefined> {
    return this.#current().partition.whole.lastBatch()
  }

  async readBatches({ offset, maxBytes }: { offset: number; maxBytes: number }): Promise<Buffer> {
    const { log, whole, name } = this.#current().partition
    const result = await whole.read({ offset, maxBytes, maxOffset: log.logEndOffset, minOneBatch: true })
    if (result.kind === 'batches') return result.records
    throw new RangeError(`${name} holds offsets ${result.logStartOffset} to ${result.logEndOffset - 1}, not ${offset}`)
  }

  async compactedTo(): Promise<number> {
    const { log, settings } = this.#current().partition
    const { cleanedOffset } = log.cleaning
    // `cleanedOffset` covers only this node's cleaner. Data replicated from another leader may be compacted too.
    const mayBeThinned = this.#reclaim !== undefined && settings.compacts
    return mayBeThinned && (await isThinned(this)) ? log.logEndOffset : cleanedOffset
  }

  producerIdMax(): bigint {
    return this.#current().partition.log.maxProducerId
  }

  producerIds(): readonly bigint[] {
    return [...this.#current().partition.log.producers()].filter(hasProducerState).map(({ producerId }) => producerId)
  }

  retentionBytesAtRisk(limits: RetentionLimits): Promise<number> {
    const { partition } = this.#current()
    const { log, highWatermark } = partition
    const nowMs = this.#replicas.clock.nowMs()
    if (log.tail.isPartial) return estimatedBytesAtRisk(partition, limits, nowMs)
    return log.cleaning.condemnedBytes(highWatermark, { nowMs, limits })
  }

  flush(): Promise<void> {
    return this.#withDiskSlot(() => this.#current().mirror.flush())
  }

  /** An action calls thousands of logs at once. Each call holds file descriptors and delays the node's other I/O. */
  async #withDiskSlot<T>(work: () => Promise<T>): Promise<T> {
    const release = this.#diskSlots.tryAcquire(1) ?? (await this.#diskSlots.acquire(1))
    try {
      return await work()
    } finally {
      release()
    }
  }

  /** A failed log is reopened as a new Partition object. Until then, the old object reports why it is unavailable. */
  #current(): { readonly partition: Partition; readonly mirror: MirrorWriter } {
    const partition = this.#partition.unavailable && this.#lookup()
    if (partition) {
      this.#partition = partition
      this.#mirror = new MirrorWriter(partition, this.#replicas)
    }
    return { partition: this.#partition, mirror: this.#mirror }
  }

  #lookup(): Partition | undefined {
    try {
      return this.#replicas.lookup(this.#partition.topicId, this.#partition.index)
    } catch (error) {
      if (error instanceof PartitionUnavailable) return undefined
      throw error
    }
  }
}

/** Rejects with MirrorLogConflict if the log end or the leader has changed. */
async function conflicts<T>(operation: MaybePromise<T>): Promise<T> {
  try {
    return await operation
  } catch (error) {
    const lost = error instanceof PartitionUnavailable || isAppendConflict(error)
    throw lost ? new MirrorLogConflict(error.message) : error
  }
}
