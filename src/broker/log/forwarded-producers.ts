/**
 * The state of forwarded producers in a promoted topic. The log holds their earlier batches under forwarded ids, and
 * their requests carry their own. The leader joins the two, so it recognizes a retry without an addition to the log.
 */
import {
  forwardedProducerId,
  isForwardedProducerId,
  localProducerId,
} from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import { hasProducerState } from '../../kafka/protocol/batches/reset-marker.ts'
import { BATCHES_KEPT, ProducerEntry } from './producer-entry.ts'
import type { ProducerState } from './producer-state.ts'

type Producers = Pick<ProducerState, 'entry' | 'entries'>

/** The producer's state, continued from the batches that the mirror with this key has forwarded for it. */
export function continuedEntry(
  producers: Producers,
  producerId: bigint,
  forwardingKey: string | undefined,
): ProducerEntry | undefined {
  const own = producers.entry(producerId)
  const forwardedId = forwardingKey === undefined ? undefined : forwardedProducerId(forwardingKey, producerId)
  const forwarded = forwardedId === undefined ? undefined : producers.entry(forwardedId)
  if (!forwarded || !mayRetry(forwarded, own)) return own
  const parts = own && hasProducerState(own) ? [forwarded, own] : [forwarded]
  const batches = parts.flatMap(part => part.batches).slice(-BATCHES_KEPT)
  return Object.assign(new ProducerEntry(producerId), parts.at(-1), { producerId, batches })
}

/** The forwarded ids, of any mirror, whose producers may still retry a batch that the log has under that id. */
export const retryingProducerIds = (producers: Producers): bigint[] =>
  [...producers.entries()]
    .filter(({ producerId }) => isForwardedProducerId(producerId))
    .filter(forwarded => mayRetry(forwarded, producers.entry(localProducerId(forwarded.producerId))))
    .map(({ producerId }) => producerId)

/** A producer has at most five batches in flight, and never returns to an earlier epoch. */
function mayRetry(forwarded: ProducerEntry, own: ProducerEntry | undefined): boolean {
  if (!hasProducerState(forwarded)) return false
  if (!own || !hasProducerState(own)) return true
  return own.producerEpoch === forwarded.producerEpoch && own.batches.length < BATCHES_KEPT
}
