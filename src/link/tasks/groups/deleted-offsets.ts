/**
 * Clears the link's copies of offsets that the source no longer has. An application whose group was reset by deleting it
 * would otherwise resume at its old offsets after a failover, and skip records.
 */

import { abortable } from '../../../core/async/abort.ts'
import { checkRemoval } from '../../../core/vocabulary/evidence.ts'
import { isSelectedFor } from '../../config/name-filters.ts'
import type { GroupOffset, GroupPartitions } from '../../ports/group-ports.ts'
import type { WrittenOffset } from '../../state/records/group-offsets-record.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import { groupOffsetsStateRecord, tombstone } from '../../state/records/record-codec.ts'
import { groupOffsetsKey } from '../../state/records/state-key.ts'
import { inWaves } from '../group-waves.ts'
import { keepClearedOffsets } from './cleared-offsets.ts'
import type { GroupsToSyncParts } from './groups-to-sync.ts'
import { placeText } from './plan-group.ts'
import { isSyncedBack } from './standby-commits.ts'
import type { SyncedTopics } from './synced-topics.ts'
import type { WriteGroupParts } from './write-group.ts'

type Parts = WriteGroupParts & GroupsToSyncParts

/** Kafka returns this offset for a partition without a commit. Writing it deletes the offset. */
const NO_OFFSET = -1

/** By group, the offsets that the link owns, and that the source has had before. */
export function unbackedOffsets(parts: Parts, topics: SyncedTopics): Map<string, WrittenOffset[]> {
  const { desired, linkId, groupPrefix, filtersNow } = parts
  const found = new Map<string, WrittenOffset[]>()
  if (topics.topicType !== 'LOCAL_MIRROR') return found
  for (const group of desired.groupsWrittenBy(linkId)) {
    if (!group.startsWith(groupPrefix)) continue
    const offsets = desired
      .groupOffsets(linkId, group)
      .filter(own => own.wasAtSource && !own.source && topics.isSynced(own.topic, own.partition))
    if (offsets.length === 0 || !isSelectedFor(filtersNow(), group.slice(groupPrefix.length), 'LOCAL_MIRROR')) continue
    if (!parts.sides().isPeerUnknown && !isSyncedBack(parts.sides(), group)) found.set(group, offsets)
  }
  return found
}

/** Clears those of the offsets that the group's coordinator at the source reports as absent. Rejects on any failure. */
export async function clearDeletedOffsets(
  parts: Parts,
  topics: SyncedTopics,
  unbacked: ReadonlyMap<string, readonly WrittenOffset[]>,
): Promise<void> {
  const { kind, source, groupPrefix, signal } = parts
  const remoteNames = new Map(topics.topics.map(({ remoteTopic, topic }) => [topic, remoteTopic]))
  const groups: GroupPartitions[] = []
  await inWaves([...unbacked], async ([group, offsets]) => {
    if ((await unusedCopies(parts, group, offsets)).length === 0) return
    const named = [...Map.groupBy(offsets, ({ topic }) => topic)].map(([topic, ofTopic]) => ({
      topic: remoteNames.get(topic) ?? topic,
      partitions: ofTopic.map(({ partition }) => partition),
    }))
    groups.push({ groupId: group.slice(groupPrefix.length), topics: named })
  })
  if (groups.length === 0) return
  const found = await kind.byPartition(source, groups, signal)
  // The offsets of a topic also vanish when it is deleted, or when the link may no longer describe it.
  const { names } = await topics.confirmed()
  const localNames = new Map(topics.topics.map(({ remoteTopic, topic }) => [remoteTopic, topic]))
  await inWaves([...(found?.offsets ?? [])], ([sourceGroup, commits]) => {
    const group = `${groupPrefix}${sourceGroup}`
    const present = new Set(
      [...commits, ...(found?.unknown?.get(sourceGroup) ?? [])].map(({ topic, partition }) =>
        placeText({ topic: localNames.get(topic) ?? '', partition }),
      ),
    )
    const deleted = (unbacked.get(group) ?? []).filter(own => names.has(own.topic) && !present.has(placeText(own)))
    return parts.states.turns.run(group, () => clear(parts, topics, { group, deleted }))
  })
}

/**
 * Those of `offsets` that this cluster still has. A group that has moved here has none, because these are its only
 * offsets. It then has members, a commit of its own in one of the link's topics, or an offset in a promoted topic.
 */
async function unusedCopies(
  { kind, destination, desired, linkId, signal }: Parts,
  group: string,
  offsets: readonly WrittenOffset[],
): Promise<GroupOffset[]> {
  const here = await abortable(kind.here(destination, group), signal)
  if (here.kind !== 'offsets' || here.hasMembers) return []
  const written = new Map(desired.groupOffsets(linkId, group).map(own => [placeText(own), own]))
  const hasMoved = here.offsets.some(offset => {
    const mirror = desired.mirror(linkId, offset.topic)
    return mirror && (!hasRemotePrimary(mirror) || written.get(placeText(offset))?.offset !== offset.offset)
  })
  const places = new Set(offsets.map(placeText).filter(place => !written.get(place)?.source))
  return hasMoved ? [] : here.offsets.filter(offset => places.has(placeText(offset)))
}

const offsetText = (of: GroupOffset | WrittenOffset): string => `${placeText(of)}=${of.offset}`

async function clear(
  parts: Parts,
  topics: SyncedTopics,
  { group, deleted }: { readonly group: string; readonly deleted: readonly WrittenOffset[] },
): Promise<void> {
  const { kind, admin, desired, linkChanges, linkId, logger, filtersNow, groupPrefix } = parts
  if (deleted.length === 0 || !isSelectedFor(filtersNow(), group.slice(groupPrefix.length), 'LOCAL_MIRROR')) return
  const copies = (await unusedCopies(parts, group, deleted)).filter(({ topic, partition }) =>
    topics.isSynced(topic, partition),
  )
  if (copies.length === 0) return
  const recorded = desired.groupOffsets(linkId, group).filter(own => own.wasAtSource)
  checkRemoval('offset', copies.map(offsetText), { reason: 'ownership_record', recorded: recorded.map(offsetText) })
  await keepClearedOffsets(parts, group, copies)
  const result = await kind.write(
    admin(),
    group,
    copies.map(copy => ({ ...copy, offset: NO_OFFSET, metadata: '' })),
  )
  if (result.kind === 'failed')
    throw new Error(`the deleted offsets of group ${group} cannot be cleared: ${result.message}`)
  if (result.kind !== 'committed') return
  const offsets = copies.map(offsetText).join(' ')
  logger.info('cleared group offsets that the source has deleted', { group, offsets })
  const cleared = new Set(copies.map(placeText))
  const written = desired.groupOffsets(linkId, group).filter(own => !cleared.has(placeText(own)))
  await linkChanges.append(linkId, [
    written.length > 0
      ? groupOffsetsStateRecord({ linkId, group, written })
      : tombstone(groupOffsetsKey(linkId, group)),
  ])
}
