/** Decides what follows a partition's fetch: it calls the sink, backs off and returns the partition to the fetcher. */

import { type Clock, sleep } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import type { SourcePartitions } from '../../../kafka/client/leader-requests.ts'
import { sourceErrorForCode, sourceErrorOf } from '../../../kafka/client/source-error-of.ts'
import { errorName } from '../../../kafka/protocol/errors.ts'
import type { FetchPosition, SinkDecision, SourceError, TransientFetchError } from '../../../link/ports/index.ts'
import type { PartitionFetch, SinkOutcome } from './partition-fetch.ts'
import { reactionTo } from './partition-reaction.ts'

/** How the fetcher goes on with a partition. */
export interface PartitionFlow {
  /** Fetches the partition again as soon as possible, using the cached metadata. */
  proceed(partition: PartitionFetch): void
  /** Refreshes the metadata, then fetches the partition. */
  retryAfterRefresh(partition: PartitionFetch): void
  /** Stops the partition, as its sink has requested. */
  end(partition: PartitionFetch): void
}

export interface PartitionOutcomesOptions {
  readonly flow: PartitionFlow
  readonly leaders: SourcePartitions
  readonly clock: Clock
  readonly logger: Logger
}

/** Leader changes are routine, so the sink learns of one only after this many failed attempts. */
const QUIET_ATTEMPTS = 3

type Pace = 'slow' | 'quick' | number

/** No method throws or rejects. Each takes a partition from its slot, and returns it through the flow. */
export class PartitionOutcomes {
  readonly #options: PartitionOutcomesOptions

  constructor(options: PartitionOutcomesOptions) {
    this.#options = options
  }

  /** Calls the sink with a successful result, and continues as it decides. */
  async deliver(partition: PartitionFetch, call: () => Promise<SinkDecision>): Promise<void> {
    this.conclude(partition, await partition.deliver(call))
  }

  /** Continues as the sink decided. */
  conclude(partition: PartitionFetch, outcome: SinkOutcome): void {
    if (outcome !== 'continue') partition.backlog = undefined
    this.#settle(partition, outcome, () => this.#options.flow.proceed(partition))
  }

  /** Fetches again at once. */
  proceed(partition: PartitionFetch): void {
    if (!partition.isStopped) this.#options.flow.proceed(partition)
  }

  /** The sink's position. If the sink throws, this logs the error, schedules a retry and returns undefined. */
  positionOf(partition: PartitionFetch): FetchPosition | undefined {
    try {
      return partition.sink.position()
    } catch (failed) {
      this.#settle(partition, { failed }, () => {})
      return undefined
    }
  }

  /** Handles a partition-level error code. */
  errorCode(partition: PartitionFetch, code: number, context: { fetchOffset: number; brokerId: number }): void {
    const fromLeader = partition.route?.leader === context.brokerId
    partition.readReplica = undefined
    const what = `${errorName(code)} for ${partition.name} from broker ${context.brokerId}`
    const error = sourceErrorForCode(code, `fetching ${partition.name} from broker ${context.brokerId}`)
    switch (reactionTo(code)) {
      case 'leader':
      case 'topic':
        this.#options.logger.debug(what)
        if (partition.failures < QUIET_ATTEMPTS) void this.#wait(partition, 'quick')
        else this.report(partition, { kind: 'unreachable', failure: 'retriable', message: error.message }, 'quick')
        return
      case 'range':
        if (fromLeader) this.#outOfRange(partition, context.fetchOffset)
        else void this.#wait(partition, 'quick')
        return
      case 'authorization':
        return this.report(partition, { kind: 'authorization', message: error.message })
      case 'corrupt':
        return this.report(partition, { kind: 'corrupt', message: error.message })
      case 'retry':
        return this.report(partition, { kind: 'unreachable', failure: error.failure, message: error.message })
    }
  }

  /** Handles a connection failure. `pace` sets the delay before the retry. */
  unreachable(partition: PartitionFetch, error: SourceError, pace: Pace = 'quick'): void {
    partition.readReplica = undefined
    this.report(partition, { kind: 'unreachable', failure: error.failure, message: error.message }, pace)
  }

