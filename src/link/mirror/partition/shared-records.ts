/**
 * Finds where two logs part if one of them is a client-mode copy of the other, so that only their committed records
 * can be compared. Changes nothing.
 */
import { type BothCopies, compareCommitted, type SourceBounds } from './compare-batches.ts'

export interface CommonRecords {
  /** The logs have the same committed records below this offset. It may lie below the local log start offset. */
  readonly offset: number
  /** False if retention and compaction have left no record that both logs have. */
  readonly isProved: boolean
}

/**
 * The offsets that are compared first. A log that goes on beyond the recorded end has seen a failover, and may have lost
 * and rewritten its last records in the same incident. A foreign record can be followed by many misplaced ones.
 */
const FIRST_WINDOW = { equalEnds: 32, diverged: 10_000 }

/**
 * `limit` is the recorded end of the records that both clusters have. The search goes back in doubling steps, until an
 * equal record precedes every difference. Rejects with SourceError.
 */
export async function findCommonRecords(
  copies: BothCopies,
  limit: number,
  { earliest, latest }: SourceBounds,
  { isDamaged = false } = {},
): Promise<CommonRecords> {
  const { logStartOffset, logEndOffset } = copies.log.state()
  const to = Math.min(limit, logEndOffset, latest)
  const floor = Math.max(logStartOffset, earliest)
  if (floor >= to) return { offset: to, isProved: to <= logStartOffset }
  for (let back = FIRST_WINDOW[to === logEndOffset && !isDamaged ? 'equalEnds' : 'diverged']; ; back *= 2) {
    const from = Math.max(floor, to - back)
    const { difference, equal } = await compareCommitted(copies, { from, to, latest })
    if (equal > 0) return { offset: difference?.offset ?? to, isProved: true }
    if (from === floor) return { offset: difference ? logStartOffset : to, isProved: difference !== undefined }
  }
}
