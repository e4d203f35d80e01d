/** Reads the source's group offsets for one round of the offset sync, and clamps them to the local logs. */

import type { Clock } from '../../../core/async/clock.ts'
import type { TaskError } from '../../api/statuses.ts'
import type { ConsistencySet } from '../../config/consistency-configs.ts'
import { isSelectedFor, type NameFilter, type TopicType } from '../../config/name-filters.ts'
import type { Destination, GroupOffset, MirrorLogState, SourceCluster, SourceGroupOffsets } from '../../ports/index.ts'
import { taskErrorOf } from '../sync-task.ts'
import type { FirstCommits } from './first-commits.ts'
import { type GroupKind, shareGroupKind } from './group-kinds.ts'
import type { GroupOffsetStatus, GroupSyncStates } from './group-sync-states.ts'
import { listSourceGroups } from './list-source-groups.ts'
import { clampedOffset, placeText, type SourceCommit, type WantedOffset } from './plan-group.ts'
import { readStableOffsets, type StableOffsets, type StableRead } from './stable-offsets.ts'
import type { SyncedTopic, SyncedTopics } from './synced-topics.ts'
import type { GroupToSync } from './write-group.ts'

export interface GroupsToSyncParts {
  readonly destination: Destination
  readonly source: SourceCluster
  readonly kind: GroupKind
  readonly states: GroupSyncStates
  readonly filters: readonly NameFilter[]
  /** The group filters with which the peer syncs offsets from this cluster. Undefined if they are unknown. */
  readonly peerFilters: readonly NameFilter[] | undefined
  /** Prepended to a source group's id to form its local id. */
  readonly groupPrefix: string
  readonly sets?: readonly ConsistencySet[]
  /** Called when commits for the link's mirrors have been read, which a new round can then cover. */
  readonly onRead?: () => void
  /** Set for a final sync and its preview. */
  readonly stable?: StableRead | undefined
  readonly clock: Clock
  readonly signal: AbortSignal
}

interface FoundGroups extends Partial<Pick<StableOffsets, 'unstable' | 'unverified'>> {
  readonly groups: readonly GroupToSync[]
  readonly errors: TaskError[]
  /** True if the source has no groups of this kind, or does not report their offsets. */
  readonly isMissing: boolean
  /** True if a selected group could not be listed or read. */
  readonly lacksGroups: boolean
  /** Why a group's offsets in a topic are unknown. If there is no problem, an absent offset does not exist. */
  problemOf(row: Pick<GroupOffsetStatus, 'sourceGroup' | 'topic' | 'partition'>): string | undefined
}

interface GroupsQuery {
  readonly sequence: number
  readonly knownGroups: readonly string[]
  /** Called before the topics are confirmed, so that other requests can share that round trip. */
  readonly onOffsets?: (offsets: SourceGroupOffsets['offsets']) => void
}

