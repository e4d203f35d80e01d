/** ConsumerOffsetSync and ShareGroupOffsetSync: one round reads the groups at the source and commits their offsets here. */

import { messageOf } from '../../../core/errors.ts'
import type { TaskError } from '../../api/statuses.ts'
import { isSelectedFor } from '../../config/name-filters.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { groupOffsetsStateRecord } from '../../state/records/record-codec.ts'
import { taskErrorOf } from '../sync-task.ts'
import { kindOf } from './group-kinds.ts'
import type { GroupOffsetStatus } from './group-sync-states.ts'
import { inWaves } from './group-waves.ts'
import { type GroupsToSyncParts, groupsToSync } from './groups-to-sync.ts'
import { placeText, planGroup } from './plan-group.ts'
import { localMirrors, type SyncedTopics } from './synced-topics.ts'
import { type WriteGroupParts, writeGroup } from './write-group.ts'

export interface GroupOffsetsParts extends WriteGroupParts, GroupsToSyncParts {}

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
  const found = await groupsToSync(parts, topics, { sequence, knownGroups }).catch(error => {
    for (const row of outdated()) states.set({ ...row, readProblem: `the last sync failed: ${messageOf(error)}` })
    throw error
  })
  if (found.isMissing)
    states.missing.set(
      kind,
      'The source has no share groups, or does not report their start offsets (before Kafka 4.1).',
    )
  else states.missing.delete(kind)

  const { errors } = found
  const writeProblems = new Map<string, string>()
  await inWaves(found.groups, group =>
    writeGroup(parts, group, topics).catch(error => {
      errors.push(taskErrorOf(error, `group ${group.group}`))
      writeProblems.set(group.group, messageOf(error))
    }),
  )
  const deleted: GroupOffsetStatus[] = []
  for (const row of outdated()) {
    const problem = found.problemOf(row) ?? writeProblems.get(row.group)
    if (problem !== undefined) states.set({ ...row, readProblem: `the last sync failed: ${problem}` })
    else if (topics.isSynced(row.topic, row.partition)) deleted.push(row)
  }
  await inWaves([...Map.groupBy(deleted, row => row.group)], ([group, rows]) => release(parts, group, rows))
  return errors
}

/** The source no longer has these offsets. The link leaves its copies in place, but lets them expire. */
function release(parts: GroupOffsetsParts, group: string, rows: readonly GroupOffsetStatus[]): Promise<void> {
  const { states, desired, linkChanges, linkId } = parts
  return states.turns.run(group, async () => {
    const unchanged = rows.filter(row => states.of(group, placeText(row))?.commit === row.commit)
    const places = new Set(unchanged.map(placeText))
    const before = desired.groupOffsets(linkId, group)
    if (before.some(own => own.source && places.has(placeText(own)))) {
      const written = before.map(own => (places.has(placeText(own)) ? { ...own, source: undefined } : own))
      await linkChanges.append(linkId, [groupOffsetsStateRecord({ linkId, group, written })])
    }
    for (const row of unchanged) states.delete(row)
  })
}

/** Groups of one mirror whose offsets here are not those of the source, and those of them that have members here. */
export interface GroupsBehind {
  readonly behind: readonly string[]
  readonly inUse: readonly string[]
}

/** Compares both clusters for a dry run, by mirror topic. It reads every group once and writes nothing. */
export async function groupsBehind(
  parts: GroupOffsetsParts,
  mirrors: readonly MirrorRecord[],
): Promise<ReadonlyMap<string, GroupsBehind>> {
  const { groups } = await groupsToSync(parts, localMirrors(parts, mirrors), { sequence: 0, knownGroups: [] })
  const found = new Map(
    mirrors.map(({ mirrorTopic }) => [mirrorTopic, { behind: [] as string[], inUse: [] as string[] }]),
  )
  await inWaves(groups, async ({ group, wanted }) => {
    const here = await parts.kind.here(parts.destination, group)
    // A group that cannot be read is not known to be in sync.
    const { offsets = [], hasMembers = false } = here.kind === 'offsets' ? here : {}
    const written = parts.desired.groupOffsets(parts.linkId, group)
    const plan = planGroup({ wanted, here: offsets, written, isCommitted: () => false })
    for (const topic of new Set([...plan.writes, ...plan.conflicts].map(offset => offset.topic))) {
      found.get(topic)?.behind.push(group)
      if (hasMembers) found.get(topic)?.inUse.push(group)
    }
  })
  return found
}
