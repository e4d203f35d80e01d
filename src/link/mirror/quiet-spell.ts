/** Lets a mirror partition skip the steps of an append while neither its source nor its log changes. */
import type { FetchedBatches, MirrorLogState } from '../ports/index.ts'
import type { Compaction } from './gaps/compaction.ts'

/** A partition that has just become quiet may still have to store its gap checkpoint. */
const SETTLE_MS = 10_000
const INTERVAL_MS_MAX = 60_000
/** Far more than the gap checkpoints in one delete.retention.ms, so that none is much delayed. */
const CHECKS_PER_RETENTION = 64

/** True if the response leaves nothing to append, to wait for or to delete. */
export const isQuiet = (response: FetchedBatches, log: MirrorLogState): boolean =>
  response.records.length === 0 &&
  response.highWatermark === log.logEndOffset &&
  response.logStartOffset <= log.logStartOffset

/** A series of equal quiet responses, the first of which has passed every step. */
export class QuietSpell {
  readonly #endOffset: number
  readonly #leaderEpoch: number
  readonly #sourceEpoch: number
  readonly #replica: number
  readonly #compaction: Compaction
  readonly #sinceMs: number
  #dueMs: number

  constructor(response: FetchedBatches, log: MirrorLogState, compaction: Compaction) {
    this.#endOffset = log.logEndOffset
    this.#leaderEpoch = log.leaderEpoch
    this.#sourceEpoch = response.leaderEpoch
    this.#replica = response.replica
    this.#compaction = compaction
    this.#sinceMs = response.receivedMs
    this.#dueMs = response.receivedMs
  }

  /** From this monotonic time on, a response passes every step again, which renews the gap checkpoint. */
  get dueMs(): number {
    return this.#dueMs
  }

  continuesWith(response: FetchedBatches, log: MirrorLogState, compaction: Compaction): boolean {
    const isSameLog = log.logEndOffset === this.#endOffset && log.leaderEpoch === this.#leaderEpoch
    const isSameSource = response.replica === this.#replica && response.leaderEpoch === this.#sourceEpoch
    return isSameLog && isSameSource && compaction === this.#compaction && isQuiet(response, log)
  }

  /** A response has passed every step. The interval grows with the quiet time. */
  checked(atMs: number): void {
    const settledMs = atMs - this.#sinceMs - SETTLE_MS
    this.#dueMs = atMs + Math.min(settledMs, INTERVAL_MS_MAX, this.#compaction.deleteRetentionMs / CHECKS_PER_RETENTION)
  }
}
