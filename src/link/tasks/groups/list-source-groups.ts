/** Lists the groups of a source, and reports an incomplete list only if it can lack a group that the filters select. */
import { isSelectedFor, type NameFilter, type TopicType } from '../../config/name-filters.ts'
import type { SourceCluster, SourceGroupListing } from '../../ports/index.ts'
import { groupKinds } from './group-kinds.ts'

/** The caller reads the offsets of the listed groups, and thereby notices if their coordinators are offline. */
export async function listSourceGroups(
  source: SourceCluster,
  { filters, topicType }: { readonly filters: readonly NameFilter[]; readonly topicType: TopicType },
  signal: AbortSignal,
): Promise<SourceGroupListing> {
  const listing = await source.listGroups(signal)
  const { problem, ...rest } = listing
  if (!problem && !listing.isUnverified) return listing
  const includes = filters.filter(each => each.filterType === 'INCLUDE' && each.topicTypes.includes(topicType))
  if (includes.some(({ patternType, name }) => patternType !== 'LITERAL' || name === '*')) return listing

  // Only its coordinator can prove that a named group which is not listed has no offsets.
  const listed = new Set(listing.groups.map(({ groupId }) => groupId))
  const unlisted = [...new Set(includes.map(({ name }) => name))].filter(
    name => !listed.has(name) && isSelectedFor(filters, name, topicType),
  )
  if (unlisted.length === 0) return rest
  const reads = await Promise.all(groupKinds.map(kind => kind.atSource(source, unlisted, signal)))
  // The link never syncs a group that it may not describe, or a share group of a source that has them disabled.
  const failure = reads
    .flatMap(read => [...(read?.failures.values() ?? [])])
    .find(error => error.failure !== 'authorization' && error.failure !== 'unsupported-version')
  if (failure) return { ...rest, problem: problem ?? failure }
  const isMissed = reads.some(read => unlisted.some(name => read?.offsets.get(name)?.length))
  return isMissed ? listing : rest
}
