/**
 * The reset marker: an ABORT marker with producer epoch -1 and coordinator epoch -1. A Kafka follower applies any epoch
 * that it replicates, and -1 means "no epoch", so it then accepts any epoch and sequence number for that producer id.
 */
import { type BatchHeader, hasDeleteHorizon, hasProducerId, isControl } from './batch-header.ts'
import { at, attributeBit } from './batch-layout.ts'
import { buildEndMarker, type EndMarkerInput } from './control-batch.ts'
import { computeCrc } from './verify-batch.ts'

const NO_EPOCH = -1
const CENTURY_MS = 100n * 365n * 24n * 3_600_000n

/** False for a producer whose last batch is a reset marker. */
export const hasProducerState = (producer: { readonly producerEpoch: number }): boolean =>
  producer.producerEpoch !== NO_EPOCH

/**
 * The marker has a delete horizon whatever the topic's cleanup policy, which can change later. To add a horizon,
 * Kafka's cleaner would rebuild the batch, fail on epoch -1 and never clean the partition again. The horizon is far
 * away, because a replica that is created after the marker's removal would rebuild the source's producer state.
 */
export function buildResetMarker(
  marker: Pick<EndMarkerInput, 'producerId' | 'offset' | 'timestamp' | 'leaderEpoch'>,
): Buffer {
  const deleteHorizon = marker.timestamp + CENTURY_MS
  return buildEndMarker({
    ...marker,
    type: 'abort',
    producerEpoch: NO_EPOCH,
    coordinatorEpoch: NO_EPOCH,
    deleteHorizon,
  })
}

/** True for a reset marker without a delete horizon, as earlier releases wrote into topics that were not compacted. */
export const stopsKafkaCleaner = (header: BatchHeader): boolean =>
  isControl(header) &&
  hasProducerId(header) &&
  header.producerEpoch === NO_EPOCH &&
  header.recordCount > 0 &&
  !hasDeleteHorizon(header)

/**
 * A copy of such a marker with a horizon. It has the same size, so the segment's indexes stay valid. The horizon
 * replaces the base timestamp, so the marker switches to log append time, which takes its timestamp from the max
 * timestamp.
 */
export function withDeleteHorizon(marker: Buffer, header: BatchHeader): Buffer {
  const repaired = Buffer.from(marker)
  repaired.writeInt16BE(header.attributes | attributeBit.deleteHorizon | attributeBit.logAppendTime, at.attributes)
  repaired.writeBigInt64BE(header.maxTimestamp + CENTURY_MS, at.baseTimestamp)
  repaired.writeUInt32BE(computeCrc(repaired, 0, repaired.length), at.crc)
  return repaired
}
