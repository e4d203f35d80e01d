/**
 * Finds the history of a topic that a reverse or a restore makes a mirror: the old records that its new source never
 * had, for example because that cluster began to mirror at `latest`. Following the new source's log start offset would
 * delete their only copy.
 */
import type { StopPointStatus } from '../../remote/status/status-records.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

export interface HistoryFacts {
  readonly logStartOffset: number
  /** The present log start offset of the new source. */
  readonly sourceStart: number
  /** Where the new source stopped mirroring this partition. */
  readonly point: Pick<StopPointStatus, 'logStartOffset' | 'ofSource'> | undefined
  /** From the last time that the topic became a mirror. */
  readonly knownEnd: number | undefined
}

/**
 * The value of `MirrorRecord.historyEnds` for one partition. What the new source has deleted since it became writable
 * is no history. A stop point of release 0.6.0 does not show that, so all that the source lacks is then kept.
 */
export function historyEndOf({ logStartOffset, sourceStart, point, knownEnd = 0 }: HistoryFacts): number {
  const end = point && !point.ofSource ? (point.logStartOffset ?? sourceStart) : knownEnd
  return end > logStartOffset && end >= sourceStart ? end : 0
}

export function withHistoryEnds({ historyEnds: _, ...record }: MirrorRecord, ends: readonly number[]): MirrorRecord {
  return ends.some(end => end > 0) ? { ...record, historyEnds: ends } : record
}
