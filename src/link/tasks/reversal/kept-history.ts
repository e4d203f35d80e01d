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

/** Where the new source began when it became writable. A stop point of release 0.6.0 does not show that. */
const firstOfSource = ({ sourceStart, point, knownEnd = 0 }: HistoryFacts): number =>
  point && !point.ofSource ? (point.logStartOffset ?? sourceStart) : knownEnd

/** True if the new source lacked the first records of this partition when it became writable. */
export const hasHistory = (facts: HistoryFacts): boolean => firstOfSource(facts) > facts.logStartOffset

/** The value of `MirrorRecord.historyEnds` for one partition. A later deletion at the new source ends the history. */
export function historyEndOf(facts: HistoryFacts): number {
  const end = firstOfSource(facts)
  return hasHistory(facts) && end >= facts.sourceStart ? end : 0
}

export function withHistoryEnds({ historyEnds: _, ...record }: MirrorRecord, ends: readonly number[]): MirrorRecord {
  return ends.some(end => end > 0) ? { ...record, historyEnds: ends } : record
}
