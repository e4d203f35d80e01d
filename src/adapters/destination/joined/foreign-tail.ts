/**
 * Finds what other leaders appended to a mirror's log: the tail after the last leader epoch in which it was mirrored. A
 * node checks this when it regains the leadership.
 */
import { isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { scanBatches } from '../../../kafka/protocol/batches/batch-scan.ts'

/** The part of PartitionLog that the search reads. */
export interface TailedLog {
  readonly logStartOffset: number
  readonly logEndOffset: number
  epochAt(offset: number): number | undefined
  endOffsetForEpoch(epoch: number): { readonly epoch: number; readonly endOffset: number }
  read(range: {
    readonly offset: number
    readonly maxBytes: number
    readonly maxOffset: number
    readonly minOneBatch: boolean
  }): Promise<{ readonly kind: 'batches'; readonly records: Buffer } | { readonly kind: string }>
}

/** Nothing from `start` to the log end came from the source. */
export interface ForeignTail {
  readonly start: number
  /** The number of transaction markers before `firstRecord`. */
  readonly markers: number
  /** The offset of the first record that a client wrote, or undefined if the tail has only markers. */
  readonly firstRecord: number | undefined
}

const READ_BYTES = 1 << 20

/** Returns undefined if the log ends with mirrored data. Stops reading at the first foreign record. */
export async function foreignTail(
  log: TailedLog,
  ledEpochs: ReadonlySet<number>,
  reader: Pick<TailedLog, 'read'> = log,
): Promise<ForeignTail | undefined> {
  const start = startOfTail(log, ledEpochs)
  if (start >= log.logEndOffset) return undefined
  let markers = 0
  const to = (): number => log.logEndOffset
  const read = async (offset: number): Promise<Buffer> => {
    const result = await reader.read({ offset, maxBytes: READ_BYTES, maxOffset: to(), minOneBatch: true })
    if ('records' in result) return result.records
    // The unread rest could hold records, which a truncation of the markers would remove with them.
    throw new Error(`the log changed while offset ${offset} was checked for foreign records`)
  }
  for await (const { header } of scanBatches({ from: start, to, read, emptyRead: 'no-more-batches' })) {
    // A batch that begins below `start` was mirrored.
    if (header.baseOffset < start) continue
    if (!isControl(header)) return { start, markers, firstRecord: header.baseOffset }
    markers++
  }
  return markers > 0 ? { start, markers, firstRecord: undefined } : undefined
}

/** Steps back one leader epoch at a time, until it reaches one in which the partition was mirrored. */
function startOfTail(log: TailedLog, ledEpochs: ReadonlySet<number>): number {
  let start = log.logEndOffset
  while (start > log.logStartOffset) {
    const epoch = log.epochAt(start - 1)
    if (epoch === undefined || ledEpochs.has(epoch)) return start
    // An epoch begins at the end offset of the preceding one.
    const begin = epoch === 0 ? log.logStartOffset : log.endOffsetForEpoch(epoch - 1).endOffset
    start = Math.max(log.logStartOffset, begin < start ? begin : log.logStartOffset)
  }
  return start
}
