/** Adopts a group: the operator allows a link to overwrite offsets and configs that the link did not write. */

import { linkError } from '../../api/errors.ts'
import { GROUP_SYNCS } from '../../api/task-rows.ts'
import type { GroupOffset } from '../../ports/index.ts'
import { type OperationContext, requireLink } from '../../runtime/operation-context.ts'
import { groupOffsetsStateRecord } from '../../state/records/record-codec.ts'
import { consumerGroupKind, shareGroupKind } from '../../tasks/groups/group-kinds.ts'
import { placeText } from '../../tasks/groups/plan-group.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'journal' | 'linkChanges' | 'operations' | 'destination' | 'logger' | 'runtime'
>

/**
 * Durably records the group's current offsets in the link's synced topics as written by the link, and resolves to their
 * number. Rejects with GROUP_NOT_ADOPTABLE if there are none, or they cannot be read.
 */
export async function adoptGroup(context: Context, linkName: string, group: string): Promise<number> {
  const { linkId } = requireLink(context, linkName)
  const runtime = context.runtime(linkId)
  // Without a running link, there is no sync to serialize with.
  const turns = runtime?.groupStates.turns ?? context.operations
  return await turns.run(group, async () => {
    await context.journal.certain()
    // The synced topics are the mirrors, and the local topics that the peer mirrors. Only sync rows name the latter.
    const rows = runtime?.groupStates.rowsOf(group) ?? []
    const topics = new Set([
      ...context.desired.mirrorsOf(linkId).map(({ mirrorTopic }) => mirrorTopic),
      ...rows.flatMap(([, { topicType, topic }]) => (topicType === 'REMOTE_MIRROR' ? [topic] : [])),
    ])
    const present = (await offsetsHere(context, group)).filter(({ topic }) => topics.has(topic))
    if (present.length === 0)
      throw linkError('GROUP_NOT_ADOPTABLE', {
        group,
        reason: `it has no offsets in topics that are synced by link '${linkName}'`,
      })
    const adopted = new Map(context.desired.groupOffsets(linkId, group).map(offset => [placeText(offset), offset]))
    for (const { topic, partition, offset } of present) {
      const place = placeText({ topic, partition })
      // The source's commits stay, because a failover needs them to return the group to the recovery point.
      adopted.set(place, { ...adopted.get(place), topic, partition, offset, previousOffset: -1 })
    }
    await context.linkChanges.append(linkId, [
      groupOffsetsStateRecord({ linkId, group, written: [...adopted.values()] }),
    ])
    runtime?.groupStates.configs.adopt(group)
    context.logger.info('adopted a group', { group, offsets: present.length })
    for (const name of GROUP_SYNCS) runtime?.task(name)?.start()
    return present.length
  })
}

/** Reads the offsets of every group kind. A group has one kind, so the other reads return nothing. */
async function offsetsHere({ destination }: Context, group: string): Promise<readonly GroupOffset[]> {
  const kinds = [consumerGroupKind, shareGroupKind].filter(kind => kind.missingHere(destination) === undefined)
  const offsets: GroupOffset[] = []
  for (const kind of kinds) {
    const found = await kind.here(destination, group)
    if (found.kind !== 'offsets') throw linkError('GROUP_NOT_ADOPTABLE', { group, reason: found.message })
    offsets.push(...found.offsets)
  }
  return offsets
}
