/**
 * The second check before Lockstep applies retention itself. It uses nothing of the first decision but its offset: it
 * reads the end of the range, and compares that with the limits again.
 */
import type { RetentionLimits } from '../core/retention-limits.ts'
import { recordsIn } from '../protocol/batches/records-of.ts'
import { batchesOf, type OffsetRange, partsFromEnd, type SearchedLog } from './time-search.ts'

/** How much one read of the check should return. */
export const CHECKED_BYTES = 64 * 1024

export interface PlannedDeletion extends OffsetRange {
  readonly limits: RetentionLimits
  /** Undefined if the clock is not trusted. */
  readonly nowMs: number | undefined
  /** The bytes that are known to remain. */
  readonly keptBytes: number
}

export type RetentionVerdict =
  /** An offset gap after the last expired record stays, because a consumer in it would be out of range. */
  | { readonly kind: 'justified'; readonly endOffset: number }
  /** The range has no records, or its last ones have no timestamp, so reading cannot tell its age. */
  | { readonly kind: 'undated' }
  | { readonly kind: 'refused'; readonly reason: string }

export async function checkRetention(
  log: Pick<SearchedLog, 'read'>,
  deletion: PlannedDeletion,
): Promise<RetentionVerdict> {
  const { startOffset, endOffset, limits, nowMs, keptBytes } = deletion
  const { retentionMs, retentionBytes } = limits
  if (retentionBytes >= 0 && keptBytes >= retentionBytes) return { kind: 'justified', endOffset }
  const last = await lastRecords(log, deletion)
  if (!last) return { kind: 'undated' }
  const { newest } = last
  if (retentionMs >= 0 && nowMs !== undefined) {
    if (newest < 0n) return { kind: 'undated' }
    if (newest < nowMs - retentionMs) return { kind: 'justified', endOffset: last.endOffset }
  }
  const reason =
    `retention was about to delete offsets ${startOffset} to ${endOffset - 1}, although they end with the timestamp ` +
    `${newest}, and neither retention.ms=${retentionMs} nor retention.bytes=${retentionBytes} justifies that. ` +
    'Nothing was deleted'
  return { kind: 'refused', reason }
}

/** The largest timestamp and the end of the last records of the range. Undefined if compaction has removed them all. */
async function lastRecords(
  log: Pick<SearchedLog, 'read'>,
  range: OffsetRange,
): Promise<{ readonly newest: bigint; readonly endOffset: number } | undefined> {
  let endOffset = range.startOffset
  let newest: bigint | undefined
  for (const part of partsFromEnd(range)) {
    for await (const { header, bytes } of batchesOf(log, part)) {
      if (header.recordCount === 0) continue
      const isWhole = header.baseOffset >= range.startOffset && header.lastOffset < range.endOffset
      const records = isWhole
        ? [{ offset: header.lastOffset, timestamp: header.maxTimestamp }]
        : recordsIn(bytes, header)
      for (const { offset, timestamp } of records) {
        if (offset < range.startOffset || offset >= range.endOffset) continue
        if (newest === undefined || timestamp > newest) newest = timestamp
        endOffset = Math.max(endOffset, offset + 1)
      }
    }
    if (newest !== undefined) return { newest, endOffset }
  }
  return undefined
}
