/** Finds out whether a mirror partition still holds fillers that consumers can read. */

import { isControl } from '../../../../kafka/protocol/batches/batch-header.ts'
import { scanBatches } from '../../../../kafka/protocol/batches/batch-scan.ts'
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
  const read = (offset: number): Promise<Buffer> => log.readBatches({ offset, maxBytes: READ_BYTES })
  const emptyRead = (offset: number): Error => new Error(`the destination has returned no records at offset ${offset}`)
  for await (const { buffer, header } of scanBatches({ from: logStartOffset, to: endOffset, read, emptyRead })) {
    // A batch holds only fillers, or none.
    const [first] = isControl(header) ? [] : recordsIn(buffer, header)
    if (first?.headers[0]?.key === FILLER_HEADER.key) return { kind: 'tombstones', endOffset }
  }
  return undefined
}
