/**
 * Which records the leader of a mirror partition may propose to the link coordinator. The coordinator does not respond
 * to a proposal that it refuses, so the sender applies the same rules to know when to stop waiting.
 */
import type { LeadsPartition } from '../ports/index.ts'
import type { DesiredState } from './desired-state.ts'
import { isRunning, isStopping } from './records/mirror-phase.ts'
import type { MirrorRecord } from './records/mirror-record.ts'
import type { SourceEpochsRecord } from './records/source-epochs-record.ts'

export function epochsRefusal(
  desired: DesiredState,
  leads: LeadsPartition,
  { topicId, partition }: SourceEpochsRecord,
): string | undefined {
  if (!leads(topicId, partition)) return `the node does not lead partition ${partition} of topic ${topicId}`
  const mirrors = [...desired.mirrorsOfTopic(topicId)].filter(({ state }) => state !== 'STOPPED')
  if (mirrors.length === 0) return `topic ${topicId} is not a mirror`
  // A node that becomes the leader after the others have confirmed their stop must append nothing.
  return mirrors.every(isStopping) ? `the mirror of topic ${topicId} is stopping` : undefined
}

/** A leader reports failures, transient errors and incidents. Only actions make other state transitions. */
export function mirrorRefusal(desired: DesiredState, leads: LeadsPartition, next: MirrorRecord): string | undefined {
  const { linkId, mirrorTopic, topicId } = next
  const current = desired.mirror(linkId, mirrorTopic)
  if (current?.topicId !== topicId) return `there is no such mirror of topic '${mirrorTopic}'`
  if (!current.startOffsets.some((_, partition) => leads(topicId, partition)))
    return `the node leads no partition of '${mirrorTopic}'`
  const failed = next.state === 'FAILED' && isRunning(current)
  if (next.state !== current.state && !failed)
    return `the transition from ${current.state} to ${next.state} is not allowed`
  const { stopPoints, startOffsets, sourceTopicId } = next
  const isSame =
    isStopping(next) === isStopping(current) &&
    stopPoints.length === current.stopPoints.length &&
    startOffsets.length === current.startOffsets.length &&
    sourceTopicId === current.sourceTopicId
  return isSame ? undefined : `the node may only report events of '${mirrorTopic}'`
}
