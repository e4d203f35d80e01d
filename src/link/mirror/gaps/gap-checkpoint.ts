/** Stores what a mirror partition knows about its offset gaps, for the next start and for the next leader. */
import type { Clock } from '../../../core/async/clock.ts'
import type { Pending } from '../../../core/async/maybe-promise.ts'
import type { FetchedBatches } from '../../ports/index.ts'
import type { DesiredState } from '../../state/desired-state.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { ANY_REPLICA, type CheckedGaps } from '../../state/records/source-epochs-record.ts'
import type { EpochLedger } from '../partition/epoch-ledger.ts'
import type { Compaction } from './compaction.ts'

type Origin = Pick<FetchedBatches, 'replica' | 'leaderEpoch'>

/** Limits the writes to the state topic. A shorter delete.retention.ms than twice this gets no checkpoint. */
const intervalMsMin = 5000
const checkpointsPerRetention = 8

export class GapCheckpoint {
  readonly #ledger: EpochLedger
  readonly #clock: Clock
  #attemptedAtMs = Number.NEGATIVE_INFINITY

  constructor({ ledger, clock }: { readonly ledger: EpochLedger; readonly clock: Clock }) {
    this.#ledger = ledger
    this.#clock = clock
  }

  /** The source broker whose offset gaps were passed before the keys were checked. */
  get uncheckedReplica(): number | undefined {
    const stored = this.#ledger.gaps
    return stored?.kind === 'unchecked' ? stored.replica : undefined
  }

  get #checked(): CheckedGaps | undefined {
    const stored = this.#ledger.gaps
    return stored?.kind === 'checked' ? stored : undefined
  }

  /** True if the checkpoint describes another replica, which may have been far behind this one. */
  isOfOtherReplica({ replica, leaderEpoch }: Origin): boolean {
    const stored = this.#checked
    if (!stored || stored.replica === ANY_REPLICA) return false
    return stored.replica !== replica || stored.leaderEpoch !== leaderEpoch
  }

  /** Removes a checkpoint that does not hold for this append. It would seem to hold again after a later restart. */
  validate(origin: Origin, logEndOffset: number): Pending {
    const stored = this.#checked
    if (!stored) return undefined
    const isVoid = this.isOfOtherReplica(origin) || logEndOffset < stored.offset || this.#clock.nowMs() < stored.timeMs
    return isVoid ? this.#ledger.saveGaps(undefined) : undefined
  }

  /**
   * The monotonic time from which nothing expires for delete.retention.ms. Call `validate` first. A checkpoint does not
   * outlast a pause, during which an operator may lower that config and restore it.
   */
  safeAtMs(): number | undefined {
    const stored = this.#checked
    if (!stored || stored.stateEpoch !== this.#ledger.stateEpoch) return undefined
    const ageMs = this.#clock.nowMs() - stored.timeMs
    return 2 * ageMs < stored.deleteRetentionMs ? this.#clock.monotonicMs() - ageMs : undefined
  }

  /** Resolves when the state is durable. The next leader then checks the keys, even if it meets no gap itself. */
  async saveUnchecked(replica: number): Promise<void> {
    if (this.uncheckedReplica !== replica) await this.#ledger.saveGaps({ kind: 'unchecked', replica })
  }

  /** Resolves when no checkpoint can keep the next gap from being audited. */
  async revoke(): Promise<void> {
    if (this.#ledger.gaps) await this.#ledger.saveGaps(undefined)
  }

  /** Records in the background, now and then, that a compacted mirror has missed nothing. A lost write only costs an audit. */
  offer(safe: Origin & { readonly atMs: number; readonly offset: number }, compaction: Compaction): void {
    const stored = this.#checked
    const { stateEpoch } = this.#ledger
    const deleteRetentionMs = Math.min(compaction.deleteRetentionMs, Number.MAX_SAFE_INTEGER)
    const nowMs = this.#clock.monotonicMs()
    const timeMs = Math.floor(this.#clock.nowMs() - (nowMs - safe.atMs))
    const isUseful = deleteRetentionMs > 2 * Math.max(intervalMsMin, nowMs - safe.atMs)
    const isDue = stored
      ? stored.deleteRetentionMs !== deleteRetentionMs ||
        (isUseful && isOutdated(stored, { ...safe, timeMs, stateEpoch }))
      : isUseful
    if (!isDue || nowMs - this.#attemptedAtMs < intervalMsMin) return
    this.#attemptedAtMs = nowMs
    const { offset, replica, leaderEpoch } = safe
    const next = { kind: 'checked', timeMs, offset, replica, leaderEpoch, stateEpoch, deleteRetentionMs } as const
    this.#ledger.saveGaps(next).catch(() => {})
  }
}

function isOutdated(stored: CheckedGaps, next: Pick<CheckedGaps, 'replica' | 'timeMs' | 'stateEpoch'>): boolean {
  return (
    stored.stateEpoch !== next.stateEpoch ||
    (stored.replica !== ANY_REPLICA && next.replica === ANY_REPLICA) ||
    next.timeMs - stored.timeMs >= stored.deleteRetentionMs / checkpointsPerRetention
  )
}

/** True if the partition has passed offset gaps that may hide tombstones, and has yet to check its keys. */
export function hasUncheckedGaps(desired: DesiredState, record: MirrorRecord, partition: number): boolean {
  return desired.gapState(record.topicId, partition, record.sourceClusterId)?.kind === 'unchecked'
}

/** Undefined unless some partition has unchecked gaps. */
export function uncheckedGapsWarning(desired: DesiredState, record: MirrorRecord): string | undefined {
  const partitions = [...record.startOffsets.keys()].filter(partition => hasUncheckedGaps(desired, record, partition))
  if (partitions.length === 0) return undefined
  const others = partitions.length > 1 ? ` and ${partitions.length - 1} more` : ''
  return (
    `offset gaps in partition ${partitions[0]}${others} have not been checked for lost tombstones yet, so keys that ` +
    'the source has deleted may keep their values'
  )
}
