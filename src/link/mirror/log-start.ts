/** How far a mirror's log start offset follows the source's. The data path and the repair of an offset gap ask here. */
import type { MirrorLog, MirrorLogState } from '../ports/index.ts'
import type { LogStartTrail } from './partition/log-start-trail.ts'
import type { PartitionMetrics } from './partition/partition-metrics.ts'
import type { TopicRules } from './topic-rules.ts'

export interface LogStartParts {
  readonly log: MirrorLog
  readonly metrics: PartitionMetrics
  readonly trail: LogStartTrail
  readonly rules: TopicRules
  /** True if the mirror deletes what the source has deleted. */
  readonly followsLogStart: () => boolean
  /** The source never had the records below this offset. See `MirrorRecord.historyEnds`. */
  readonly historyEnd: () => number
}

/** True if the source has deleted the records below this log start offset, and the mirror deletes them too. */
export function followsTo({ historyEnd, followsLogStart }: LogStartParts, sourceLogStart: number): boolean {
  return sourceLogStart > historyEnd() && followsLogStart()
}

/** Raises the log start offset as far as the log allows. The next fetch raises it further. */
export function followLogStart(
  parts: LogStartParts,
  sourceLogStart: number,
  sourceEnd: number,
  { logStartOffset, logEndOffset }: MirrorLogState = parts.log.state(),
): Promise<MirrorLogState> | undefined {
  const { log, trail, metrics } = parts
  const hasOlder = sourceLogStart > logStartOffset
  const follows = hasOlder && followsTo(parts, sourceLogStart)
  metrics.deletableEnd = hasOlder ? trail.allowed(sourceLogStart) : 0
  metrics.trailsLogStart = follows && metrics.deletableEnd < sourceLogStart
  const target = follows ? Math.min(metrics.deletableEnd, logEndOffset) : 0
  if (target <= logStartOffset) return undefined
  return log.raiseLogStart(
    target,
    { reason: 'source_log_start', sourceLogStart },
    { isBehind: sourceEnd > logEndOffset },
  )
}

/** Makes the log start offset follow the source's at once. Undefined if it does already. */
export function releaseLogStart(parts: LogStartParts): Promise<unknown> | undefined {
  const { log, trail } = parts
  const offset = trail.release()
  const evidence = { reason: 'source_log_start', sourceLogStart: offset } as const
  return offset > log.state().logStartOffset && followsTo(parts, offset)
    ? log.raiseLogStart(offset, evidence)
    : undefined
}

/** True if the records below an offset gap must stay for a cut or a recovery point. Stale keys outlive it only in a cut. */
export function keepsRecordsBelow({ log, trail, rules }: LogStartParts, earliest: number): boolean {
  const { logEndOffset } = log.state()
  if (trail.isHeldByCut) return true
  if (rules.compaction().isCompacted || !log.mayLeaveGap(earliest - logEndOffset)) return false
  return trail.isNeededBelow(logEndOffset)
}
