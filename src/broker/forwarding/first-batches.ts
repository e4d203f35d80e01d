/**
 * Keeps the first batches of an idempotent producer in order. A log accepts any sequence number from a producer that it
 * does not know. If the first batch fails, a pipelined one would take its place, and the retry would be rejected.
 */
import type { Clock } from '../../core/clock.ts'
import type { BatchHeader } from '../../protocol/batches/batch-header.ts'

type ProducerBatch = Pick<BatchHeader, 'producerId' | 'producerEpoch' | 'baseSequence'>

/** A producer that has not retried its first batch by then has given it up. */
const RETRY_MS = 60_000
const PRODUCERS_MAX = 100_000
const SEQUENCES = 2 ** 31

export class FirstBatches {
  readonly #clock: Clock
  /** By partition and producer, the least recently attempted first. */
  readonly #pending = new Map<string, { readonly epoch: number; readonly sequence: number; readonly atMs: number }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get isEmpty(): boolean {
    for (const [key, { atMs }] of this.#pending) {
      if (this.#pending.size <= PRODUCERS_MAX && this.#clock.monotonicMs() - atMs < RETRY_MS) return false
      this.#pending.delete(key)
    }
    return true
  }

  /** True if an earlier batch of this producer has been attempted, but is not known to be written. */
  isBehindFirst(partition: string, batch: ProducerBatch): boolean {
    const first = this.isEmpty ? undefined : this.#pending.get(keyOf(partition, batch))
    if (first?.epoch !== batch.producerEpoch) return false
    const distance = (batch.baseSequence - first.sequence + SEQUENCES) % SEQUENCES
    return distance > 0 && distance < SEQUENCES / 2
  }

  attempt(partition: string, batch: ProducerBatch): void {
    const first = { epoch: batch.producerEpoch, sequence: batch.baseSequence, atMs: this.#clock.monotonicMs() }
    this.forget(partition, batch)
    this.#pending.set(keyOf(partition, batch), first)
  }

  forget(partition: string, batch: ProducerBatch): void {
    this.#pending.delete(keyOf(partition, batch))
  }
}

const keyOf = (partition: string, { producerId }: ProducerBatch): string => `${partition}/${producerId}`
