/** The offsets of a group that a link has cleared on this cluster, because the source reported none. */

import type { Uuid } from '../../../core/uuid.ts'
import { array, bool, int32, string, struct } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import { long } from './stored-fields.ts'

export interface ClearedOffset {
  /** The mirror topic. */
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly isShare: boolean
  readonly clearedMs: number
}

export interface ClearedOffsetsRecord {
  readonly linkId: Uuid
  /** The group's id here. */
  readonly group: string
  readonly offsets: readonly ClearedOffset[]
}

export const clearedOffsetsVersion = 0

const table = message({
  name: 'LockstepClearedOffsetsValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    offsets: array(struct({ topic: string(), partition: int32(), offset: long(), isShare: bool(), clearedMs: long() })),
  },
})

export const encodeClearedOffsets = ({ offsets }: ClearedOffsetsRecord): Buffer =>
  table.encode({ offsets }, clearedOffsetsVersion)

/** Throws DecodeError. */
export const decodeClearedOffsets = (body: Buffer, of: { linkId: Uuid; group: string }): ClearedOffsetsRecord => ({
  ...of,
  offsets: table.decode(body, clearedOffsetsVersion).offsets,
})
