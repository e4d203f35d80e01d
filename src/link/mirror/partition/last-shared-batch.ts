/**
 * Finds the last batch that two logs share, with few comparisons however long or compacted they are. It locates the
 * divergence point after a source truncation and for a restore.
 */
import type { BatchHeader } from '../../../kafka/protocol/batches/batch-header.ts'
import {
  type BothCopies,
  compareAndAdvance,
  firstBatchFrom,
  lastBatchBelow,
  type SourceBounds,
} from './compare-batches.ts'

export interface SharedBatch {
  readonly batch: BatchHeader
  /** True if the local log has no batch between this one and the limit. */
  readonly isTop: boolean
}

/**
 * Searches the local batches that end below `limit`, and resolves to undefined if none is equal. Only an equal batch
 * proves that the logs agree below it. A batch that compaction or retention has removed proves nothing.
 *
 * Two logs are equal up to the divergence point and nowhere after it. The search therefore goes back in doubling steps
 * until it finds an equal batch, and then bisects. Rejects with SourceError.
 */
export async function lastSharedBatch(
  copies: BothCopies,
  limit: number,
  bounds: SourceBounds,
): Promise<SharedBatch | undefined> {
  const top = await lastBatchBelow(copies.log, limit)
  if (!top) return undefined
  const { logStartOffset } = copies.log.state()
  // Below this offset, one of the logs has nothing left to compare.
  const floor = Math.max(logStartOffset, bounds.earliest)
  const search = { copies, bounds }
  let end = limit
  let same: BatchHeader | undefined
  for (let back = 1; same === undefined; back *= 2) {
    if (end <= floor) return undefined
    const from = Math.max(floor, end - back)
    const found = await firstConclusive(search, from, end)
    if (found.isSame) same = found.batch
    else end = found.from
  }
  for (let from = same.lastOffset + 1; from < end; from = same.lastOffset + 1) {
    const found = await firstConclusive(search, Math.floor((from + end) / 2), end)
    if (found.isSame) same = found.batch
    else end = Math.max(from, found.from)
  }
  return { batch: same, isTop: same.baseOffset === top.baseOffset }
}

interface Search {
  readonly copies: BothCopies
  readonly bounds: SourceBounds
}

type Comparison =
  | { readonly isSame: true; readonly batch: BatchHeader }
  /** No batch between `from` and the end of the search is equal. */
  | { readonly isSame: false; readonly from: number }

/** Compares the first batch from `from` on of which both logs still have records. It skips the gaps of either log. */
async function firstConclusive({ copies, bounds }: Search, from: number, end: number): Promise<Comparison> {
  let lowest = from
  for (let next = from; next < end;) {
    const batch = await firstBatchFrom(copies.log, next)
    if (next === from && batch) lowest = Math.min(from, batch.baseOffset)
    if (!batch || batch.baseOffset >= end) break
    const isWhole = batch.lastOffset < end
    const found = isWhole
      ? await compareAndAdvance(copies, batch, bounds)
      : { verdict: 'different' as const, next: end }
    if (found.verdict === 'equal') return { isSame: true, batch }
    if (found.verdict === 'different') break
    next = found.next
  }
  return { isSame: false, from: lowest }
}
