/** Headers of the tombstones that a mirror writes itself, by which verify and consumers tell them from a producer's. */
import type { RecordHeader } from './record-encoder.ts'

/** The tombstone only uses up an offset, and the next record has its key. */
export const FILLER_HEADER: RecordHeader = { key: 'lockstep.filler', value: null }

/** The tombstone replaces one that the source removed before it was mirrored. */
export const REPAIR_HEADER: RecordHeader = { key: 'lockstep.repair', value: Buffer.from('lost_tombstone') }
