/**
 * The second check before Lockstep applies retention itself. It uses nothing of the first decision but its offset: it
 * reads the log, and compares what it finds with the limits again.
 */
import type { RetentionEvidence } from '../../core/vocabulary/evidence.ts'
import type { RetentionLimits } from '../../core/vocabulary/retention-limits.ts'
import { isThinned } from '../protocol/batches/batch-header.ts'
import { recordsIn } from '../protocol/batches/records-of.ts'
import { batchesOf, type OffsetRange, partsFromEnd, type SearchedLog } from './time-search.ts'

/** How much one read of the check should return. */
export const CHECKED_BYTES = 64 * 1024

export interface PlannedDeletion extends OffsetRange {
  readonly limits: RetentionLimits
  /** Undefined if the clock is not trusted. */
  readonly nowMs: number | undefined
  /** The bytes that are known to remain. It may read from a broker, so it is called only if the age does not suffice. */
  readonly keptBytes: () => Promise<number>
}

export type RetentionVerdict =
  /** An offset gap after the last expired record stays, because a consumer in it would be out of range. */
  | { readonly kind: 'justified'; readonly evidence: RetentionEvidence }
  /** The range has no records, or its last ones have no timestamp, so reading cannot tell its age. */
  | { readonly kind: 'undated' }
  | { readonly kind: 'refused'; readonly reason: string }

export async function checkRetention(
  log: Pick<SearchedLog, 'read'>,
  deletion: PlannedDeletion,
): Promise<RetentionVerdict> {
  const { endOffset, limits } = deletion
  const { retentionBytes } = limits
  if (retentionBytes < 0) return await checkAge(log, deletion)
  const bySize = (keptBytes: number): RetentionVerdict | undefined =>
    keptBytes >= retentionBytes
      ? { kind: 'justified', evidence: { reason: 'retention_size', endOffset, keptBytes, retentionBytes } }
      : undefined
  // A limit of 0 needs no read.
  const verdict = bySize(0) ?? (await checkAge(log, deletion))
  return verdict.kind === 'justified' ? verdict : (bySize(await deletion.keptBytes()) ?? verdict)
}

async function checkAge(log: Pick<SearchedLog, 'read'>, deletion: PlannedDeletion): Promise<RetentionVerdict> {
  const { startOffset, endOffset, limits, nowMs } = deletion
  const { retentionMs, retentionBytes } = limits
  const last = await lastRecords(log, deletion)
  if (!last) return { kind: 'undated' }
  const { newest } = last
  if (retentionMs >= 0 && nowMs !== undefined) {
    if (newest < 0n) return { kind: 'undated' }
    const times = { largestTimestampMs: Number(newest), cutoffMs: Math.floor(nowMs - retentionMs) }
    if (newest < times.cutoffMs)
      return { kind: 'justified', evidence: { reason: 'retention_time', endOffset: last.endOffset, ...times } }
  }
  const reason =
    `retention was about to delete offsets ${startOffset} to ${endOffset - 1}, although their last record is from ` +
    `${timeText(newest)}, and neither retention.ms=${retentionMs} nor retention.bytes=${retentionBytes} justifies ` +
    "that. Nothing was deleted. Replace the partition's replicas on the Kafka brokers, whose time index may be " +
    'damaged. If that does not help, report it as a bug'
  return { kind: 'refused', reason }
}

const timeText = (timestamp: bigint): string => new Date(Number(timestamp)).toJSON() ?? `timestamp ${timestamp}`

/**
 * The size of a range that had `recordedBytes` when it was written. The range is read in full only if its first batches
 * show traces of compaction.
 */
export async function presentBytes(
  log: Pick<SearchedLog, 'read'>,
  range: OffsetRange,
  recordedBytes: number,
): Promise<number> {
  let [bytes, next, isCompacted] = [0, range.startOffset, false]
  for await (const { header } of batchesOf(log, range)) {
    isCompacted ||= isThinned(header, next)
    next = header.lastOffset + 1
    bytes += header.sizeBytes
    if (!isCompacted && bytes >= CHECKED_BYTES / 2) return recordedBytes
  }
  return Math.min(bytes, recordedBytes)
}

/** The largest timestamp and the end of the last records of the range. Undefined if compaction has removed them all. */
async function lastRecords(
  log: Pick<SearchedLog, 'read'>,
  range: OffsetRange,
): Promise<{ readonly newest: bigint; readonly endOffset: number } | undefined> {
  let endOffset = range.startOffset
  let newest: bigint | undefined
  for (const part of partsFromEnd(range)) {
    for await (const { header, buffer } of batchesOf(log, part)) {
      if (header.recordCount === 0) continue
      const isWhole = header.baseOffset >= range.startOffset && header.lastOffset < range.endOffset
      const records = isWhole
        ? [{ offset: header.lastOffset, timestamp: header.maxTimestamp }]
        : recordsIn(buffer, header)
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
