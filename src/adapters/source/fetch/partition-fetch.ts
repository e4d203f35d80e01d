/** The fetch state of one partition, and its sink. Calls to the sink never overlap. */
import { Backoff } from '../../../core/async/backoff.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { MaybePromise } from '../../../core/async/maybe-promise.ts'
import type { Random } from '../../../core/async/random.ts'
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import type { BrokerConnection } from '../../../kafka/network/broker-connection.ts'
import type { FetchedBatches, FetchSink, SinkDecision } from '../../../link/ports/index.ts'
import type { Backlog } from './read-ahead.ts'

/** Where the partition is led, as the fetcher last routed it. */
export interface Route {
  readonly leader: number
  readonly leaderEpoch: number
  /** Zero uuid if the source has none. */
  readonly topicId: Uuid
}

/**
 * The phases of a partition:
 * - `waiting`: for metadata, or for the end of a backoff.
 * - `ready`: the next fetch of its slot includes it.
 * - `fetching`: a request is in flight.
 * - `delivering`: its sink is busy. Its slot may already be fetching the next records.
 * - `stopped`: final.
 */
export type FetchPhase = 'waiting' | 'ready' | 'fetching' | 'delivering' | 'stopped'

/** The sink's decision, the error that it threw, or undefined if the partition was stopped. */
export type SinkOutcome = SinkDecision | { readonly failed: unknown } | undefined

export interface PartitionFetchOptions {
  readonly clock: Clock
  readonly random: Random
  readonly retryBackoffMs: number
  readonly fetchBackoffMs: number
}

const BACKOFF_MS_MAX = 10_000

/** Serves one start of a partition. A restart creates a new instance. */
export class PartitionFetch {
  readonly topic: string
  readonly partition: number
  readonly sink: FetchSink
  route: Route | undefined
  /** The preferred read replica that the leader returned, and when that expires (KIP-392). */
  readReplica: { readonly brokerId: number; readonly untilMs: number } | undefined
  /** As of the leader's last redirect to a follower. */
  leaderLogStart = { offset: 0, timeMs: 0 }
  /** The connection and leader epoch for which the divergence check has run. */
  checkedFor: { readonly connection: BrokerConnection; readonly leaderEpoch: number } | undefined
  /** Set if that check compares batches, because the broker reports no epochs or the mirror has none yet. */
  epochsMissingAt: 'broker' | 'mirror' | undefined
  /** From the last response that went to the sink. Undefined if the next response must go to it. */
  seenHighWatermark: number | undefined
  #seenStableOffset = -1
  #seenLogStart = -1
  #seenLeaderEpoch = -1
  #seenEmptyMs = 0
  /** Set after the sink has accepted a response from a distant source, for the backfill to consider. */
  backlog: Backlog | undefined
  /** True if the last report to the sink was a transient error or a throttle, which any response ends. */
  awaitsResponse = false
  /** When the current call to the sink began. */
  deliveringSinceMs = 0
  /** Grows when records are discarded because the sink is busy or behind, and falls by one with each call of the sink. */
  discardDebt = 0
  /** The number of the last response that had records for it. */
  servedIn = 0
  readonly #options: PartitionFetchOptions
  /** Undefined since the last successful fetch. */
  #backoffs: Readonly<Record<'quick' | 'slow', Backoff>> | undefined
  #phase: FetchPhase = 'waiting'
  readonly #stopping = new AbortController()
  #calls = 0
  /** Set if `stop` waits for a call. */
  #idle: PromiseWithResolvers<void> | undefined

  constructor(target: { topic: string; partition: number; sink: FetchSink }, options: PartitionFetchOptions) {
    this.topic = target.topic
    this.partition = target.partition
    this.sink = target.sink
    this.#options = options
  }

  get name(): string {
    return `${this.topic}-${this.partition}`
  }

  get phase(): FetchPhase {
    return this.#phase
  }

  get isStopped(): boolean {
    return this.#phase === 'stopped'
  }

