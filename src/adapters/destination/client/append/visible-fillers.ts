/** Finds out whether a mirror partition still holds fillers that consumers can read. */

import { isControl } from '../../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../../kafka/protocol/batches/batch-iteration.ts'
import { FILLER_HEADER } from '../../../../kafka/protocol/batches/filler-record.ts'
import { recordsIn } from '../../../../kafka/protocol/batches/records-of.ts'
import type { ReadableLog } from '../../../../link/ports/index.ts'
import type { StoredFacts } from './stored-facts.ts'
import type { VisibleFillers } from './writer-ports.ts'

const READ_BYTES = 1 << 20

/** If tombstones were used, this reads the leader's log up to the first that compaction has not removed. */
export async function visibleFillers(log: ReadableLog, facts: StoredFacts): Promise<VisibleFillers | undefined> {
  const startOffset = facts.get('startOffset')
  if (startOffset !== undefined) return { kind: 'start-offset', endOffset: startOffset }
  const tombstonesEnd = facts.get('tombstonesEnd')
  if (tombstonesEnd === undefined) return undefined
  const { logStartOffset, logEndOffset } = await log.refresh()
  const endOffset = Math.min(tombstonesEnd, logEndOffset)
  for (let offset = logStartOffset; offset < endOffset; ) {
    const bytes = await log.readBatches({ offset, maxBytes: READ_BYTES })
    if (bytes.length === 0) throw new Error(`the destination has returned no records at offset ${offset}`)
    for (const header of batchesIn(bytes)) {
      // A batch holds only fillers, or none.
      const [first] = isControl(header) ? [] : recordsIn(bytes, header)
      if (first?.headers[0]?.key === FILLER_HEADER.key) return { kind: 'tombstones', endOffset }
      offset = header.lastOffset + 1
    }
  }
  return undefined
}
