/**
 * Merges the small batches of all partitions of a node while they are sent. A broker starts a connection's next request
 * only when the last one is replicated. So the merger measures what a batch costs in waiting, and also merges larger
 * batches while that is more than re-encoding them.
 */
import { ByteBudget } from '../../../../core/async/byte-budget.ts'
import type { Clock } from '../../../../core/async/clock.ts'
import { FrameBuffers } from '../../../../kafka/network/frame-buffers.ts'
import {
  BACKLOG_BATCHES_MIN,
  type Fillers,
  groupWrites,
  type Merge,
  type MergeOptions,
  type MergeTools,
  mergeWrites,
} from '../records/merge-writes.ts'
import type { BatchWrite } from '../records/plan-writes.ts'
import { INLINE_BYTES_MAX, RecompressionThreads } from './recompression.ts'

const IDLE_BUFFER_BYTES_MAX = 32 * 1024 * 1024
/** Bounds the copies that wait for a thread. */
const MERGES_MAX = 8
/** The merges of one partition that run ahead of its requests. */
const MERGES_AHEAD = 2
/** A sample has both, so that a single stall does not decide it. */
const SAMPLE_MS = 500
const SAMPLE_BATCHES = 400
/** At a faster destination, only CPU time decides what is merged. */
const SLOW_BATCH_MS = 1
/** Merged batches say nothing about small ones, so the merger tries those again after this time. */
const SAMPLE_AGE_MS_MAX = 30_000

export class BatchMerger {
  readonly #clock: Clock
  /** Fresh memory would cost more than the merging, because it makes V8 collect the whole heap. */
  readonly #buffers: FrameBuffers
  readonly #merges = new ByteBudget(MERGES_MAX)
  readonly #threads: RecompressionThreads
  #runs = 0
  #countedToMs = 0
  /** The time in which any run was in flight, and the batches of those runs. Concurrent partitions share the time. */
  #sample = { busyMs: 0, runs: 0, batches: 0 }
  #measured = { batchMs: 0, atMs: 0 }

  constructor(clock: Clock) {
    this.#clock = clock
    this.#threads = new RecompressionThreads(clock)
    this.#buffers = new FrameBuffers({ idleBytesMax: IDLE_BUFFER_BYTES_MAX, clock })
  }

  /**
   * Passes a run of consecutive writes to `produce`, with an estimate of the number of batches. Their bytes are valid
   * until it resolves.
   */
  async send(
    run: readonly (BatchWrite | Fillers)[],
    options: MergeOptions,
    produce: (batches: AsyncIterable<BatchWrite>, count: number) => Promise<void>,
  ): Promise<void> {
    const taken: Uint8Array[] = []
    const tools: MergeTools = {
      allocate: bytes => {
        if (bytes <= INLINE_BYTES_MAX) return Buffer.allocUnsafe(bytes)
        const buffer = this.#buffers.take(bytes)
        taken.push(buffer)
        return buffer
      },
      recompress: async request => {
        const batches = await this.#threads.run(request)
        // The memory that went to a thread is empty now, and has come back as that of the result.
        if (batches && request.memory.length === 0) {
          this.#buffers.adopt(batches)
          taken.push(batches)
        }
        return batches
      },
    }
    const { batchMs, atMs } = this.#measured
    const isSlow = batchMs >= SLOW_BATCH_MS && this.#clock.monotonicMs() - atMs < SAMPLE_AGE_MS_MAX
    const steps = groupWrites(run, { ...options, batchMs: isSlow ? batchMs : 0 })
    const merge = async ({ writes }: Merge): Promise<BatchWrite[]> => {
      const release = await this.#merges.acquire(1)
      return await mergeWrites(writes, options, tools).finally(() => release())
    }
    const send = () => produce(batchesOf(steps, merge), steps.length)
    const isMostlyUnmerged = 2 * steps.length > run.length
    await (isMostlyUnmerged && steps.length >= BACKLOG_BATCHES_MIN ? this.#timed(steps.length, send) : send())
    // After an error the memory is not reused, because a socket could still be reading it.
    for (const buffer of taken) if (buffer.length > 0) this.#buffers.give(buffer)
  }

  close(): void {
    this.#threads.close()
  }

  async #timed(batches: number, produce: () => Promise<void>): Promise<void> {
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

async function* batchesOf(
  steps: readonly (BatchWrite | Fillers | Merge)[],
  merge: (step: Merge) => Promise<BatchWrite[]>,
): AsyncGenerator<BatchWrite> {
  const waiting = steps.filter(step => step.kind === 'merge').values()
  const started: Promise<BatchWrite[]>[] = []
  const startNext = () => {
    const step = waiting.next().value
    if (!step) return
    const merged = merge(step)
    // After an error, nothing reads the merges that ran ahead.
    merged.catch(() => {})
    started.push(merged)
  }
  for (let count = 0; count < MERGES_AHEAD; count++) startNext()
  for (const step of steps) {
    if (step.kind === 'batch') yield step
    else if (step.kind === 'fillers') yield* step.batches
    else {
      const merged = (await started.shift()) ?? []
      startNext()
      yield* merged
    }
  }
}
