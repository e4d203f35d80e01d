/** Collects the consecutive responses that make up one read of a scan. Pure; filled by the backfill. */
import type { FetchedBatches } from '../../link/ports/index.ts'
import { BatchCursor } from '../../protocol/batches/batch-cursor.ts'

export class ScanBuffer {
  /** The offset after the last whole batch. */
  position = 0
  bytes = 0
  readonly #parts: Buffer[] = []

  /** Copies the whole batches, because the memory of a response is reused. */
  add({ records }: Pick<FetchedBatches, 'records'>): void {
    const cursor = new BatchCursor()
    let end = 0
    for (; cursor.moveTo(records, end) === 'whole'; end += cursor.sizeBytes) this.position = cursor.lastOffset + 1
    this.#parts.push(Buffer.from(records.subarray(0, end)))
    this.bytes += end
  }

  get records(): Buffer {
    return Buffer.concat(this.#parts)
  }
}
