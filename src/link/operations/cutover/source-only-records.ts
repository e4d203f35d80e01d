/** The readiness check for records below the start of a mirror, which are lost when the source is retired. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { counted } from '../../../core/counted.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { finding } from '../../../core/vocabulary/findings.ts'
import type { Finding } from '../../api/cutover-api.ts'
import { firstSourceRecord } from '../../comparison/source-record.ts'
import { comparedAt } from '../../ports/index.ts'
import { hasRemotePrimary } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { CutoverLink } from './cutover-link.ts'

export async function checkSourceOnly(link: CutoverLink): Promise<Finding[]> {
  const findings = await mapAll(link.mirrors.filter(hasRemotePrimary), record =>
    // The comparison of the records reports a cluster that cannot be read, and the promote waits for it.
    sourceOnly(link, record).catch(error => [
      finding('INFO', record.mirrorTopic, `Whether the source has older records is unknown: ${messageOf(error)}`),
    ]),
  )
  return findings.flat()
}

async function sourceOnly(
  { source, destination, signal }: CutoverLink,
  { topicId, mirrorTopic, sourceTopic: topic, startOffsets }: MirrorRecord,
): Promise<Finding[]> {
  // The mirror is read first, so that it does not appear ahead of a source whose retention runs in between.
  const starts = await mapAll(
    startOffsets,
    async (_, partition) => (await destination.openLog(topicId, partition)).state().logStartOffset,
  )
  if (starts.every(start => start === 0)) return []
  const earliest = await source.listOffsets(topic, [...starts.keys()], {
    spec: 'earliest',
    isolation: 'read_uncommitted',
    signal,
  })
  const isolation = comparedAt(destination.appender.comparison)
  const found = await mapAll(starts, async (to, partition) => {
    const from = await firstSourceRecord(source, {
      topic,
      partition,
      from: earliest.get(partition) ?? 0,
      to,
      isolation,
      signal,
    })
    return from === undefined ? [] : { partition, from, to }
  })
  const ranges = found.flat()
  if (ranges.length === 0) return []
  const count = ranges.reduce((sum, { from, to }) => sum + to - from, 0)
  const where = listed(
    ranges.map(({ partition, from, to }) => `${from} to ${to - 1} of partition ${partition}`),
    3,
  )
  const isChosen = ranges.every(({ partition, to }) => to <= (startOffsets[partition] ?? 0))
  const cause = isChosen
    ? 'The mirror was set to start after them.'
    : 'The mirror has deleted them. If applications need them, create it again with a longer retention.'
  return [
    finding(
      isChosen ? 'INFO' : 'WARNING',
      mirrorTopic,
      `Only the source has up to ${counted(count, 'record')}, at the offsets ${where}. ${cause}`,
    ),
  ]
}
