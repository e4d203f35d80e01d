/**
 * Turns fetched batches into what Produce accepts: batches of consecutive offsets, and the offset gaps between them.
 * Pure.
 */
import assert from 'node:assert/strict'
import { keepShape } from '../../../../core/kept-shapes.ts'
import type { BatchCursor } from '../../../../kafka/protocol/batches/batch-cursor.ts'
import { sharedCursor } from '../../../../kafka/protocol/batches/batch-cursor.ts'
import {
  type Compression,
  compressionOf,
  readBatchHeader,
  usesLogAppendTime,
} from '../../../../kafka/protocol/batches/batch-header.ts'
import {
  attributesAt,
  bytesBetween,
  HEADER_BYTES,
  maxTimestampAt,
} from '../../../../kafka/protocol/batches/batch-layout.ts'
import {
  buildRawBatch,
  type RawRecord,
  RECORD_OVERHEAD_BYTES_MAX,
  rawRecordsIn,
} from '../../../../kafka/protocol/batches/raw-records.ts'

/** One batch with a record at each of its `count` offsets. `stampBatch` makes it ready to send. */
export interface BatchWrite {
  readonly kind: 'batch'
  readonly baseOffset: number
  readonly count: number
  /** May be a view of the fetched buffer. It exceeds `batchBytesMax` only if it holds one record that cannot fit. */
  readonly bytes: Buffer
  /** -1 if no record has a timestamp. */
  readonly maxTimestamp: number
}

/** Offsets at which the source has no committed record. */
export interface GapWrite {
  readonly kind: 'gap'
  readonly offset: number
  readonly count: number
}

export type PlannedWrite = BatchWrite | GapWrite

export interface PlanOptions {
  /** The log end offset. Records below it are left out. */
  readonly fromOffset: number
  /** The offset at which the log must end. By default it ends with the last batch. */
  readonly nextOffset?: number | undefined
  readonly batchBytesMax: number
  /** Re-encodes every batch with this codec. */
  readonly reencodesWith?: Compression | undefined
  /** Gives the first record a batch of its own. */
  readonly isolatesFirst?: boolean
}

/**
 * Plans verified, committed data batches. The writes cover every offset from `fromOffset` on exactly once, in order,
 * and no gap follows a gap. Throws BatchError if records that must be re-encoded cannot be decoded.
 */
export function planWrites(batches: Buffer, options: PlanOptions): PlannedWrite[] {
  const { fromOffset, batchBytesMax, reencodesWith, isolatesFirst } = options
  const plan = new Plan(options)
  const cursor = sharedCursor
  let mustSplit = isolatesFirst === true
  let endOffset = fromOffset
  for (let position = 0; ; position += cursor.sizeBytes) {
    const found = cursor.moveTo(batches, position)
    assert(found !== 'invalid', 'the records of an invalid batch would be planned as an offset gap')
    if (found !== 'whole') break
    const { baseOffset, lastOffset, recordCount, sizeBytes } = cursor
    assert(!cursor.isControl, 'markers are not mirrored')
    endOffset = Math.max(fromOffset, lastOffset + 1)
    if (recordCount <= 0 || lastOffset < fromOffset) continue
    const isUsable =
      reencodesWith === undefined &&
      !mustSplit &&
      recordCount === lastOffset - baseOffset + 1 &&
      baseOffset >= fromOffset &&
      !usesLogAppendTime({ attributes: attributesAt(batches, position) }) &&
      (sizeBytes <= batchBytesMax || recordCount === 1)
    mustSplit = false
    if (isUsable) {
      plan.addBatch(cursor)
      continue
    }
    const header = readBatchHeader(batches, position)
    const compression = reencodesWith ?? compressionOf(header)
    for (const record of rawRecordsIn(batches, header))
      if (record.offset >= fromOffset) plan.addRecord(record, compression)
  }
  return plan.endAt(options.nextOffset ?? endOffset)
}

/** Collects the writes. Single records wait in a run until it is interrupted or fills a batch. */
class Plan {
  #writes: PlannedWrite[] | undefined
  readonly #batchBytesMax: number
  #isolatesNext: boolean
  /** The offset after the last write. */
  #end: number
  #run: RawRecord[] | undefined
  #runBytes = HEADER_BYTES
  #compression: Compression = 'none'

  constructor({ fromOffset, batchBytesMax, isolatesFirst = false }: PlanOptions) {
    this.#isolatesNext = isolatesFirst
    this.#end = fromOffset
    this.#batchBytesMax = batchBytesMax
  }

  addBatch({ buffer, position, sizeBytes, baseOffset, recordCount, timestampMs }: BatchCursor): void {
    this.#closeRun()
    this.#skipTo(baseOffset)
    this.#push(bytesBetween(buffer, position, position + sizeBytes), recordCount, timestampMs)
  }

  addRecord(record: RawRecord, compression: Compression): void {
    const bytes = RECORD_OVERHEAD_BYTES_MAX + record.content.length
    if (record.offset !== this.#end + (this.#run?.length ?? 0) || this.#runBytes + bytes > this.#batchBytesMax) {
      this.#closeRun()
      this.#skipTo(record.offset)
    }
    this.#run ??= []
    this.#run.push(record)
    this.#runBytes += bytes
    if (this.#compression === 'none') this.#compression = compression
    if (this.#isolatesNext) this.#closeRun()
    this.#isolatesNext = false
  }

  endAt(offset: number): PlannedWrite[] {
    this.#closeRun()
    this.#skipTo(offset)
    return this.#writes ?? []
  }

  #closeRun(): void {
    if (!this.#run) return
    const bytes = buildRawBatch(this.#run, this.#compression)
    // A codec can enlarge its input. The run was sized to fit without one.
    const fitting = bytes.length > this.#runBytes ? buildRawBatch(this.#run, 'none') : bytes
    this.#push(fitting, this.#run.length, Number(maxTimestampAt(fitting, 0)))
    this.#run = undefined
    this.#runBytes = HEADER_BYTES
    this.#compression = 'none'
  }

  #skipTo(offset: number): void {
    assert(offset >= this.#end, 'offsets ascend')
    if (offset > this.#end) this.#add({ kind: 'gap', offset: this.#end, count: offset - this.#end })
    this.#end = offset
  }

  #push(bytes: Buffer, count: number, maxTimestamp: number): void {
    this.#add({ kind: 'batch', baseOffset: this.#end, count, bytes, maxTimestamp })
    this.#end += count
  }

  /** Most plans have one write, and a first `push` would allocate room for 17. */
  #add(write: PlannedWrite): void {
    if (this.#writes) this.#writes.push(write)
    else this.#writes = [write]
  }
}

keepShape(new Plan({ fromOffset: 0, batchBytesMax: 0 }))
