/** Reads the record at which a mirror partition begins, for a destination that writes fillers below it. */
import { isControl, isTransactional } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { recordsIn } from '../../../kafka/protocol/batches/records-of.ts'
import type { SourceStart } from '../../ports/index.ts'
import type { BothCopies } from './compare-batches.ts'

/** Reads only the batch at `offset`. It resolves to undefined if that has no record, which is safe too. */
export async function sourceStartAt(
  { source, sourceTopic, partition, signal }: Pick<BothCopies, 'source' | 'sourceTopic' | 'partition' | 'signal'>,
  offset: number,
): Promise<SourceStart | undefined> {
  try {
    const bytes = await source.readBatches(sourceTopic, partition, { offset, maxBytes: 1, signal })
    const [header] = batchesIn(bytes)
    // A marker has the broker's time. Fillers with that time would end the searches for the older records after it.
    if (!header || isControl(header)) return undefined
    for (const { offset: at, timestamp } of recordsIn(bytes, header))
      if (at >= offset)
        return { timestamp: Math.max(-1, Number(timestamp)), mayBeGap: at > offset || isTransactional(header) }
  } catch {
    // The source may have deleted the offset, or be unavailable. The next fetch reports that.
  }
  return undefined
}
