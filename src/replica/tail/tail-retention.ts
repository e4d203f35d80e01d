/** Retention for a log of which this node has only the tail, and so cannot judge the segments. */
import { bytesAtRisk, type RetentionLimits } from '../../core/retention-limits.ts'
import type { LogTails } from './log-tails.ts'
import type { TailedReplica } from './tailed-replica.ts'
import type { LogReads } from './whole-log.ts'

type Replica = TailedReplica & { readonly whole: LogReads; readonly tails: LogTails | undefined }

const SAMPLE_BYTES = 256 * 1024

/** The offset below which a mirror's own retention deletes. Without `nowMs`, only the size counts. */
export async function retainedFrom(
  replica: Replica,
  limits: RetentionLimits,
  nowMs: number | undefined,
): Promise<number> {
  const { log, settings, highWatermark } = replica
  const isAged = limits.retentionMs >= 0 && nowMs !== undefined
  const whole = replica.tails?.wholeLogOf(replica)
  const byAge = isAged && whole ? await whole.expiredBelow(timestampOf(nowMs - limits.retentionMs)) : 0
  // Compaction has shrunk the dropped ranges by an unknown amount, so their sizes are no evidence.
  if (limits.retentionBytes < 0 || settings.compacts) return Math.min(byAge, highWatermark)
  let bytes = 0
  const kept = log.tail.sizes.findLast(({ sizeBytes }) => {
    bytes += sizeBytes
    return bytes >= limits.retentionBytes
  })
  return Math.min(Math.max(byAge, kept?.baseOffset ?? 0), highWatermark)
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

const timestampOf = (timeMs: number): bigint => BigInt(Math.max(0, Math.floor(timeMs)))

/** Records without timestamps never count as old. */
async function firstOffsetFrom({ whole, log, highWatermark }: Replica, timeMs: number): Promise<number> {
  const found = await whole.offsetForTimestamp(timestampOf(timeMs))
  return found?.offset ?? ((await whole.offsetForTimestamp(0n)) ? highWatermark : log.logStartOffset)
}
