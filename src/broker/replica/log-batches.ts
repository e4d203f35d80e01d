/** Reads the batches of a replica's whole log, for searches that must not take a failed read for an offset gap. */
import { batchesOf, type OffsetRange, partsFromEnd, type SearchedLog } from '../../kafka/client/time-search.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { BatchPlace } from '../log/batch-lookup.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { PartitionUnavailable } from './partition-unavailable.ts'

type ReadableLog = Pick<PartitionLog, 'read'>

const READ_BYTES = 256 * 1024

/** Rejects with PartitionUnavailable if the log no longer has the offset. */
export const batchReader =
  (log: ReadableLog, maxBytes = READ_BYTES): SearchedLog['read'] =>
  async offset => {
    const read = await log.read({ offset, maxOffset: Infinity, maxBytes, minOneBatch: true })
    if (read.kind === 'batches') return read.records
    throw new PartitionUnavailable(ErrorCode.OFFSET_NOT_AVAILABLE, `offset ${offset} is no longer in the log`)
  }

/** The last batch that ends within the range. */
export async function lastBatchIn(log: ReadableLog, range: OffsetRange): Promise<BatchPlace | undefined> {
  let last: BatchPlace | undefined
  for (const part of partsFromEnd(range)) {
    for await (const { header } of batchesOf({ read: batchReader(log) }, part))
      if (header.lastOffset < range.endOffset) last = header
    if (last) break
  }
  return last
}
