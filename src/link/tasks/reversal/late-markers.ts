/**
 * Handles transaction markers that coordinators write to the sealed source of a reverse while a Kafka broker leads it.
 * Before the mirror takes over, the sealed offsets move to include them. Afterwards they are truncated.
 */

import type { Uuid } from '../../../core/uuid.ts'
import { awaitReplicasTruncated, countRecords } from '../../mirror/partition/divergent-tail.ts'
import type { ReadableLog } from '../../ports/index.ts'
import { takeoverOf, truncateLog } from '../../state/abilities.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { noteReversal, openLogs, type ReversalParts, topicOf } from './reversal-parts.ts'

/** Updates the sealed offsets if the logs have changed, because the mirror waits until it ends exactly there. */
export async function sealAgain(parts: ReversalParts, record: MirrorRecord): Promise<void> {
  const { sealedOffsets = [] } = record.reversal ?? {}
  const logs = await openLogs(parts, record)
  const ends = logs.map(log => log.state().logEndOffset)
  if (ends.every((end, partition) => end === sealedOffsets[partition])) return
  parts.logger.warn('the end offsets of the source changed during a reverse', {
    topic: record.mirrorTopic,
    sealedOffsets,
    ends,
  })
  // In client mode, the source had no open transaction when it was sealed. A super user has thus passed the fence.
  const isUnfenced = takeoverOf(parts).adoption !== undefined
  await noteReversal(parts, topicOf(record), { sealedOffsets: ends, ...(isUnfenced && { isUnfenced }) })
}

/** True if the log ends at the mirror's stop offset. Truncates markers beyond that offset, but never records. */
export async function endsAt(
  parts: ReversalParts,
  { topicId, partition, log }: { readonly topicId: Uuid; readonly partition: number; readonly log: ReadableLog },
  stopOffset: number,
): Promise<boolean> {
  const { logEndOffset } = log.state()
  if (logEndOffset === stopOffset) return true
  // Without a transfer no other leader has appended, and this node has not begun the leader epoch that a truncation
  // needs.
  if (!takeoverOf(parts).transfer || !parts.destination.appender.truncate || logEndOffset < stopOffset) return false
  const records = await countRecords(log, stopOffset)
  if (records > 0) return false
  parts.logger.warn('truncating transaction markers beyond the switchover offset', {
    partition,
    stopOffset,
    logEndOffset,
  })
  const evidence = { reason: 'foreign_markers', firstOffset: stopOffset, records } as const
  await truncateLog(parts.destination, { topicId, partition }, stopOffset, evidence)
  await awaitReplicasTruncated(parts.clock, partition, log)
  parts.incidents.count('fork')
  return true
}
