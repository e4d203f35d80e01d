/** Finds the consumer and share groups of the source that have offsets in the topics of some mirrors. */
import type { Clock } from '../../../core/async/clock.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { groupFiltersOf, isSelectedFor } from '../../config/name-filters.ts'
import type { GroupOffset, SourceCluster, SourceGroupListing } from '../../ports/index.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { GroupActivity } from './group-activity.ts'
import { groupKinds, shareGroupKind } from './group-kinds.ts'
import { listSourceGroups } from './list-source-groups.ts'

export interface GroupsQuery {
  readonly source: SourceCluster
  readonly configs: LinkConfigs
  readonly groupActivity: GroupActivity
  readonly mirrors: readonly Pick<MirrorRecord, 'sourceTopic'>[]
  readonly clock: Clock
  readonly signal: AbortSignal
}

export interface ReadingGroup {
  readonly groupId: string
  /** The group committed a new offset in the last minute. Equals `hasMembers` if it was observed too briefly. */
  readonly isActive: boolean
  /** Also true if the source does not report group states, as before Kafka 2.6. */
  readonly hasMembers: boolean
  readonly isSynced: boolean
  readonly isShare: boolean
  readonly offsets: readonly GroupOffset[]
  /** The other topics in which it has offsets. */
  readonly otherTopics: readonly string[]
}

export interface ReadingGroups extends Omit<SourceGroupListing, 'groups'> {
  readonly groups: ReadingGroup[]
}

/** Also true for the unknown state of a source before Kafka 2.6. */
export const mayHaveMembers = (state: string | undefined): boolean => state !== 'Empty' && state !== 'Dead'

/** Rejects if a group that the link syncs may be missing from the result. */
export async function readingGroups(link: GroupsQuery): Promise<ReadingGroup[]> {
  const { groups, problem } = await readGroups(link)
  if (problem && link.configs.must('consumer.offset.sync.enable')) throw problem
  return groups
}

/** The groups that can be read, and why others may be missing. */
export async function readGroups(link: GroupsQuery): Promise<ReadingGroups> {
  const { source, configs, signal, groupActivity } = link
  const topics = new Set(link.mirrors.map(({ sourceTopic }) => sourceTopic))
  const filters = groupFiltersOf(configs)
  const listing = configs.must('consumer.offset.sync.enable')
    ? await listSourceGroups(source, { filters, topicType: 'LOCAL_MIRROR' }, signal)
    : await source.listGroups(signal)
  let { problem } = listing
  const byKind = groupKinds.map(async kind => {
    const groups = listing.groups.filter(kind.keeps)
    const found = await kind.atSource(
      source,
      groups.map(({ groupId }) => groupId),
      signal,
    )
    if (found) groupActivity.observe(link.clock, found.offsets)
    return groups.flatMap(({ groupId, state }): ReadingGroup[] => {
      const isSynced = configs.must('consumer.offset.sync.enable') && isSelectedFor(filters, groupId, 'LOCAL_MIRROR')
      if (isSynced) problem ??= found?.failures.get(groupId)
      const all = found?.offsets.get(groupId) ?? []
      const offsets = all.filter(({ topic }) => topics.has(topic))
      if (offsets.length === 0) return []
      const otherTopics = [...new Set(all.map(({ topic }) => topic))].filter(topic => !topics.has(topic)).sort()
      const hasMembers = mayHaveMembers(state)
      const isActive = groupActivity.isCommitting(groupId) ?? hasMembers
      return [{ groupId, isActive, hasMembers, isSynced, isShare: kind === shareGroupKind, offsets, otherTopics }]
    })
  })
  const groups = (await Promise.all(byKind)).flat()
  return { ...listing, groups, ...(problem && { problem }) }
}
