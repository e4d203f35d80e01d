/** Makes a planned batch or a filler the next batch of the mirror's producer. */
import { NO_LEADER_EPOCH } from '../../../../kafka/protocol/batches/batch-header.ts'
import {
  at,
  attributeBit,
  attributesAt,
  stampBaseOffset,
  stampLeaderEpoch,
  writeInt64,
} from '../../../../kafka/protocol/batches/batch-layout.ts'
import { computeCrc } from '../../../../kafka/protocol/batches/verify-batch.ts'

export interface ProducerStamp {
  readonly producerId: bigint
  readonly producerEpoch: number
  readonly sequence: number
}

/**
 * Changes the header of one batch in place, and returns the batch. It can be stamped again, but not planned again,
 * because its source offset is overwritten.
 *
 * The delete horizon flag is cleared too, so that tombstones stay for the destination's full `delete.retention.ms`.
 * Record timestamps are relative to the base timestamp with or without that flag.
 */
export function stampBatch(bytes: Buffer, { producerId, producerEpoch, sequence }: ProducerStamp): Buffer {
  stampBaseOffset(bytes, 0, 0)
  stampLeaderEpoch(bytes, 0, NO_LEADER_EPOCH)
  bytes.writeInt16BE(attributesAt(bytes, 0) & ~(attributeBit.transactional | attributeBit.deleteHorizon), at.attributes)
  writeInt64(bytes, producerId, at.producerId)
  bytes.writeInt16BE(producerEpoch, at.producerEpoch)
  bytes.writeInt32BE(sequence, at.baseSequence)
  bytes.writeUInt32BE(computeCrc(bytes, 0, bytes.length), at.crc)
  return bytes
}
