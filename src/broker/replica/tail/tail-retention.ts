/** Retention for a log of which this node has only the tail, and so cannot judge the segments. */

import { bytesAtRisk, type RetentionLimits } from '../../../core/vocabulary/retention-limits.ts'
import { CHECKED_BYTES, presentBytes } from '../../../kafka/client/retention-check.ts'
import type { DroppedRange } from '../../log/dropped-ranges.ts'
import { batchReader } from '../log-batches.ts'
import type { LogTails } from './log-tails.ts'
import type { TailedReplica } from './tailed-replica.ts'
import type { LogReads } from './whole-log.ts'

type Replica = TailedReplica & { readonly whole: LogReads; readonly tails: LogTails | undefined }

const SAMPLE_BYTES = 256 * 1024
/** The dropped ranges that were compared with a broker's copy, with the bytes that it has. */
const presentSizes = new WeakMap<DroppedRange, number>()

/**
 * The offset below which a mirror's own retention wants to delete. It is no evidence: that comes from the second check.
 * Without `nowMs`, only the size counts.
 */
export async function expiredEnd(
  replica: Replica,
  { retentionMs, retentionBytes }: RetentionLimits,
  nowMs: number | undefined,
): Promise<number> {
  const { log, settings, tails } = replica
  const cutoffMs = retentionMs >= 0 && nowMs !== undefined ? Math.floor(nowMs - retentionMs) : 0
  const byAge = cutoffMs > 0 && tails ? await tails.wholeLogOf(replica).expiredBelow(BigInt(cutoffMs)) : 0
  // Compaction shrinks the dropped ranges by an unknown amount.
  if (retentionBytes < 0 || settings.compacts) return byAge
  let keptBytes = 0
  const kept = log.tail.sizes.findLast(range => {
    keptBytes += presentSizes.get(range) ?? range.sizeBytes
    return keptBytes >= retentionBytes
  })
  return Math.max(byAge, kept?.baseOffset ?? 0)
}

/**
 * The bytes from `offset` on. The recorded size of a dropped range counts only after a look at a broker's copy, because
 * the topic may have been compacted while this node was down.
 */
export async function bytesFrom(
  { log, whole, settings }: Pick<Replica, 'log' | 'settings'> & { readonly whole: Pick<LogReads, 'read'> },
  offset: number,
): Promise<number> {
  if (log.tail.isPartial && settings.compacts) return 0
  const { sizes, startOffset: tailOffset } = log.tail
  const reader = { read: batchReader(whole, CHECKED_BYTES) }
  let bytes = 0
  for (const [index, part] of sizes.entries()) {
    const { baseOffset: startOffset, sizeBytes } = part
    if (startOffset < offset) continue
    const range = { startOffset, endOffset: sizes[index + 1]?.baseOffset ?? tailOffset }
    if (startOffset < tailOffset && !presentSizes.has(part))
      presentSizes.set(part, await presentBytes(reader, range, sizeBytes))
    bytes += presentSizes.get(part) ?? sizeBytes
  }
  return bytes
}

/** An estimate of what the brokers would delete with these limits. They delete only whole segments. */
export async function estimatedBytesAtRisk(replica: Replica, limits: RetentionLimits, nowMs: number): Promise<number> {
  const { log, settings, whole, highWatermark: endOffset } = replica
  const { logStartOffset: startOffset } = log
  const { retentionMs, retentionBytes } = limits
  const keptOffset = retentionMs < 0 ? startOffset : await firstOffsetFrom(replica, nowMs - retentionMs)
  if (!settings.deletes || (keptOffset <= startOffset && retentionBytes < 0)) return 0
  const sample = await whole.read({
    offset: startOffset,
    maxBytes: SAMPLE_BYTES,
    maxOffset: endOffset,
    minOneBatch: true,
  })
  if (sample.kind !== 'batches') throw new Error(`the log start offset of ${replica.name} has moved`)
  const sizeBytes = (sample.records.length / Math.max(1, sample.nextOffset - startOffset)) * (endOffset - startOffset)
  const extent = { sizeBytes, startOffset, endOffset }
  const bytes = Math.ceil(bytesAtRisk({ ...extent, keptOffset }, limits))
  if (keptOffset >= endOffset) return bytes
  const rolledOffset =
    keptOffset > startOffset ? await firstOffsetFrom(replica, nowMs - retentionMs - settings.segmentMs) : 0
  const inRolled = bytesAtRisk({ ...extent, keptOffset: rolledOffset }, { retentionMs, retentionBytes: -1 })
  return Math.max(inRolled, bytes - (bytes % settings.segmentBytes))
}

/** Records without timestamps never count as old. */
async function firstOffsetFrom({ whole, log, highWatermark }: Replica, timeMs: number): Promise<number> {
  const found = await whole.offsetForTimestamp(BigInt(Math.max(0, Math.floor(timeMs))))
  return found?.offset ?? ((await whole.offsetForTimestamp(0n)) ? highWatermark : log.logStartOffset)
}
