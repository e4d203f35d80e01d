/**
 * The batches that give a promoted topic the state of its forwarded producers. The mirror holds their records under
 * forwarded ids, and their next requests carry their own. Replicas learn producer state only from batches, so each
 * producer's recent batches are repeated under its own id, without records. A retry is then recognized, not stored.
 */
import { buildBatch } from '../protocol/batches/build-batch.ts'
import { isForwardedBy, localProducerId } from '../protocol/batches/forwarded-producer-id.ts'
import { buildResetMarker, hasProducerState } from '../protocol/batches/reset-marker.ts'
import { BATCHES_KEPT, joined, type ProducedBatch, type ProducerEntry, sequenceBefore } from './producer-entry.ts'

/** The producers that this mirror has forwarded, and whose adoption is not complete. */
export const producersToAdopt = (topicId: string, producers: Iterable<ProducerEntry>): ProducerEntry[] =>
  [...producers].filter(entry => isForwardedBy(topicId, entry.producerId) && hasProducerState(entry))

/** The number of offsets that the adoption of these producers takes. */
export const adoptionOffsets = (producers: readonly ProducerEntry[]): number =>
  producers.flatMap(repeatedBatches).reduce((sum, { offsetDelta }) => sum + offsetDelta + 1, producers.length)

/**
 * The empty batches of each producer, then a reset marker for its forwarded id. The marker records that the adoption is
 * complete. It also keeps the old sequence numbers from being used if the topic becomes a mirror again.
 */
export function adoptionBatches(
  producers: readonly ProducerEntry[],
  place: { readonly offset: number; readonly leaderEpoch: number; readonly timestamp: bigint },
): Buffer {
  const batches: Buffer[] = []
  let { offset } = place
  for (const producer of producers) {
    for (const { lastSequence, offsetDelta, timestampHigh, timestampLow } of repeatedBatches(producer)) {
      batches.push(
        buildBatch({
          records: [],
          baseOffset: offset,
          lastOffsetDelta: offsetDelta,
          leaderEpoch: place.leaderEpoch,
          producerId: localProducerId(producer.producerId),
          producerEpoch: producer.producerEpoch,
          baseSequence: sequenceBefore(lastSequence, offsetDelta),
          // A later timestamp could become the log's largest, for which ListOffsets would find no record.
          emptyBatchTimestamp: joined(timestampHigh, timestampLow),
        }),
      )
      offset += offsetDelta + 1
    }
    batches.push(buildResetMarker({ ...place, producerId: producer.producerId, offset: offset++ }))
  }
  return Buffer.concat(batches)
}

/**
 * Always five batches. A Kafka follower that gets a reset marker and these batches in one response sees no change of
 * epoch. It would keep batches of the source's producer with the same id, and drop new records as their duplicates.
 */
function repeatedBatches({ batches }: ProducerEntry): ProducedBatch[] {
  const [oldest] = batches
  if (!oldest) return []
  const padding = { ...oldest, lastSequence: sequenceBefore(oldest.lastSequence, oldest.offsetDelta), offsetDelta: 0 }
  return [...Array.from({ length: BATCHES_KEPT - batches.length }, () => padding), ...batches]
}
