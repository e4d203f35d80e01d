/**
 * ConsumerOffsetSync and ShareGroupOffsetSync: one round reads the groups at the source and commits their offsets here.
 */

import { messageOf } from '../../../core/errors.ts'
import { CANARY_PREFIX } from '../../../core/vocabulary/canary-names.ts'
import type { TaskError } from '../../api/statuses.ts'
import { isSelectedFor } from '../../config/name-filters.ts'
import type { SourceGroupOffsets } from '../../ports/index.ts'
import type { WrittenOffset } from '../../state/records/group-offsets-record.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { groupOffsetsStateRecord } from '../../state/records/record-codec.ts'
import { inWaves } from '../group-waves.ts'
import { taskErrorOf } from '../sync-task.ts'
import { clearDeletedOffsets, unbackedOffsets } from './deleted-offsets.ts'
import { kindOf } from './group-kinds.ts'
import type { GroupOffsetStatus } from './group-sync-states.ts'
import { type GroupsToSyncParts, groupsToSync } from './groups-to-sync.ts'
import { type GroupPlan, placeText, planGroup, type Rewind, recordOf, rewindOf, skipOf } from './plan-group.ts'
import { UNSTABLE_REMEDY, type UnstableCommit } from './stable-offsets.ts'
import { isSuperseded, isSyncedBack } from './standby-commits.ts'
import { localMirrors, type SyncedTopics } from './synced-topics.ts'
import { type GroupToSync, type WriteGroupParts, writeGroup } from './write-group.ts'

export interface GroupOffsetsParts extends WriteGroupParts, GroupsToSyncParts {}

/** A final sync has read a commit that may not be the group's last. */
export interface UnstableError extends TaskError {
  readonly topic: string
  readonly group: string
  readonly reason: string
}

export const isUnstable = (error: TaskError): error is UnstableError => 'reason' in error

function unstableErrors(
  { groupPrefix }: GroupOffsetsParts,
  { topics }: SyncedTopics,
  unstable: readonly UnstableCommit[] = [],
): UnstableError[] {
  const names = new Map(topics.map(({ remoteTopic, topic }) => [remoteTopic, topic]))
  return unstable.map(({ sourceGroup, sourceTopic, reason }) => {
    const group = `${groupPrefix}${sourceGroup}`
    const message = `group ${group}: ${reason}. ${UNSTABLE_REMEDY}`
    return { code: 'INTERNAL_ERROR', message, group, topic: names.get(sourceTopic) ?? sourceTopic, reason }
  })
}

/** A source that is failing can report no offset for a group that has one, so a failover keeps the last synced offset. */
const NO_OFFSET_NOW = 'the source reported no offset during the failover'

/** One round over the groups of these topics. Every known row ends up renewed, removed, or marked with a problem. */
export async function syncGroupOffsets(parts: GroupOffsetsParts, topics: SyncedTopics): Promise<readonly TaskError[]> {
  const { states, kind, filters } = parts
  if (filters.length === 0)
    return [{ code: 'MISCONFIGURATION_ERROR', message: 'consumer.offset.group.filters selects no group' }]
  const missing = kind.missingHere(parts.destination)
  if (missing !== undefined) {
    states.missing.set(kind, missing)
    return []
  }
  states.keepOnly(row => isSelectedFor(filters, row.sourceGroup, row.topicType))
  const sequence = states.nextSequence()
  const names = new Set(topics.topics.map(({ topic }) => topic))
  const isOutdated = ({ topic, topicType, commit }: GroupOffsetStatus) =>
    commit.sequence < sequence && kindOf(commit) === kind && topicType === topics.topicType && names.has(topic)
  const outdated = () => states.all().filter(isOutdated)

  const knownGroups = outdated().map(({ sourceGroup }) => sourceGroup)
  let configs = Promise.resolve<TaskError[]>([])
  const onOffsets = (offsets: SourceGroupOffsets['offsets']): void => {
    configs = syncConfigs(parts, offsets, topics)
  }
  const startMs = Math.floor(parts.clock.nowMs())
  const noteRound = (isComplete: boolean): void => {
    if (topics.topicType === 'LOCAL_MIRROR' && !parts.stable) states.noteRound(kind, startMs, { isComplete })
  }
  const found = await groupsToSync(parts, topics, { sequence, knownGroups, onOffsets }).catch(error => {
    noteRound(false)
    for (const row of outdated()) states.set({ ...row, readProblem: `the last sync failed: ${messageOf(error)}` })
    throw error
  })
  if (found.lacksGroups) noteRound(false)
  if (found.isMissing)
    states.missing.set(
      kind,
      'The source has no share groups, or does not report their start offsets (before Kafka 4.1).',
    )
  else states.missing.delete(kind)

  const { errors } = found
  const writeProblems = new Map<string, string>()
  const write = (group: GroupToSync) =>
    writeGroup(parts, group, topics).catch(error => {
      errors.push(taskErrorOf(error, { group: group.group }))
      writeProblems.set(group.group, messageOf(error))
    })
  // A new group gets its configs before its offsets. A failover has little time, and its offsets matter more.
  const isFailover = parts.stable?.timeoutMs !== undefined
  const { ready = [], waiting = [] } = Object.groupBy(found.groups, ({ group }) =>
    isFailover || states.rowsOf(group).length > 0 ? 'ready' : 'waiting',
  )
  await inWaves(ready, write)
  for (const error of await configs) if (!isFailover) errors.push(error)
  await inWaves(waiting, write)
  noteRound(!found.lacksGroups && writeProblems.size === 0)
  const deleted: GroupOffsetStatus[] = []
  for (const row of outdated()) {
    const problem = found.problemOf(row) ?? writeProblems.get(row.group) ?? (isFailover ? NO_OFFSET_NOW : undefined)
    if (problem !== undefined) states.set({ ...row, readProblem: `the last sync failed: ${problem}` })
    else if (topics.isSynced(row.topic, row.partition)) deleted.push(row)
  }
  // A broker can still describe a topic whose deletion has just removed its offsets, so a periodic round waits for the next.
  const earlier = parts.stable ? undefined : unbackedOffsets(parts, topics)
  await inWaves([...Map.groupBy(deleted, row => row.group)], ([group, rows]) => release(parts, group, rows))
  if (!isFailover)
    await clearDeletedOffsets(parts, topics, earlier ?? unbackedOffsets(parts, topics)).catch(error =>
      errors.push(taskErrorOf(error)),
    )
  return [...withGroupTopics(errors, found.groups), ...unstableErrors(parts, topics, found.unstable)]
}

