/** Reads a range of a log from front to back, for every search, count and export that needs more than one read. */
import type { BatchHeader } from './batch-header.ts'
import { batchesIn } from './batch-iteration.ts'

type EmptyRead = 'no-more-batches' | Error

export interface BatchScan {
  readonly from: number
  /** Exclusive. A function lets the scan follow an end that moves. */
  readonly to: number | (() => number)
  /** Returns batches from the one that contains `offset`, or else from the next one. */
  readonly read: (offset: number) => Promise<Buffer>
  /**
   * What an empty read below `to` means. A log can end in an offset gap, but Kafka also returns nothing under a quota,
   * from tiered storage, and while a new leader's high watermark lags. The constant is therefore correct only if `read`
   * rejects in those cases. The scan rejects with an error that the function returns.
   */
  readonly emptyRead: 'no-more-batches' | ((offset: number) => EmptyRead | Promise<EmptyRead>)
}

/** The batches of one read that overlap the range: at least one. The headers describe positions in `buffer`. */
export interface ScannedRead {
  readonly buffer: Buffer
  readonly headers: readonly BatchHeader[]
  /** The part of `buffer` that holds these batches. */
  readonly batches: Buffer
  readonly nextOffset: number
}

/** Rejects if a read returns bytes without a whole batch at or above its offset. Verifies no checksum. */
export async function* scanReads({ from, to, read, emptyRead }: BatchScan): AsyncGenerator<ScannedRead, undefined> {
  const end = (): number => (typeof to === 'number' ? to : to())
  for (let offset = from; offset < end();) {
    const buffer = await read(offset)
    const below = end()
    if (offset >= below) return
    if (buffer.length === 0) {
      const meaning = typeof emptyRead === 'string' ? emptyRead : await emptyRead(offset)
      if (meaning === 'no-more-batches') return
      throw meaning
    }
    const ahead = [...batchesIn(buffer)].filter(({ lastOffset }) => lastOffset >= offset)
    if (ahead.length === 0) throw new Error(`a read at offset ${offset} returned no complete batch at or above it`)
    const headers = ahead.filter(({ baseOffset }) => baseOffset < below)
    const [first, last] = [headers[0], headers.at(-1)]
    if (!first || !last) return
    offset = last.lastOffset + 1
    yield {
      buffer,
      headers,
      batches: buffer.subarray(first.position, last.position + last.sizeBytes),
      nextOffset: offset,
    }
    if (headers.length < ahead.length) return
  }
}

/** One batch with the buffer that holds it. */
export interface ReadBatch {
  readonly header: BatchHeader
  readonly buffer: Buffer
}

/** The same scan, batch by batch. */
export async function* scanBatches(scan: BatchScan): AsyncGenerator<ReadBatch, undefined> {
  for await (const { buffer, headers } of scanReads(scan)) for (const header of headers) yield { header, buffer }
}
