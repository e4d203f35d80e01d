/** Starts and stops the pipeline of one mirror partition: opens its log, then attaches the source's fetcher. */

import { Backoff } from '../../../core/async/backoff.ts'
import { type Clock, sleep } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import { SerialQueue } from '../../../core/async/serial-queue.ts'
import { messageOf } from '../../../core/errors.ts'
import { beginLog, type FetchSink, type MirrorLog, type SourceFetcher, type SourceStart } from '../../ports/index.ts'
import type { MirrorTopicError } from '../../state/records/mirror-topic-state.ts'
import type { PartitionMetrics } from './partition-metrics.ts'

const UNCONFIRMED_END = "waiting to append: the end of the mirror's log is not confirmed yet"

export interface PipelineSink extends FetchSink {
  readonly ended: boolean
  releaseLogStart(): Promise<unknown> | undefined
}

export interface PartitionPipelineOptions {
  readonly sourceTopic: string
  /** Where an empty log begins. */
  readonly startOffset: number
  readonly metrics: PartitionMetrics
  readonly fetcher: SourceFetcher
  readonly openLog: () => Promise<MirrorLog>
  readonly sink: (log: MirrorLog, signal: AbortSignal) => PipelineSink
  /** Describes how the log differs from the source from an offset on. */
  readonly compareTail: (log: MirrorLog, fromOffset: number, signal: AbortSignal) => Promise<string | undefined>
  readonly sourceStartAt: (offset: number, signal: AbortSignal) => Promise<SourceStart | undefined>
  /** Resolves when the failure is durable, or `signal` has aborted. */
  readonly fail: (failure: { error: MirrorTopicError; reason: string }, signal: AbortSignal) => Promise<void>
  readonly clock: Clock
  readonly random: Random
}

export class PartitionPipeline {
  readonly #options: PartitionPipelineOptions
  readonly #queue = new SerialQueue()
  /** Aborted by `stop`, and replaced by the next `start`. */
  #abort: AbortController | undefined
  #fetching = false
  #sink: PipelineSink | undefined
  #log: MirrorLog | undefined
  #restarting = false

  constructor(options: PartitionPipelineOptions) {
    this.#options = options
  }

  /** Returns at once. Errors appear in the partition's metrics. */
  start(): void {
    // A sink that has ended is replaced, because a resume can clear its failure before the pipeline is stopped.
    if (this.#abort && this.#sink?.ended !== true) return
    if (this.#abort) void this.stop()
    const abort = new AbortController()
    this.#abort = abort
    void this.#queue.run(() => this.#run(abort.signal))
  }

  /** Fetching is wanted, and its sink has not ended it. */
  get isWanted(): boolean {
    return this.#abort !== undefined && this.#sink?.ended !== true
  }

  /** True if `attach` or `start` would open the log again. */
  get isSuperseded(): boolean {
    return this.#log?.isSuperseded === true
  }

  /** Stops the pipeline and starts it again. False if it is not wanted, or the previous restart is still stopping. */
  restart(): boolean {
    if (this.#restarting || !this.isWanted) return false
    this.#restarting = true
    void this.stop().finally(() => {
      this.#restarting = false
    })
    this.start()
    return true
  }

  /** Lets the log start offset stop trailing, until the next start. Undefined if there is nothing to delete. */
  releaseLogStart(): Promise<unknown> | undefined {
    return this.isWanted ? this.#sink?.releaseLogStart() : undefined
  }

  /** After it resolves nothing is fetched or appended any more. */
  async stop(): Promise<void> {
    this.#abort?.abort()
    this.#abort = undefined
    await this.#queue.run(async () => {
      if (!this.#fetching) return
      await this.#options.fetcher.stop(this.#options.sourceTopic, this.#options.metrics.partition)
      this.#fetching = false
      this.#sink = undefined
      this.#options.metrics.onFetchStopped(this.#options.clock.monotonicMs())
    })
  }

  /** Opens the log only for its metrics. If that fails, the next `start` opens it. */
  async attach(): Promise<void> {
    await this.#queue.run(async () => {
      if (this.#log && !this.isSuperseded) return
      try {
        this.#attached(await this.#options.openLog())
      } catch (error) {
        this.#options.metrics.transientError = `the mirror's log is not open: ${messageOf(error)}`
      }
    })
  }

  async #run(signal: AbortSignal): Promise<void> {
    const log = await this.#openLog(signal)
    if (!log || signal.aborted) return
    this.#fetching = true
    const sink = this.#options.sink(log, signal)
    this.#sink = sink
    this.#options.fetcher.start(this.#options.sourceTopic, this.#options.metrics.partition, sink)
  }

  async #openLog(signal: AbortSignal): Promise<MirrorLog | undefined> {
    const { metrics, clock, random, startOffset } = this.#options
    const backoff = new Backoff({ initialMs: 50, maxMs: 5000, random })
    while (!signal.aborted) {
      try {
        const log = this.#log && !this.isSuperseded ? this.#log : await this.#options.openLog()
        this.#supervise(log, signal)
        await beginLog(log, startOffset)
        this.#attached(log)
        return log
      } catch (error) {
        if (signal.aborted) break
        metrics.transientError = `the mirror's log is not open: ${messageOf(error)}`
        await sleep(clock, backoff.nextMs(), signal)
      }
    }
    return undefined
  }

  #supervise(log: MirrorLog, signal: AbortSignal): void {
    const { metrics, compareTail, sourceStartAt, fail } = this.#options
    let isFailing = false
    log.supervise({
      signal,
      attach: () => {
        if (!this.#log) this.#attached(log)
      },
      setWaiting: isWaiting => {
        if (isWaiting && this.#fetching) metrics.transientError ??= UNCONFIRMED_END
        else if (metrics.transientError === UNCONFIRMED_END) metrics.transientError = undefined
      },
      compareTail: fromOffset => compareTail(log, fromOffset, signal),
      sourceStartAt: offset => sourceStartAt(offset, signal),
      fail(reason, isForeignWrite) {
        metrics.transientError = reason
        if (isFailing) return
        isFailing = true
        void fail({ error: isForeignWrite ? 'FOREIGN_WRITE' : 'UNKNOWN', reason }, signal).finally(() => {
          isFailing = false
        })
      },
    })
  }

  #attached(log: MirrorLog): void {
    this.#log = log
    this.#options.metrics.attach(log)
    this.#options.metrics.transientError = undefined
  }
}
