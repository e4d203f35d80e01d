/** Finds a record in a range of a source partition. Only a record proves that the range is more than an offset gap. */

import { isControl } from '../../kafka/protocol/batches/batch-header.ts'
import { scanBatches } from '../../kafka/protocol/batches/batch-scan.ts'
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
  const read = (offset: number): Promise<Buffer> =>
    source.readBatches(topic, partition, { offset, maxBytes: READ_BYTES, isolation, signal })
  for await (const { buffer, header } of scanBatches({ from, to, read, emptyRead: 'no-more-batches' }))
    for (const record of isControl(header) || header.recordCount === 0 ? [] : recordsIn(buffer, header))
      if (record.offset >= from && record.offset < to && record.timestamp >= sinceMs) return record.offset
  return undefined
}
