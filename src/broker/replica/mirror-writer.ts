/**
 * Writes to a mirror partition: appends batches at their source offsets, moves the log start offset, and aborts open
 * transactions when the mirror stops.
 */
import type { Clock } from '../../core/async/clock.ts'
import type { MaybePromise, Pending } from '../../core/async/maybe-promise.ts'
import type { StartEvidence, TruncationEvidence } from '../../core/vocabulary/evidence.ts'
import type { LostRange } from '../../core/vocabulary/lost-range.ts'
import { isAmong, type TransactionId } from '../../core/vocabulary/transaction-id.ts'
import { restartsAt } from '../../core/vocabulary/visible-end.ts'
import { readBatchHeader } from '../../kafka/protocol/batches/batch-header.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import { isForwardedBy, localProducerId } from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import { buildResetMarker, hasProducerState } from '../../kafka/protocol/batches/reset-marker.ts'
import { LogError } from '../log/log-error.ts'
import type { OpenTransaction } from '../log/producer-state.ts'
import { lastBatchIn } from './log-batches.ts'
import { isStorageFailure } from './log-failure.ts'
import type { Partition } from './partition.ts'
import { deleteBelow, restartEmpty, truncateFrom } from './remove-records.ts'
import { asLost, missingText } from './tail/missing-range.ts'

const MARKERS_PER_APPEND = 1000

export interface MirrorState {
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  /** Present while the topic is held back. Neither consumers nor followers have seen the log from there on. */
  readonly visibleEnd?: number | undefined
  /** Present with `visibleEnd`, which it exceeds if the log ends below its cut. */
  readonly holdLimit?: number | undefined
  readonly leaderEpoch: number
  /** No batch on disk, not even below the log start. */
  readonly isEmpty: boolean
  /** Compaction may have removed records below this offset. Absent if nothing was compacted. */
  readonly cleanedOffset?: number
  /** Describes the records that no replica has any more. */
  readonly loss?: string
  readonly missingRange?: LostRange | undefined
  readonly lostRange?: LostRange | undefined
  /** Present while the high watermark cannot advance. The whole ISR has the log up to `replicatedEnd`. */
  readonly underMinIsr?: { readonly inSync: number; readonly required: number; readonly replicatedEnd: number }
}

/** The part of ReplicaSet that a mirror needs. */
export interface MirrorContext {
  readonly clock: Clock
  flushSoon(partition: Partition, origin?: 'mirrored'): void
  /** Reports a log that cannot be written, and reopens it if necessary. */
  storageFailed(partition: Partition, error: unknown): void
}

/**
 * Every write runs in the partition's write queue. It rejects with PartitionUnavailable if this node no longer leads,
 * and with LogError 'conflict' if the log end or leader epoch is not what the caller expects.
 */
export class MirrorWriter {
  readonly #partition: Partition
  readonly #context: MirrorContext

  constructor(partition: Partition, context: MirrorContext) {
    this.#partition = partition
    this.#context = context
  }

