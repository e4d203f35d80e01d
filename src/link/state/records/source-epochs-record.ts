/** The source leader epoch of each mirrored offset, as ranges. A range is durable before its first append. */

import type { Uuid } from '../../../core/uuid.ts'
import { array, int32, list, struct } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import { long, optional } from './stored-fields.ts'

/** All offsets from `firstOffset` up to the next range carry this leader epoch at the source. */
export interface EpochRange {
  readonly epoch: number
  readonly firstOffset: number
}

export const ANY_REPLICA = -1

/** A mirror that ends at `offset` or above misses no marker or tombstone until `deleteRetentionMs` after `timeMs`. */
export interface CheckedGaps {
  readonly kind: 'checked'
  readonly timeMs: number
  readonly offset: number
  /** The source broker and leader epoch for which this holds, or ANY_REPLICA. */
  readonly replica: number
  readonly leaderEpoch: number
  /** The state epoch of the mirror's record. */
  readonly stateEpoch: number
  readonly deleteRetentionMs: number
}

/** `unchecked`: the mirror has passed offset gaps of that source broker, and has yet to check its keys. */
export type GapState = CheckedGaps | { readonly kind: 'unchecked'; readonly replica: number }

export interface SourceEpochsRecord {
  readonly topicId: Uuid
  readonly partition: number
  readonly sourceClusterId: string
  /** Ascending in both fields. */
  readonly ranges: readonly EpochRange[]
  /**
   * This cluster's leader epochs in which the partition was mirrored, ascending. Batches of other epochs are foreign.
   * Empty unless the appender has `tracksLeaderEpochs`.
   */
  readonly ledEpochs: readonly number[]
  readonly gaps?: GapState | undefined
}

/** Newest version that is written and understood. */
export const sourceEpochsVersion = 1

const table = message({
  name: 'LockstepSourceEpochsValue',
  versions: '0-1',
  flexibleFrom: 0,
  fields: {
    ranges: array(struct({ epoch: int32(), firstOffset: long() })),
    ledEpochs: list(int32, { versions: '1+' }),
    checked: optional(
      struct({
        timeMs: long(),
        offset: long(),
        replica: int32(),
        leaderEpoch: int32(),
        stateEpoch: int32(),
        deleteRetentionMs: long(),
      }),
      { tag: 0 },
    ),
    unchecked: optional(struct({ replica: int32() }), { tag: 1 }),
  },
})

export function encodeSourceEpochs(record: SourceEpochsRecord): Buffer {
  const { gaps } = record
  return table.encode({ ...record, ...(gaps && { [gaps.kind]: gaps }) }, sourceEpochsVersion)
}

/** Throws DecodeError. */
export function decodeSourceEpochs(
  body: Buffer,
  key: Omit<SourceEpochsRecord, 'ranges' | 'ledEpochs'>,
  version: number,
): SourceEpochsRecord {
  const { checked, unchecked, ...value } = table.decode(body, version)
  const gaps: GapState | undefined = unchecked
    ? { kind: 'unchecked', ...unchecked }
    : checked && { kind: 'checked', ...checked }
  return { ...key, ...value, ...(gaps && { gaps }) }
}
