/**
 * Keeps an idempotent producer's pipelined batches behind one that has failed, until the producer retries that one.
 * A log that does not know the producer would accept them out of order. A log that knows it would return
 * OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka then resends all unacknowledged batches in a new epoch, which duplicates
 * those that the source has stored.
 */
import type { Clock } from '../../../core/async/clock.ts'
import { type BatchHeader, isSequenceAfter } from '../../../kafka/protocol/batches/batch-header.ts'

type ProducerBatch = Pick<BatchHeader, 'producerEpoch' | 'baseSequence'>

interface Failure {
  readonly epoch: number
  readonly sequence: number
  readonly atMs: number
  /** The sequence number of the last batch that was refused because of it. */
  refused?: number
}

/** A producer that has not retried a batch by then has given it up. */
const RETRY_MS = 60_000
const PRODUCERS_MAX = 100_000

export class FailedBatches {
  readonly #clock: Clock
  /** By partition and producer, the oldest first. */
  readonly #failures = new Map<string, Failure>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get isEmpty(): boolean {
    for (const [key, { atMs }] of this.#failures) {
      if (this.#failures.size <= PRODUCERS_MAX && this.#clock.monotonicMs() - atMs < RETRY_MS) return false
      this.#failures.delete(key)
    }
    return true
  }

  /**
   * False if the batch must be refused. A producer that repeats a refused batch has given up the failed one, and needs
   * the log's error to start a new epoch. `isChecked` is false if the log would accept any sequence number instead.
   */
  admit(key: string, batch: ProducerBatch, isChecked: boolean): boolean {
    const failure = this.#before(key, batch)
    const isRepeated = failure?.refused !== undefined && !isSequenceAfter(batch.baseSequence, failure.refused)
    if (failure && !(isChecked && isRepeated)) {
      failure.refused = batch.baseSequence
      return false
    }
    this.forget(key)
    return true
  }

  /** Notes a batch that is not known to be written. False if an earlier one has failed, which then stays noted. */
  add(key: string, batch: ProducerBatch): boolean {
    if (this.#before(key, batch)) return false
    const failure = { epoch: batch.producerEpoch, sequence: batch.baseSequence, atMs: this.#clock.monotonicMs() }
    this.forget(key)
    this.#failures.set(key, failure)
    return true
  }

  forget(key: string): void {
    this.#failures.delete(key)
  }

  #before(key: string, batch: ProducerBatch): Failure | undefined {
    const failure = this.isEmpty ? undefined : this.#failures.get(key)
    return failure?.epoch === batch.producerEpoch && isSequenceAfter(batch.baseSequence, failure.sequence)
      ? failure
      : undefined
  }
}