  state(): MirrorState {
    const { log, highWatermark, lastStableOffset, leaderEpoch, isHeldBack, visibleEnd } = this.#partition
    const { logStartOffset, logEndOffset, isEmpty } = log
    const { isPartial, startOffset } = log.tail
    // The brokers compact what this node has dropped.
    const cleanedOffset = isPartial && this.#partition.settings.compacts ? startOffset : log.cleaning.cleanedOffset
    const state: MirrorState = {
      logStartOffset,
      logEndOffset,
      highWatermark,
      lastStableOffset,
      leaderEpoch,
      isEmpty,
      cleanedOffset,
      visibleEnd: isHeldBack ? visibleEnd : undefined,
    }
    if (isHeldBack) Object.assign(state, { holdLimit: this.#partition.holdLimit })
    const missingRange = isPartial ? this.#partition.tails?.missingRange(this.#partition) : undefined
    if (missingRange)
      Object.assign(state, {
        missingRange,
        loss: missingText(missingRange, this.#partition),
        lostRange: asLost(missingRange),
      })
    const { isr, effectiveMinIsr: required } = this.#partition
    return isr.length >= required ? state : this.#underMinIsr(state)
  }

  #underMinIsr(state: MirrorState): MirrorState {
    const { isr, effectiveMinIsr: required, followerEnds, assignment, visibleEnd } = this.#partition
    const replicatedEnd = Math.min(...assignment.isr.map(id => followerEnds.get(id) ?? visibleEnd))
    return { ...state, underMinIsr: { inSync: isr.length, required, replicatedEnd } }
  }

  /**
   * Appends whole verified batches with their offsets, restamping the leader epoch in place. Not durable yet: flushed
   * soon in the background, or by `flush`. `leaderEpoch` is the epoch that the caller writes under.
   */
  append(batches: Buffer, expected: { readonly endOffset: number; readonly leaderEpoch: number }): MaybePromise<void> {
    const { tails, writes } = this.#partition
    const append = this.#append.bind(this, batches, expected)
    return tails ? this.#whenRoom(tails, batches.length, append) : writes.runNow(append, this.#reportFailure)
  }

  #whenRoom(
    { limit }: NonNullable<Partition['tails']>,
    bytes: number,
    append: () => MaybePromise<void>,
  ): MaybePromise<void> {
    return limit.whenRoom(this.#partition, bytes, () => this.#partition.writes.runNow(append, this.#reportFailure))
  }

  #append(batches: Buffer, expected: Parameters<MirrorWriter['append']>[1]): MaybePromise<void> {
    const partition = this.#partition
    partition.assertAvailable()
    this.#expectEpoch(expected.leaderEpoch)
    const appended = partition.log.appendMirror(batches, {
      leaderEpoch: expected.leaderEpoch,
      expectedEndOffset: expected.endOffset,
      unawaited: partition.assignment.replicas.length === 1 && partition.waiting === 0,
    })
    return appended instanceof Promise ? appended.then(this.#appended.bind(this, batches)) : this.#appended(batches)
  }

  #appended({ length }: Buffer): void {
    this.#partition.appended(length)
    this.#context.flushSoon(this.#partition, 'mirrored')
  }

  /**
   * Makes an empty log start at `offset`, unless that lies beyond its hold. Otherwise advances the log end to it, which
   * leaves an offset gap. Consumers and followers pass a gap only with the batch after it, so the last offset of the gap
   * gets a marker.
   */
  async startAt(offset: number): Promise<MirrorState> {
    const { log } = this.#partition
    const restarts = (): boolean => restartsAt(this.state(), offset)
    // A restart forgets the producers.
    if (!restarts()) await this.completeProducers()
    return await this.#write(async () => {
      if (restarts()) {
        await restartEmpty(this.#partition, offset)
        await this.#truncated()
      } else if (offset > log.logEndOffset) await this.#appendResets([this.#unusedProducerId()], offset - 1)
    })
  }

  /** Resolves when the writes in flight have ended. */
  settle(): Promise<MirrorState> {
    return this.#write(async () => {})
  }

