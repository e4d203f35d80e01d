/** Compares how far two replicas have come, as a Raft election does; the truncation guard uses it. */
import type { PartitionLog } from '../../log/partition-log.ts'

export interface LogPosition {
  /** The leader epoch of the last batch; -1 if the log is empty. */
  readonly epoch: number
  readonly endOffset: number
}

/** The position of a local log. A deliberate truncation counts as a write in the epoch that decided it. */
export async function positionOf(log: PartitionLog): Promise<LogPosition> {
  const { logStartOffset, logEndOffset: endOffset } = log
  const written = endOffset > logStartOffset ? (log.epochAt(endOffset - 1) ?? -1) : -1
  const decision = await log.truncationDecision()
  const isExplained = decision?.endOffset === endOffset
  return { epoch: isExplained ? Math.max(written, decision.leaderEpoch) : written, endOffset }
}

/**
 * True if `one` may hold committed records that `other` lacks. Equal offsets count as equal positions, because a Kafka
 * broker also reports an epoch in which it led without writing.
 */
export function isAhead(one: LogPosition, other: LogPosition): boolean {
  if (one.endOffset === other.endOffset) return false
  if (one.epoch < 0 || other.epoch < 0 || one.epoch === other.epoch) return one.endOffset > other.endOffset
  return one.epoch > other.epoch
}
