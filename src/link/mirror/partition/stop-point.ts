/** Where a mirror partition ends when it stops; recorded by stop-mirror and by the decision of a promote. */

import type { PartitionReport } from '../../api/node-api.ts'
import { type FinalLog, type OpenTransaction, resumeOffset } from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import type { MirrorRecord, StopPointRecord } from '../../state/records/mirror-record.ts'
import { rangesBelow } from './epoch-ledger.ts'

/** Producer ids that are listed per partition. */
export const overlapsMax = 20

/** The fields of a stop point whose handover aborts these transactions. */
export function abortsOf(
  aborted: readonly OpenTransaction[],
): Pick<StopPointRecord, 'openTransactions' | 'abortedFrom'> {
  if (aborted.length === 0) return { openTransactions: 0 }
  const abortedFrom = aborted.reduce((first, { firstOffset }) => Math.min(first, firstOffset), Number.POSITIVE_INFINITY)
  return { openTransactions: aborted.length, abortedFrom }
}

/** What a stop at this moment would record for one partition. */
export function stopPointOf(
  { desired }: { readonly desired: DesiredState },
  record: MirrorRecord,
  of: FinalLog & {
    readonly timeMs: number
    readonly foreignOffset?: number | undefined
    /** The leader's report on the partition, if there is one. */
    readonly report: PartitionReport | undefined
  },
): StopPointRecord {
  const { partition, log, report } = of
  const end = of.mirroredEnd ?? resumeOffset(log, record.startOffsets[partition] ?? 0)
  // An abandoned restore may not have truncated this partition. The records above its truncation offset did not come
  // from the source, so the stop point must exclude them.
  const truncation = record.restore?.truncations.find(truncation => truncation.partition === partition)
  const stopOffset = Math.min(end, truncation?.offset ?? of.foreignOffset ?? end)
  const ranges = desired.epochRanges(record.topicId, partition, record.sourceClusterId)
  const sourceEnd = report?.sourceHighWatermark ?? record.failover?.partitions[partition]?.sourceHighWatermark
  return {
    partition,
    stopOffset,
    // A log that was never fetched gets its start offset during the stop.
    logStartOffset: Math.max(log.state().logStartOffset, record.startOffsets[partition] ?? 0),
    lastSourceEpoch: rangesBelow(ranges, stopOffset).at(-1)?.epoch,
    timeMs: of.timeMs,
    lastSourceFetchOffset: report?.lastSourceFetchOffset ?? -1,
    lag: sourceEnd === undefined ? undefined : Math.max(0, sourceEnd - stopOffset),
    ...abortsOf(log.openTransactions()),
    overlappingProducerIds: of.overlappingProducerIds.slice(0, overlapsMax),
    ofSource: false,
  }
}
