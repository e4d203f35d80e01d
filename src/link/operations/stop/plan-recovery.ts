/**
 * Chooses the offsets from which the groups resume after a failover, once for all topics of the request. It never fails
 * the failover, and never waits for a mirror to catch up.
 */

import { withDeadline } from '../../../core/async/time-limit.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { MirrorActionOptions } from '../../../core/vocabulary/mirror-actions.ts'
import { REWIND_KEY, takesRecoveryPoints } from '../../config/recovery-configs.ts'
import { groupPrefixOf, syncedGroups } from '../../config/topic-rules.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { StoredCommit, WrittenOffset } from '../../state/records/group-offsets-record.ts'
import type { MirrorRecord, RecoveryChoice } from '../../state/records/mirror-record.ts'
import { holdsSourceLog } from '../../tasks/groups/synced-topics.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime'>

export interface RecoveryRequest extends Pick<MirrorActionOptions, 'useRecoveryPoint' | 'useLatestOffsets'> {
  readonly topics: readonly string[]
  /** True if the final offset sync has read the source's last commits. */
  readonly isCurrent?: boolean | undefined
  /** Only in a dry run: the state records that a final sync would write, by group. */
  readonly previews?: ReadonlyMap<string, readonly WrittenOffset[]> | undefined
}

export interface SyncedOffset {
  readonly group: string
  readonly own: WrittenOffset
  readonly latest: StoredCommit
}

export interface RecoveryPlan {
  readonly request: RecoveryRequest
  /** The failover records it with each mirror. Undefined if the topics have no recovery point. */
  readonly choice: RecoveryChoice | undefined
  readonly heldBackBy: readonly string[]
  /** The topics that are too far behind to count, and the time after which they may lack output. */
  readonly givenUp: { readonly topics: readonly string[]; readonly sinceMs: number } | undefined
  /** How much newer than the recovery point the latest commit is. */
  readonly rewindMs: number
  readonly rewindMaxMs: number
  /** The source has reported only its high watermarks for the recovery point. */
  readonly omitsUnreplicated: boolean
  readonly groupPrefix: string
  /** The topics of earlier failovers that would make the recovery point older, if there are any. */
  readonly stoppedBefore: { readonly topics: readonly string[]; readonly pointMs: number } | undefined
  /** The request's mirrors that the recovery point says nothing about, because they became mirrors after it. */
  readonly newer: readonly string[]
  /** The request's mirrors that keep records which the source has deleted. */
  readonly trailing: ReadonlySet<string>
  /** The source names of the link's Streams changelogs, including progress topics and those of other requests. */
  readonly changelogs: readonly string[]
  /** The synced offsets in the topics that this request stops. */
  readonly offsets: readonly SyncedOffset[]
}

/** A log that has not responded by then counts with what was last known of it. */
const CHECK_MS = 400

/** False for a partition that the kill switch or an operator has reassigned, because the groups may be running here. */
export const isRewindable = (
  { fence }: Context['destination'],
  record: MirrorRecord | undefined,
  partition: number,
): boolean => record !== undefined && holdsSourceLog(record) && !fence?.isTakenAway(record.topicId, partition)

/** Resolves to undefined if the link takes no recovery points. */
export async function planRecovery(
  { desired, destination, clock, runtime }: Context,
  linkId: Uuid,
  request: RecoveryRequest,
): Promise<RecoveryPlan | undefined> {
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

  const isRewound = ({ topic, partition }: WrittenOffset): boolean =>
    names.has(topic) && isRewindable(destination, desired.mirror(linkId, topic), partition)
  const groups = configs.must('consumer.offset.sync.enable')
    ? [...new Set([...desired.groupsWrittenBy(linkId), ...(previews?.keys() ?? [])])].filter(syncedGroups(configs))
    : []
  const offsets = groups.flatMap(group =>
    (previews?.get(group) ?? desired.groupOffsets(linkId, group)).flatMap(own =>
      own.source && isRewound(own) ? { group, own, latest: own.source } : [],
    ),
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
  const stoppedBefore = earlier.length > 0 ? { topics: earlier, pointMs: olderMs } : undefined
  const trailing = new Set(mirrors.flatMap(record => (points.trailsLogStart(record) ? record.mirrorTopic : [])))
  const givenUp = partial && { topics: partial.stale, sinceMs: ofAll.timeMs ?? 0 }
  return {
    request,
    choice,
    heldBackBy,
    givenUp,
    omitsUnreplicated: points.omitsUnreplicated(pointMs ?? 0),
    groupPrefix: groupPrefixOf(configs),
    rewindMs,
    rewindMaxMs,
    stoppedBefore,
    newer: mirrors.flatMap(each => (choice && points.isNewer(each, choice.pointMs) ? each.mirrorTopic : [])),
    trailing,
    changelogs: desired.mirrorsOf(linkId).flatMap(({ sourceTopic: name }) => (name.endsWith('-changelog') ? name : [])),
    offsets,
  }
}