  /** Handles a response that omits the partition. */
  leftOut(partition: PartitionFetch, response: string): void {
    const message = `the response to ${response} omits ${partition.name}`
    this.report(partition, { kind: 'unreachable', failure: 'protocol', message })
  }

  /** Reports the error to the sink, backs off and refreshes the metadata. */
  report(partition: PartitionFetch, error: TransientFetchError, pace: Pace = 'slow'): void {
    partition.awaitsResponse = true
    const result = partition.deliver(() => partition.sink.onTransientError(error))
    void result.then(outcome => this.#settle(partition, outcome, () => void this.#wait(partition, pace)))
  }

  /** Handles OFFSET_OUT_OF_RANGE from the leader: lists the bounds of its log, and reports them to the sink. */
  #outOfRange(partition: PartitionFetch, fetchOffset: number): void {
    let moved = false
    const result = partition.deliver(async () => {
      const error = await this.#rangeError(partition, fetchOffset)
      if (partition.isStopped) return undefined
      if (!error) return 'continue'
      // The source may grow past the mirror's end before the sink has acted on its truncation.
      if (error.kind === 'offset-out-of-range' && error.latest < fetchOffset) partition.checkedFor = undefined
      partition.awaitsResponse = true
      const decision: SinkDecision = await partition.sink.onTransientError(error)
      moved = partition.sink.position().offset !== fetchOffset
      return decision
    })
    const goOn = () => (moved ? this.#options.flow.proceed(partition) : void this.#wait(partition, 'slow'))
    void result.then(outcome => this.#settle(partition, outcome, goOn))
  }

  /** Undefined if the offset is in the log by now. */
  async #rangeError(partition: PartitionFetch, fetchOffset: number): Promise<TransientFetchError | undefined> {
    try {
      const send = (spec: 'earliest' | 'latest') =>
        this.#options.leaders.listOffsets(partition.topic, [partition.partition], {
          spec,
          isolation: 'read_uncommitted',
          signal: partition.signal,
        })
      const sentMs = this.#options.clock.monotonicMs()
      const [earliest, latest] = await Promise.all([send('earliest'), send('latest')])
      const bounds = { earliest: earliest.get(partition.partition) ?? 0, latest: latest.get(partition.partition) ?? 0 }
      if (fetchOffset >= bounds.earliest && fetchOffset <= bounds.latest) return undefined
      return { kind: 'offset-out-of-range', fetchOffset, ...bounds, sentMs }
    } catch (error) {
      const { failure, message } = sourceErrorOf(error)
      return {
        kind: 'unreachable',
        failure,
        message: `offset ${fetchOffset} of ${partition.name} is out of range: ${message}`,
      }
    }
  }

  /** Acts on a sink's decision. `next` runs if that is 'continue'. */
  #settle(partition: PartitionFetch, outcome: SinkOutcome, next: () => void): void {
    if (outcome === undefined || partition.isStopped) return
    if (outcome === 'stop') this.#options.flow.end(partition)
    else if (outcome === 'continue') next()
    else if ('retryAfterMs' in outcome) void this.#hold(partition, outcome.retryAfterMs)
    else {
      this.#options.logger.error(`the sink of ${partition.name} failed`, { error: messageOf(outcome.failed) })
      void this.#wait(partition, 'slow')
    }
  }

  /** A pause that the sink requested. It does not count as a failure. */
  async #hold(partition: PartitionFetch, delayMs: number): Promise<void> {
    partition.enter('waiting')
    await sleep(this.#options.clock, delayMs, partition.signal)
    this.proceed(partition)
  }

  /** A numeric `pace` is a delay in milliseconds. Every wait counts as a failure. */
  async #wait(partition: PartitionFetch, pace: Pace): Promise<void> {
    if (partition.isStopped) return
    partition.enter('waiting')
    // Without epochs, an error may be the only sign that the leader changed or the topic was recreated.
    if (partition.epochsMissingAt) partition.checkedFor = undefined
    const delayMs = partition.nextDelayMs(pace === 'slow' ? 'slow' : 'quick')
    await sleep(this.#options.clock, typeof pace === 'number' ? pace : delayMs, partition.signal)
    if (!partition.isStopped) this.#options.flow.retryAfterRefresh(partition)
  }
}
