/** Which records of its source a mirror must hold. What the operator has chosen to leave out is no difference. */
import type { Clock } from '../../core/async/clock.ts'
import { retentionLimits } from '../../core/vocabulary/retention-limits.ts'
import type { Destination } from '../ports/index.ts'
import type { MirrorTopicConfigs } from '../state/mirror-topic-configs.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'

/** A retention that may have deleted records of the mirror which the source still has. */
export interface OwnRetention {
  readonly oldestKeptMs: number
  /** -1 if nothing is deleted by size. */
  readonly retentionBytes: number
}

export interface RetentionParts {
  readonly destination: Pick<Destination, 'appender'>
  readonly topicConfigs: Pick<MirrorTopicConfigs, 'of' | 'retentionOf'>
  readonly clock: Clock
}

/**
 * Undefined if only the source's log start offset has deleted records of the mirror, at least until it stopped. A topic
 * that a restore or reverse has made a mirror had a retention of its own before.
 */
export function ownRetentionOf(
  { destination, topicConfigs, clock }: RetentionParts,
  record: MirrorRecord,
): OwnRetention | undefined {
  const { topicId, state, milestones, convertedMs } = record
  // Releases before 0.4.0 did not store the time.
  const wasOrdinary = state !== 'STOPPED' && (convertedMs !== undefined || milestones.wasConverted)
  if (topicConfigs.retentionOf(record).keepsSourceRecords && !wasOrdinary) return undefined
  const policy = topicConfigs.of(topicId, 'cleanup.policy')?.value
  if (state !== 'STOPPED' && policy?.includes('delete') === false) return undefined
  const { retentionMs, retentionBytes } = retentionLimits(key => topicConfigs.of(topicId, key)?.value)
  const oldestKeptMs = retentionMs < 0 ? 0 : Math.max(0, Math.floor(clock.nowMs() - retentionMs))
  // Nodes that write through the client port apply only `retention.ms`. After a stop, the brokers apply both.
  const isByAge = destination.appender.comparison === 'record' && state !== 'STOPPED'
  return { oldestKeptMs, retentionBytes: isByAge ? -1 : retentionBytes }
}