function withGroupTopics(errors: readonly TaskError[], groups: readonly GroupToSync[]): readonly TaskError[] {
  if (errors.length === 0) return errors
  const byName = new Map<string | undefined, GroupToSync>(groups.map(each => [each.group, each]))
  return errors.map(error => {
    const { wanted = [], waiting = [] } = byName.get(error.group) ?? {}
    const topics = new Set([...wanted, ...waiting].map(({ topic }) => topic))
    return topics.size === 0 ? error : { ...error, localTopics: [...topics] }
  })
}

/** Never rejects. Configs move only in the direction of the records, so that two links do not copy them back and forth. */
async function syncConfigs(
  parts: GroupOffsetsParts,
  offsets: SourceGroupOffsets['offsets'],
  topics: SyncedTopics,
): Promise<TaskError[]> {
  const { states, stable, filtersNow } = parts
  // Kafka keeps the configs of a deleted group, so a drill's canary would leave them behind.
  if (topics.topicType !== 'LOCAL_MIRROR' || parts.groupPrefix.startsWith(CANARY_PREFIX)) return []
  const names = new Map(topics.topics.map(({ remoteTopic, topic }) => [remoteTopic, topic]))
  const readsMirror = (sourceGroup: string): boolean =>
    offsets
      .get(sourceGroup)
      ?.some(({ topic, partition }) => names.has(topic) && topics.isSynced(names.get(topic) ?? topic, partition)) ===
    true
  const isSynced = (sourceGroup: string): boolean =>
    isSelectedFor(filtersNow(), sourceGroup, 'LOCAL_MIRROR') && readsMirror(sourceGroup)
  const round = {
    sourceGroups: [...offsets.keys()].filter(readsMirror),
    isFinal: stable !== undefined,
    timeoutMs: stable?.timeoutMs,
    isSynced,
  }
  return await states.configs.sync(parts, round).catch(error => [taskErrorOf(error)])
}

/** The source no longer has these offsets, so the link stops renewing its copies. */
function release(parts: GroupOffsetsParts, group: string, rows: readonly GroupOffsetStatus[]): Promise<void> {
  const { states, desired, linkChanges, linkId } = parts
  return states.turns.run(group, async () => {
    const unchanged = rows.filter(row => states.of(group, placeText(row))?.commit === row.commit)
    const places = new Set(unchanged.map(placeText))
    const before = desired.groupOffsets(linkId, group)
    if (before.some(own => own.source && places.has(placeText(own)))) {
      const written = before.map(own =>
        own.source && places.has(placeText(own))
          ? { ...own, source: undefined, earlier: undefined, wasAtSource: true as const }
          : own,
      )
      await linkChanges.append(linkId, [groupOffsetsStateRecord({ linkId, group, written })])
    }
    for (const row of unchanged) states.delete(row)
  })
}

