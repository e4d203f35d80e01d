/**
 * Turns fetched batches into what Produce accepts: batches of consecutive offsets, and the offset gaps between them.
 * Pure.
 */
import assert from 'node:assert/strict'
import {
  type BatchHeader,
  type Compression,
  compressionOf,
  isControl,
  usesLogAppendTime,
} from '../../../protocol/batches/batch-header.ts'
import { batchesIn, bytesOfBatch } from '../../../protocol/batches/batch-iteration.ts'
import { HEADER_BYTES, maxTimestampAt, recordCountAt } from '../../../protocol/batches/batch-layout.ts'
import { mergedBytesMax, mergePlainBatches } from '../../../protocol/batches/merge-plain-batches.ts'
import {
  buildRawBatch,
  type RawRecord,
  RECORD_OVERHEAD_BYTES_MAX,
  rawRecordsIn,
} from '../../../protocol/batches/raw-records.ts'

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
  /** The time that each further batch waits for the destination. It pays for merging larger batches. Default: 0. */
  readonly batchMs?: number | undefined
  /** Provides the memory of re-encoded batches. Default: fresh memory. */
  readonly allocate?: ((bytes: number) => Buffer) | undefined
}

/**
 * A Produce request takes one batch per partition. Below these sizes, merging a batch with its neighbours costs less
 * than a request.
 */
const SMALL_PLAIN_BYTES = 64 * 1024
const SMALL_COMPRESSED_BYTES = 2 * 1024
/** The fetched bytes that are merged in a millisecond of CPU time, which includes decompressing and compressing. */
const MERGED_BYTES_PER_MS: Readonly<Record<Compression, number>> = {
  none: 1_000_000,
  lz4: 50_000,
  snappy: 50_000,
  zstd: 25_000,
  gzip: 7000,
}

/**
 * Plans verified, committed data batches. The writes cover every offset from `fromOffset` on exactly once, in order,
 * and no gap follows a gap. Throws BatchError if records that must be re-encoded cannot be decoded.
 */
export function planWrites(batches: Buffer, options: PlanOptions): PlannedWrite[] {
  const { fromOffset, batchBytesMax } = options
  const all = [...batchesIn(batches)]
  assert(!all.some(isControl), 'markers are not mirrored')
  const headers = all.filter(header => header.recordCount > 0 && header.lastOffset >= fromOffset)
  const isUsable = (header: BatchHeader): boolean =>
    header.recordCount === header.lastOffsetDelta + 1 &&
    header.baseOffset >= fromOffset &&
    !usesLogAppendTime(header) &&
    (header.sizeBytes <= batchBytesMax || header.recordCount === 1)
  const canMerge = (left: BatchHeader | undefined, right: BatchHeader | undefined): boolean =>
    left !== undefined &&
    right !== undefined &&
    left.lastOffset + 1 === right.baseOffset &&
    [left, right].every(header => isSmall(header, options) || !isUsable(header))

  /** The batches from `index` on that can be merged without decoding their records. */
  const plainRunAt = (index: number): BatchHeader[] => {
    const run: BatchHeader[] = []
    let bytes = 0
    for (let next = headers[index]; next; next = headers[index + run.length]) {
      bytes += mergedBytesMax(next)
      const fits = bytes <= batchBytesMax && (run.length === 0 || canMerge(run.at(-1), next))
      if (!fits || !isUsable(next) || compressionOf(next) !== 'none') break
      run.push(next)
    }
    return run
  }

  const plan = new Plan(options)
  let [mergedTo, triedTo] = [0, 0]
  for (const [index, header] of headers.entries()) {
    if (index >= triedTo) {
      const run = plainRunAt(index)
      triedTo = index + run.length
      const merged = run.length > 1 && mergePlainBatches(batches, run, options.allocate)
      if (merged) {
        plan.addBatch(header.baseOffset, merged)
        mergedTo = triedTo
      }
    }
    if (index < mergedTo) continue
    if (isUsable(header) && !canMerge(headers[index - 1], header) && !canMerge(header, headers[index + 1])) {
      plan.addBatch(header.baseOffset, bytesOfBatch(batches, header))
      continue
    }
    const compression = compressionOf(header)
    for (const record of rawRecordsIn(batches, header))
      if (record.offset >= fromOffset) plan.addRecord(record, compression)
  }
  return plan.endAt(options.nextOffset ?? Math.max(fromOffset, (all.at(-1)?.lastOffset ?? -1) + 1))
}

function isSmall(header: BatchHeader, { batchBytesMax, batchMs = 0 }: PlanOptions): boolean {
  const compression = compressionOf(header)
  // Merging must save at least half of the time.
  const worthBytes = (batchMs * MERGED_BYTES_PER_MS[compression]) / 2
  const limit = Math.max(worthBytes, compression === 'none' ? SMALL_PLAIN_BYTES : SMALL_COMPRESSED_BYTES)
  return header.sizeBytes < Math.min(limit, batchBytesMax / 2)
}

/** Collects the writes. Single records wait in a run until it is interrupted or fills a batch. */
class Plan {
  readonly #writes: PlannedWrite[] = []
  readonly #batchBytesMax: number
  readonly #allocate: PlanOptions['allocate']
  /** The offset after the last write. */
  #end: number
  #run: RawRecord[] = []
  #runBytes = HEADER_BYTES
  #compression: Compression = 'none'

  constructor({ fromOffset, batchBytesMax, allocate }: PlanOptions) {
    this.#allocate = allocate
    this.#end = fromOffset
    this.#batchBytesMax = batchBytesMax
  }

  addBatch(baseOffset: number, bytes: Buffer): void {
    this.#closeRun()
    this.#skipTo(baseOffset)
    this.#push(bytes, recordCountAt(bytes, 0))
  }

  addRecord(record: RawRecord, compression: Compression): void {
    const bytes = RECORD_OVERHEAD_BYTES_MAX + record.content.length
    if (record.offset !== this.#end + this.#run.length || this.#runBytes + bytes > this.#batchBytesMax) {
      this.#closeRun()
      this.#skipTo(record.offset)
    }
    this.#run.push(record)
    this.#runBytes += bytes
    if (this.#compression === 'none') this.#compression = compression
  }

  endAt(offset: number): PlannedWrite[] {
    this.#closeRun()
    this.#skipTo(offset)
    return this.#writes
  }

  #closeRun(): void {
    if (this.#run.length === 0) return
    const bytes = buildRawBatch(this.#run, this.#compression, this.#allocate)
    // A codec can enlarge its input. The run was sized to fit without one.
    this.#push(bytes.length > this.#runBytes ? buildRawBatch(this.#run, 'none') : bytes, this.#run.length)
    this.#run = []
    this.#runBytes = HEADER_BYTES
    this.#compression = 'none'
  }

  #skipTo(offset: number): void {
    assert(offset >= this.#end, 'offsets ascend')
    if (offset > this.#end) this.#writes.push({ kind: 'gap', offset: this.#end, count: offset - this.#end })
    this.#end = offset
  }

  #push(bytes: Buffer, count: number): void {
    const maxTimestamp = Number(maxTimestampAt(bytes, 0))
    this.#writes.push({ kind: 'batch', baseOffset: this.#end, count, bytes, maxTimestamp })
    this.#end += count
  }
}
