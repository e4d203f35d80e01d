/** Finds the synced groups that would skip records at the destination, because a mirror starts above their offsets. */

import { mapAll } from '../../core/async/bounded-work.ts'
import { finding } from '../../core/vocabulary/findings.ts'
import type { Finding } from '../api/cutover-api.ts'
import { comparedAt, type GroupOffset } from '../ports/index.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { RecordParts } from './compare-records.ts'
import { firstSourceRecord } from './source-record.ts'

type Parts = Pick<RecordParts, 'source' | 'destination' | 'signal'>

export interface ComparedGroup {
  readonly groupId: string
  /** As the source has them. */
  readonly offsets: readonly GroupOffset[]
}

interface Skip {
  readonly groupId: string
  readonly text: string
}

const REMEDY =
  'Let the group read them at the source, or reset its offsets there. Otherwise create the mirror again from an ' +
  'earlier offset, or exclude the group from the sync.'

/** A start offset or a retention that the operator chose is no exception. Rejects if a cluster cannot be read. */
export async function compareGroups(
  parts: Parts,
  mirrors: readonly MirrorRecord[],
  groups: readonly ComparedGroup[],
): Promise<Finding[]> {
  const commits = groups.flatMap(({ groupId, offsets }) => offsets.map(offset => ({ ...offset, groupId })))
  const byTopic = Map.groupBy(commits, ({ topic }) => topic)
  const skips = await mapAll(mirrors, mirror => skipsIn(parts, mirror, byTopic.get(mirror.sourceTopic) ?? []))
  return [...Map.groupBy(skips.flat(), ({ groupId }) => groupId)].map(([groupId, [first, ...others]]) => {
    const more = others.length > 0 ? ` It would skip records in ${others.length} more partition(s).` : ''
    return { ...finding('FAILED', groupId, `${first?.text}${more} ${REMEDY}`), code: 'GROUP_SKIPS_RECORDS' }
  })
}

async function skipsIn(
  { source, destination, signal }: Parts,
  { topicId, mirrorTopic, sourceTopic: topic, startOffsets }: MirrorRecord,
  commits: readonly (GroupOffset & { readonly groupId: string })[],
): Promise<Skip[]> {
  const mirrored = commits.filter(({ partition, offset }) => partition < startOffsets.length && offset >= 0)
  const starts = new Map(
    await mapAll([...new Set(mirrored.map(({ partition }) => partition))], async partition => {
      const { logStartOffset } = (await destination.openLog(topicId, partition)).state()
      // A log that was never fetched does not begin at its start offset yet.
      return [partition, Math.max(logStartOffset, startOffsets[partition] ?? 0)] as const
    }),
  )
  const below = mirrored.filter(({ partition, offset }) => offset < (starts.get(partition) ?? 0))
  if (below.length === 0) return []
  const partitions = [...new Set(below.map(({ partition }) => partition))]
  const earliest = await source.listOffsets(topic, partitions, {
    spec: 'earliest',
    isolation: 'read_uncommitted',
    signal,
  })
  const isolation = comparedAt(destination.appender.comparison)
  const found = await mapAll(below, async ({ groupId, partition, offset }) => {
    const range = { from: Math.max(offset, earliest.get(partition) ?? 0), to: starts.get(partition) ?? 0 }
    const first = await firstSourceRecord(source, { topic, partition, ...range, isolation, signal })
    if (first === undefined) return []
    const text =
      `The group would skip offsets ${first} to ${range.to - 1} of ${mirrorTopic}-${partition}, ` +
      'which the source has and the mirror lacks.'
    return [{ groupId, text }]
  })
  return found.flat()
}
