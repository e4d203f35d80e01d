/** Delivers the batches of an internal topic to the link engine, and tracks the replayed offset. */
import { type Clock, sleep } from '../../core/async/clock.ts'
import { messageOf } from '../../core/errors.ts'
import { type BatchHeader, isControl } from '../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { recordsOf } from '../../kafka/protocol/batches/records-of.ts'
import { verifyBatch } from '../../kafka/protocol/batches/verify-batch.ts'
import type { StateRecord } from '../../link/ports/index.ts'

export class ReplayedTopic {
  readonly name: string
  /** Called once per batch, so that the records of one append take effect together. */
  onRecords: ((records: readonly StateRecord[], baseOffset: number) => void) | undefined
  #offset = 0
  readonly #waiting = new Set<{ readonly offset: number; readonly reached: AbortController }>()

  constructor(name: string) {
    this.name = name
  }

  /** The next offset to replay. */
  get offset(): number {
    return this.#offset
  }

  /** Takes durable batches from `offset` on. Throws on a corrupt one: skipping it could make a mirror writable. */
  deliver(bytes: Buffer): void {
    for (const header of batchesIn(bytes)) {
      if (header.lastOffset < this.#offset) continue
      const records = isControl(header) ? [] : this.#keyedRecords(bytes, header)
      if (records.length > 0) this.onRecords?.(records, header.baseOffset)
      this.#offset = header.lastOffset + 1
    }
    this.#release()
  }

  /** Advances over offsets that were deleted or compacted. */
  skipTo(offset: number): void {
    this.#offset = Math.max(this.#offset, offset)
    this.#release()
  }

  /** Resolves when everything below `offset` is replayed. Rejects on timeout. */
  async reached(offset: number, { clock, timeoutMs }: { clock: Clock; timeoutMs: number }): Promise<void> {
    if (this.#offset >= offset) return
    const waiting = { offset, reached: new AbortController() }
    this.#waiting.add(waiting)
    try {
      await sleep(clock, timeoutMs, waiting.reached.signal)
    } finally {
      this.#waiting.delete(waiting)
    }
    if (this.#offset < offset)
      throw new Error(
        `this node has read ${this.name} up to offset ${this.#offset}, but the request needs offset ${offset}`,
      )
  }

  #release(): void {
    for (const { offset, reached } of this.#waiting) if (this.#offset >= offset) reached.abort()
  }

  /** Verifies the batch, because no log recovery checks it after a clean shutdown. */
  #keyedRecords(bytes: Buffer, header: BatchHeader): StateRecord[] {
    try {
      verifyBatch(bytes, header)
      return recordsOf(bytes, header).flatMap(({ key, value }) => (key === null ? [] : [{ key, value }]))
    } catch (cause) {
      throw new Error(`${this.name}-0 is corrupt at offset ${header.baseOffset}: ${messageOf(cause)}`, { cause })
    }
  }
}
