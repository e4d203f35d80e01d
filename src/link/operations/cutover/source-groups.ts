/** Finds the consumer and share groups of the source that have offsets in the topics of a cutover. */
import { isSelectedFor, parseNameFilters } from '../../config/name-filters.ts'
import type { GroupOffset } from '../../ports/index.ts'
import { groupKinds } from '../../tasks/groups/group-kinds.ts'
import { type CutoverLink, sourceTopicsOf } from './cutover-link.ts'

export interface ReadingGroup {
  readonly groupId: string
  /** Also true if the source does not report group states, as before Kafka 2.6. */
  readonly isActive: boolean
  readonly isSynced: boolean
  readonly offsets: readonly GroupOffset[]
  /** The topics outside the cutover in which it has offsets. */
  readonly otherTopics: readonly string[]
}

export async function readingGroups(link: CutoverLink): Promise<ReadingGroup[]> {
  const { source, configs, signal } = link
  const topics = new Set(sourceTopicsOf(link))
  const filters = parseNameFilters(configs.must('consumer.offset.group.filters'), 'groupFilters')
  const listed = await source.listGroups(signal)
  const byKind = groupKinds.map(async kind => {
    const groups = listed.filter(kind.keeps)
    const found = await kind.atSource(
      source,
      groups.map(({ groupId }) => groupId),
      signal,
    )
    return groups.flatMap(({ groupId, state }): ReadingGroup[] => {
      const isSynced = configs.must('consumer.offset.sync.enable') && isSelectedFor(filters, groupId, 'LOCAL_MIRROR')
      const failure = found?.failures.get(groupId)
      if (failure && isSynced) throw failure
      const all = found?.offsets.get(groupId) ?? []
      const offsets = all.filter(({ topic }) => topics.has(topic))
      if (offsets.length === 0) return []
      const otherTopics = [...new Set(all.map(({ topic }) => topic))].filter(topic => !topics.has(topic)).sort()
      return [{ groupId, isActive: state !== 'Empty' && state !== 'Dead', isSynced, offsets, otherTopics }]
    })
  })
  return (await Promise.all(byKind)).flat()
}
