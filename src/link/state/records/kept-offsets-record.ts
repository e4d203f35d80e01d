/**
 * One group's offsets in a topic that a recopy replaces. Kafka deletes them with the topic, so they are durable before
 * the deletion, and until the new mirror has them. A truncation or a stop stores those that it could not lower at
 * once.
 */

import type { Uuid } from '../../../core/uuid.ts'
import { array, bool, int32, string, struct, uuid } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import { long } from './stored-fields.ts'

export interface KeptOffset {
  readonly partition: number
  /** What the group had committed. */
  readonly committedOffset: number
  /** That offset, lowered to where the copies diverge. The group has not read the new copy from there on. */
  readonly offset: number
  readonly metadata: string
}

export interface KeptOffsetsRecord {
  readonly linkId: Uuid
  readonly topic: string
  readonly group: string
  readonly isShare: boolean
  /** Of the topic that is replaced or truncated. */
  readonly topicId: Uuid
  /** The topic stays, and only the commits that are still at `committedOffset` are lowered. */
  readonly isTruncated: boolean
  /** The offsets are valid only in a mirror of this topic. */
  readonly sourceTopicId: Uuid
  readonly offsets: readonly KeptOffset[]
  /**
   * True until the group has had valid offsets in the new copy. A consumer that starts before then follows
   * `auto.offset.reset`, so neither its position nor its commit shows what it has read.
   */
  readonly mayHaveReset?: boolean
}

/** Release 0.6.0 reads version 0 of this record as a coordinator's no-op. */
export const keptOffsetsVersion = 0

const table = message({
  name: 'LockstepKeptOffsetsValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    topic: string(),
    group: string(),
    isShare: bool(),
    topicId: uuid(),
    isTruncated: bool(),
    sourceTopicId: uuid(),
    offsets: array(struct({ partition: int32(), committedOffset: long(), offset: long(), metadata: string() })),
    mayHaveReset: bool({ tag: 0, default: false }),
  },
})

export const encodeKeptOffsets = (record: KeptOffsetsRecord): Buffer => table.encode(record, keptOffsetsVersion)

/** Throws DecodeError. */
export const decodeKeptOffsets = (body: Buffer, linkId: Uuid): KeptOffsetsRecord => ({
  linkId,
  ...table.decode(body, keptOffsetsVersion),
})