  /** Ignored once the partition is stopped. */
  enter(phase: Exclude<FetchPhase, 'stopped'>): void {
    if (!this.isStopped) this.#phase = phase
  }

  /** Consecutive failures. */
  get failures(): number {
    return this.#backoffs ? this.#backoffs.quick.attempts + this.#backoffs.slow.attempts : 0
  }

  /** Counts a failure and returns the delay. `quick` starts at the retry backoff, and `slow` at the fetch backoff. */
  nextDelayMs(pace: 'quick' | 'slow'): number {
    const { random, retryBackoffMs, fetchBackoffMs } = this.#options
    this.#backoffs ??= {
      quick: new Backoff({ initialMs: retryBackoffMs, maxMs: BACKOFF_MS_MAX, random }),
      slow: new Backoff({ initialMs: fetchBackoffMs, maxMs: Math.max(BACKOFF_MS_MAX, fetchBackoffMs), random }),
    }
    return this.#backoffs[pace].nextMs()
  }

  /** Keeps the offsets of a response that goes to the sink, but not its records. */
  see({ highWatermark, lastStableOffset, logStartOffset, leaderEpoch, receivedMs, records }: FetchedBatches): void {
    if (records.length === 0 || this.seenHighWatermark === undefined) this.#seenEmptyMs = receivedMs
    this.seenHighWatermark = highWatermark
    this.#seenStableOffset = lastStableOffset
    this.#seenLogStart = logStartOffset
    this.#seenLeaderEpoch = leaderEpoch
  }

  /** True if the sink knows these offsets, and has had a response without records after `sinceMs`. */
  hasSeen(batches: FetchedBatches, sinceMs: number): boolean {
    return (
      this.seenHighWatermark === batches.highWatermark &&
      this.#seenStableOffset === batches.lastStableOffset &&
      this.#seenLogStart === batches.logStartOffset &&
      this.#seenLeaderEpoch === batches.leaderEpoch &&
      this.#seenEmptyMs > sinceMs
    )
  }

  /** A fetch succeeded. */
  recovered(): void {
    this.#backoffs = undefined
  }

  /** Aborted by `stop`, to cancel requests for this partition. */
  get signal(): AbortSignal {
    return this.#stopping.signal
  }

  /**
   * Runs `work`, which calls the sink unless the partition was stopped meanwhile. Resolves to the sink's decision, to
   * the error that `work` threw, or to undefined if the partition is stopped now. Never rejects.
   */
  async deliver(work: () => MaybePromise<SinkDecision | undefined>): Promise<SinkOutcome> {
    if (this.isStopped) return undefined
    this.beginCall()
    this.deliveringSinceMs = this.#options.clock.monotonicMs()
    try {
      return this.endCall(await work())
    } catch (failed) {
      return this.endCall({ failed })
    }
  }

  /** `endCall` must follow. */
  beginCall(): void {
    this.enter('delivering')
    this.#calls++
  }

  endCall(outcome: SinkOutcome): SinkOutcome {
    if (--this.#calls === 0) this.#idle?.resolve()
    return this.isStopped ? undefined : outcome
  }

  /** Resolves when the sink is not being called and never will be again. */
  async stop(): Promise<void> {
    this.#phase = 'stopped'
    this.#stopping.abort(new Error(`the fetch of ${this.name} was stopped`))
    if (this.#calls === 0) return
    this.#idle ??= Promise.withResolvers()
    await this.#idle.promise
  }
}

/** Only the topic id and the leader epoch prove that other connections read the same log. */
export const identifiesLog = ({ topicId, leaderEpoch }: Route): boolean => topicId !== ZERO_UUID && leaderEpoch >= 0

/** The route, if its slot has checked it for divergence and the result holds for other connections too. */
export function checkedRoute({ route, checkedFor, epochsMissingAt }: PartitionFetch): Route | undefined {
  const isChecked = route && checkedFor?.leaderEpoch === route.leaderEpoch && !epochsMissingAt
  return isChecked && identifiesLog(route) ? route : undefined
}
