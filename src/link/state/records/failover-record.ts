/**
 * The facts from which a failover's report is built. They are stored in the mirror's record with the decision to stop,
 * so the report does not depend on whether the request or the reconciler finishes the failover.
 */

import type { GroupSyncState } from '../../../core/vocabulary/link-states.ts'
import type { Warning } from '../../../core/vocabulary/warnings.ts'
import {
  array,
  bool,
  converted,
  type Field,
  float64,
  int32,
  int64,
  list,
  string,
  struct,
} from '../../../kafka/protocol/schema/field.ts'
import { long, optional, optionalLong, optionalString, optionalText, storedWarnings } from './stored-fields.ts'

export interface FailoverRecord {
  /** When the failover was planned. */
  readonly timeMs: number
  /** Undefined if the link did not sync the topic's groups. `problem` says why the final offset sync failed. */
  readonly sync: { readonly problem: string | undefined } | undefined
  /** Undefined if the link takes no recovery points. */
  readonly recovery: FailoverRecoveryRecord | undefined
  /** Undefined unless the topic belongs to a consistency set. */
  readonly set: PlannedSet | undefined
  readonly groups: readonly FailoverGroup[]
  /** The number of groups that did not fit into the record. */
  readonly omittedGroups: number
  /** What the partitions' leaders knew only in memory. The stop points replace it. */
  readonly partitions: readonly PlannedPartition[]
  /** Undefined without schema sync. `ageMs` is undefined if no complete sync is known. */
  readonly schemas: { readonly ageMs: number | undefined } | undefined
  /** The warnings about the mirror's state when the failover was accepted. */
  readonly notes: readonly Warning[]
  /** The warnings of the plan's checks. */
  readonly warnings: readonly Warning[]
  /** The warnings about the whole request. Each of its topics has them, and a report shows them once. */
  readonly requestWarnings: readonly Warning[]
}

export interface PlannedSet {
  /** The failover waits instead of falling back. */
  readonly requiresCut: boolean
  /** Describes a write of the set's producers outside the set. */
  readonly outsideWrite: string | undefined
  /** The lagging source topics outside the set whose output a fallback would not repeat either. */
  readonly unprotected: readonly string[]
  /** Lists the request's mirrors outside the set that the cut says nothing about. */
  readonly unread: string
}

/** Some topics, as a message lists them, and the time after which they may lack records. */
interface LaggingTopics {
  readonly names: string
  readonly sinceMs: number
}

export interface FailoverRecoveryRecord {
  /** Undefined if the topics have no recovery point. */
  readonly choice: RecoveryChoice | undefined
  readonly usesLatestOffsets: boolean
  /** The first few mirrors that kept the recovery point from advancing, and the number of all of them. */
  readonly heldBackBy: readonly string[]
  readonly heldBackCount: number
  /** The topics that are too far behind to count. */
  readonly givenUp: LaggingTopics | undefined
  /** The topics of earlier failovers that would make the recovery point older. */
  readonly stoppedBefore: LaggingTopics | undefined
  /** Lists the request's mirrors that the recovery point says nothing about, because they became mirrors after it. */
  readonly newer: string
  /** How much newer than the recovery point the latest commit is. */
  readonly rewindMs: number
  readonly rewindMaxMs: number
  readonly offsetSyncMs: number
  /** The source has reported only its high watermarks for the recovery point. */
  readonly omitsUnreplicated: boolean
  /** The link sets offsets in this topic. */
  readonly setsOffsets: boolean
}

/** What is known of one group in one topic. The plan finds the first two, and the run finds the others. */
export type GroupFact =
  /** An open transaction at the source has a newer commit. */
  | 'commitPending'
  /** The last sync left a partition to a client of this cluster. */
  | 'wasForeign'
  /** The link has synced an offset of it, so the recovery point applies. */
  | 'synced'
  /** It belongs to the topic's consistency set. */
  | 'inSet'
  /** It is a Kafka Streams application with a changelog. */
  | 'stateful'
  /** It may have committed after the recovery point, after `givenUp`, or after `stoppedBefore`. */
  | 'afterPoint'
  | 'afterGivenUp'
  | 'afterEarlierStop'
  /** The link has to lower one of its offsets. */
  | 'uncovered'
  | 'rewound'
  /** It had no commit at the recovery point, and resumes at the log start offset or at the rewind limit. */
  | 'fromStart'
  | 'bounded'
  /** Its commit at the recovery point is unknown. */
  | 'unplaced'
  /** It resumes after its commit at the recovery point. */
  | 'cannotReturn'
  /** No client owns its offset, but the failover has not lowered it. */
  | 'stuck'
  /** It could not be read on this cluster. */
  | 'unread'

