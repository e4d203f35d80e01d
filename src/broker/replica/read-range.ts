/** Reads a range of a replica's log, for an export of the records that the replica is about to drop. */
import type { BatchHeader } from '../../kafka/protocol/batches/batch-header.ts'
import { scanReads } from '../../kafka/protocol/batches/batch-scan.ts'
import type { Replica } from './replica.ts'

const READ_BYTES = 1 << 20

/** Yields unchanged batches, and passes each of their headers to `note` first. */
export async function* readRange(
  log: Replica['whole'],
  { baseOffset: from, endOffset: to }: { readonly baseOffset: number; readonly endOffset: number },
  note: (header: BatchHeader) => void = () => {},
): AsyncGenerator<Buffer> {
  const read = async (offset: number): Promise<Buffer> => {
    const result = await log.read({ offset, maxBytes: READ_BYTES, maxOffset: to, minOneBatch: true })
    if (result.kind !== 'batches') throw new Error('the log no longer has them')
    return result.records
  }
  for await (const { headers, batches } of scanReads({ from, to, read, emptyRead: 'no-more-batches' })) {
    for (const header of headers) note(header)
    yield batches
  }
}
