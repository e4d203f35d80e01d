/** A mirror log in memory that loses what was not flushed when its process is killed. */

import type { KafkaLog, LockstepLog } from '../../adapters/destination/producer-logs.ts'
import { retryingProducerIds } from '../../broker/log/forwarded-producers.ts'
import { ProducerState } from '../../broker/log/producer-state.ts'
import { type Hold, HoldBack } from '../../broker/replica/leading/hold-back.ts'
import {
  checkStart,
  checkTruncation,
  type StartEvidence,
  type TruncationEvidence,
} from '../../core/vocabulary/evidence.ts'
import type { LostRange } from '../../core/vocabulary/lost-range.ts'
import type { RetentionLimits } from '../../core/vocabulary/retention-limits.ts'
import { isAmong, type TransactionId } from '../../core/vocabulary/transaction-id.ts'
import { restartsAt } from '../../core/vocabulary/visible-end.ts'
import { BatchCursor } from '../../kafka/protocol/batches/batch-cursor.ts'
import {
  type BatchHeader,
  isControl,
  isTransactional,
  readBatchHeader,
} from '../../kafka/protocol/batches/batch-header.ts'
import { batchesIn, bytesOfBatch, completeBytes } from '../../kafka/protocol/batches/batch-iteration.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import { isForwardedProducerId } from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import { buildResetMarker, hasProducerState } from '../../kafka/protocol/batches/reset-marker.ts'
import { restampBatch } from '../../kafka/protocol/batches/restamp-batch.ts'
import type { AppendResult, LogSupervisor, MirrorLog, MirrorLogState, OpenTransaction } from '../ports/index.ts'
import type { CrashingProcess } from './crashing-process.ts'

interface StoredBatch {
  readonly header: BatchHeader
  readonly bytes: Buffer
}

/** What is on disk and in memory of one partition; shared by all processes. */
export class FakePartition {
  logStartOffset = 0
  logEndOffset = 0
  /** Everything below survives a kill. */
  flushedOffset = 0
  leaderEpoch = 0
  /** Batches get the leader epoch, as in a real log; false = they keep the source's, which tests can look at. */
  stampsEpochs = false
  batches: StoredBatch[] = []
  /** Holds nothing, also not what is below the log start and not in `batches` any more. */
  isEmpty = true
  cleanedOffset = 0
  /** What retention would delete. */
  bytesAtRisk = 0
  /** Others led it for a moment, and from here on it holds what they appended. */
  foreignFrom: number | undefined
  /** Whose records are below has been forgotten. */
  producersFrom = 0
  isLedByKafka = false
  /** It ends when the log is truncated to it. */
  lostRange: LostRange | undefined
  /** A broker that is down may still have it. */
  missingRange: LostRange | undefined
  /** Its leader does not respond to the link coordinator. */
  isUnreachable = false
  /** The result of every append while it is set. */
  refusal: Exclude<AppendResult, { kind: 'appended' }> | undefined
  hold = new HoldBack(undefined, { logEndOffset: 0, highWatermark: 0 })

  get visibleEnd(): number {
    return Math.min(this.logEndOffset, Math.max(this.hold.limit, this.logStartOffset))
  }

  /** A node opens it as the leader. */
  lead(hold: Hold | undefined): void {
    this.hold = new HoldBack(hold, { logEndOffset: this.logEndOffset, highWatermark: this.visibleEnd })
  }

  /** The machine lost what was not flushed. */
  loseUnflushed(): void {
    this.batches = this.batches.filter(batch => batch.header.lastOffset < this.flushedOffset)
    this.logEndOffset = Math.max(this.logStartOffset, this.flushedOffset)
    if (this.flushedOffset <= this.logStartOffset) this.isEmpty = this.batches.length === 0
  }

  append(bytes: Buffer): void {
    for (const header of batchesIn(bytes)) {
      const stamped = Buffer.from(bytesOfBatch(bytes, header))
      if (this.stampsEpochs) restampBatch(stamped, 0, { leaderEpoch: this.leaderEpoch })
      this.batches.push({ header: readBatchHeader(stamped, 0), bytes: stamped })
      this.logEndOffset = header.lastOffset + 1
      this.isEmpty = false
      this.hold.appended(this.logEndOffset, stamped.length)
    }
  }

