/** The data path of a destination. Every node that mirrors a partition uses it, not only the link coordinator. */

import type { MaybePromise, Pending } from '../../core/async/maybe-promise.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { StartEvidence, TruncationEvidence } from '../../core/vocabulary/evidence.ts'
import { restartsAt } from '../../core/vocabulary/visible-end.ts'
import type { LogSupervisor, MirrorLogState, NodeLog } from './logs.ts'

export type IsolationLevel = 'read_uncommitted' | 'read_committed'

/**
 * `batch`: the mirror keeps the source's batches, so CRCs can be compared. `record`: it keeps only the committed
 * records, in batches of its own, and its log can end inside a source batch or an offset gap.
 */
export type LogComparison = 'batch' | 'record'

/** How the source is read to compare it with a mirror. */
export const comparedAt = (comparison: LogComparison): IsolationLevel =>
  comparison === 'record' ? 'read_committed' : 'read_uncommitted'

/** The engine fetches again from the log end after `retry`, and fails the mirror with the reason after `fatal`. */
export type AppendResult =
  | { readonly kind: 'appended' }
  | {
      readonly kind: 'retry' | 'fatal'
      readonly reason: string
      /** Limits the engine's backoff, if the log expects to accept appends again by then. */
      readonly retryWithinMs?: number | undefined
      /** The log has records or markers at offsets where the source has others. */
      readonly isForeignWrite?: boolean
    }

export const APPENDED: AppendResult = { kind: 'appended' }

export interface Appender {
  /** The isolation level of fetches. Under read_committed, an open transaction holds the mirror back. */
  readonly isolation: IsolationLevel
  readonly comparison: LogComparison
  /**
   * True if foreign batches are recognized by their leader epoch. The engine then records each epoch before its first
   * append.
   */
  readonly tracksLeaderEpochs: boolean
  /** True if clients send their Produce requests to the node that mirrors a partition, so that it can forward them. */
  readonly receivesProduce: boolean
  /** Rejects unless this node mirrors the partition. */
  open(topicId: Uuid, partition: number): Promise<MirrorLog>
  /** Truncates a log that `open` would open, durably. Absent if an append cannot be undone. */
  readonly truncate?:
    | ((topicId: Uuid, partition: number, offset: number, evidence: TruncationEvidence) => Promise<void>)
    | undefined
  /** Resolves to the reason if `truncate` would refuse this offset for good. Any node may call it. */
  truncationRefusal(topicId: Uuid, partition: number, offset: number): Promise<string | undefined>
}

/** A partition that this node mirrors. */
export interface MirrorLog extends NodeLog {
  /** True if the log was opened before its topic was adopted. The appender then tracks another, so open it again. */
  readonly isSuperseded?: boolean
  /** Call it whenever mirroring starts. A log whose writes are quick, and land at their offset, ignores it. */
  supervise(supervisor: LogSupervisor): void
  /** Removes markers that another leader has appended, and rejects if there are records. Call it before any write. */
  reclaim(): Pending
  /**
   * Makes the log begin at `offset` if `restartsAt` allows that. Otherwise moves the log end forward to it and leaves an
   * offset gap. A supervised log shows its progress in `fillingTo`, and `reclaim` completes an interrupted start.
   */
  startAt(offset: number): Promise<MirrorLogState>
  /**
   * Fails the mirror and rejects, unless the operator has accepted fillers for the offsets that the source has deleted
   * above the log end. Resolves at once if the destination writes none.
   */
  assertMaySkip(): Promise<void>
  /** False if `startAt` should skip this many offsets only in an empty log. */
  mayLeaveGap(offsets: number): boolean
  /** The source has the offset at the log end. Consumers may start from now on, so a consent to fillers ends. */
  onFollowing(): Promise<void> | undefined
  /**
   * Appends verified batches at their offsets, if the log has the expected end offset and leader epoch. The first batch
   * of an empty log may begin below that offset. The buffer may be changed in place until the call settles.
   *
   * Under read_committed, markers and aborted batches arrive as batches without records, and the first batch of any
   * log may begin below its end. The log must then end at `nextOffset`, which follows the last batch.
   */
  append(
    batches: Buffer,
    options: { expectedEndOffset: number; leaderEpoch?: number; nextOffset?: number | undefined },
  ): MaybePromise<AppendResult>
  /**
   * Raises the log start offset, at most to the high watermark. A marker that searches need can hold it back. With
   * `isBehind`, the source has records above the log end, which may be older than any marker.
   */
  raiseLogStart(offset: number, evidence: StartEvidence, options?: { isBehind: boolean }): Promise<MirrorLogState>
}

/**
 * The offset at which a mirror continues. A log that never had records begins at `startOffset`. A log that retention
 * has emptied continues at its log end offset.
 */
export function resumeOffset(log: Pick<MirrorLog, 'state'>, startOffset: number): number {
  const state = log.state()
  // A partition that is newer than the cut stays empty in it. Its first fetch then skips the deleted offsets.
  return state.logEndOffset === 0 && restartsAt(state, startOffset) ? startOffset : state.logEndOffset
}

/** Prepares a log for mirroring, or for a stop if it was never fetched. */
export async function beginLog(
  log: Pick<MirrorLog, 'state' | 'reclaim' | 'startAt'>,
  startOffset: number,
): Promise<void> {
  await log.reclaim()
  const offset = resumeOffset(log, startOffset)
  if (offset > log.state().logEndOffset) await log.startAt(offset)
}
