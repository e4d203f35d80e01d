/**
 * Infers from missing records whether a log was compacted. A replica has no other evidence of a Kafka leader's
 * cleaning.
 */

import { scanBatches } from '../../kafka/protocol/batches/batch-scan.ts'
export interface ReadLog {
  state(): { readonly logStartOffset: number; readonly logEndOffset: number }
  readBatches(range: { readonly offset: number; readonly maxBytes: number }): Promise<Buffer>
}

const READ_BYTES = 1 << 20

/** True if any offset between log start and log end has no record. Reads up to the first gap, or the whole log. */
export async function isThinned(log: ReadLog): Promise<boolean> {
  const { logStartOffset, logEndOffset } = log.state()
  let next = logStartOffset
  const read = (offset: number): Promise<Buffer> => log.readBatches({ offset, maxBytes: READ_BYTES })
  for await (const { header } of scanBatches({ from: next, to: logEndOffset, read, emptyRead: 'no-more-batches' })) {
    if (header.baseOffset > next || header.recordCount <= header.lastOffsetDelta) return true
    next = header.lastOffset + 1
  }
  return next < logEndOffset
}
