/**
 * Makes the source of a reverse writable again although its mirror may take over too, and records the divergence point
 * for a later restore.
 */
import { mapAll } from '../../../core/async/bounded-work.ts'
import type { MirrorRecord, StopPointRecord } from '../../state/records/mirror-record.ts'
import type { EngineParts } from '../engine-parts.ts'
import { decideToGiveBack } from './return-source.ts'
import { topicOf } from './reversal-parts.ts'

/**
 * Without an external fence, the topic is STOPPED and writable when this resolves. With one, `finishGivingBack` must
 * follow. The stop points mark the end of what both copies can share. The peer sees them at its next poll.
 */
export async function keepAsStopped(
  parts: Pick<EngineParts, 'changes' | 'destination' | 'clock'>,
  record: MirrorRecord,
  reason: string,
): Promise<void> {
  const { changes, clock, destination } = parts
  const id = topicOf(record)
  const logs = await mapAll([...record.startOffsets.keys()], partition =>
    destination.openLog(record.topicId, partition),
  )
  const timeMs = clock.nowMs()
  const stopPoints = logs.map((log, partition): StopPointRecord => {
    const stopOffset = record.reversal?.sealedOffsets[partition] ?? log.state().logEndOffset
    const unknown = { lastSourceEpoch: undefined, lastSourceFetchOffset: -1, lag: undefined }
    const ofSource = { openTransactions: 0, overlappingProducerIds: [], ofSource: true }
    return { partition, stopOffset, timeMs, ...unknown, ...ofSource }
  })
  if (destination.fence) return void (await decideToGiveBack(parts, record, { reason, stopPoints }))
  await changes.update(id, current => {
    const { reversal } = current
    return reversal ? { ...current, stopPoints, reversal: { ...reversal, withdrawn: true } } : current
  })
  await changes.transition(id, { event: 'failover', reason })
}
