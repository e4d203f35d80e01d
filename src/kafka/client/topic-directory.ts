/** A self-refreshing metadata cache of the topics that are being fetched. The fetcher finds their leaders in it. */
import { Backoff } from '../../core/async/backoff.ts'
import type { Clock, Timer } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import type { SourcePartition } from '../../core/vocabulary/cluster-metadata.ts'
import type { SourceError } from '../../core/vocabulary/source-error.ts'
import type { MetadataResult, TopicResult } from './metadata-request.ts'
import { sourceErrorOf } from './source-error-of.ts'

export interface TopicDirectoryOptions {
  /** Requests the metadata of these topics. */
  readonly query: (names: readonly string[]) => Promise<MetadataResult>
  readonly clock: Clock
  readonly random: Random
  /** The interval of periodic refreshes. */
  readonly maxAgeMs: number
  /** The minimum interval between refreshes, and the initial backoff after a failed one. */
  readonly retryBackoffMs: number
}

/** Called after every refresh. Level-triggered: the listener calls `find` for the current metadata. */
export interface DirectoryListener {
  onUpdate(): void
  onFailure(error: SourceError): void
}

const FAILURE_BACKOFF_MS_MAX = 10_000

/** Runs at most one refresh at a time, and none while nothing is tracked. */
export class TopicDirectory {
  readonly #options: TopicDirectoryOptions
  readonly #listener: DirectoryListener
  readonly #backoff: Backoff
  /** Fetched partitions per topic. */
  readonly #tracked = new Map<string, number>()
  readonly #responses = new Map<string, TopicResult>()
  #timer: Timer | undefined
  #timerDueMs = Number.POSITIVE_INFINITY
  /** The earliest time of the next refresh. */
  #notBeforeMs = Number.NEGATIVE_INFINITY
  #isRefreshing = false
  /** A refresh was requested while one was in flight, whose response may predate the cause. */
  #again = false
  #closed = false

  constructor(options: TopicDirectoryOptions, listener: DirectoryListener) {
    this.#options = options
    this.#listener = listener
    const bounds = { initialMs: options.retryBackoffMs, maxMs: FAILURE_BACKOFF_MS_MAX }
    this.#backoff = new Backoff({ ...bounds, random: options.random })
  }

  /** Counts one user of the topic; the first causes a refresh. */
  track(topic: string): void {
    const users = this.#tracked.get(topic) ?? 0
    this.#tracked.set(topic, users + 1)
    if (users === 0) this.refreshSoon()
  }

  untrack(topic: string): void {
    const users = this.#tracked.get(topic) ?? 0
    if (users > 1) this.#tracked.set(topic, users - 1)
    else {
      this.#tracked.delete(topic)
      this.#responses.delete(topic)
    }
  }

  /** The latest metadata of a tracked topic. Undefined before the first response. */
  find(topic: string): TopicResult | undefined {
    return this.#responses.get(topic)
  }

  /** Refreshes as soon as the backoff allows. */
  refreshSoon(): void {
    if (this.#isRefreshing) this.#again = true
    else this.#schedule(this.#notBeforeMs)
  }

  /**
   * Drops the cached metadata, so that the next response is accepted even with lower leader epochs. A source that was
   * restored from a backup would otherwise never be followed.
   */
  forget(topic: string): void {
    this.#responses.delete(topic)
  }

  /** Merges a Metadata response into the cache, including one that another caller requested. */
  learn(response: MetadataResult): void {
    for (const [name, topic] of response.topics)
      if (this.#tracked.has(name)) this.#responses.set(name, withoutOlderEpochs(topic, this.#responses.get(name)))
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #schedule(dueMs: number): void {
    if (this.#closed || dueMs >= this.#timerDueMs) return
    this.#timer?.cancel()
    this.#timerDueMs = dueMs
    const { clock } = this.#options
    this.#timer = clock.after(Math.max(0, dueMs - clock.monotonicMs()), () => {
      this.#timerDueMs = Number.POSITIVE_INFINITY
      void this.#refresh()
    })
  }

  /** Never rejects. */
  async #refresh(): Promise<void> {
    const names = [...this.#tracked.keys()]
    if (names.length === 0) return
    const { clock, maxAgeMs, retryBackoffMs } = this.#options
    this.#isRefreshing = true
    this.#again = false
    let failure: SourceError | undefined
    try {
      this.learn(await this.#options.query(names))
      this.#backoff.reset()
    } catch (error) {
      failure = sourceErrorOf(error)
    }
    this.#isRefreshing = false
    if (this.#closed) return
    const requested = new Set(names)
    const hasNewTopics = this.#tracked.keys().some(name => !requested.has(name))
    this.#notBeforeMs = clock.monotonicMs() + (failure ? this.#backoff.nextMs() : retryBackoffMs)
    if (failure || this.#again || hasNewTopics) this.#schedule(this.#notBeforeMs)
    else this.#schedule(clock.monotonicMs() + maxAgeMs)
    if (failure) this.#listener.onFailure(failure)
    else this.#listener.onUpdate()
  }
}

/** A lagging broker may return an old leader. For the same topic id, the cache keeps the higher leader epoch. */
export function withoutOlderEpochs(response: TopicResult, known: TopicResult | undefined): TopicResult {
  if (response.kind !== 'present' || known?.kind !== 'present') return response
  if (response.topic.topicId !== known.topic.topicId || response.topic.topicId === ZERO_UUID) return response
  const before = new Map(known.topic.partitions.map(partition => [partition.partition, partition]))
  const newer = (partition: SourcePartition): SourcePartition => {
    const old = before.get(partition.partition)
    return old && old.leaderEpoch > partition.leaderEpoch ? old : partition
  }
  return { kind: 'present', topic: { ...response.topic, partitions: response.topic.partitions.map(newer) } }
}
