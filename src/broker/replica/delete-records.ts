/** DeleteRecords for one partition: raises the log start offset. */
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { Partition } from './partition.ts'
import { PartitionUnavailable } from './partition-unavailable.ts'
import { deleteBelow } from './remove-records.ts'
import type { WriteRefusal } from './write-gate.ts'

/** "Everything up to the high watermark." */
const HIGH_WATERMARK = -1

/**
 * Deletes everything below `offset` (-1 means the high watermark). Resolves to the log start offset, which may already
 * have been higher. Rejects with PartitionUnavailable.
 */
export function deleteRecordsBefore(
  partition: Partition,
  offset: number,
  refusal: () => WriteRefusal | undefined,
): Promise<number> {
  return partition.writes.run(async () => {
    partition.assertAvailable()
    const refused = refusal()
    if (refused) throw new PartitionUnavailable(refused.errorCode, refused.message)
    if (!partition.settings.deletes)
      throw new PartitionUnavailable(
        ErrorCode.POLICY_VIOLATION,
        `the cleanup policy of ${partition.topic} does not allow deleting records`,
      )
    const target = offset === HIGH_WATERMARK ? partition.highWatermark : offset
    if (target < 0 || target > partition.highWatermark)
      throw new PartitionUnavailable(
        ErrorCode.OFFSET_OUT_OF_RANGE,
        `${partition.name}: ${target} is not between 0 and the high watermark ${partition.highWatermark}`,
      )
    if (target > partition.log.logStartOffset) {
      await deleteBelow(partition, target, { reason: 'delete_records', requestedOffset: target })
      partition.logStartMoved()
    }
    return partition.log.logStartOffset
  })
}
