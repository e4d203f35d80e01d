/** Estimates what a group has processed at the source after the last commit that the link has read. Pure. */
import type { SyncedOffset } from '../../../tasks/groups/choose-point.ts'

interface SourceEnd {
  readonly offset: number
  readonly timeMs: number
}

interface Log {
  /** Where the mirror ends. */
  readonly endOffset: number
  /** Where the source ended when the commit was last read. Undefined if this coordinator has not read it. */
  readonly atSync: SourceEnd | undefined
}

/** The default of `max.poll.interval.ms`. A group without a new commit for this long is not working off a backlog. */
const ACTIVE_MS = 300_000

/** The records that arrived since the sync, and as many of the backlog as between the group's last two commits. */
export function estimateRepeats({ own, latest }: SyncedOffset, { endOffset, atSync }: Log): number {
  const unread = Math.max(0, endOffset - latest.offset)
  if (!atSync) return unread
  const pace = own.previousOffset < 0 ? unread : Math.max(0, own.offset - own.previousOffset)
  const ofBacklog = atSync.timeMs - latest.sinceMs < ACTIVE_MS ? pace : 0
  return Math.min(unread, Math.max(0, endOffset - atSync.offset) + ofBacklog)
}