export interface FailoverGroup {
  readonly group: string
  /** Undefined if the offset sync has no row for the group. */
  readonly state?: GroupSyncState | undefined
  readonly reason?: string | undefined
  readonly ageMs?: number | undefined
  readonly facts: readonly GroupFact[]
  readonly repeatedRecords?: number | undefined
  readonly estimatedRepeats?: number | undefined
  /** The first offsets to which the operator must reset the group, because the failover could not. */
  readonly resets: readonly { readonly partition: number; readonly offset: number }[]
  readonly resetCount: number
  /** Present if its last commit at the source lies beyond the end of the mirror. */
  readonly ahead?: CommitsAhead | undefined
}

export interface CommitsAhead {
  /** The first such partition, with the commit and the end of the mirrored records. */
  readonly partition: number
  readonly offset: number
  readonly endOffset: number
  /** The number of such partitions, and of the offsets between their ends and their commits. */
  readonly partitions: number
  readonly records: number
}

export interface PlannedPartition {
  readonly sourceHighWatermark: number | undefined
  /** `splitWriters` is complete below this offset. */
  readonly writersEnd: number | undefined
  readonly splitWriters: readonly SplitWriter[]
}

export const newGroup = (group: string): FailoverGroup => ({ group, facts: [], resets: [], resetCount: 0 })

export const factsOf = (conditions: Partial<Record<GroupFact, boolean | undefined>>): GroupFact[] =>
  (Object.keys(conditions) as GroupFact[]).filter(fact => conditions[fact])

/** For the groups of a topic. It bounds the mirror's state record. */
const GROUP_BYTES_MAX = 30_000

/** Leaves out the groups that do not fit, and first those about which there is least to say. */
export function storable(failover: FailoverRecord): FailoverRecord {
  const byRisk = failover.groups.toSorted((a, b) => b.resetCount - a.resetCount || b.facts.length - a.facts.length)
  let bytes = 0
  const groups = byRisk.filter(({ group, reason = '', facts, resets, ahead }) => {
    const own = Buffer.byteLength(group + reason) + 4 * facts.length + 12 * resets.length + (ahead ? 32 : 0)
    if (bytes + own > GROUP_BYTES_MAX) return false
    bytes += own
    return true
  })
  return { ...failover, groups, omittedGroups: Math.max(failover.omittedGroups, byRisk.length - groups.length) }
}

/** A transactional producer in one partition. An offset is -1 if it is unknown, or no transaction was open. */
export interface SplitWriter {
  readonly producerId: bigint
  readonly lastOffset: number
  readonly abortedOffset: number
  /** Its transactions below this offset are whole. Undefined if that is unknown. */
  readonly firstOffset?: number | undefined
  readonly transactionalId?: string | undefined
}

/** The recovery point of the topics of a failover, and whether their groups return to it. */
export interface RecoveryChoice {
  readonly pointMs: number
  readonly rewinds: boolean
}

export const splitWriterFields = struct({
  producerId: int64(),
  lastOffset: float64(),
  abortedOffset: float64(),
  firstOffset: optionalLong({ tag: 0 }),
  transactionalId: optionalString({ tag: 1 }),
})

export const recoveryChoiceFields = struct({ pointMs: float64(), rewinds: bool() })

const laggingTopics = optional(struct({ names: string(), sinceMs: float64() }), {})

export const failoverFields = struct({
  timeMs: float64(),
  sync: optional(struct({ problem: optionalText() }), {}),
  recovery: optional(
    struct({
      choice: optional(recoveryChoiceFields, {}),
      usesLatestOffsets: bool(),
      heldBackBy: list(string),
      heldBackCount: int32(),
      givenUp: laggingTopics,
      stoppedBefore: laggingTopics,
      newer: string(),
      rewindMs: float64(),
      rewindMaxMs: float64(),
      offsetSyncMs: float64(),
      omitsUnreplicated: bool(),
      setsOffsets: bool(),
      // Unused. It keeps the layout of release 0.6.0.
      trailsLogStart: bool({ default: false }),
    }),
    {},
  ),
  groups: array(
    struct({
      group: string(),
      state: optionalString() as Field<FailoverGroup['state'], FailoverGroup['state'], true>,
      reason: optionalString(),
      ageMs: optionalLong(),
      // A report ignores the facts of a later release.
      facts: converted(
        list(string),
        facts => facts as GroupFact[],
        (facts: readonly string[]) => facts,
      ),
      repeatedRecords: optionalLong(),
      estimatedRepeats: optionalLong(),
      resets: array(struct({ partition: int32(), offset: long() })),
      resetCount: int32(),
      ahead: optional(
        struct({ partition: int32(), offset: long(), endOffset: long(), partitions: int32(), records: long() }),
        { tag: 0 },
      ),
    }),
  ),
  set: optional(
    struct({ requiresCut: bool(), outsideWrite: optionalText(), unprotected: list(string), unread: string() }),
    {},
  ),
  omittedGroups: int32(),
  partitions: array(
    struct({ sourceHighWatermark: optionalLong(), writersEnd: optionalLong(), splitWriters: array(splitWriterFields) }),
  ),
  schemas: optional(struct({ ageMs: optionalLong() }), {}),
  notes: storedWarnings(),
  warnings: storedWarnings(),
  requestWarnings: storedWarnings(),
})