  /** The producers with state in a replica that knows the log from this offset on. */
  producerIds(fromOffset: number): bigint[] {
    const known = this.batches.filter(({ header }) => header.baseOffset >= fromOffset && header.producerId >= 0n)
    const last = new Map(known.map(({ header }) => [header.producerId, header]))
    return [...last.values()].filter(hasProducerState).map(({ producerId }) => producerId)
  }

  /** The state of a replica that has the whole log. */
  producerState(): ProducerState {
    const state = new ProducerState()
    const cursor = new BatchCursor()
    for (const { bytes } of this.batches) if (cursor.moveTo(bytes, 0) === 'whole') state.apply(cursor)
    return state
  }

  openTransactions(): OpenTransaction[] {
    const open = new Map<bigint, OpenTransaction>()
    for (const { header } of this.batches) {
      const { producerId, producerEpoch, baseOffset } = header
      if (isControl(header)) open.delete(producerId)
      else if (isTransactional(header) && !open.has(producerId))
        open.set(producerId, { producerId, producerEpoch, firstOffset: baseOffset })
    }
    return [...open.values()]
  }
}

export class FakeMirrorLog implements MirrorLog, LockstepLog {
  readonly ledBy = 'node'
  readonly #partition: FakePartition
  readonly #process: CrashingProcess

  constructor(partition: FakePartition, process: CrashingProcess) {
    this.#partition = partition
    this.#process = process
  }

  state(): MirrorLogState {
    const { logStartOffset, logEndOffset, leaderEpoch, isEmpty } = this.#partition
    const { cleanedOffset, batches } = this.#partition
    const known = { replicasEnd: logEndOffset, lastEpoch: batches.at(-1)?.header.leaderEpoch }
    const state = { logStartOffset, logEndOffset, highWatermark: logEndOffset, leaderEpoch, isEmpty, cleanedOffset }
    const { lostRange, missingRange, hold, visibleEnd } = this.#partition
    return {
      ...state,
      ...known,
      ...(hold.isActive && {
        visibleEnd,
        holdLimit: Math.max(hold.limit, visibleEnd),
        highWatermark: visibleEnd,
        replicasEnd: visibleEnd,
      }),
      ...(missingRange && { missingRange, loss: 'only broker 3 may have the records' }),
      ...(lostRange && lostRange.from < logEndOffset && { lostRange, loss: 'records are lost' }),
    }
  }

  async refresh(): Promise<MirrorLogState> {
    return this.state()
  }

  async reclaim(): Promise<void> {
    const { foreignFrom } = this.#partition
    if (foreignFrom !== undefined) await this.truncateTo(foreignFrom)
    this.#partition.foreignFrom = undefined
  }

