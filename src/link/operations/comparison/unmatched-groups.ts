/** Finds the groups that have offsets in mirrored topics on only one of the clusters, and that no sync will correct. */
import { abortable } from '../../../core/async/abort.ts'
import { mapAll } from '../../../core/async/bounded-work.ts'
import { listed } from '../../../core/listed.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import { decidesGroup } from '../../config/group-selection.ts'
import type { LinkConfigs } from '../../config/link-configs.ts'
import { groupPrefixOf, syncedGroups } from '../../config/topic-rules.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { consumerGroupKind } from '../../tasks/groups/group-kinds.ts'
import type { ReadingGroups } from '../../tasks/groups/source-groups.ts'

/** The groups that read mirrored topics, and that the operator has left out on purpose. */
export function excludedGroups(configs: LinkConfigs, { groups }: ReadingGroups): Finding[] {
  const isDecided = decidesGroup(configs)
  const ids = groups.flatMap(({ groupId, isSynced }) => (!isSynced && isDecided(groupId) ? groupId : [])).sort()
  const message = `These groups read mirrored topics, but would have no offsets after a failover: ${listed(ids)}.`
  return ids.length > 0 ? [{ ...finding('INFO', 'groups', message), code: 'GROUPS_NOT_SELECTED' }] : []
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
