/**
 * Batches that only use up offsets. Pure. They use gzip, the only codec that every client and every service supports.
 */
import assert from 'node:assert/strict'
import { readBatchHeader } from '../../../../kafka/protocol/batches/batch-header.ts'
import { at } from '../../../../kafka/protocol/batches/batch-layout.ts'
import { buildBatch } from '../../../../kafka/protocol/batches/build-batch.ts'
import { FILLER_HEADER } from '../../../../kafka/protocol/batches/filler-record.ts'
import type { RecordInput } from '../../../../kafka/protocol/batches/record-encoder.ts'
import { recordsIn } from '../../../../kafka/protocol/batches/records-of.ts'
import type { BatchWrite, GapWrite } from './plan-writes.ts'

/** A filler batch of this many records takes about 91 KB. */
export const FILLER_RECORDS_MAX = 65_536

/** Bounds what the broker decompresses for one batch of tombstones. */
const TOMBSTONE_KEY_BYTES_MAX = 4 * 1024 * 1024

/** Records with an empty key, since a compacted topic refuses null. It is slow to build, so reuse it. */
export function fillerBatch(count: number): Buffer {
  assert(count >= 1 && count <= FILLER_RECORDS_MAX, 'a filler batch has 1 to 65,536 records')
  return repeated({ timestamp: 0n, key: Buffer.alloc(0), value: null }, count)
}

/** A copy of a filler batch in which every record has this timestamp. `stampBatch` renews its CRC. */
export function withTimestamp(fillers: Buffer, timestamp: number): Buffer {
  const bytes = Buffer.from(fillers)
  for (const position of [at.baseTimestamp, at.maxTimestamp]) bytes.writeBigInt64BE(BigInt(timestamp), position)
  return bytes
}

/**
 * Fills a gap with tombstones for the key of the record that follows it, which makes compaction remove them. They carry
 * that record's timestamp. Undefined if it has no key. The batches are built as they are read.
 */
export function tombstoneFillers(
  gap: GapWrite,
  next: BatchWrite,
  batchBytesMax: number,
): Iterable<BatchWrite> | undefined {
  assert(gap.offset + gap.count === next.baseOffset, 'the batch follows the gap')
  const [first] = recordsIn(next.bytes, readBatchHeader(next.bytes, 0))
  if (!first?.key) return undefined
  const tombstone = { timestamp: first.timestamp, key: first.key, value: null, headers: [FILLER_HEADER] }
  return tombstoneBatches(gap, tombstone, batchBytesMax)
}

function* tombstoneBatches(
  gap: GapWrite,
  tombstone: RecordInput & { readonly key: Buffer },
  batchBytesMax: number,
): Generator<BatchWrite> {
  const end = gap.offset + gap.count
  const maxTimestamp = Number(tombstone.timestamp)
  let count = Math.min(FILLER_RECORDS_MAX, Math.ceil(TOMBSTONE_KEY_BYTES_MAX / (tombstone.key.length + 1)))
  let template: Buffer | undefined
  for (let baseOffset = gap.offset; baseOffset < end; baseOffset += count) {
    if (template === undefined || count > end - baseOffset) {
      count = Math.min(count, end - baseOffset)
      template = repeated(tombstone, count)
    }
    while (template.length > batchBytesMax && count > 1) {
      count = Math.floor(count / 2)
      template = repeated(tombstone, count)
    }
    yield { kind: 'batch', baseOffset, count, bytes: Buffer.from(template), maxTimestamp }
  }
}

const repeated = (record: RecordInput, count: number): Buffer =>
  buildBatch({ records: new Array<RecordInput>(count).fill(record), compression: 'gzip', compressionLevel: 6 })