  append(
    batches: Buffer,
    { expectedEndOffset, leaderEpoch }: Parameters<MirrorLog['append']>[1],
  ): Promise<AppendResult> {
    return this.#process.effect('append', (): AppendResult => {
      const partition = this.#partition
      if (partition.refusal) return partition.refusal
      if (expectedEndOffset !== partition.logEndOffset)
        return { kind: 'retry', reason: `the log ends at ${partition.logEndOffset}, not ${expectedEndOffset}` }
      if (leaderEpoch !== undefined && leaderEpoch !== partition.leaderEpoch)
        return { kind: 'retry', reason: `the leader epoch is ${partition.leaderEpoch}, not ${leaderEpoch}` }
      partition.append(batches)
      return { kind: 'appended' }
    })
  }

  supervise(_supervisor: LogSupervisor): void {}

  async assertMaySkip(): Promise<void> {}

  mayLeaveGap(): boolean {
    return true
  }

  onFollowing(): undefined {}

  startAt(offset: number): Promise<MirrorLogState> {
    return this.#process.effect('start at', () => {
      const partition = this.#partition
      if (restartsAt(this.state(), offset)) {
        partition.logStartOffset = offset
        partition.isEmpty = true
      }
      partition.logEndOffset = offset
      partition.flushedOffset = offset
      return this.state()
    })
  }

  settle(): Promise<MirrorLogState> {
    return this.raiseLogStart(0, { reason: 'source_log_start', sourceLogStart: 0 })
  }

  raiseLogStart(offset: number, evidence: StartEvidence): Promise<MirrorLogState> {
    return this.#process.effect('raise log start', () => {
      checkStart('the fake log', offset, evidence)
      const partition = this.#partition
      partition.logStartOffset = Math.max(partition.logStartOffset, Math.min(offset, partition.visibleEnd))
      partition.batches = partition.batches.filter(batch => batch.header.lastOffset >= partition.logStartOffset)
      return this.state()
    })
  }

  async truncate(offset: number, evidence: TruncationEvidence): Promise<MirrorLogState> {
    checkTruncation('the fake log', offset, evidence)
    return await this.truncateTo(offset)
  }

  truncateTo(offset: number): Promise<MirrorLogState> {
    return this.#process.effect('truncate', () => {
      const partition = this.#partition
      partition.batches = partition.batches.filter(batch => batch.header.lastOffset < offset)
      partition.logEndOffset = offset
      partition.flushedOffset = Math.min(partition.flushedOffset, offset)
      partition.cleanedOffset = Math.min(partition.cleanedOffset, offset)
      partition.hold.truncated(offset)
      return this.state()
    })
  }

  openTransactions(): readonly OpenTransaction[] {
    return this.#partition.openTransactions()
  }

  async dropHidden(offset: number): Promise<void> {
    const { logEndOffset, visibleEnd = logEndOffset } = this.state()
    await this.truncate(offset, { reason: 'never_visible', visibleEnd })
  }

  commitTransactions(committed: readonly TransactionId[]): Promise<void> {
    return this.#end(
      'commit',
      this.openTransactions().filter(open => isAmong(committed, open)),
    )
  }

  async abortOpenTransactions(): Promise<readonly OpenTransaction[]> {
    const open = this.#partition.openTransactions()
    await this.#end('abort', open)
    if (!this.#partition.isLedByKafka) this.#partition.producersFrom = this.#partition.logEndOffset
    return open
  }

  async #end(type: 'abort' | 'commit', open: readonly OpenTransaction[]): Promise<void> {
    for (const { producerId, producerEpoch } of open)
      await this.#process.effect(`append ${type} marker`, () => {
        const { logEndOffset: offset, leaderEpoch } = this.#partition
        const marker = { producerId, producerEpoch, coordinatorEpoch: 0, offset, timestamp: 0n, leaderEpoch }
        this.#partition.append(buildEndMarker({ type, ...marker }))
      })
  }

  async lastBatch(): Promise<{ baseOffset: number; lastOffset: number; crc: number } | undefined> {
    return this.#partition.batches.at(-1)?.header
  }

  async compactedTo(): Promise<number> {
    return this.#partition.cleanedOffset
  }

  async readBatches({ offset, maxBytes }: { offset: number; maxBytes: number }): Promise<Buffer> {
    const wanted = this.#partition.batches.filter(batch => batch.header.lastOffset >= offset)
    const all = Buffer.concat(wanted.map(batch => batch.bytes))
    return all.subarray(0, completeBytes(all.subarray(0, maxBytes)) || wanted[0]?.bytes.length)
  }

  producerIdMax(): bigint {
    const producerIds = this.#partition.batches
      .map(batch => batch.header.producerId)
      .filter(id => !isForwardedProducerId(id))
    return producerIds.sort((a, b) => (a < b ? 1 : -1))[0] ?? -1n
  }

  producerIds(): readonly bigint[] {
    return this.#partition.producerIds(this.#partition.producersFrom)
  }

  async resetProducers(producerIds: readonly bigint[]): Promise<void> {
    for (const producerId of producerIds)
      await this.#process.effect('append reset marker', () => {
        const { logEndOffset: offset, leaderEpoch } = this.#partition
        this.#partition.append(buildResetMarker({ producerId, offset, timestamp: 0n, leaderEpoch }))
      })
  }

  retryingProducerIds(): readonly bigint[] {
    return retryingProducerIds(this.#partition.producerState())
  }

  async retentionBytesAtRisk({ retentionMs, retentionBytes }: RetentionLimits): Promise<number> {
    return retentionMs < 0 && retentionBytes < 0 ? 0 : this.#partition.bytesAtRisk
  }

  flush(): Promise<void> {
    return this.#process.effect('flush', () => {
      this.#partition.flushedOffset = this.#partition.logEndOffset
    })
  }
}

export function ledByKafka(log: LockstepLog): KafkaLog {
  return {
    ledBy: 'kafka',
    readBatches: range => log.readBatches(range),
    state: () => log.state(),
    refresh: () => log.refresh(),
    compactedTo: () => log.compactedTo(),
    openTransactions: () => log.openTransactions(),
    producerIdMax: () => log.producerIdMax(),
    producerIds: () => log.producerIds(),
    commitTransactions: committed => log.commitTransactions(committed),
    abortOpenTransactions: () => log.abortOpenTransactions(),
  }
}
