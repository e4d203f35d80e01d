/** Finds out whether a broker may have removed a tombstone or a transaction marker from the batches that it returns. */
import type { Clock } from '../../../core/async/clock.ts'
import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { isThinned } from '../../../kafka/protocol/batches/batch-header.ts'
import type { TailedReplica } from './tailed-replica.ts'

/** Everything from `endOffset` on was appended after `atMs`. */
interface Mark {
  readonly endOffset: number
  atMs: number
}

const MARKS_MAX = 16

/** A cleaner keeps a tombstone or a marker for at least `delete.retention.ms` after its append. */
export class RemovedTombstones {
  readonly #clock: Clock
  readonly #marks = new WeakMap<TailedReplica, Mark[]>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Call it periodically for each partition that this node leads. */
  noteLogEnd(replica: TailedReplica): void {
    if (!replica.settings.compacts) return
    const mark = { endOffset: replica.log.logEndOffset, atMs: this.#clock.monotonicMs() }
    const marks = this.#recentMarks(replica)
    const last = marks.at(-1)
    if (last?.endOffset === mark.endOffset) last.atMs = mark.atMs
    else if (!last || mark.atMs - last.atMs >= replica.settings.deleteRetentionMs / MARKS_MAX) marks.push(mark)
    this.#marks.set(replica, marks)
  }

  /** False if every offset of these whole batches, from `offset` on, has a record or is known to be recent. */
  mayHide(replica: TailedReplica, { records, offset }: { readonly records: Buffer; readonly offset: number }): boolean {
    if (!replica.settings.compacts) return false
    const recentOffset = this.#recentMarks(replica)[0]?.endOffset ?? Number.POSITIVE_INFINITY
    const cursor = new BatchCursor()
    for (
      let at = 0, next = offset;
      next < recentOffset && cursor.moveTo(records, at) === 'whole';
      at += cursor.sizeBytes
    ) {
      if (isThinned(cursor, next)) return true
      next = cursor.lastOffset + 1
    }
    return false
  }

  #recentMarks(replica: TailedReplica): Mark[] {
    const oldestMs = this.#clock.monotonicMs() - replica.settings.deleteRetentionMs
    return this.#marks.get(replica)?.filter(({ atMs }) => atMs > oldestMs) ?? []
  }
}
