/**
 * Compares an offset range of a source partition and its mirror. Batches are compared without decoding, and records
 * only where compaction may have changed them.
 */
import { BatchError } from '../../../kafka/protocol/batches/batch-error.ts'
import { isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import type { ReadBatch } from '../../../kafka/protocol/batches/batch-scan.ts'
import { controlRecordsOf } from '../../../kafka/protocol/batches/control-batch.ts'
import { recordsIn } from '../../../kafka/protocol/batches/records-of.ts'
import { BatchReader, batchBytes, OffsetsGone, type ReadableEnd } from '../../mirror/partition/batch-reader.ts'
import type { LogComparison } from '../../ports/index.ts'
import { CleanedKeys, type End } from './cleaned-keys.ts'
import { type Difference, differenceOfBatches, differenceOfRecords, isSameBatch } from './compare-batch-pair.ts'
import { CommittedComparison } from './compare-committed.ts'
import { newestAgree } from './newest-records.ts'

export interface ComparedRange {
  readonly from: number
  /** Exclusive. */
  readonly to: number
}

export interface UncomparedRange extends ComparedRange {
  readonly reason: string
}

/** Updated in place while the comparison runs. */
export interface ComparisonProgress {
  nextOffset: number
  bytes: number
  batches: number
  records: number
  onlyAtSource: number
  onlyAtMirror: number
  /** True once the comparison has had to decode records. */
  byRecords: boolean
  readonly uncompared: UncomparedRange[]
}

export interface ComparedEnds {
  /** With `record`, the source must be read with read_committed. The default is `batch`. */
  readonly comparison?: LogComparison
  readonly source: ReadableEnd
  readonly mirror: ReadableEnd
  /** The offset below which the mirror may be compacted, or 0. It is a function because the cleaner keeps running. */
  readonly mirrorCleanedOffset: () => number
  /** True if the source may have been compacted. */
  readonly sourceIsCleaned: boolean
  /** The range that both ends have now. It is checked before a difference is reported. */
  readonly common: () => Promise<ComparedRange>
  /** The current end of one log, including records that were not mirrored. */
  readonly present: (end: End) => Promise<number>
}

/** The most keys per partition that are tracked for records that only one end has. */
export const keysMax = 200_000

export const newProgress = (from: number): ComparisonProgress => ({
  nextOffset: from,
  bytes: 0,
  batches: 0,
  records: 0,
  onlyAtSource: 0,
  onlyAtMirror: 0,
  byRecords: false,
  uncompared: [],
})

/** Resolves to the first difference, or undefined. Rejects if a read fails. */
export async function comparePartition(
  ends: ComparedEnds,
  range: ComparedRange,
  progress: ComparisonProgress,
): Promise<Difference | undefined> {
  return await new PartitionComparison(ends, range, progress).run()
}

class PartitionComparison {
  readonly #ends: ComparedEnds
  readonly #range: ComparedRange
  readonly #progress: ComparisonProgress
  readonly #keys = new CleanedKeys(keysMax)
  readonly #source: BatchReader
  readonly #mirror: BatchReader
  readonly #committed: CommittedComparison | undefined
  #to: number
  #doubtedAt = -1

  constructor(ends: ComparedEnds, range: ComparedRange, progress: ComparisonProgress) {
    this.#ends = ends
    this.#range = range
    this.#progress = progress
    this.#to = range.to
    this.#source = new BatchReader(ends.source, range.from)
    this.#mirror = new BatchReader(ends.mirror, range.from)
    this.#committed =
      ends.comparison === 'record' ? new CommittedComparison(ends.sourceIsCleaned, this.#keys, progress) : undefined
  }

  async run(): Promise<Difference | undefined> {
    while (this.#progress.nextOffset < this.#to) {
      const step = await this.#step()
      if (step === 'end') break
      if (step !== 'next' && (await this.#isBelieved(step))) return step
    }
    this.#progress.nextOffset = Math.max(this.#progress.nextOffset, this.#to)
    const { overflowedFrom } = this.#keys
    if (overflowedFrom !== undefined)
      this.#progress.uncompared.push({
        from: overflowedFrom,
        to: this.#to,
        reason: `more than ${keysMax} keys have records on only one side, so their newest records were not compared`,
      })
    return await newestAgree(this.#ends, this.#keys, { from: this.#range.from, to: this.#to })
  }

  async #step(): Promise<'next' | 'end' | Difference> {
    try {
      const source = await this.#source.peek(this.#to)
      const mirror = await this.#mirror.peek(this.#to)
      if (!source && !mirror) return 'end'
      if (!this.#committed) return this.#compare(source, mirror)
      const step = this.#committed.step(source, mirror, { from: this.#progress.nextOffset, to: this.#to })
      return typeof step === 'number' ? this.#advanceTo(step) : step
    } catch (error) {
      if (error instanceof OffsetsGone) return this.#skipTo(error.logStartOffset, 'deleted during the comparison')
      if (!(error instanceof BatchError)) throw error
      return { offset: this.#progress.nextOffset, message: `a batch cannot be read: ${error.message}` }
    }
  }

  #compare(source: ReadBatch | undefined, mirror: ReadBatch | undefined): 'next' | Difference {
    if (source && mirror && isSameBatch(batchBytes(source), batchBytes(mirror))) {
      this.#equalBatches(source, mirror)
      return this.#taken(source)
    }
    const lone = loneBatch(source, mirror)
    if (lone) {
      const { end, batch } = lone
      if (!this.#mayBeCleaned(end === 'source' ? 'mirror' : 'source', batch.header.lastOffset))
        return differenceOfBatches(source, mirror)
      this.#loneRecords(end, batch)
      return this.#taken(batch)
    }
    if (!source || !mirror) throw new TypeError('two batches that overlap are two')
    const { baseOffset, lastOffset } = source.header
    const isSamePlace = baseOffset === mirror.header.baseOffset && lastOffset === mirror.header.lastOffset
    const mayDiffer = this.#mayBeCleaned('source', lastOffset) || this.#mayBeCleaned('mirror', lastOffset)
    if (!isSamePlace || !mayDiffer) return differenceOfBatches(source, mirror)
    // The mirror may have replaced an empty batch with a marker or tombstones.
    if (source.header.recordCount === 0 && this.#ends.sourceIsCleaned) {
      this.#loneRecords('mirror', mirror)
      return this.#taken(source)
    }
    return this.#compareRecords(source, mirror) ?? this.#taken(source)
  }

  #mayBeCleaned(end: End, lastOffset: number): boolean {
    return end === 'source' ? this.#ends.sourceIsCleaned : lastOffset < this.#ends.mirrorCleanedOffset()
  }

  #equalBatches(batch: ReadBatch, twin: ReadBatch): void {
    this.#progress.bytes += batch.header.sizeBytes
    this.#progress.batches++
    if (this.#keys.isIdle) return
    this.#transactionEnds('source', batch)
    this.#transactionEnds('mirror', twin)
    if (isControl(batch.header)) return
    for (const record of recordsIn(batch.buffer, batch.header)) this.#keys.atBoth(batch.header, record)
  }

  /** Compares a batch that one or both ends have compacted. */
  #compareRecords(source: ReadBatch, mirror: ReadBatch): Difference | undefined {
    this.#progress.byRecords = true
    this.#progress.bytes += source.header.sizeBytes
    const { pairs, lone, difference } = differenceOfRecords(source, mirror)
    if (difference) return difference
    this.#transactionEnds('source', source)
    this.#transactionEnds('mirror', mirror)
    for (const record of pairs) this.#keys.atBoth(mirror.header, record)
    for (const { end, record } of lone.filter(({ record: { offset } }) => this.#isRequested(offset))) {
      const isGoneAt = end === 'source' ? 'mirror' : 'source'
      if (!this.#mayBeCleaned(isGoneAt, record.offset))
        return {
          offset: record.offset,
          message: `the record is missing at the ${isGoneAt}, which has not compacted this offset`,
        }
      this.#countLone(end)
      this.#keys.onlyAt(end, end === 'source' ? source.header : mirror.header, record)
    }
    this.#progress.records += pairs.length
    return undefined
  }

  #loneRecords(end: End, batch: ReadBatch): void {
    this.#progress.byRecords = true
    this.#transactionEnds(end, batch)
    if (isControl(batch.header)) return
    for (const record of recordsIn(batch.buffer, batch.header)) {
      if (!this.#isRequested(record.offset)) continue
      this.#countLone(end)
      this.#keys.onlyAt(end, batch.header, record)
    }
  }

  /** Reads return whole batches, so the first and last may contain offsets outside the range. */
  readonly #isRequested = (offset: number): boolean => offset >= this.#range.from && offset < this.#to

  #countLone(end: End): void {
    if (end === 'source') this.#progress.onlyAtSource++
    else this.#progress.onlyAtMirror++
  }

  #transactionEnds(end: End, { buffer, header }: ReadBatch): void {
    if (!isControl(header)) return
    for (const marker of controlRecordsOf(buffer, header))
      if (marker.type === 'abort' || marker.type === 'commit')
        this.#keys.transactionEnded(end, header.producerId, marker.type === 'commit')
  }

  #taken({ header }: ReadBatch): 'next' {
    return this.#advanceTo(header.lastOffset + 1)
  }

  #advanceTo(next: number): 'next' {
    this.#source.skipTo(next)
    this.#mirror.skipTo(next)
    this.#progress.nextOffset = next
    return 'next'
  }

  #skipTo(offset: number, reason: string): 'next' {
    const { nextOffset: from, uncompared } = this.#progress
    const to = Math.min(offset, this.#to)
    if (to > from) uncompared.push({ from, to, reason })
    this.#progress.nextOffset = Math.max(from, to)
    this.#source.reset(this.#progress.nextOffset)
    this.#mirror.reset(this.#progress.nextOffset)
    return 'next'
  }

  /**
   * Confirms a difference by checking both logs' bounds and reading them again. Retention, a truncation or a leader
   * election between the reads could otherwise cause a false report.
   */
  async #isBelieved({ offset }: Difference): Promise<boolean> {
    const { from, to } = await this.#ends.common()
    if (offset < from) {
      this.#skipTo(from, 'deleted during the comparison')
      return false
    }
    if (offset >= to) {
      this.#progress.uncompared.push({ from: to, to: this.#to, reason: 'truncated during the comparison' })
      this.#to = to
      return false
    }
    if (this.#doubtedAt === offset) return true
    this.#doubtedAt = offset
    this.#source.reset(this.#progress.nextOffset)
    this.#mirror.reset(this.#progress.nextOffset)
    return false
  }
}

/** The batch that precedes the other, or the only batch. Undefined if the two overlap. */
function loneBatch(
  source: ReadBatch | undefined,
  mirror: ReadBatch | undefined,
): { end: End; batch: ReadBatch } | undefined {
  if (source && (!mirror || source.header.lastOffset < mirror.header.baseOffset))
    return { end: 'source', batch: source }
  if (mirror && (!source || mirror.header.lastOffset < source.header.baseOffset))
    return { end: 'mirror', batch: mirror }
  return undefined
}
