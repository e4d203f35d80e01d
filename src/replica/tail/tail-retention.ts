/** Retention for a log of which this node has only the tail, and so cannot judge the segments. */

import type { RetentionEvidence } from '../../core/evidence.ts'
import { bytesAtRisk, type RetentionLimits } from '../../core/retention-limits.ts'
import type { LogTails } from './log-tails.ts'
import type { TailedReplica } from './tailed-replica.ts'
import type { LogReads } from './whole-log.ts'

type Replica = TailedReplica & { readonly whole: LogReads; readonly tails: LogTails | undefined }

const SAMPLE_BYTES = 256 * 1024

/** What a mirror's own retention deletes. Without `nowMs`, only the size counts. */
export async function tailRetentionEvidence(
  replica: Replica,
  { retentionMs, retentionBytes }: RetentionLimits,
  nowMs: number | undefined,
): Promise<RetentionEvidence | undefined> {
  const { log, settings } = replica
  const cutoffMs = retentionMs >= 0 && nowMs !== undefined ? Math.floor(nowMs - retentionMs) : 0
  const endOffset = cutoffMs > 0 ? await replica.tails?.wholeLogOf(replica).expiredBelow(BigInt(cutoffMs)) : undefined
  const byAge: RetentionEvidence | undefined =
    endOffset === undefined
      ? undefined
      : { reason: 'retention_time', endOffset, largestTimestampMs: cutoffMs - 1, cutoffMs }
  // Compaction has shrunk the dropped ranges by an unknown amount, so their sizes are no evidence.
  if (retentionBytes < 0 || settings.compacts) return byAge
  let keptBytes = 0
  const kept = log.tail.sizes.findLast(({ sizeBytes }) => {
    keptBytes += sizeBytes
    return keptBytes >= retentionBytes
  })
  return kept && kept.baseOffset > (endOffset ?? 0)
    ? { reason: 'retention_size', endOffset: kept.baseOffset, keptBytes, retentionBytes }
    : byAge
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