  /** Raises the log start offset, at most to the high watermark. Never lowers it. */
  raiseLogStart(offset: number, evidence: StartEvidence): Promise<MirrorState> {
    return this.#write(async () => {
      const { log, highWatermark } = this.#partition
      const target = Math.min(offset, highWatermark)
      if (target <= log.logStartOffset) return
      await deleteBelow(this.#partition, target, evidence)
      this.#partition.logStartMoved()
    })
  }

  /**
   * Truncates the log to `wanted`, or to the start of the batch that contains it. An offset gap before that goes too.
   * Rejects with LogError 'conflict' if followers could not detect the truncation. The caller must then start a new
   * leader epoch.
   */
  async truncate(wanted: number, evidence: TruncationEvidence): Promise<MirrorState> {
    // A broker's log ends with a whole batch, and no broker may be in sync to confirm that.
    const offset = evidence.reason === 'brokers_log_end' ? wanted : await this.#endOfBatchesBelow(wanted)
    return await this.#write(async () => {
      if (this.#partition.truncationNeedsNewEpoch(offset))
        throw new LogError(
          'conflict',
          `${this.#partition.name} can be truncated to ${offset} only in a new leader epoch`,
        )
      await this.#truncate(wanted, evidence, offset)
    })
  }

  /** Truncates records that were held back. No follower has them, so that needs no new leader epoch. */
  dropHidden(offset: number): Promise<MirrorState> {
    return this.#write(() =>
      this.#truncate(offset, { reason: 'never_visible', visibleEnd: this.#partition.visibleEnd }, offset),
    )
  }

  async #truncate(wanted: number, evidence: TruncationEvidence, batchStart: number): Promise<void> {
    await truncateFrom(this.#partition, wanted, evidence, { leaderEpoch: this.#partition.leaderEpoch, batchStart })
    await this.#truncated()
  }

  /** A truncation or a restart can remove the start of the current epoch. Followers need it to compare their logs. */
  async #truncated(): Promise<void> {
    const { log, leaderEpoch } = this.#partition
    if ((log.latestEpoch ?? -1) < leaderEpoch) await log.assignEpochStart(leaderEpoch, log.logEndOffset)
    this.#partition.truncated()
  }

  /** Call it before the producers are read or a batch is appended. Rejects with PartitionUnavailable. */
  completeProducers(): Pending {
    return this.#partition.tails?.completeProducers(this.#partition)
  }

  openTransactions(): readonly OpenTransaction[] {
    return this.#partition.log.openTransactions()
  }

  /** Appends a COMMIT marker for each of these transactions that is open. */
  async commitTransactions(committed: readonly TransactionId[]): Promise<void> {
    await this.completeProducers()
    await this.#write(async () => {
      for (const transaction of this.#partition.log.openTransactions())
        if (isAmong(committed, transaction)) await this.#appendEnd('commit', transaction)
    })
  }

  /**
   * Appends an ABORT marker for every open transaction, oldest first, and resolves to them when that is durable.
   * A sole replica also clears the state of the source's producers, because local producers can have the same ids.
   * With followers, that takes `resetProducers`. The producers that were forwarded with this key keep their state.
   */
  async abortOpenTransactions(forwardingKey?: string): Promise<readonly OpenTransaction[]> {
    const aborted: OpenTransaction[] = []
    await this.completeProducers()
    await this.#write(async () => {
      for (const transaction of this.#partition.log.openTransactions()) {
        await this.#appendEnd('abort', transaction)
        aborted.push(transaction)
      }
      if (this.#partition.assignment.replicas.length === 1)
        await this.#partition.log.forgetProducers(await this.#adoptedProducers(), forwardingKey)
    })
    await this.flush()
    return aborted
  }

  /** Appends a reset marker for each of these producers that is neither reset nor adopted yet. */
  async resetProducers(producerIds: readonly bigint[]): Promise<void> {
    await this.#write(async () => {
      const { log } = this.#partition
      const pending = new Set(producerIds)
      for (const producer of log.producers()) if (!hasProducerState(producer)) pending.delete(producer.producerId)
      for (const producerId of await this.#adoptedProducers()) pending.delete(producerId)
      await this.#appendResets([...pending], log.logEndOffset)
    })
  }

  /** Resolves when everything appended before the call is on disk. */
  flush(): Promise<void> {
    return this.#partition.log.flush().catch(this.#reportFailure)
  }

  /** With an offset gap at the end of the log, no consumer could reach that end, and no follower could join the ISR. */
  async #endOfBatchesBelow(offset: number): Promise<number> {
    const { log, whole } = this.#partition
    const { logStartOffset: startOffset, logEndOffset } = log
    if (offset <= startOffset || offset >= logEndOffset) return offset
    const last = await lastBatchIn(whole, { startOffset, endOffset: offset })
    return last ? last.lastOffset + 1 : startOffset
  }

  /** A reset marker for this id ends no transaction, and makes no replica forget a producer that can still retry. */
  #unusedProducerId(): bigint {
    const used = new Set([...this.#partition.log.producers()].filter(hasProducerState).map(each => each.producerId))
    let producerId = 0n
    while (used.has(producerId)) producerId++
    return producerId
  }

  /** Appends a reset marker for each id, from `firstOffset` on. */
  async #appendResets(producerIds: readonly bigint[], firstOffset: number): Promise<void> {
    const { log, leaderEpoch } = this.#partition
    const timestamp = await this.#markerTimestamp()
    for (let from = 0; from < producerIds.length; from += MARKERS_PER_APPEND) {
      const markerOf = (producerId: bigint, index: number): Buffer =>
        buildResetMarker({ producerId, offset: firstOffset + from + index, timestamp, leaderEpoch })
      const markers = Buffer.concat(producerIds.slice(from, from + MARKERS_PER_APPEND).map(markerOf))
      await log.appendMirror(markers, { leaderEpoch, expectedEndOffset: log.logEndOffset })
      this.#partition.appended(markers.length)
    }
  }

  /**
   * The ids that an interrupted handover of release 0.3.0 has adopted with empty batches. Their state belongs to
   * producers of this cluster. The last batch of such an id is followed by the reset marker of its forwarded id.
   */
  async #adoptedProducers(): Promise<Set<bigint>> {
    const { log, whole, topicId } = this.#partition
    const forwarded = [...log.producers()].filter(({ producerId }) => isForwardedBy(topicId, producerId))
    const own = new Set<bigint>()
    for (const entry of forwarded) {
      const localId = localProducerId(entry.producerId)
      const last = log.producer(localId)?.lastBatch
      if (hasProducerState(entry) || !last || last.lastOffset < 0) continue
      const offset = last.lastOffset + 1
      const read = await whole.read({ offset, maxBytes: 1, maxOffset: log.logEndOffset, minOneBatch: true })
      const next = read.kind === 'batches' && read.records.length > 0 ? readBatchHeader(read.records, 0) : undefined
      if (next?.baseOffset === offset && next.producerId === entry.producerId && !hasProducerState(next))
        own.add(localId).add(entry.producerId)
    }
    return own
  }

  /**
   * A marker must not be newer than the mirrored records. Kafka would return it for the largest timestamp and for
   * searches that find nothing at the source, and retention would keep its segment longer.
   */
  async #markerTimestamp(): Promise<bigint> {
    const now = BigInt(this.#context.clock.nowMs())
    const batch = await this.#partition.whole.lastBatch().catch(error => {
      // A stop must not wait for a broker.
      if (isStorageFailure(error)) throw error
    })
    const last = batch?.maxTimestamp ?? now
    return last < now ? last : now
  }

  async #appendEnd(type: 'abort' | 'commit', transaction: OpenTransaction): Promise<void> {
    const { log, leaderEpoch } = this.#partition
    const endOffset = log.logEndOffset
    const marker = buildEndMarker({
      type,
      producerId: transaction.producerId,
      producerEpoch: transaction.producerEpoch,
      // Kafka fences a marker whose coordinator epoch is below that of the producer's previous marker.
      coordinatorEpoch: Math.max(0, transaction.coordinatorEpoch),
      offset: endOffset,
      timestamp: await this.#markerTimestamp(),
      leaderEpoch,
    })
    await log.appendMirror(marker, { leaderEpoch, expectedEndOffset: endOffset })
    this.#partition.appended(marker.length)
  }

  async #write(operation: () => Promise<void>): Promise<MirrorState> {
    return await this.#partition.writes.run(async () => {
      this.#partition.assertAvailable()
      await operation().catch(this.#reportFailure)
      this.#context.flushSoon(this.#partition)
      return this.state()
    })
  }

  readonly #reportFailure = (error: unknown): never => {
    if (isStorageFailure(error)) this.#context.storageFailed(this.#partition, error)
    throw error
  }

  #expectEpoch(leaderEpoch: number): void {
    if (leaderEpoch === this.#partition.leaderEpoch) return
    throw new LogError(
      'conflict',
      `${this.#partition.name} is at leader epoch ${this.#partition.leaderEpoch}, not ${leaderEpoch}`,
    )
  }
}
