/**
 * Reads the end of a log backwards, to find a foreign batch that no writer has reported. A writer stops at the first
 * unexpected offset, so at most one window of its batches or one request of its markers can follow such a batch.
 */
import { type BatchHeader, isControl } from '../../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../../kafka/protocol/batches/batch-iteration.ts'
import { MARKER_BYTES_MAX } from './marker-check.ts'
import { BATCHES_IN_FLIGHT_MAX, MARKERS_MAX } from './write-requests.ts'

export interface LogTail {
  /** The first offset that was read. */
  readonly fromOffset: number
  /** The offset after the mirror's last batch of records, if the tail has one. */
  readonly recordsEnd: number | undefined
  /** The offset of the first marker of the records' producer. See `LogCursor.seal`. */
  readonly sealedAt: number | undefined
  readonly foreign: BatchHeader | undefined
}

export interface TailRange {
  /** The log start offset, or an offset below which the log is known to be correct. */
  readonly floor: number
  readonly logEndOffset: number
  /** Undefined if the mirror has never written. */
  readonly producerId: bigint | undefined
  readonly read: (range: { offset: number; maxBytes: number }) => Promise<Buffer>
}

export async function readTail({ floor, logEndOffset, producerId, read }: TailRange): Promise<LogTail> {
  let fromOffset = logEndOffset
  let recordsEnd: number | undefined
  let sealedAt: number | undefined
  let batches = 0
  let markers = 0
  /** The number of offsets to read next. It grows only in a run of markers, because other batches can be large. */
  let stride = 1
  const isComplete = () => fromOffset <= floor || batches > BATCHES_IN_FLIGHT_MAX || markers > MARKERS_MAX + 1
  while (!isComplete()) {
    const offset = Math.max(floor, fromOffset - stride)
    const bytes = await read({ offset, maxBytes: stride * MARKER_BYTES_MAX })
    const headers = [...batchesIn(bytes)].filter(header => header.baseOffset < fromOffset)
    if ((headers.at(-1)?.lastOffset ?? -1) < fromOffset - 1) {
      // Compaction has removed the batch. It never reaches the end of a log.
      if (stride === 1) break
      stride = Math.ceil(stride / 4)
      continue
    }
    for (const header of headers.reverse()) {
      if (isComplete()) break
      fromOffset = Math.max(floor, header.baseOffset)
      if (isControl(header) && header.producerId === producerId) sealedAt = fromOffset
      if (isControl(header) && producerId !== undefined) markers++
      else if (header.producerId !== producerId) return { fromOffset, recordsEnd, sealedAt, foreign: header }
      else {
        batches++
        recordsEnd ??= header.lastOffset + 1
      }
    }
    stride = headers.every(isControl) ? 4 * stride : 1
  }
  return { fromOffset, recordsEnd, sealedAt, foreign: undefined }
}
