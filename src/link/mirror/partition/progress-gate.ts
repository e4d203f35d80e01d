/**
 * Holds back the records of a progress topic until the other mirrors have the data that they describe. Otherwise a
 * source connector would skip that data after a failover.
 */

import { listed } from '../../../core/listed.ts'
import type { PartitionEnd } from '../../../core/vocabulary/cluster-metadata.ts'
import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import type { FetchedBatches } from '../../ports/index.ts'

/** The partition may be mirrored up to this end. */
export interface ProgressLimit extends PartitionEnd {
  /** The mirror topics that keep the limit from rising. */
  waitsFor(): readonly string[]
}

/** A shorter wait is routine, because the limit rises once per round. */
const REPORTED_MS = 10_000
/** Each retry fetches the same records again. */
const RETRY = { minMs: 250, maxMs: 10_000, bytesPerMs: 50 }

export class ProgressGate {
  readonly #limit: () => ProgressLimit
  #closedSinceMs: number | undefined
  /** From the last response that began with a whole batch. */
  #firstBatchLastOffset = -1

  constructor(limit: () => ProgressLimit) {
    this.#limit = limit
  }

  /** The fetched bytes that may be appended, or undefined if the first batch must wait. */
  admitted({ records, fetchOffset, highWatermark, readableEnd, leaderEpoch }: FetchedBatches): Buffer | undefined {
    const limit = this.#limit()
    // A later leader may have other records below the limit, whose data no round has covered.
    const end = limit.leaderEpoch >= 0 && leaderEpoch > limit.leaderEpoch ? 0 : limit.offset
    const first = new BatchCursor()
    if (first.moveTo(records, 0) === 'whole') this.#firstBatchLastOffset = first.lastOffset
    // A throttled or full response has no whole batch, and must not look like the end of the wait.
    const mustWait = end <= Math.max(fetchOffset, this.#firstBatchLastOffset)
    if (mustWait && Math.max(fetchOffset, end) < (readableEnd ?? highWatermark)) return undefined
    const bytes = bytesBelow(records, end)
    if (bytes === 0 && records.length > 0) return undefined
    this.#closedSinceMs = undefined
    return bytes === records.length ? records : records.subarray(0, bytes)
  }

  /** Call it for a response that must wait. The reason is undefined while the wait is short. */
  wait(records: Buffer, nowMs: number): { readonly retryAfterMs: number; readonly reason: string | undefined } {
    this.#closedSinceMs ??= nowMs
    const retryAfterMs = Math.min(RETRY.maxMs, RETRY.minMs + Math.floor(records.length / RETRY.bytesPerMs))
    if (nowMs - this.#closedSinceMs < REPORTED_MS) return { retryAfterMs, reason: undefined }
    const topics = this.#limit().waitsFor()
    const reason =
      topics.length > 0
        ? `this progress topic must not run ahead of ${listed(topics)}. Resume those mirrors, or let them catch up. ` +
          'If they were failed over, fail this one over too, or wait for consumer.offset.rewind.max.ms'
        : 'this progress topic waits for a new recovery point. Check it with "lockstep link describe"'
    return { retryAfterMs: Math.max(retryAfterMs, 1000), reason }
  }
}

/** A damaged or incomplete batch passes, so that its verification sees it. */
function bytesBelow(records: Buffer, offset: number): number {
  const cursor = new BatchCursor()
  for (let position = 0; cursor.moveTo(records, position) === 'whole'; position += cursor.sizeBytes)
    if (cursor.lastOffset >= offset) return position
  return records.length
}
