/**
 * The producer id under which a mirror forwards a local producer's batches to its source: bit 62, which no cluster
 * reaches, then 22 bits from the mirror's forwarding key, then the 40 bits of the local id. Every node computes the
 * same id from the mirror's record, and can tell from the log which local producer wrote a batch.
 */
import { crc32 } from 'node:zlib'

const FORWARDED = 1n << 62n
const LOCAL_BITS = 40n
const LOCAL_IDS = 1n << LOCAL_BITS
const TAGS = 2 ** 22

const firstIdOf = (forwardingKey: string): bigint => FORWARDED | (BigInt(crc32(forwardingKey) % TAGS) << LOCAL_BITS)

/** True for the ids of every mirror, including those of other clusters. */
export const isForwardedProducerId = (producerId: bigint): boolean => producerId >= FORWARDED

/** Undefined if the local id does not fit, which includes an id that another mirror has already mapped. */
export const forwardedProducerId = (forwardingKey: string, localId: bigint): bigint | undefined =>
  localId >= 0n && localId < LOCAL_IDS ? firstIdOf(forwardingKey) | localId : undefined

/** The id that a forwarded producer has in its own cluster. */
export const localProducerId = (forwardedId: bigint): bigint => forwardedId % LOCAL_IDS

export const isForwardedBy = (forwardingKey: string, producerId: bigint): boolean =>
  isForwardedProducerId(producerId) && producerId - localProducerId(producerId) === firstIdOf(forwardingKey)
