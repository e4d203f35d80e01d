/**
 * The second check before Lockstep applies retention itself. It uses nothing of the first decision but its offset: it
 * reads the log, and compares what it finds with the limits again.
 */
import type { RetentionEvidence } from '../core/evidence.ts'
import type { RetentionLimits } from '../core/retention-limits.ts'
import { recordsIn } from '../protocol/batches/records-of.ts'
import { batchesOf, type OffsetRange, partsFromEnd, type SearchedLog } from './time-search.ts'

/** How much one read of the check should return. */
export const CHECKED_BYTES = 64 * 1024

/** Whoever applies retention reports each refusal again at its next check, which is due within `repeatMs`. */
export interface RetentionRefusal {
  readonly partition: number
  readonly reason: string
  readonly repeatMs: number
}

export interface PlannedDeletion extends OffsetRange {
  readonly limits: RetentionLimits
  /** Undefined if the clock is not trusted. */
  readonly nowMs: number | undefined
  /** The bytes that are known to remain. */
  readonly keptBytes: number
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
  const { startOffset, endOffset, limits, nowMs, keptBytes } = deletion
  const { retentionMs, retentionBytes } = limits
  if (retentionBytes >= 0 && keptBytes >= retentionBytes)
    return { kind: 'justified', evidence: { reason: 'retention_size', endOffset, keptBytes, retentionBytes } }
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
  let [bytes, next, isThinned] = [0, range.startOffset, false]
  for await (const { header } of batchesOf(log, range)) {
    isThinned ||= header.baseOffset > next || header.recordCount <= header.lastOffset - header.baseOffset
    next = header.lastOffset + 1
    bytes += header.sizeBytes
    if (!isThinned && bytes >= CHECKED_BYTES / 2) return recordedBytes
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
