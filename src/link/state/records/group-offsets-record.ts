/**
 * The offsets that a link last wrote for one group, durable before the commit. Offset sync overwrites only these,
 * because any other offset is a local consumer's progress.
 */

import type { Uuid } from '../../../core/uuid.ts'
import { array, bool, int32, string, struct } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import { long, optional, optionalLong } from './stored-fields.ts'

export interface DatedCommit {
  readonly offset: number
  /** Null if it was too long to store. */
  readonly metadata: string | null
  /** When the link first read this offset, in the order of `RecoveryPoints.stamp`. 0 before release 0.4.0. */
  readonly sinceMs: number
}

/** The source's commit behind a written offset. With it the link can maintain the offset while the source is down. */
export interface StoredCommit extends DatedCommit {
  /** When it was read from the source. */
  readonly timeMs: number
  readonly isShare: boolean
  /** Set if the source has lost the records from this offset up to the commit. */
  readonly validTo?: number | undefined
}

export interface WrittenOffset {
  /** The mirror topic. */
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** The offset written before, or -1. After a crash between this record and the commit, the group may have either. */
  readonly previousOffset: number
  /** Absent if the offset was adopted, or the source no longer has one. */
  readonly source?: StoredCommit | undefined
  /** Set if the source has had an offset in this partition, so that its absence there is a deletion. */
  readonly wasAtSource?: true
  /** The commits before `source` that a recovery point may need, oldest first. */
  readonly earlier?: readonly DatedCommit[] | undefined
}

export interface GroupOffsetsRecord {
  readonly linkId: Uuid
  /** The group's id here. */
  readonly group: string
  readonly written: readonly WrittenOffset[]
}

/** Newest version that is written and understood. */
export const groupOffsetsVersion = 0

const table = message({
  name: 'LockstepGroupOffsetsValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    topics: array(
      struct({
        topic: string(),
        partitions: array(
          struct({
            partition: int32(),
            offset: long(),
            previousOffset: long(),
            source: optional(
              struct({
                offset: long(),
                metadata: string({ nullable: '0+' }),
                timeMs: long(),
                isShare: bool(),
                sinceMs: long({ tag: 0 }),
                validTo: optionalLong({ tag: 1 }),
              }),
              { tag: 0 },
            ),
            earlier: array(struct({ offset: long(), metadata: string({ nullable: '0+' }), sinceMs: long() }), {
              tag: 1,
            }),
            wasAtSource: bool({ tag: 2 }),
          }),
        ),
      }),
    ),
  },
})

export function encodeGroupOffsets({ written }: GroupOffsetsRecord): Buffer {
  const topics = [...Map.groupBy(written, ({ topic }) => topic)].map(([topic, partitions]) => ({ topic, partitions }))
  return table.encode({ topics }, groupOffsetsVersion)
}

const withoutAbsent = ({ validTo, ...source }: StoredCommit): StoredCommit =>
  validTo === undefined ? source : { ...source, validTo }

/** Throws DecodeError. */
export function decodeGroupOffsets(body: Buffer, key: { linkId: Uuid; group: string }): GroupOffsetsRecord {
  const written = table.decode(body, groupOffsetsVersion).topics.flatMap(({ topic, partitions }) =>
    partitions.map(({ source, earlier, wasAtSource, ...offset }) => ({
      topic,
      ...offset,
      ...(source && { source: withoutAbsent(source) }),
      ...(wasAtSource && { wasAtSource }),
      ...(earlier.length > 0 && { earlier }),
    })),
  )
  return { ...key, written }
}
