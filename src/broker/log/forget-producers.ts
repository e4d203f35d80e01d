/** Makes the producers of a log strangers to it, when a mirror becomes an ordinary topic; PartitionLog calls it. */
import assert from 'node:assert/strict'
import { isForwardedBy, localProducerId } from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import { continuedEntry } from './forwarded-producers.ts'
import type { LogContents } from './log-contents.ts'
import { ProducerState } from './producer-state.ts'

/**
 * The snapshot at the log end has only the `kept` producers, and a new segment begins there: so recovery, which takes a
 * segment's snapshot where there is one, forgets the others too. The largest producer id stays known. No transaction
 * may be open. The producers that the mirror with `forwardingKey` has forwarded keep their state, and get a copy of it
 * under their own ids.
 */
export async function forgetProducers(
  contents: LogContents,
  kept: ReadonlySet<bigint> = new Set(),
  forwardingKey?: string,
): Promise<void> {
  const { producers, snapshots, logEndOffset } = contents
  // Nothing is written then: a failover must not need space on a full disk without need.
  if (Array.from(producers.entries()).every(({ producerId }) => kept.has(producerId))) return
  assert(producers.openTransactions().length === 0, `${contents.name} has no open transaction`)
  const forwarded = Array.from(producers.entries(), ({ producerId }) => producerId).filter(
    producerId => forwardingKey !== undefined && isForwardedBy(forwardingKey, producerId),
  )
  const remaining = new ProducerState()
  remaining.restore(producers.encode(), { nowMs: 0, expirationMs: Number.POSITIVE_INFINITY })
  remaining.clear(new Set([...kept, ...forwarded]))
  for (const producerId of forwarded.map(localProducerId).filter(id => !kept.has(id))) {
    const entry = continuedEntry(remaining, producerId, forwardingKey)
    if (entry) remaining.add(entry)
  }
  snapshots.take(logEndOffset, remaining.encode())
  await contents.roll()
  producers.clear()
  for (const entry of remaining.entries()) producers.add(entry)
}
