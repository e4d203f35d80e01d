/** Finds a record in a range of a source partition. Only a record proves that the range is more than an offset gap. */

import { isControl } from '../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { recordsIn } from '../../kafka/protocol/batches/records-of.ts'
import type { IsolationLevel, SourceCluster } from '../ports/index.ts'

const READ_BYTES = 64 * 1024

export interface SourceRange {
  readonly topic: string
  readonly partition: number
  /** At or above the source's log start offset. */
  readonly from: number
  /** Exclusive. */
  readonly to: number
  readonly isolation: IsolationLevel
  /** Older records do not count. */
  readonly sinceMs?: number | undefined
  readonly signal: AbortSignal | undefined
}

/** The offset of the first record, or undefined if the source has none in the range. Rejects with SourceError. */
export async function firstSourceRecord(
  source: Pick<SourceCluster, 'readBatches'>,
  { topic, partition, from, to, isolation, sinceMs = Number.NEGATIVE_INFINITY, signal }: SourceRange,
): Promise<number | undefined> {
  for (let offset = from; offset < to; ) {
    const bytes = await source.readBatches(topic, partition, { offset, maxBytes: READ_BYTES, isolation, signal })
    const batches = [...batchesIn(bytes)]
    for (const batch of batches.filter(each => !isControl(each) && each.recordCount > 0 && each.baseOffset < to))
      for (const record of recordsIn(bytes, batch))
        if (record.offset >= from && record.offset < to && record.timestamp >= sinceMs) return record.offset
    const last = batches.at(-1)
    if (!last) return undefined
    offset = Math.max(offset, last.lastOffset) + 1
  }
  return undefined
}
