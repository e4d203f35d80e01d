/** Finds the groups whose consumers would receive, as messages, the markers that this cluster adds to a mirror. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { deliversMarkers } from '../../../core/vocabulary/control-batch-readers.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import { membersText } from '../../../core/vocabulary/group-members.ts'
import { howToAccept } from '../../../core/vocabulary/losses.ts'
import type { Finding } from '../../api/cutover-api.ts'
import type { AlterMirrorRow } from '../../api/engine-api.ts'
import { forwardingKeyOf, type MirrorRecord } from '../../state/records/mirror-record.ts'
import type { ReadingGroup } from '../../tasks/groups/source-groups.ts'
import type { CutoverLink } from './cutover-link.ts'

type Link = Pick<CutoverLink, 'source' | 'destination' | 'mirrors' | 'signal'>

const CODE = 'CONTROL_BATCHES'

/** Only a member that is in its group now, and that has its library's default client id, can be recognized. */
export async function checkMarkerReaders(
  link: Link,
  groups: readonly ReadingGroup[],
  preview: readonly AlterMirrorRow[],
): Promise<Finding[]> {
  const marked = await markedMirrors(link, preview)
  const findings = await mapAll(groups, async ({ groupId, hasMembers, offsets }): Promise<Finding[]> => {
    const read = marked.filter(({ sourceTopic }) => offsets.some(({ topic }) => topic === sourceTopic))
    if (!hasMembers || read.length === 0) return []
    try {
      const { members } = await link.source.groupMembers(groupId, link.signal)
      const affected = members.filter(({ clientId }) => deliversMarkers(clientId))
      if (affected.length === 0) return []
      const message =
        `The group has members${membersText(affected)} that would receive the markers in ` +
        `${listed(read.map(({ mirrorTopic }) => mirrorTopic))} as messages. Move them to another client, or make them ` +
        `skip messages whose key is four zero bytes. ${howToAccept(CODE)}`
      return [{ ...finding('FAILED', groupId, message), code: CODE }]
    } catch (error) {
      return [finding('WARNING', groupId, `The group reads markers, and its clients are unknown: ${messageOf(error)}`)]
    }
  })
  return findings.flat()
}

/** The warning also covers a marker that only a failover would add, so the destination is asked. */
async function markedMirrors(
  { mirrors, destination }: Link,
  preview: readonly AlterMirrorRow[],
): Promise<MirrorRecord[]> {
  const warned = new Set(
    preview.flatMap(row => (row.handOverWarnings?.some(({ code }) => code === CODE) ? row.mirrorTopicName : [])),
  )
  const found = await mapAll(
    mirrors.filter(({ mirrorTopic }) => warned.has(mirrorTopic)),
    async mirror => {
      const partitions = [...mirror.startOffsets.keys()]
      const { addsMarkers } = await destination.handOver.previewLogs(
        mirror.topicId,
        partitions,
        forwardingKeyOf(mirror),
      )
      return addsMarkers ? [mirror] : []
    },
  )
  return found.flat()
}
