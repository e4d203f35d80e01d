/** Writes ABORT markers and tombstones at offsets where the source has no record. No record changes its offset. */
import {
  type BatchHeader,
  compressionOf,
  isControl,
  isTransactional,
  usesLogAppendTime,
} from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn, bytesOfBatch } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../../kafka/protocol/batches/control-batch.ts'
import { REPAIR_HEADER } from '../../../kafka/protocol/batches/filler-record.ts'
import type { RecordInput } from '../../../kafka/protocol/batches/record-encoder.ts'
import { recordsOf } from '../../../kafka/protocol/batches/records-of.ts'
import type { OpenTransaction } from '../../ports/index.ts'

/** What waits for a free offset. The functions here remove what they write. */
export interface PendingRepairs {
  readonly aborts: OpenTransaction[]
  readonly keys: Buffer[]
  /** Taken from a batch that is already mirrored, so that a search by timestamp finds the same offsets as before. */
  readonly timestamp: bigint
}

interface Gap {
  readonly from: number
  readonly to: number
  readonly leaderEpoch: number
}

const headers = [REPAIR_HEADER]
const tombstonesPerBatchMax = 100

/** The batches, which follow offset `from`, with repairs at their first free offsets. */
export function fillGaps(batches: Buffer, from: number, pending: PendingRepairs): Buffer {
  const parts: Buffer[][] = []
  let next = from
  for (const header of batchesIn(batches)) {
    parts.push(fillGap({ from: next, to: header.baseOffset, leaderEpoch: header.leaderEpoch }, pending))
    parts.push([fillBatch(batches, header, pending) ?? bytesOfBatch(batches, header)])
    next = header.lastOffset + 1
  }
  return Buffer.concat(parts.flat())
}

/** Markers come first, because each must precede its producer's next batch. */
export function fillGap({ from, to, leaderEpoch }: Gap, pending: PendingRepairs): Buffer[] {
  const { aborts, keys, timestamp } = pending
  const batches = aborts.splice(0, to - from).map(({ producerId, producerEpoch, coordinatorEpoch = 0 }, index) =>
    buildEndMarker({
      type: 'abort',
      producerId,
      producerEpoch,
      coordinatorEpoch: Math.max(0, coordinatorEpoch),
      offset: from + index,
      timestamp,
      leaderEpoch,
    }),
  )
  for (let baseOffset = from + batches.length; baseOffset < to && keys.length > 0;) {
    const records = takeTombstones(pending, Math.min(to - baseOffset, tombstonesPerBatchMax))
    batches.push(buildBatch({ baseOffset, leaderEpoch, records }))
    baseOffset += records.length
  }
  return batches
}

const takeTombstones = ({ keys, timestamp }: PendingRepairs, count: number): RecordInput[] =>
  keys.splice(-count).map(key => ({ key, value: null, timestamp, headers }))

/** A replacement that covers the same offsets, or undefined if the batch stays as it is. */
function fillBatch(buffer: Buffer, header: BatchHeader, pending: PendingRepairs): Buffer | undefined {
  const { baseOffset, lastOffsetDelta, leaderEpoch, recordCount } = header
  if (recordCount > lastOffsetDelta) return undefined
  if (isControl(header)) return fillGap({ from: baseOffset, to: baseOffset + 1, leaderEpoch }, pending)[0]
  if (pending.keys.length === 0) return undefined
  const place = { baseOffset, lastOffsetDelta, leaderEpoch }
  const tombstones = takeTombstones(pending, lastOffsetDelta + 1 - recordCount)
  // An empty batch may belong to an aborted transaction. A batch that the cleaner left records in is committed.
  if (recordCount === 0) return buildBatch({ ...place, records: tombstones })
  const kept = new Map(recordsOf(buffer, header).map(record => [record.offset - baseOffset, record]))
  const records: RecordInput[] = []
  for (let offsetDelta = 0; offsetDelta <= lastOffsetDelta; offsetDelta++) {
    const record = kept.get(offsetDelta) ?? tombstones.pop()
    if (record) records.push({ ...record, offsetDelta })
  }
  // The delete horizon is dropped, so that consumers get a full delete.retention.ms to see the tombstones.
  return buildBatch({
    ...place,
    records,
    producerId: header.producerId,
    producerEpoch: header.producerEpoch,
    baseSequence: header.baseSequence,
    transactional: isTransactional(header),
    compression: compressionOf(header),
    ...(usesLogAppendTime(header) ? { logAppendTime: header.maxTimestamp } : {}),
  })
}
