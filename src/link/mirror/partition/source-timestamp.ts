/** Reads the timestamp at which a mirror partition begins, for a destination that writes fillers below it. */
import { isTransactional } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { recordsIn } from '../../../kafka/protocol/batches/records-of.ts'
import type { BothCopies } from './compare-batches.ts'

/**
 * The timestamp of the first record from `offset` on, in the batch at that offset. Otherwise -1, which is safe too.
 * A transaction may have been aborted. The mirror then begins with markers, whose time is not known yet.
 */
export async function sourceTimestampAt(
  { source, sourceTopic, partition, signal }: Pick<BothCopies, 'source' | 'sourceTopic' | 'partition' | 'signal'>,
  offset: number,
): Promise<number> {
  try {
    const bytes = await source.readBatches(sourceTopic, partition, { offset, maxBytes: 1, signal })
    const [header] = batchesIn(bytes)
    for (const record of header && !isTransactional(header) ? recordsIn(bytes, header) : [])
      if (record.offset >= offset) return Math.max(-1, Number(record.timestamp))
  } catch {
    // The source may have deleted the offset, or be unavailable. The next fetch reports that.
  }
  return -1
}
