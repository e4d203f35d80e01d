/** Finds the groups that have offsets in mirrored topics on only one of the clusters, and that no sync will correct. */
import { abortable } from '../../../core/async/abort.ts'
import { mapAll } from '../../../core/async/bounded-work.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { decidingFilters, groupFiltersOf } from '../../config/name-filters.ts'
import { groupPrefixOf, syncedGroups } from '../../config/topic-rules.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { consumerGroupKind } from '../../tasks/groups/group-kinds.ts'
import type { ReadingGroups } from '../../tasks/groups/source-groups.ts'

/** An EXCLUDE filter shows that the operator has decided about the group. */
export function unselectedGroups(configs: LinkConfigs, { groups, unread = [] }: ReadingGroups): Finding[] {
  const filters = groupFiltersOf(configs)
  const isDecided = (id: string): boolean => Object.values(decidingFilters(filters, id)).some(Boolean)
  const reading = groups.flatMap(({ groupId, isSynced }) => (isSynced ? [] : groupId))
  const about = (status: Finding['status'], ids: readonly string[], fact: string, remedy = ''): Finding[] =>
    ids.length === 0
      ? []
      : [{ ...finding(status, 'groups', `${fact}: ${listed(ids.toSorted())}.${remedy}`), code: 'GROUPS_NOT_SELECTED' }]
  const fact = 'These groups read mirrored topics, but would have no offsets after a failover'
  const flags = 'in --groups or --exclude-groups of lockstep link update.'
  return [
    ...about(
      'WARNING',
      reading.filter(id => !isDecided(id)),
      fact,
      ` Name them ${flags}`,
    ),
    ...about(
      'WARNING',
      unread.filter(id => !isDecided(id)),
      'These groups are not synced, and whether they read mirrored topics is unknown',
      ` Grant the link DESCRIBE on them at the source, or name them ${flags}`,
    ),
    ...about('INFO', reading.filter(isDecided), fact),
  ]
}

/** The idle groups with offsets here that the source lacks, and that the link has not cleared. */
export async function leftoverGroups(
  {
    desired,
    destination,
    configs,
  }: Pick<OperationContext, 'desired' | 'destination'> & { readonly configs: LinkConfigs },
  {
    linkId,
    mirrors,
    signal,
  }: { readonly linkId: Uuid; readonly mirrors: readonly MirrorRecord[]; readonly signal: AbortSignal },
  { groups }: ReadingGroups,
): Promise<Finding[]> {
  const topics = new Set(mirrors.map(({ mirrorTopic }) => mirrorTopic))
  const atSource = new Set(groups.map(({ groupId }) => groupPrefixOf(configs) + groupId))
  const candidates = desired
    .groupsWrittenBy(linkId)
    .filter(syncedGroups(configs))
    .filter(
      group =>
        !atSource.has(group) && desired.groupOffsets(linkId, group).some(own => !own.source && topics.has(own.topic)),
    )
  const message =
    'The group has offsets here, but none at the source. If it was reset there, delete it here too. If it has moved here, exclude it from the sync.'
  const found = await mapAll(candidates, async group => {
    const here = await abortable(consumerGroupKind.here(destination, group), signal)
    if (here.kind !== 'offsets') throw new Error(here.message)
    return !here.hasMembers && here.offsets.some(({ topic }) => topics.has(topic))
      ? [finding('WARNING', group, message)]
      : []
  })
  return found.flat()
}
