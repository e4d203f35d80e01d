/** Estimates what a group has processed at the source after the last commit that the link has read. */
import type { Uuid } from '../../../../core/uuid.ts'
import type { OperationContext } from '../../../runtime/operation-context.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import type { SyncedOffset } from '../../../tasks/groups/choose-point.ts'
import { syncedOffsets } from '../../../tasks/groups/choose-point.ts'
import { placeText } from '../../../tasks/groups/plan-group.ts'
import { partitionReportOf } from '../../../views/lag-view.ts'

interface SourceEnd {
  readonly offset: number
  readonly timeMs: number
}

interface Log {
  /** Where the mirror ends. */
  readonly endOffset: number | null | undefined
  /** Where the source ended when the commit was last read. Undefined if this coordinator has not read it. */
  readonly atSync: SourceEnd | undefined
}

/** The default of `max.poll.interval.ms`. A group without a new commit for this long is not working off a backlog. */
const ACTIVE_MS = 300_000

/** The records that arrived since the sync, and as many of the backlog as between the group's last two commits. */
export function estimateRepeats({ own, latest }: SyncedOffset, { endOffset, atSync }: Log): number | undefined {
  if (typeof endOffset !== 'number') return undefined
  const unread = Math.max(0, endOffset - latest.offset)
  if (!atSync) return unread
  const pace = own.previousOffset < 0 ? unread : Math.max(0, own.offset - own.previousOffset)
  const ofBacklog = atSync.timeMs - latest.sinceMs < ACTIVE_MS ? pace : 0
  return Math.min(unread, Math.max(0, endOffset - atSync.offset) + ofBacklog)
}

/** Undefined if there is no count, or an unknown one. */
export const sumOf = (counts: readonly (number | undefined)[]): number | undefined =>
  counts.length === 0 || counts.includes(undefined)
    ? undefined
    : counts.reduce((sum: number, count = 0) => sum + count, 0)

/** Call it before the stop, which replaces the offsets that show a group's pace. */
export function repeatEstimator(
  context: Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime' | 'nodes'>,
  linkId: Uuid,
): (record: MirrorRecord, group: string) => number | undefined {
  const link = context.runtime(linkId)
  if (!link) return () => undefined
  const { groupStates, configs } = link
  const offsets = Map.groupBy(syncedOffsets(context, link), ({ group, own }) => `${own.topic} ${group}`)
  return (record, group) => {
    const read = groupStates.endsAtSync.get(record.topicId)
    const estimates = offsets.get(`${record.mirrorTopic} ${group}`)?.map(offset => {
      const { own } = offset
      const end = read?.ends[own.partition]
      const commitMs = groupStates.of(group, placeText(own))?.commit.timeMs ?? Number.NEGATIVE_INFINITY
      // The ends count only if the sync before their reading has covered the group.
      const isCovered = read && end && read.timeMs - commitMs < configs.must('consumer.offset.sync.ms')
      const atSync = isCovered ? { offset: end.offset, timeMs: read.timeMs } : undefined
      return estimateRepeats(offset, {
        endOffset: partitionReportOf(context, record, own.partition)?.logEndOffset,
        atSync,
      })
    })
    return sumOf(estimates ?? [])
  }
}
