/** Warns before a compacted mirror is so far behind that its source may remove tombstones it has not fetched. */

import { durationText } from '../../core/duration-text.ts'
import { compactionOf } from '../mirror/gaps/compaction.ts'
import { uncheckedGapsWarning } from '../mirror/gaps/gap-checkpoint.ts'
import type { PartitionProgress } from '../mirror/partition/partition-metrics.ts'
import type { DesiredState } from '../state/desired-state.ts'
import { hasStopped } from '../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { LagParts, Live } from './lag-view.ts'

const warningRatio = 0.5
/** With a lower delete.retention.ms, the latency of a healthy mirror would raise the warning. */
const retentionMsMin = 1000

/** Undefined unless the topic is compacted and still a mirror. */
function deleteRetentionMsOf({ destination }: LagParts, record: MirrorRecord): number | undefined {
  if (hasStopped(record)) return undefined
  const { isCompacted, deleteRetentionMs } = compactionOf(key => destination.topicConfig(record.topicId, key)?.value)
  return isCompacted ? deleteRetentionMs : undefined
}

/** Kafka does not clean beyond the last stable offset, so the wait for an open transaction puts nothing at risk. */
const exposedMs = ({ lagMs, behindMs, sinceHeldBackMs }: PartitionProgress): number =>
  Math.min(lagMs ?? behindMs ?? 0, sinceHeldBackMs ?? Number.POSITIVE_INFINITY)

/** The mirror's lag in time, divided by its delete.retention.ms. */
export function deleteRetentionRatio(context: LagParts, record: MirrorRecord, live: Live): number | undefined {
  const retentionMs = deleteRetentionMsOf(context, record)
  if (retentionMs === undefined) return undefined
  // The measured lag does not survive a restart. The time of a state change does.
  const haltedMs =
    record.state === 'PAUSED' || record.state === 'FAILED' ? context.clock.nowMs() - record.stateTimeMs : 0
  const lagMs = live.partitions.reduce((most, { report }) => Math.max(most, report ? exposedMs(report) : 0), haltedMs)
  return lagMs / Math.max(retentionMs, retentionMsMin)
}

/** The warning, if one is due. */
export function tombstoneRisk(
  context: LagParts & { readonly desired: DesiredState },
  record: MirrorRecord,
  live: Live,
): string | undefined {
  const unchecked = record.state === 'STOPPED' ? undefined : uncheckedGapsWarning(context.desired, record)
  const ratio = deleteRetentionRatio(context, record, live) ?? 0
  if (ratio < warningRatio) return unchecked
  const limit = `delete.retention.ms (${deleteRetentionMsOf(context, record)})`
  return ratio < 1
    ? `the lag exceeds half of ${limit}: catch up, or raise it at the source before tombstones expire`
    : `the lag exceeds ${limit}: the source may remove tombstones and transaction markers that are not mirrored`
}

export function pauseWarnings(context: LagParts, record: MirrorRecord): string[] {
  const retentionMs = deleteRetentionMsOf(context, record)
  if (retentionMs === undefined) return []
  return [
    `Topic "${record.mirrorTopic}" is compacted. Resume it within delete.retention.ms (${durationText(retentionMs)}), or the ` +
      'source may remove tombstones and transaction markers before they are mirrored.',
  ]
}
