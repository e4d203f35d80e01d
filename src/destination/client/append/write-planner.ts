/**
 * Plans the appends of all partitions of a node. A Produce request takes one batch per partition, and a broker starts a
 * connection's next request only when the last one is replicated. So the planner measures what a batch costs in
 * waiting, and merges larger batches while that is more than re-encoding them.
 */
import type { Clock } from '../../../core/clock.ts'
import { FrameBuffers, POOLED_BYTES_MIN } from '../../../network/frame-buffers.ts'
import { type PlannedWrite, type PlanOptions, planWrites } from '../records/plan-writes.ts'

const IDLE_BUFFER_BYTES_MAX = 32 * 1024 * 1024
/** A shorter run of batches does not come from a backlog. */
const RUN_BATCHES_MIN = 8
/** A sample has both, so that a single stall does not decide it. */
const SAMPLE_MS = 500
const SAMPLE_BATCHES = 400
/** A faster destination gets compressed batches as they are. */
const SLOW_BATCH_MS = 1
/** Merged batches say nothing about small ones, so the planner tries those again after this time. */
const SAMPLE_AGE_MS_MAX = 30_000

export class WritePlanner {
  readonly #clock: Clock
  /** Fresh memory would cost more than the merging. */
  readonly #buffers: FrameBuffers
  #runs = 0
  #countedToMs = 0
  /** The time in which any run was in flight, and the batches of those runs. Concurrent partitions share the time. */
  #sample = { busyMs: 0, runs: 0, batches: 0 }
  #measured = { batchMs: 0, atMs: 0 }

  constructor(clock: Clock) {
    this.#clock = clock
    this.#buffers = new FrameBuffers({ idleBytesMax: IDLE_BUFFER_BYTES_MAX, clock })
  }

  /** The bytes of the writes are valid until `write` resolves. */
  async plan(
    batches: Buffer,
    options: PlanOptions,
    write: (writes: readonly PlannedWrite[]) => Promise<void>,
  ): Promise<void> {
    const taken: Buffer[] = []
    const allocate = (bytes: number): Buffer => {
      if (bytes < POOLED_BYTES_MIN) return Buffer.allocUnsafe(bytes)
      const buffer = this.#buffers.take(bytes)
      taken.push(buffer)
      return buffer
    }
    const { batchMs, atMs } = this.#measured
    const isSlow = batchMs >= SLOW_BATCH_MS && this.#clock.monotonicMs() - atMs < SAMPLE_AGE_MS_MAX
    await write(planWrites(batches, { ...options, allocate, batchMs: isSlow ? batchMs : 0 }))
    // After an error the memory is not reused, because a socket could still be reading it.
    for (const buffer of taken) this.#buffers.give(buffer)
  }

  /** Times the requests for a run of consecutive batches. */
  async timed(batches: number, produce: () => Promise<void>): Promise<void> {
    if (batches < RUN_BATCHES_MIN) return await produce()
    this.#count(1)
    try {
      await produce()
    } catch (error) {
      this.#count(-1)
      // A timeout is not the cost of a batch.
      this.#sample = { busyMs: 0, runs: 0, batches: 0 }
      throw error
    }
    this.#count(-1)
    this.#sample.batches += batches
    this.#sample.runs++
    if (this.#sample.busyMs < SAMPLE_MS || this.#sample.batches < SAMPLE_BATCHES) return
    // The batches of the runs in flight are not counted yet, so a sample waits until they are the smaller part.
    if (this.#sample.runs < 2 * this.#runs) return
    this.#measured = { batchMs: this.#sample.busyMs / this.#sample.batches, atMs: this.#countedToMs }
    this.#sample = { busyMs: 0, runs: 0, batches: 0 }
  }

  #count(change: 1 | -1): void {
    const nowMs = this.#clock.monotonicMs()
    if (this.#runs > 0) this.#sample.busyMs += nowMs - this.#countedToMs
    this.#countedToMs = nowMs
    this.#runs += change
  }
}
