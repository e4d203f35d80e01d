/** Records the producer ids of this cluster that nodes have taken, and that no producer can therefore have. */

import type { IdRange } from '../../../core/id-ranges.ts'
import { array, int64, struct } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'

export const reservedIdsVersion = 0

const table = message({
  name: 'LockstepReservedProducerIdsValue',
  versions: '0',
  flexibleFrom: 0,
  fields: { ranges: array(struct({ first: int64(), end: int64() })) },
})

export const encodeReservedIds = (ranges: readonly IdRange[]): Buffer =>
  table.encode({ ranges: [...ranges] }, reservedIdsVersion)

/** Throws DecodeError. */
export const decodeReservedIds = (body: Buffer): readonly IdRange[] => table.decode(body, reservedIdsVersion).ranges
