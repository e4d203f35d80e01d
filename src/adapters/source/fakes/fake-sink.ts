/** A mirror partition in memory: takes what the fetcher brings and records every call; tests decide how it answers. */

import type { MaybePromise } from '../../../core/async/maybe-promise.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type {
  FetchedBatches,
  FetchPosition,
  FetchSink,
  SinkDecision,
  TransientFetchError,
} from '../../../link/ports/index.ts'
import { ENTRY_BYTES } from './fake-fetch.ts'

export class FakeSink implements FetchSink {
  topicId: Uuid | undefined
  offset = 0
  lastSourceEpoch: number | undefined
  readonly batches: FetchedBatches[] = []
  readonly transientErrors: TransientFetchError[] = []
  readonly epochEnds: { requestedEpoch: number; epoch: number; endOffset: number }[] = []
  /** The position at each request to compare batches. */
  readonly comparedAt: number[] = []
  /** The times at which a long throttle was reported. */
  readonly throttledAt: number[] = []
  /** Offsets received, in order. */
  readonly received: number[] = []
  /** Awaited before each answer. */
  hold: Promise<void> = Promise.resolve()
  decide: (about: 'batches' | 'epoch' | TransientFetchError) => SinkDecision = () => 'continue'
  entryBytes = ENTRY_BYTES
  /** False lets `onBatches` return without a promise. */
  waits = true
  /** Most calls at the same time; must stay 1. */
  mostConcurrent = 0
  #running = 0

  constructor(options: { topicId?: Uuid; offset?: number; lastSourceEpoch?: number } = {}) {
    this.topicId = options.topicId
    this.offset = options.offset ?? 0
    this.lastSourceEpoch = options.lastSourceEpoch
  }

  position(): FetchPosition {
    return { offset: this.offset, lastSourceEpoch: this.lastSourceEpoch }
  }

  get calls(): number {
    return this.batches.length + this.transientErrors.length + this.epochEnds.length
  }

  onEpochEnd(response: { requestedEpoch: number; epoch: number; endOffset: number }): Promise<SinkDecision> {
    this.epochEnds.push(response)
    return this.#respond('epoch')
  }

  async onEpochsUnavailable(): Promise<SinkDecision> {
    this.comparedAt.push(this.offset)
    return 'continue'
  }

  onBatches(batches: FetchedBatches): MaybePromise<SinkDecision> {
    this.batches.push(batches)
    for (let at = 0; at < batches.records.length; at += this.entryBytes) {
      const offset = Number(batches.records.readBigInt64BE(at))
      this.received.push(offset)
      this.offset = offset + 1
    }
    return this.waits || this.#running > 0 ? this.#respond('batches') : this.decide('batches')
  }

  onTransientError(error: TransientFetchError): Promise<SinkDecision> {
    this.transientErrors.push(error)
    return this.#respond(error)
  }

  onThrottled(atMs: number): void {
    this.throttledAt.push(atMs)
  }

  async #respond(about: 'batches' | 'epoch' | TransientFetchError): Promise<SinkDecision> {
    this.#running++
    this.mostConcurrent = Math.max(this.mostConcurrent, this.#running)
    await this.hold
    this.#running--
    return this.decide(about)
  }
}
