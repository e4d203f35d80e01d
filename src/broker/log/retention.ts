/** Which segments age and size condemn, by Kafka's rules; the node's timer removes them. */

import type { RetentionEvidence } from '../../core/vocabulary/evidence.ts'
import type { RetentionLimits } from '../../core/vocabulary/retention-limits.ts'
import type { LogContents } from './log-contents.ts'
import type { Segment } from './segment.ts'

export interface RetentionRules {
  /** The time by which segments are judged; undefined: only size condemns. */
  readonly nowMs: number | undefined
  /** In place of those of the log. */
  readonly limits?: RetentionLimits | undefined
}

/**
 * Why the segments at the front of the log are too old or too much; undefined if none is. None goes that reaches above
 * the high watermark; if the last one goes too, a new one takes its place now. Only if the policy contains delete.
 */
export async function retentionEvidence(
  contents: LogContents,
  highWatermark: number,
  rules: RetentionRules,
): Promise<RetentionEvidence | undefined> {
  const { segments, evidence } = await condemned(contents, highWatermark, rules)
  if (segments.length === contents.segments.all.length) await contents.roll()
  return evidence
}

/** How many bytes that would take away. Changes nothing. */
export async function condemnedBytes(
  contents: LogContents,
  highWatermark: number,
  rules: RetentionRules,
): Promise<number> {
  return bytesOf((await condemned(contents, highWatermark, rules)).segments)
}

const bytesOf = (segments: readonly Segment[]): number => segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)

async function condemned(
  contents: LogContents,
  highWatermark: number,
  { nowMs, limits }: RetentionRules,
): Promise<{ readonly segments: readonly Segment[]; readonly evidence?: RetentionEvidence }> {
  const { config } = contents
  if (!config.deletes) return { segments: [] }
  const { retentionMs, retentionBytes } = limits ?? config
  const candidates = deletable(contents, highWatermark)
  const { all, sizeBytes } = contents.segments
  const ends = candidates.map((_, index) => all[index + 1]?.baseOffset ?? contents.logEndOffset)
  const { count, ...age } = await tooOld(candidates, { retentionMs, nowMs })
  const segments = candidates.slice(
    0,
    Math.max(count, tooMuch(candidates, retentionBytes < 0 ? 0 : sizeBytes - retentionBytes)),
  )
  const endOffset = ends[segments.length - 1]
  if (endOffset === undefined) return { segments }
  const evidence: RetentionEvidence =
    count === segments.length
      ? { reason: 'retention_time', endOffset, ...age }
      : { reason: 'retention_size', endOffset, keptBytes: sizeBytes - bytesOf(segments), retentionBytes }
  return { segments, evidence }
}

/** The segments at the front that end at or below the high watermark; an empty last one stays. */
function deletable({ segments, logEndOffset }: LogContents, highWatermark: number): readonly Segment[] {
  const end = segments.all.findIndex((segment, index) => {
    const next = segments.all[index + 1]
    return (next?.baseOffset ?? logEndOffset) > highWatermark || (!next && segment.sizeBytes === 0)
  })
  return end < 0 ? segments.all : segments.all.slice(0, end)
}

/** How many of them `retention.ms` condemns: each is judged by its largest timestamp, up to the first that stays. */
async function tooOld(
  candidates: readonly Segment[],
  { retentionMs, nowMs }: { readonly retentionMs: number; readonly nowMs: number | undefined },
): Promise<{ readonly count: number; readonly largestTimestampMs: number; readonly cutoffMs: number }> {
  const old = { count: 0, largestTimestampMs: -1, cutoffMs: -1 }
  if (retentionMs < 0 || nowMs === undefined) return old
  old.cutoffMs = nowMs - retentionMs
  // Records without timestamps are as old as the last write to their segment, which can be long after its creation.
  const writtenByMs = candidates.map(segment => segment.writtenByMs(nowMs))
  for (const [index, segment] of candidates.entries()) {
    const { timestamp } = await segment.largestTimestamp()
    const timeMs = timestamp < 0n ? (writtenByMs[index] ?? nowMs) : Number(timestamp)
    if (timeMs >= old.cutoffMs) break
    old.count++
    old.largestTimestampMs = Math.max(old.largestTimestampMs, timeMs)
  }
  return old
}

/** How many of them can go so that at least `retention.bytes` stay, of which the log has so many more. */
function tooMuch(candidates: readonly Segment[], excessBytes: number): number {
  if (excessBytes <= 0) return 0
  let excess = excessBytes
  for (const [index, { sizeBytes }] of candidates.entries()) {
    excess -= sizeBytes
    if (excess < 0) return index
  }
  return candidates.length
}
