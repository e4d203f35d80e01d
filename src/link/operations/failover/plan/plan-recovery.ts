/**
 * Chooses the offsets from which the groups resume after a failover, once for all topics of the request. It never fails
 * the failover, and never waits for a mirror to catch up.
 */

import { withDeadline } from '../../../../core/async/time-limit.ts'
import { listed } from '../../../../core/listed.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import type { MirrorActionOptions } from '../../../../core/vocabulary/mirror-actions.ts'
import { REWIND_KEY, takesRecoveryPoints } from '../../../config/recovery-configs.ts'
import { syncedGroups } from '../../../config/topic-rules.ts'
import type { OperationContext } from '../../../runtime/operation-context.ts'
import type { FailoverRecoveryRecord } from '../../../state/records/failover-record.ts'
import type { StoredCommit, WrittenOffset } from '../../../state/records/group-offsets-record.ts'
import { hasSourceOffsets } from '../../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import type { RecoveryPoint } from '../../../tasks/recovery/round-list.ts'
import { NAMED_TOPICS_MAX } from '../../../views/recovery-view.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime'>

/** Only in a dry run: the state records that a final sync would write, by group. */
export type OffsetPreviews = ReadonlyMap<string, readonly WrittenOffset[]>

export interface RecoveryRequest extends Pick<MirrorActionOptions, 'useRecoveryPoint' | 'useLatestOffsets'> {
  readonly topics: readonly string[]
  readonly previews?: OffsetPreviews | undefined
}

export interface SyncedOffset {
  readonly group: string
  readonly own: WrittenOffset
  readonly latest: StoredCommit
}

export interface RecoveryPlan {
  readonly point: RecoveryPoint
  /** What the failover records with one of its mirrors. */
  of(record: MirrorRecord): FailoverRecoveryRecord
}

/** A log that has not responded by then counts with what was last known of it. */
const CHECK_MS = 400

/** False for a partition that the kill switch or an operator has reassigned, because the groups may be running here. */
export const isRewindable = (
  { fence }: Context['destination'],
  record: MirrorRecord | undefined,
  partition: number,
): boolean => record !== undefined && hasSourceOffsets(record) && !fence?.isTakenAway(record.topicId, partition)

/** The offsets that the link syncs, apart from those in partitions that were reassigned away from the nodes. */
export function syncedOffsets(
  { desired, destination, runtime }: Context,
  linkId: Uuid,
  previews?: OffsetPreviews,
): SyncedOffset[] {
  const configs = runtime(linkId)?.configs
  if (!configs?.must('consumer.offset.sync.enable')) return []
  const isOwn = ({ topic, partition }: WrittenOffset): boolean => {
    const record = desired.mirror(linkId, topic)
    return record !== undefined && !destination.fence?.isTakenAway(record.topicId, partition)
  }
  return [...new Set([...desired.groupsWrittenBy(linkId), ...(previews?.keys() ?? [])])]
    .filter(syncedGroups(configs))
    .flatMap(group =>
      (previews?.get(group) ?? desired.groupOffsets(linkId, group)).flatMap(own =>
        own.source && isOwn(own) ? { group, own, latest: own.source } : [],
      ),
    )
}

/** Resolves to undefined if the link takes no recovery points. */
export async function planRecovery(
  context: Context,
  linkId: Uuid,
  request: RecoveryRequest,
): Promise<RecoveryPlan | undefined> {
  const { desired, clock, runtime } = context
  const { configs, groupStates } = runtime(linkId) ?? {}
  if (!configs || !groupStates || !takesRecoveryPoints(configs)) return undefined
  const { points } = groupStates
  const { topics, previews, useRecoveryPoint, useLatestOffsets } = request
  const names = new Set(topics)
  const members = points.members()
  const mirrors = members.filter(({ mirrorTopic }) => names.has(mirrorTopic))
  const stopped = members.filter(({ mirrorTopic, state }) => state === 'STOPPED' && !names.has(mirrorTopic))
  await withDeadline(clock, CHECK_MS, () => points.check([...mirrors, ...stopped])).catch(() => {})
  const ofAll = points.pointOf(mirrors)

  const offsets = syncedOffsets(context, linkId, previews).filter(
    ({ own }) => names.has(own.topic) && hasSourceOffsets(desired.mirror(linkId, own.topic)),
  )
  // The limit is about the repeated work. The time since the source was lost adds none.
  const latestMs = offsets.reduce((max, { latest }) => Math.max(max, latest.sinceMs + 1), 0)
  const rewindMaxMs = configs.must(REWIND_KEY)
  const mayGiveUp =
    !useLatestOffsets &&
    latestMs - (ofAll.timeMs ?? 0) > rewindMaxMs &&
    !(useRecoveryPoint && ofAll.timeMs !== undefined)
  // Topics that are too far behind must not end the protection of the applications that do not write to them.
  const recent = mayGiveUp ? points.recentPointOf(mirrors, latestMs - rewindMaxMs) : undefined
  const partial = recent?.timeMs !== undefined && recent.timeMs < latestMs ? recent : undefined
  const { timeMs: pointMs, heldBackBy } = partial ?? ofAll
  const rewindMs = Math.max(0, latestMs - (pointMs ?? 0))
  const rewinds = !useLatestOffsets && (useRecoveryPoint === true || rewindMs <= rewindMaxMs)
  const choice = pointMs === undefined ? undefined : { pointMs, rewinds }
  const { timeMs: olderMs = 0, heldBackBy: lagging } = points.pointOf(partial ? stopped : [...mirrors, ...stopped])
  const earlier =
    olderMs < (pointMs ?? 0) ? lagging.filter(topic => stopped.some(each => each.mirrorTopic === topic)) : []
  const ofRequest = {
    choice,
    usesLatestOffsets: useLatestOffsets === true,
    heldBackBy: heldBackBy.slice(0, NAMED_TOPICS_MAX),
    heldBackCount: heldBackBy.length,
    givenUp: partial && { names: listed(partial.stale), sinceMs: ofAll.timeMs ?? 0 },
    stoppedBefore: earlier.length > 0 ? { names: listed(earlier), sinceMs: olderMs } : undefined,
    newer: listed(mirrors.flatMap(each => (choice && points.isNewer(each, choice.pointMs) ? each.mirrorTopic : []))),
    rewindMs,
    rewindMaxMs,
    offsetSyncMs: configs.must('consumer.offset.sync.ms'),
    omitsUnreplicated: points.omitsUnreplicated(pointMs ?? 0),
  }
  return {
    point: { timeMs: pointMs, heldBackBy },
    of(record) {
      const read = groupStates.endsAtSync.get(record.topicId)
      return {
        ...ofRequest,
        setsOffsets: hasSourceOffsets(record),
        trailsLogStart: points.trailsLogStart(record),
        endsAtSync: read && { timeMs: read.timeMs, offsets: Array.from(read.ends, end => end?.offset ?? 0) },
      }
    },
  }
}