/** Rejects with SourceError if the groups cannot be listed. */
export async function groupsToSync(
  parts: GroupsToSyncParts,
  of: SyncedTopics,
  { sequence, knownGroups, onOffsets }: GroupsQuery,
): Promise<FoundGroups> {
  const { source, kind, filters, clock, signal } = parts
  const timeMs = clock.nowMs()
  const { groups: all, problem } = await listSourceGroups(source, { filters, topicType: of.topicType }, signal)
  const chosen = all.filter(group => kind.keeps(group) && isSelectedFor(filters, group.groupId, of.topicType))
  const listed = new Set(chosen.map(({ groupId }) => groupId))
  // A group can be missing from the list while its coordinator moves. Only OffsetFetch proves that offsets are gone.
  const groupIds = [...new Set([...listed, ...(kind.expires ? knownGroups : [])])]
  const stable =
    parts.stable && kind !== shareGroupKind ? await readStableOffsets(parts, groupIds, parts.stable) : undefined
  const found = stable ?? (await kind.atSource(source, groupIds, signal))
  if (!found) return { groups: [], errors: [], isMissing: true, lacksGroups: false, problemOf: () => undefined }
  const hasChanged = parts.states.activity.observe(clock, found.offsets)
  const read = {
    sequence,
    timeMs,
    sinceMs: parts.states.points.stamp({ hasChanged }),
    isShare: kind === shareGroupKind,
  }
  const firstCommits = of.topicType === 'LOCAL_MIRROR' ? parts.states.firstCommits(kind) : undefined
  firstCommits?.observe({ ...found, filters, timeMs, isListComplete: problem === undefined })
  if (firstCommits && (!read.isShare || found.offsets.size > 0)) parts.onRead?.()

  onOffsets?.(found.offsets)
  const used = Map.groupBy([...found.offsets.values()].flat(), ({ topic }) => topic)
  const isMirrored = (name: string): boolean => of.topics.some(({ remoteTopic }) => remoteTopic === name)
  const isInSet = (group: string): boolean => parts.sets?.some(({ groups }) => groups.includes(group)) === true
  const [confirmed] = await Promise.all([
    used.size + knownGroups.length > 0 ? of.confirmed() : { names: new Set(), errors: [] },
    firstCommits?.bound(source, { rewindMaxMs: parts.states.points.kept.rewindMaxMs, isMirrored, isInSet, signal }),
  ])
  const topics = of.topics.filter(({ topic }) => confirmed.names.has(topic))
  // No node can read a reassigned partition. The round omits it only once it has failed, because it would otherwise
  // conclude that the source has deleted the partition's offsets.
  const isGivenUp = ({ topic, topicId }: SyncedTopic, partition: number): boolean =>
    !of.isSynced(topic, partition) && parts.destination.fence?.isTakenAway(topicId, partition) === true
  const { logs, failed } = await logsOf(parts.destination, { ...of, topics }, topic =>
    used.get(topic.remoteTopic)?.filter(({ partition }) => !isGivenUp(topic, partition)),
  )
  const byRemoteName = new Map(topics.map(topic => [topic.remoteTopic, topic]))
  const groups = [...found.offsets].map(([sourceGroup, committed]) =>
    toSync(parts, { sourceGroup, committed, byRemoteName, logs, read, firstCommits, topicType: of.topicType }),
  )
  const lost = lostStarts(parts, of, found)
  return {
    groups: groups.filter(({ wanted, waiting }) => wanted.length + waiting.length > 0),
    errors: [
      ...[...(problem ? [problem] : []), ...found.failures.values()].map(failure => taskErrorOf(failure)),
      ...confirmed.errors,
      ...failed.values(),
      ...lost.values(),
    ],
    isMissing: false,
    lacksGroups: problem !== undefined || found.failures.size > 0 || lost.size > 0,
    ...(stable && { unstable: stable.unstable, unverified: stable.unverified }),
    problemOf: ({ sourceGroup, topic, partition }) =>
      confirmed.names.has(topic)
        ? (
            found.failures.get(sourceGroup) ??
            failed.get(topic) ??
            lost.get(`${sourceGroup} ${placeText({ topic, partition })}`) ??
            (found.offsets.has(sourceGroup) ? undefined : problem)
          )?.message
        : 'the source topic was deleted or recreated, or cannot be described',
  }
}

/**
 * The errors for the synced partitions whose start offset has become unknown, by source group and place here. The source
 * does not report a partition at all if its offset was deleted.
 */
function lostStarts(
  { states, groupPrefix }: GroupsToSyncParts,
  { topics, topicType }: SyncedTopics,
  { unknown }: SourceGroupOffsets,
): Map<string, TaskError> {
  const errors = new Map<string, TaskError>()
  if (!unknown || topicType !== 'LOCAL_MIRROR') return errors
  const names = new Map(topics.map(({ remoteTopic, topic }) => [remoteTopic, topic]))
  for (const [sourceGroup, places] of unknown)
    for (const { topic: remoteTopic, partition } of places) {
      const [group, topic] = [`${groupPrefix}${sourceGroup}`, names.get(remoteTopic)]
      if (topic === undefined || !states.of(group, placeText({ topic, partition }))) continue
      const message =
        `share group ${sourceGroup}: the source does not report its start offset in ${remoteTopic}-${partition}. ` +
        'Start the share coordinator there. If the group was recreated, set that offset with kafka-share-groups'
      const error: TaskError = { code: 'INTERNAL_ERROR', message, group, localTopics: [topic] }
      errors.set(`${sourceGroup} ${placeText({ topic, partition })}`, error)
    }
  return errors
}

