/**
 * Compares this node's wall clock with the active controller's. The controller stamps each metadata batch when it
 * appends it, by default at least twice a second. Fed by the metadata observer.
 */
import type { Clock } from '../../../core/async/clock.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'

/** Bounds the age of a batch that is used, and so the error. */
const AGE_MAX_MS = 5000

export class ClockSkew {
  readonly #clock: Clock
  #caughtUpAtMs = Number.NEGATIVE_INFINITY
  #skewMs: number | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Positive if this node is ahead. Undefined until a batch was received promptly. */
  get skewMs(): number | undefined {
    return this.#skewMs
  }

  /** Only a batch that was appended since a recent response counts. The age of an older one would look like skew. */
  fetched(batches: Buffer, { isCaughtUp }: { readonly isCaughtUp: boolean }): void {
    const atMs = this.#clock.monotonicMs()
    if (atMs - this.#caughtUpAtMs <= AGE_MAX_MS)
      for (const { maxTimestamp } of batchesIn(batches)) this.#skewMs = this.#clock.nowMs() - Number(maxTimestamp)
    if (isCaughtUp) this.#caughtUpAtMs = atMs
  }
}
