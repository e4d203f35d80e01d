/**
 * Infers from missing records whether a log was compacted. A replica has no other evidence of a Kafka leader's
 * cleaning.
 */
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'

export interface ReadLog {
  state(): { readonly logStartOffset: number; readonly logEndOffset: number }
  readBatches(range: { readonly offset: number; readonly maxBytes: number }): Promise<Buffer>
}

const READ_BYTES = 1 << 20

/** True if any offset between log start and log end has no record. Reads up to the first gap, or the whole log. */
export async function isThinned(log: ReadLog): Promise<boolean> {
  const { logStartOffset, logEndOffset } = log.state()
  let next = logStartOffset
  while (next < logEndOffset) {
    const from = next
    for (const { baseOffset, lastOffset, lastOffsetDelta, recordCount } of batchesIn(
      await log.readBatches({ offset: next, maxBytes: READ_BYTES }),
    )) {
      if (lastOffset < next) continue
      if (baseOffset > next || recordCount <= lastOffsetDelta) return true
      next = lastOffset + 1
    }
    if (next === from) return true
  }
  return false
}
