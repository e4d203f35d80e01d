/** The link coordinator's memory of the offset sync: one row per group and partition. */

import type { Uuid } from '../../../core/uuid.ts'
import type { GroupSyncState } from '../../api/engine-api.ts'
import type { TopicType } from '../../config/name-filters.ts'
import { KeyedQueues } from '../../state/keyed-queues.ts'
import type { WrittenOffset } from '../../state/records/group-offsets-record.ts'
import type { RecoveryPoints } from '../recovery/recovery-points.ts'
import type { DatedEnds } from '../recovery/source-ends.ts'
import { FirstCommits } from './first-commits.ts'
import { GroupActivity } from './group-activity.ts'
import { GroupConfigsSync } from './group-configs-sync.ts'
import type { GroupKind } from './group-kinds.ts'
import { placeText, type Rewind, type SourceCommit } from './plan-group.ts'

/** In these states, the link does not set where the group resumes. */
export const FOREIGN_STATES: ReadonlySet<string> = new Set(['CONFLICT', 'IN_USE', 'OTHER_TYPE'])

export interface GroupOffsetStatus {
  /** The group's id here. */
  readonly group: string
  readonly sourceGroup: string
  /** REMOTE_MIRROR: the topic is this cluster's own, and the group reads the peer's mirror of it. */
  readonly topicType: TopicType
  /** The topic here. */
  readonly topic: string
  readonly partition: number
  /** The newest commit that was read from the source. */
  readonly commit: SourceCommit
  /** Why `commit` may be out of date. The next successful read clears it. */
  readonly readProblem: string | undefined
  /** When the source was last seen to have the commit that this cluster holds. Undefined if it holds none. */
  readonly confirmedTimeMs: number | undefined
  /** What this link wrote last, and when. Undefined if it wrote nothing since this node became the coordinator. */
  readonly syncedOffset: number | undefined
  readonly syncedTimeMs: number | undefined
  /** The source's offset is outside the mirror's log. */
  readonly clamped: boolean
  /** How this cluster compares with `commit`. The view also considers whether `commit` is current. */
  readonly state: GroupSyncState
  readonly reason: string | undefined
  /** Set for a CONFLICT in which the group has no members here and would resume below the source's commit. */
  readonly rewind?: Rewind | undefined
  /** Set for IN_USE if a failover can remove the members, and then sets the offset. */
  readonly hasRemovableMembers?: true
}

export class GroupSyncStates {
  /** Serializes the read, the state record and the commit of each group. */
  readonly turns = new KeyedQueues()
  readonly activity = new GroupActivity()
  readonly configs = new GroupConfigsSync()
  readonly points: RecoveryPoints
  /** By topic id, the source's end offsets that were read after the last sync. */
  readonly endsAtSync = new Map<Uuid, DatedEnds>()
  readonly #firstCommits = new Map<GroupKind, FirstCommits>()
  /** Kinds of groups that one of the two clusters does not have, and why. */
  readonly missing = new Map<GroupKind, string>()
  /** Offsets that were written, and offsets that were skipped, by state. Each counts once per round. */
  readonly counts = { synced: 0, skipped: new Map<string, number>() }
  /** By kind, when the last round that synced every group began, and the first round since then that did not. */
  readonly #rounds = new Map<GroupKind, { readonly completeMs?: number; readonly failedMs?: number }>()
  readonly #groups = new Map<string, Map<string, GroupOffsetStatus>>()
  #sequence = 0

  constructor(points: RecoveryPoints) {
    this.points = points
  }

  firstCommits(kind: GroupKind): FirstCommits {
    const found = this.#firstCommits.getOrInsertComputed(kind, () => new FirstCommits())
    return found
  }

  /** Forgets the rows and the last reads, because this node does not sync the groups now. */
  clear(): void {
    this.#groups.clear()
    this.#firstCommits.clear()
    this.#rounds.clear()
    this.endsAtSync.clear()
    this.configs.clear()
  }

  /** The rounds over mirrors that have stopped say nothing about those of a later switchover. */
  forgetRounds(): void {
    this.#rounds.clear()
  }

  noteRound(kind: GroupKind, startMs: number, { isComplete }: { readonly isComplete: boolean }): void {
    this.#rounds.set(kind, isComplete ? { completeMs: startMs } : { failedMs: startMs, ...this.#rounds.get(kind) })
  }

  /**
   * The time up to which this cluster has every group offset, at most `pointMs`, or 0 if it is unknown. The mirrors
   * reach new recovery points even while a group cannot be read or written.
   */
  syncedUpTo(pointMs: number): number {
    const limits = [...this.#rounds.values()].flatMap(({ completeMs = 0, failedMs = pointMs }) =>
      failedMs < pointMs ? completeMs : [],
    )
    return Math.min(pointMs, ...limits)
  }

  /** Numbers a read of the source. Rounds can overlap, and the result of an earlier read must never win. */
  nextSequence(): number {
    return ++this.#sequence
  }

  all(): GroupOffsetStatus[] {
    return [...this.#groups.values()].flatMap(rows => [...rows.values()])
  }

  of(group: string, place: string): GroupOffsetStatus | undefined {
    return this.#groups.get(group)?.get(place)
  }

  /** True if this link coordinator has committed the recorded offset, and has the response. */
  isCommitted(group: string, own: WrittenOffset): boolean {
    return this.of(group, placeText(own))?.syncedOffset === own.offset
  }

  rowsOf(group: string): (readonly [string, GroupOffsetStatus])[] {
    return [...(this.#groups.get(group) ?? [])]
  }

  set(row: GroupOffsetStatus): void {
    const rows = this.#groups.get(row.group) ?? new Map<string, GroupOffsetStatus>()
    this.#groups.set(row.group, rows.set(placeText(row), row))
  }

  delete(row: GroupOffsetStatus): void {
    const rows = this.#groups.get(row.group)
    rows?.delete(placeText(row))
    if (rows?.size === 0) this.#groups.delete(row.group)
  }

  keepOnly(isKept: (row: GroupOffsetStatus) => boolean): void {
    for (const row of this.all()) if (!isKept(row)) this.delete(row)
  }
}