/** Log states by topic here and partition. */
export type LogStates = ReadonlyMap<string, ReadonlyMap<number, MirrorLogState>>

/** Reads the logs that `usedOf` names. A topic with an unreachable log is skipped, so that it holds up no other. */
export async function logsOf(
  destination: Destination,
  { topics, topicType }: SyncedTopics,
  usedOf: (topic: SyncedTopic) => readonly { readonly partition: number }[] | undefined,
): Promise<{ logs: LogStates; failed: ReadonlyMap<string, TaskError> }> {
  const logs = new Map<string, Map<number, MirrorLogState>>()
  const failed = new Map<string, TaskError>()
  // Lockstep nodes lead a mirror, but any broker can lead an ordinary topic.
  const open = (topicId: SyncedTopic['topicId'], partition: number) =>
    topicType === 'LOCAL_MIRROR' ? destination.openNodeLog(topicId, partition) : destination.openLog(topicId, partition)
  await Promise.all(
    topics.map(async topic => {
      const partitions = new Set(usedOf(topic)?.map(({ partition }) => partition))
      const present = [...partitions].filter(partition => partition < topic.partitions)
      try {
        const states = await Promise.all(
          present.map(async partition => {
            const state = (await open(topic.topicId, partition)).state()
            // An offset below the start of a new copy would soon be out of range, and its consumer would skip to the end.
            const logStartOffset = Math.max(state.logStartOffset, topic.startOffsets?.[partition] ?? 0)
            return [partition, { ...state, logStartOffset }] as const
          }),
        )
        logs.set(topic.topic, new Map(states))
      } catch (error) {
        failed.set(topic.topic, { ...taskErrorOf(error, { topic: topic.topic }), localTopics: [topic.topic] })
      }
    }),
  )
  return { logs, failed }
}

function toSync(
  { groupPrefix, peerFilters }: GroupsToSyncParts,
  of: {
    readonly sourceGroup: string
    readonly committed: readonly GroupOffset[]
    readonly byRemoteName: ReadonlyMap<string, SyncedTopic>
    readonly logs: LogStates
    readonly read: Omit<SourceCommit, 'offset' | 'metadata'>
    readonly firstCommits: FirstCommits | undefined
    readonly topicType: TopicType
  },
): GroupToSync {
  const wanted: WantedOffset[] = []
  const waiting: WantedOffset[] = []
  const { sourceGroup, topicType } = of
  // The peer syncs this group to its mirrors. Only a commit with a leader epoch, which a sync never sets, is known to
  // come from a consumer. Copying the others back could undo newer commits here.
  const isPeers =
    topicType === 'REMOTE_MIRROR' && (!peerFilters || isSelectedFor(peerFilters, sourceGroup, 'LOCAL_MIRROR'))
  for (const { topic: remoteTopic, partition, offset, metadata, leaderEpoch = -1 } of of.committed) {
    const found = of.byRemoteName.get(remoteTopic)
    if (!found) continue
    const log = of.logs.get(found.topic)?.get(partition)
    const here = { topic: found.topic, partition, offset, metadata }
    const absence = of.firstCommits?.absence(sourceGroup, { topic: remoteTopic, partition })
    const commit = {
      ...of.read,
      offset,
      metadata,
      ...(absence && { absentMs: absence.absentMs, boundOffset: absence.boundOffset }),
      ...(leaderEpoch >= 0 && { leaderEpoch }),
    }
    if (log) wanted.push({ ...clampedOffset(here, log), commit, mayBePeers: isPeers && leaderEpoch < 0 })
    else if (partition >= found.partitions) waiting.push({ ...here, commit })
  }
  return { sourceGroup, group: `${groupPrefix}${sourceGroup}`, wanted, waiting }
}
