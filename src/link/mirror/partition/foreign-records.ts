/** Finds the records that clients wrote to a mirror while a Kafka broker led it, for resume, restore and failover. */

import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import type { ReadableLog } from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'

/** True while truncate-and-restore repairs a failed mirror. Any other restore starts in PENDING_SETUP_FOR_RESTORE. */
export const isBeingRepaired = ({ state, milestones }: MirrorRecord): boolean =>
  state === 'PENDING_RESTORE' && milestones.isRepair

/**
 * The offset of the first batch that was appended after the last leader epoch in which a node mirrored, if any.
 * Leader epochs never decrease within a log, so a binary search finds it.
 */
export async function firstForeignOffset(
  desired: DesiredState,
  { topicId, sourceClusterId }: MirrorRecord,
  { partition, log }: { readonly partition: number; readonly log: ReadableLog },
): Promise<number | undefined> {
  let { logStartOffset: low, logEndOffset: high } = log.state()
  const lastMirroredEpoch = Math.max(-1, ...desired.ledEpochs(topicId, partition, sourceClusterId))
  let first: number | undefined
  while (low < high) {
    const middle = low + Math.floor((high - low) / 2)
    const [batch] = batchesIn(await log.readBatches({ offset: middle, maxBytes: 1 }))
    if (batch && batch.leaderEpoch <= lastMirroredEpoch) low = Math.max(middle, batch.lastOffset) + 1
    else {
      first = batch?.baseOffset ?? first
      high = middle
    }
  }
  return first
}
