/** Builds the rounds of the group offset syncs for one connection of a link. Promote previews use the same parts. */
import type { Uuid } from '../../core/uuid.ts'
import type { TaskError } from '../api/statuses.ts'
import { setsOf } from '../config/consistency-configs.ts'
import type { LinkConfigs } from '../config/link-configs.ts'
import { groupFiltersOf } from '../config/name-filters.ts'
import { groupPrefixOf } from '../config/topic-rules.ts'
import type { SourceCluster } from '../ports/index.ts'
import type { PrimarySides } from '../remote/status/primary-sides.ts'
import type { SourceStatus } from '../remote/status/source-status.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import { expiryCheckPeriodMs, forgetExpiredGroups } from '../tasks/groups/expired-groups.ts'
import { type GroupKind, groupKinds, kindOf } from '../tasks/groups/group-kinds.ts'
import { syncGroupOffsets } from '../tasks/groups/group-offsets-sync.ts'
import { keepGroupOffsets } from '../tasks/groups/group-offsets-upkeep.ts'
import type { GroupSyncStates } from '../tasks/groups/group-sync-states.ts'
import { rewindReason } from '../tasks/groups/plan-group.ts'
import { syncRemoteMirrorOffsets } from '../tasks/groups/remote-mirror-offsets.ts'
import { localMirrors, sourcePartitions } from '../tasks/groups/synced-topics.ts'
import type { Round } from '../tasks/merged-rounds.ts'
import type { SyncTaskOptions } from '../tasks/sync-task.ts'

type Parts = Pick<
  EngineParts,
  'desired' | 'linkChanges' | 'destination' | 'admin' | 'clock' | 'undisturbed' | 'journal' | 'logger'
>

/** The members of a link that these rounds use. */
export interface GroupSyncingLink {
  readonly linkId: Uuid
  readonly source: SourceCluster
  readonly status: SourceStatus
  readonly configs: LinkConfigs
  readonly groupStates: GroupSyncStates
  readonly sides: () => PrimarySides
}

/** One round that syncs group offsets to the link's local mirrors. */
export function groupOffsetsRound(parts: Parts, link: GroupSyncingLink, kind: GroupKind, onRead: () => void): Round {
  return async (mirrors, signal) => {
    // Any round over a topic that is being promoted may be its last.
    const promoted = mirrors.filter(({ state }) => state === 'PENDING_STOPPED')
    const stable = promoted.length > 0 ? { topics: sourcePartitions(promoted) } : undefined
    const roundParts = { ...groupsOf(parts, link, kind), signal, onRead, stable }
    const errors = await syncGroupOffsets(roundParts, localMirrors(roundParts, mirrors))
    return [...errors, ...rewindErrors(link, kind, mirrors)]
  }
}

/** A conflict is no error while a topic is mirrored. A promote must wait for it, or the group would repeat its work. */
function rewindErrors(
  { groupStates }: GroupSyncingLink,
  kind: GroupKind,
  mirrors: readonly MirrorRecord[],
): TaskError[] {
  const promoted = new Set(mirrors.filter(({ state }) => state === 'PENDING_STOPPED').map(each => each.mirrorTopic))
  if (promoted.size === 0) return []
  return groupStates
    .all()
    .flatMap(({ group, topic, topicType, commit, rewind }) =>
      rewind && topicType === 'LOCAL_MIRROR' && promoted.has(topic) && kindOf(commit) === kind
        ? { code: 'MISCONFIGURATION_ERROR', message: `topic ${topic}: ${rewindReason(group, rewind)}`, topic }
        : [],
    )
}

/** One round of the upkeep of synced offsets. It runs in every state of the link. */
export function groupUpkeepRound(parts: Parts, link: GroupSyncingLink): SyncTaskOptions['work'] {
  let checkedMs = parts.clock.monotonicMs()
  return async signal => {
    if (!link.configs.must('consumer.offset.sync.enable')) {
      link.groupStates.clear()
      return []
    }
    const mirrors = parts.desired.mirrorsOf(link.linkId)
    if (mirrors.every(({ state }) => state === 'STOPPED')) link.groupStates.forgetRounds()
    const rounds = groupKinds.map(kind =>
      keepGroupOffsets({ ...groupsOf(parts, link, kind), signal }, mirrors, { checksAll: false }),
    )
    const errors = (await Promise.all(rounds)).flat()
    if (parts.clock.monotonicMs() - checkedMs >= expiryCheckPeriodMs) {
      checkedMs = parts.clock.monotonicMs()
      await forgetExpiredGroups({ ...parts, linkId: link.linkId, states: link.groupStates, signal })
    }
    return errors
  }
}

/**
 * One round that syncs group offsets to the peer's mirrors. Does nothing unless the link is bidirectional and unpaused.
 */
export function remoteMirrorsRound(parts: Parts, link: GroupSyncingLink, kind: GroupKind): SyncTaskOptions['work'] {
  return async signal => {
    const record = parts.desired.link(link.linkId)
    if (record?.mode !== 'BIDIRECTIONAL' || link.configs.must('cluster.link.paused')) return []
    const readStatus = () => link.status.newest()
    return await syncRemoteMirrorOffsets({ ...groupsOf(parts, link, kind), link: record, readStatus, signal })
  }
}

/** What the group offset sync needs of a link, also for previews. */
export function groupsOf(parts: Parts, link: Omit<GroupSyncingLink, 'status'>, kind: GroupKind) {
  const { configs } = link
  const filters = groupFiltersOf(configs)
  let sides: PrimarySides | undefined
  return {
    ...parts,
    kind,
    linkId: link.linkId,
    source: link.source,
    filters,
    filtersNow: () => (link.configs === configs ? filters : groupFiltersOf(link.configs)),
    peerFilters: undefined,
    sides: (): PrimarySides => {
      sides ??= link.sides()
      return sides
    },
    states: link.groupStates,
    groupPrefix: groupPrefixOf(configs),
    sets: setsOf(configs.overrides),
    stateMaxAgeMs: configs.must('group.sync.state.max.age.ms'),
  }
}
