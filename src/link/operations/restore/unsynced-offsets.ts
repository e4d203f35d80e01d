/** Names the group offsets that Kafka deletes with a recopied topic, and that the link will not sync again. */

import { mapBounded } from '../../../core/async/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { coded, warned } from '../../../core/vocabulary/warnings.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { syncedGroups } from '../../config/topic-rules.ts'
import type { Destination, GroupOffset } from '../../ports/index.ts'
import type { LinkRecord } from '../../state/records/link-record.ts'
import { groupKinds } from '../../tasks/groups/group-kinds.ts'
import type { RowReport } from '../stop/mirror-positions.ts'

const GROUPS_AT_ONCE = 256
const NAMED_MAX = 20

/** Reads the groups before any topic is deleted. Never rejects. */
export async function reportUnsyncedOffsets(destination: Destination, link: LinkRecord): Promise<RowReport> {
  const configs = new LinkConfigs(link.configs)
  const isSynced = configs.must('consumer.offset.sync.enable') ? syncedGroups(configs) : () => false
  const unread: string[] = []
  const byTopic = new Map<string, [group: string, offsets: GroupOffset[]][]>()
  for (const kind of groupKinds) {
    const groups = await kind.allHere(destination).catch(error => void unread.push(messageOf(error)))
    await mapBounded(groups?.filter(group => !isSynced(group)) ?? [], GROUPS_AT_ONCE, async group => {
      const found = await kind.here(destination, group).catch(() => undefined)
      if (found?.kind !== 'offsets') return void unread.push(`group "${group}"`)
      for (const [topic, offsets] of Map.groupBy(found.offsets, ({ topic }) => topic))
        byTopic.set(topic, [...(byTopic.get(topic) ?? []), [group, offsets]])
    })
  }
  return row => {
    if (!row.recopy) return row
    // Beyond the common records, the new copy has others at the same offsets, which the group has not read.
    const commonEnds = new Map(row.partitions.map(({ partition, endOffset }) => [partition, endOffset]))
    const placeOf = ({ partition, offset }: GroupOffset): string =>
      `partition ${partition} at ${Math.min(offset, commonEnds.get(partition) ?? offset)}`
    const groups = byTopic
      .get(row.mirrorTopicName)
      ?.map(([group, offsets]) => `"${group}" (${listed(offsets.map(placeOf), NAMED_MAX)})`)
      .sort()
    const lost =
      groups &&
      `The link does not sync these groups, so they lose their offsets in ${row.mirrorTopicName} with the topic: ${listed(groups, NAMED_MAX)}. ` +
        'Set them to these offsets with kafka-consumer-groups once the new mirror has caught up.'
    const unknown =
      unread.length > 0 &&
      `Kafka deletes the offsets of every group in a replaced topic, and the nodes could not read these: ${listed(unread.sort())}. ` +
        'Note their offsets with kafka-consumer-groups before the recopy.'
    return warned(row, coded('GROUPS_NOT_SYNCED', lost, unknown))
  }
}
