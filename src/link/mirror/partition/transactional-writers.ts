/**
 * Remembers the transactional producers that a mirror partition has received last, for the report of a failover. In
 * client mode, the log does not keep them.
 */
import { BatchCursor } from '../../../protocol/batches/batch-cursor.ts'
import type { RecentWriters } from '../../api/node-api.ts'
import type { VerifiedBatches } from './verify-batches.ts'

const WRITERS_MAX = 100

export class TransactionalWriters {
  /** By producer id, the least recent first. */
  readonly #writers = new Map<bigint, { readonly lastOffset: number; readonly timeMs: number }>()
  #sinceMs: number | undefined
  #nextOffset = 0

  /** Takes every verified response. `logEndOffset` is undefined if the log is empty. */
  note(records: Buffer, verified: VerifiedBatches, at: { logEndOffset: number | undefined; timeMs: number }): void {
    const { logEndOffset, timeMs } = at
    // An earlier process or another node has mirrored the batches in between.
    if (logEndOffset !== undefined && logEndOffset > this.#nextOffset) this.#sinceMs = timeMs
    this.#sinceMs ??= 0
    this.#nextOffset = verified.nextOffset
    if (!verified.hasTransactions) return
    const cursor = new BatchCursor()
    for (let position = 0; position < verified.bytes; position += cursor.sizeBytes) {
      cursor.moveTo(records, position)
      if (!cursor.isTransactional) continue
      const { producerId, lastOffset } = cursor
      this.#writers.delete(producerId)
      this.#writers.set(producerId, { lastOffset, timeMs })
    }
    for (const [producerId, writer] of this.#writers) {
      if (this.#writers.size <= WRITERS_MAX) break
      this.#writers.delete(producerId)
      this.#sinceMs = Math.max(this.#sinceMs, writer.timeMs + 1)
    }
  }

  /** Undefined before the first response. */
  report(): RecentWriters | undefined {
    if (this.#sinceMs === undefined) return undefined
    const writers = [...this.#writers].map(([producerId, writer]) => ({ producerId: String(producerId), ...writer }))
    return { sinceMs: this.#sinceMs, endOffset: this.#nextOffset, writers }
  }
}
