/** Collects the consecutive responses that make up one read of a scan. Pure; filled by the backfill. */

import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { committedBatches } from '../../../kafka/protocol/batches/committed-batches.ts'
import type { FetchedBatches, IsolationLevel } from '../../../link/ports/index.ts'

export class ScanBuffer {
  /** The offset after the last whole batch. */
  position = 0
  bytes = 0
  readonly #parts: Buffer[] = []
  readonly #isolation: IsolationLevel | undefined

  constructor(isolation: IsolationLevel | undefined) {
    this.#isolation = isolation
  }

  /** Copies the whole batches, because the memory of a response is reused. */
  add({ records, abortedBatches }: Pick<FetchedBatches, 'records' | 'abortedBatches'>): void {
    const cursor = new BatchCursor()
    let end = 0
    for (; cursor.moveTo(records, end) === 'whole'; end += cursor.sizeBytes) this.position = cursor.lastOffset + 1
    const whole = Buffer.from(records.subarray(0, end))
    this.#parts.push(this.#isolation === 'read_committed' ? committedBatches(whole, abortedBatches) : whole)
    this.bytes += end
  }

  get records(): Buffer {
    return Buffer.concat(this.#parts)
  }
}
