/** What a read_committed consumer sees of a Fetch response, as batches. Pure. */
import { BatchCursor } from './batch-cursor.ts'
import {
  type BatchHeader,
  compressionOf,
  hasProducerId,
  isControl,
  isTransactional,
  readBatchHeader,
} from './batch-header.ts'
import { bytesOfBatch, nextBatchPosition } from './batch-iteration.ts'
import {
  at,
  attributeBit,
  attributesAt,
  baseOffsetAt,
  bytesBetween,
  lastOffsetAt,
  producerIdAt,
  recordCountAt,
} from './batch-layout.ts'
import { buildBatch } from './build-batch.ts'
import { recordsOf } from './records-of.ts'
import { computeCrc, verifyBatch } from './verify-batch.ts'

/** An entry of a Fetch response's list. */
export interface AbortedTransaction {
  readonly producerId: bigint
  readonly firstOffset: bigint
}

const NONE: ReadonlySet<number> = new Set()

/**
 * The base offsets of the aborted batches of a whole response. The list names only where a transaction begins. Applied
 * to a part of the response that lacks an ABORT marker, it would hide that producer's next transaction too.
 */
export function abortedBatchesOf(records: Buffer, listed: readonly AbortedTransaction[] | null): ReadonlySet<number> {
  if (!listed?.length) return NONE
  const waiting = listed.toSorted((a, b) => Number(b.firstOffset - a.firstOffset))
  const producers = new Set<bigint>()
  const aborted = new Set<number>()
  const cursor = new BatchCursor()
  for (let position = 0; cursor.moveTo(records, position) === 'whole'; position += cursor.sizeBytes) {
    if (!cursor.isTransactional) continue
    for (let next = waiting.at(-1); next && next.firstOffset <= cursor.lastOffset; next = waiting.at(-1)) {
      producers.add(next.producerId)
      waiting.pop()
    }
    const producerId = producerIdAt(records, position)
    if (cursor.isControl) producers.delete(producerId)
    else if (producers.has(producerId)) aborted.add(cursor.baseOffset)
  }
  return aborted
}

/**
 * The whole batches as a log without transactions: committed batches lose their transactional flag, and markers and
 * aborted batches become empty placeholders with the same offsets and leader epoch. Payloads stay compressed. The
 * result is a view of `records` if nothing changes. Throws BatchError.
 *
 * A first batch that begins below `from` keeps no unused offset below it, where it would be mistaken for a free one.
 */
export function committedBatches(records: Buffer, aborted: ReadonlySet<number> = NONE, from = 0): Buffer {
  const parts: Buffer[] = []
  let keptFrom = 0
  let end = 0
  for (let next = nextBatchPosition(records, 0); next !== -1; next = nextBatchPosition(records, end)) {
    const position = end
    end = next
    const baseOffset = baseOffsetAt(records, position)
    const hasUnusedBelow =
      baseOffset < from && recordCountAt(records, position) <= lastOffsetAt(records, position) - baseOffset
    if (!hasUnusedBelow && !(attributesAt(records, position) & (attributeBit.transactional | attributeBit.control)))
      continue
    const header = readBatchHeader(records, position)
    // A new CRC must not cover up a damaged batch.
    verifyBatch(records, header)
    parts.push(records.subarray(keptFrom, header.position))
    keptFrom = end
    if (isControl(header) || aborted.has(header.baseOffset)) parts.push(placeholder(header, from))
    else parts.push(hasUnusedBelow ? restOf(records, header, from) : withoutTransaction(records, header))
  }
  return keptFrom === 0 ? bytesBetween(records, 0, end) : Buffer.concat([...parts, records.subarray(keptFrom, end)])
}

/** True for a batch that stands for a marker or aborted records. No broker has a transaction without a producer. */
export const isPlaceholder = (header: BatchHeader): boolean => isTransactional(header) && !hasProducerId(header)

function placeOf({ baseOffset: base, lastOffset, leaderEpoch }: BatchHeader, from: number) {
  const baseOffset = Math.max(base, from)
  return { baseOffset, lastOffsetDelta: lastOffset - baseOffset, leaderEpoch }
}

const placeholder = (header: BatchHeader, from: number): Buffer =>
  buildBatch({ ...placeOf(header, from), transactional: true, records: [] })

function restOf(records: Buffer, header: BatchHeader, from: number): Buffer {
  const rest = recordsOf(records, header).filter(({ offset }) => offset >= from)
  return buildBatch({
    ...placeOf(header, from),
    compression: compressionOf(header),
    records: rest.map(record => ({ ...record, offsetDelta: record.offset - from })),
  })
}

function withoutTransaction(records: Buffer, header: BatchHeader): Buffer {
  const batch = Buffer.from(bytesOfBatch(records, header))
  batch.writeInt16BE(header.attributes & ~attributeBit.transactional, at.attributes)
  batch.writeUInt32BE(computeCrc(batch, 0, batch.length), at.crc)
  return batch
}