/** How the groups of one mirror compare with the source. */
export interface GroupsBehind {
  /** Their offsets here are not those of the source. */
  readonly behind: string[]
  /** The groups in `behind` that have members here. */
  readonly inUse: string[]
  /** They committed at the source in the last minute. */
  readonly committing: string[]
  /** For each group that would resume below its source offset, the first such partition. */
  readonly rewound: (Rewind & { readonly group: string })[]
  /** The same for the groups that would resume above it. */
  readonly skipping: (Rewind & { readonly group: string })[]
}

export interface GroupComparison {
  readonly byTopic: ReadonlyMap<string, GroupsBehind>
  /** By group, the state record that a sync would write now. */
  readonly records?: ReadonlyMap<string, readonly WrittenOffset[]>
  /** Why some groups could not be read at the source. They are in no list. */
  readonly problem: string | undefined
  readonly unstable?: readonly UnstableError[]
  /** Why a pending transactional commit may have been missed. */
  readonly unverified?: string | undefined
}

/** Compares both clusters for a dry run, by mirror topic. It reads every group once and writes nothing. */
export async function groupsBehind(
  parts: GroupOffsetsParts,
  mirrors: readonly MirrorRecord[],
): Promise<GroupComparison> {
  const { states, kind, filters, destination } = parts
  const byTopic = new Map<string, GroupsBehind>(
    mirrors.map(({ mirrorTopic }) => [
      mirrorTopic,
      { behind: [], inUse: [], committing: [], rewound: [], skipping: [] },
    ]),
  )
  if (filters.length === 0) return { byTopic, problem: undefined }
  const knownGroups = states
    .all()
    .filter(row => row.topicType === 'LOCAL_MIRROR' && kindOf(row.commit) === kind && byTopic.has(row.topic))
    .map(({ sourceGroup }) => sourceGroup)
    .filter(group => isSelectedFor(filters, group, 'LOCAL_MIRROR'))
  const topics = localMirrors(parts, mirrors)
  const { groups, errors, unstable, unverified } = await groupsToSync(parts, topics, { sequence: 0, knownGroups })
  const records = new Map<string, readonly WrittenOffset[]>()
  await inWaves(groups, async group => void records.set(group.group, await compareGroup(parts, group, byTopic)))
  // No sync runs for a kind that this cluster lacks, so no sync waits for it.
  const problem = kind.missingHere(destination) === undefined ? errors[0]?.message : undefined
  return {
    byTopic,
    records,
    problem,
    unstable: unstableErrors(parts, topics, unstable),
    unverified,
  }
}

/** Resolves to the state record that a sync would write. */
async function compareGroup(
  parts: GroupOffsetsParts,
  { group, sourceGroup, wanted }: GroupToSync,
  byTopic: ReadonlyMap<string, GroupsBehind>,
): Promise<readonly WrittenOffset[]> {
  const { kind, destination, desired, linkId, states } = parts
  // A sync may commit during the read. Only what was committed before it can have been replaced by a client.
  const committed = new Set(desired.groupOffsets(linkId, group).filter(own => states.isCommitted(group, own)))
  const here = await kind.here(destination, group)
  // A group that cannot be read is not known to be in sync.
  const { offsets = [], hasMembers = false } = here.kind === 'offsets' ? here : {}
  const written = desired.groupOffsets(linkId, group)
  const mayOverwrite = (conflict: GroupPlan['conflicts'][number]): boolean =>
    !hasMembers && isSuperseded(parts, group, conflict)
  const plan = planGroup({ wanted, here: offsets, written, isCommitted: own => committed.has(own), mayOverwrite })
  for (const topic of new Set([...plan.writes, ...plan.conflicts].map(offset => offset.topic))) {
    byTopic.get(topic)?.behind.push(group)
    if (hasMembers) byTopic.get(topic)?.inUse.push(group)
  }
  if (states.activity.isCommitting(sourceGroup))
    for (const topic of new Set(wanted.map(offset => offset.topic))) byTopic.get(topic)?.committing.push(sourceGroup)
  // A client's commit at the end of a lagging mirror becomes a conflict when the mirror catches up.
  const foreign = [...plan.conflicts, ...plan.equal.map(offset => ({ ...offset, here: offset.offset }))]
  const rewinds = foreign.filter(offset => !mayOverwrite(offset)).flatMap(offset => rewindOf(offset, offset.here) ?? [])
  for (const [topic, [first]] of Map.groupBy(rewinds, rewind => rewind.topic))
    if (first) byTopic.get(topic)?.rewound.push({ ...first, group })
  const skips = plan.conflicts.flatMap(offset => skipOf(offset, offset.here) ?? [])
  for (const [topic, [first]] of Map.groupBy(skips, skip => skip.topic))
    if (first && !isSyncedBack(parts.sides(), group)) byTopic.get(topic)?.skipping.push({ ...first, group })
  return recordOf([...plan.writes, ...plan.owned], { here: offsets, written }, states.points.kept)
}
