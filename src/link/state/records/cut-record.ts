/** Records the consistent cut of one consistency set. */

import type { Uuid } from '../../../core/uuid.ts'
import type { PartitionEnd } from '../../../core/vocabulary/cluster-metadata.ts'
import type { VisibleEnd } from '../../../core/vocabulary/visible-end.ts'
import { array, bool, int32, int64, list, string, struct, uuid } from '../../../kafka/protocol/schema/field.ts'
import { message } from '../../../kafka/protocol/schema/message.ts'
import type { CutExports } from '../../api/consistency-api.ts'
import type { TransactionId } from '../../ports/index.ts'
import { known, long, optional, optionalInt32, optionalLong, optionalString } from './stored-fields.ts'

const phases = ['holding', 'cut', 'ended', 'abandoned'] as const

export interface OffsetRange {
  readonly from: number
  /** Exclusive. */
  readonly to: number
}

export interface CutPartition extends VisibleEnd {
  /** The mirror deletes nothing from this offset on, although the source may have done so since the cut. */
  readonly start: number
  /** The number of transactions that a failover aborts. */
  readonly aborts: number
  /** The epoch of the source's leader that has these records, or -1. */
  readonly sourceEpoch: number
  /** It spans the records and markers of the cut's `writeBack`, so the export must include it. */
  readonly writeBack?: OffsetRange | undefined
}

export interface CutTopic {
  readonly topicId: Uuid
  /** That of the mirror. A topic that has been restored since is another mirror. */
  readonly convertedMs: number | undefined
  /** Index = partition. Empty before the first cut. */
  readonly partitions: readonly CutPartition[]
}

export interface CutOffset {
  /** An index into the cut's topics. */
  readonly topic: number
  readonly partition: number
  readonly offset: number
  readonly metadata: string
}

export interface CutRecord {
  readonly linkId: Uuid
  readonly set: string
  /**
   * `holding`: the mirrors show nothing new until the first cut is found. `ended`: a failover uses this cut, so it no
   * longer advances. `abandoned`: a failover falls back, and nothing is held back.
   */
  readonly phase: (typeof phases)[number]
  /** Why the cut was abandoned or, in the phase `cut`, why it must not advance. */
  readonly reason: string | undefined
  /** The cut has all that the source had committed before this time. Undefined before the first cut. */
  readonly timeMs: number | undefined
  readonly topics: readonly CutTopic[]
  /** The transactions that belong to the cut, although one of their markers lies beyond it. */
  readonly commits: readonly TransactionId[]
  /** The committed transactions outside the cut that the groups' offsets may rely on. Each is `producerId:epoch`. */
  readonly writeBack: readonly string[]
  /** By their names at the source. */
  readonly groups: readonly { readonly group: string; readonly offsets: readonly CutOffset[] }[]
  /** The ends of the groups' partitions of `__consumer_offsets`. No mirror would notice that the source has lost them. */
  readonly offsetsEnds: readonly (PartitionEnd & { readonly partition: number })[]
  /** Undefined in a cut of release 0.5.0, which has checked neither the other topics nor the groups' older commits. */
  readonly others: OtherTopics | undefined
}

/** The link's topics outside the set. All but these have everything that was written before the cut's commits. */
export interface OtherTopics {
  /** The source has reported that no transactional producer of the set has written these. */
  readonly lagging: readonly string[]
  /** That is unknown for these. */
  readonly unchecked: readonly string[]
  /** A mirror with a higher serial is newer than the cut. */
  readonly lastSerial: number
  /** The set's newest transactional producers, so that a new coordinator recognizes their writes outside the set. */
  readonly producers: readonly string[]
}

/** How a failover has ended one topic of a set. It is a field of the mirror's record. */
export interface CutEnding {
  readonly set: string
  /** It identifies the cut among the topics of the set, and dates the export. */
  readonly cutTimeMs: number | undefined
  /** Why the failover has fallen back. */
  readonly reason: string | undefined
  /** Set once the records beyond the cut are exported. */
  readonly exportedRecords: number | undefined
  /** On the node that was the link coordinator then. */
  readonly exportDirectory: string | undefined
  /** Undefined for a failover of release 0.5.0. */
  readonly exports: CutExports | undefined
}

export const cutEndingFields = struct({
  set: string(),
  cutTimeMs: optionalLong(),
  reason: optionalString(),
  exportedRecords: optionalLong(),
  exportDirectory: optionalString(),
  exports: optional(
    struct({
      paths: array(struct({ nodeId: optionalInt32(), path: string() })),
      unknownNodes: list(int32),
      canWriteBack: bool(),
      transactions: list(string, { tag: 0 }),
    }),
    { tag: 0 },
  ),
})

export const cutVersion = 0

const table = message({
  name: 'LockstepCutValue',
  versions: '0',
  flexibleFrom: 0,
  fields: {
    phase: string(),
    reason: optionalString(),
    timeMs: optionalLong(),
    topics: array(
      struct({
        topicId: uuid(),
        convertedMs: optionalLong(),
        partitions: array(
          struct({
            start: long(),
            stableEnd: long(),
            end: long(),
            aborts: int32(),
            sourceEpoch: int32({ tag: 0, default: -1 }),
            writeBack: optional(struct({ from: long(), to: long() }), { tag: 1 }),
          }),
        ),
      }),
    ),
    commits: array(struct({ producerId: int64(), producerEpoch: int32() })),
    groups: array(
      struct({
        group: string(),
        offsets: array(struct({ topic: int32(), partition: int32(), offset: long(), metadata: string() })),
      }),
    ),
    offsetsEnds: array(struct({ partition: int32(), offset: long(), leaderEpoch: int32() }), { tag: 0 }),
    others: optional(
      struct({ lagging: list(string), unchecked: list(string), lastSerial: long(), producers: list(string) }),
      { tag: 1 },
    ),
    writeBack: list(string, { tag: 2 }),
  },
})

export const encodeCut = (record: CutRecord): Buffer => table.encode(record, cutVersion)

/** Throws DecodeError, or RangeError for a phase of a newer release. */
export function decodeCut(body: Buffer, key: Pick<CutRecord, 'linkId' | 'set'>): CutRecord {
  const value = table.decode(body, cutVersion)
  return { ...key, ...value, phase: known('phase of a cut', phases, value.phase) }
}
