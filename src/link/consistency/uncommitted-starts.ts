/**
 * Where a group of a set resumes in a partition in which its first commit lies beyond the cut. The logs do not show its
 * `auto.offset.reset`. The log start offset would make a job that began at the end process old records that it never read.
 * Any later offset would make a job that began at the start skip them, so a failover's request must name that loss.
 */
import { listed } from '../../core/listed.ts'
import { coded, type Warning } from '../../core/vocabulary/warnings.ts'
import { REWIND_KEY } from '../config/recovery-configs.ts'
import { cutOfMirror, topicInCut } from '../state/cut-visibility.ts'
import type { DesiredState } from '../state/desired-state.ts'
import { isBounded } from '../state/earlier-commits.ts'
import type { WrittenOffset } from '../state/records/group-offsets-record.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { groupPrefixIn } from './cut-report.ts'

/** The offset to which a recovery point would return the group from before its first commit, or 0. */
export const uncommittedStart = (own: WrittenOffset | undefined): number => own?.earlier?.find(isBounded)?.offset ?? 0

/** Names the groups that the mirror's cut would not set to the log start offset, although they had no commit. */
export function uncommittedWarnings(desired: DesiredState, record: MirrorRecord): Warning[] {
  const cut = cutOfMirror(desired, record)
  const topic = cut && topicInCut(cut, record)
  if (!cut || !topic || cut.phase === 'abandoned') return []
  const index = cut.topics.indexOf(topic)
  const starts = cut.groups.flatMap(({ group: sourceGroup, offsets }) => {
    const group = groupPrefixIn(desired, record.linkId) + sourceGroup
    const committed = new Set(offsets.flatMap(each => (each.topic === index ? each.partition : [])))
    return desired
      .groupOffsets(record.linkId, group)
      .filter(own => own.topic === record.mirrorTopic && !committed.has(own.partition))
      .filter(own => uncommittedStart(own) > Math.max(0, record.startOffsets[own.partition] ?? 0))
      .map(own => `${JSON.stringify(group)} at ${uncommittedStart(own)} in ${own.topic}-${own.partition}`)
  })
  return coded(
    'GROUPS_NOT_REWOUND',
    starts.length > 0 &&
      `These groups had no commit at the cut, and resume after the records that were older than ${REWIND_KEY}: ${listed(starts)}. ` +
        'That is right for auto.offset.reset=latest. With earliest, the output of those records is missing, unless you ' +
        'reset the partition to the earliest offset after the failover and before you start the group.',
  )
}
