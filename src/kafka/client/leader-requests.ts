/** Reads offsets and raw batches from the partition leaders of a cluster, and follows leader changes. */

import { Backoff } from '../../core/async/backoff.ts'
import type { Batcher } from '../../core/async/batcher.ts'
import { mapAll } from '../../core/async/bounded-work.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import { type Uuid, ZERO_UUID } from '../../core/uuid.ts'
import {
  type EndsQuery,
  type OffsetSpec,
  type PartitionEnd,
  partitionOf,
  type SourcePartition,
  type SourceTopic,
  type TopicEnds,
} from '../../core/vocabulary/cluster-metadata.ts'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import type { BrokerClient } from './broker-client.ts'
import { explainEmptyFetch } from './empty-fetch.ts'
import {
  EARLIEST,
  EARLIEST_LOCAL,
  type Fetched,
  LATEST,
  type LogBound,
  type TopicPartition,
} from './partition-requests.ts'
import { sharedDelay } from './shared-requests.ts'
import { sourceErrorOf } from './source-error-of.ts'
import { expiredBelow, type SearchedLog, searchByTime } from './time-search.ts'

export interface SourcePartitionsOptions {
  readonly client: BrokerClient
  /** Fresh metadata of one topic; rejects with SourceError (unknown-topic if there is none). */
  readonly describeTopic: (topic: string, signal?: AbortSignal) => Promise<SourceTopic>
  readonly clock: Clock
  readonly random: Random
  readonly retryBackoffMs: number
  readonly requestTimeoutMs: number
  /** What errors call the cluster. */
  readonly remote: string
}

export interface OffsetQuery {
  readonly spec: OffsetSpec
  readonly isolation: 'read_uncommitted' | 'read_committed'
  readonly signal?: AbortSignal | undefined
}

export interface BatchRange {
  readonly offset: number
  readonly maxBytes: number
  /** The broker to read from, by default the leader. */
  readonly replica?: number | undefined
  /** The default is read_uncommitted. Under read_committed, the log ends at its last stable offset. */
  readonly isolation?: OffsetQuery['isolation'] | undefined
  /** Recent metadata, which saves a Metadata request. */
  readonly known?: SourceTopic | undefined
  readonly signal?: AbortSignal | undefined
}

/** Batches, and the partition's leader when they were read. */
export interface LeaderBatches extends Pick<Fetched, 'records' | 'highWatermark' | 'abortedBatches'> {
  readonly partition: TopicPartition
  readonly route: { readonly leader: number; readonly leaderEpoch: number; readonly topicId: Uuid }
  /** The replica that returned the batches. */
  readonly brokerId: number
}

export interface EpochQuery {
  readonly epoch: number
  readonly signal?: AbortSignal | undefined
}

/** How many consecutive reads must show that a log ends in an offset gap. */
const GAP_READS = 3
/** Kafka before 3.8 abandons a read from tiered storage after the request's wait time. */
const RETRY_WAIT_MS = 2000
const SCAN_READ_BYTES = 1 << 20
/** Each attempt starts with fresh metadata. */
const ATTEMPTS_MAX = 5
const RETRIED_FAILURES = ['retriable', 'tcp', 'timeout', 'unknown-topic']
const BACKOFF_MS_MAX = 2000
/** How long a cluster is not sent the debugging replica id after it has refused it. */
const REFUSAL_MS = 600_000

/** Concurrent calls share their Metadata request and one request per leader. Rejects with SourceError. */
export class SourcePartitions {
  readonly #options: SourcePartitionsOptions
  readonly #delay: Batcher<number, unknown>
  #refusedUntilMs = Number.NEGATIVE_INFINITY

  constructor(options: SourcePartitionsOptions) {
    this.#options = options
    this.#delay = sharedDelay(options.clock)
  }

  /** Offsets by partition. A time gives the end only if every record is older. */
  async listOffsets(topic: string, partitions: readonly number[], query: OffsetQuery): Promise<Map<number, number>> {
    const { spec, signal } = query
    const { remote } = this.#options
    const list = (partition: number) =>
      this.#atLeader({ topic, partition, signal }, async (leader, of) => {
        const log = this.#searchedLog(leader, of, query)
        if (typeof spec === 'string') return (await log.list(spec === 'earliest' ? EARLIEST : LATEST)).offset
        return await searchByTime(log, spec.timestampMs)
      })
    const offsetOf = async (partition: number): Promise<number> => {
      const result = await list(partition)
      if (typeof result === 'number' && result >= 0) return result
      if (typeof result === 'object' && result.kind === 'found') return result.offset
      if (typeof result === 'object' && result.kind === 'nothing-later') return result.endOffset
      const reason = typeof result === 'object' ? `: ${result.reason}` : ''
      throw new SourceError('retriable', `the ${remote} returned no offset for ${topic}-${partition}${reason}`)
    }
    return new Map(await Promise.all(partitions.map(async index => [index, await offsetOf(index)] as const)))
  }

  /** The offset below which every record is older than `cutoff`. */
  expiredBelow(topic: string, partition: number, cutoff: bigint): Promise<number> {
    return this.#atLeader({ topic, partition, signal: undefined }, (leader, of) =>
      expiredBelow(this.#searchedLog(leader, of, { isolation: 'read_uncommitted' }), cutoff),
    )
  }

  #searchedLog(leader: number, of: TopicPartition, { isolation, signal }: Omit<OffsetQuery, 'spec'>): SearchedLog {
    const { client, requestTimeoutMs: timeoutMs, remote } = this.#options
    const { topic, partition } = of
    const isolationLevel = isolation === 'read_committed' ? 1 : 0
    const list = (timestamp: bigint) =>
      client.findRecord(leader, { ...of, timestamp, isolationLevel, timeoutMs }, signal)
    return {
      list,
      async range() {
        const [start, end] = await Promise.all([list(EARLIEST), list(LATEST)])
        if (start.offset >= 0 && end.offset >= 0) return { startOffset: start.offset, endOffset: end.offset }
        throw new SourceError('retriable', `the ${remote} returned no offset for ${topic}-${partition}`)
      },
      read: async offset =>
        (await this.readBatches(topic, partition, { offset, maxBytes: SCAN_READ_BYTES, isolation, signal })).records,
    }
  }

  /** The end of every partition. If the cluster refuses to report unreplicated records, the result says so. */
  async topicEnds(topic: string, query: EndsQuery): Promise<TopicEnds> {
    const { clock } = this.#options
    if (!query.includesUnreplicated) return await this.#ends(topic, query)
    const replicated = async (): Promise<TopicEnds> => ({
      ...(await this.#ends(topic, { ...query, includesUnreplicated: false })),
      omitsUnreplicated: true,
    })
    if (clock.monotonicMs() < this.#refusedUntilMs) return await replicated()
    try {
      return await this.#ends(topic, query)
    } catch (error) {
      query.signal.throwIfAborted()
      // Only a failure before and after a successful ordinary request is a refusal, and not an outage.
      const fallback = await replicated().catch(() => Promise.reject(error))
      return await this.#ends(topic, query).catch(() => {
        query.signal.throwIfAborted()
        this.#refusedUntilMs = clock.monotonicMs() + REFUSAL_MS
        return fallback
      })
    }
  }

  /** A leader refuses a request that names another epoch than its own. */
  async #ends(topic: string, query: EndsQuery): Promise<TopicEnds> {
    const { includesUnreplicated, partitions, signal } = query
    const { client, describeTopic, remote } = this.#options
    const known = query.known ?? (await describeTopic(topic, signal))
    const wanted = partitions ?? [...known.partitions.keys()]
    // By partition. A further attempt requests only those that are missing.
    const found: PartitionEnd[] = []
    const readAt = async ([leader, led]: [number, SourcePartition[]]): Promise<void> => {
      if (leader < 0) throw this.#noLeader(topic, led[0]?.partition ?? -1)
      const endOf = await client.listEnds(leader, { topic, partitions: led, includesUnreplicated }, signal)
      let failure: unknown
      for (const { partition, leaderEpoch } of led)
        try {
          const offset = endOf(partition)
          if (offset >= 0) found[partition] = { offset, leaderEpoch }
          else failure ??= new SourceError('retriable', `the ${remote} returned no offset for ${topic}-${partition}`)
        } catch (error) {
          failure ??= error
        }
      if (failure) throw failure
    }
    await this.#retrying({ topic, signal, known }, described => {
      if (described.topicId !== known.topicId)
        return Promise.reject(new SourceError('unknown-topic', `topic ${topic} was recreated`))
      const missing = wanted.filter(partition => !found[partition]).map(index => knownPartition(described, index))
      return mapAll([...Map.groupBy(missing, ({ leader }) => leader)], readAt)
    })
    return { topicId: known.topicId, ends: wanted.map(partition => found[partition] as PartitionEnd) }
  }

  /**
   * Raw batches of one partition from `offset` on. The result is empty only if the source has no such batch. Quotas,
   * tiered storage and lagging replicas also cause empty responses, so those are retried for `request.timeout.ms`.
   */
  async readBatches(topic: string, partition: number, range: BatchRange): Promise<LeaderBatches> {
    const { clock, random, retryBackoffMs, requestTimeoutMs } = this.#options
    const { offset, isolation, signal } = range
    const backoff = new Backoff({ initialMs: retryBackoffMs, maxMs: BACKOFF_MS_MAX, random })
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs
    let gapReads = 0
    for (let maxWaitMs = 0; ; maxWaitMs = Math.min(RETRY_WAIT_MS, Math.floor(requestTimeoutMs / 2))) {
      const read = await this.#read(topic, partition, { ...range, maxWaitMs })
      if (read.records.length > 0) return read
      const end = await this.#offsetAt(topic, partition, { timestamp: LATEST, isolation, signal })
      if (offset >= end) return read
      const localStart = () => this.#offsetAt(topic, partition, { timestamp: EARLIEST_LOCAL, signal })
      const empty = await explainEmptyFetch({ ...read, preferredReadReplica: -1 }, { offset, localStart })
      const isGap =
        empty.kind === 'no-records' &&
        empty.endOffset === end &&
        (await this.#endsInGap(topic, partition, { ...range, end }))
      gapReads = isGap ? gapReads + 1 : 0
      if (gapReads === GAP_READS) return read
      if (!isGap && clock.monotonicMs() >= deadlineMs)
        throw new SourceError(
          'retriable',
          `the ${this.#options.remote} returns no records of ${topic}-${partition} at offset ${offset}, although its log ends at ` +
            `offset ${end}. Check its client quotas and remote.log.manager.fetch.max.bytes.per.second`,
        )
      await this.#delay.call(backoff.nextMs(), signal)
    }
  }

  /**
   * Compaction can remove a log's last batches. An unthrottled read of local segments returns a batch if one exists.
   */
  async #endsInGap(
    topic: string,
    partition: number,
    { end, replica, isolation, signal }: BatchRange & { end: number },
  ): Promise<boolean> {
    const range = { offset: end - 1, maxBytes: 1, maxWaitMs: 0, replica, isolation, signal }
    const last = await this.#read(topic, partition, range)
    return last.records.length === 0 && last.highWatermark === end
  }

  #read(
    topic: string,
    partition: number,
    { signal, replica, known, ...range }: BatchRange & { maxWaitMs: number },
  ): Promise<LeaderBatches> {
    return this.#atLeader({ topic, partition, signal, known }, async (leader, of) => {
      const brokerId = replica ?? leader
      const fetch = (servedBy: 'leader' | 'any') =>
        this.#options.client.fetch(brokerId, { ...of, ...range, servedBy }, signal)
      const fetched = await fetch(brokerId === leader && of.topicId === ZERO_UUID ? 'leader' : 'any')
      // Replicas are compacted independently. Following a redirect would mix the offset gaps of two logs.
      const isRedirect = fetched.preferredReadReplica >= 0 && fetched.records.length === 0
      const { records, highWatermark, abortedBatches } = isRedirect ? await fetch('leader') : fetched
      return {
        records,
        highWatermark,
        abortedBatches,
        brokerId,
        partition: of,
        route: { leader, leaderEpoch: of.leaderEpoch, topicId: of.topicId },
      }
    })
  }

  async #offsetAt(
    topic: string,
    partition: number,
    { timestamp, isolation, signal }: Pick<BatchRange, 'isolation' | 'signal'> & { timestamp: LogBound },
  ): Promise<number> {
    const isolationLevel = isolation === 'read_committed' ? 1 : 0
    const offset = await this.#atLeader({ topic, partition, signal }, (leader, of) =>
      this.#options.client.listOffset(leader, { ...of, timestamp, isolationLevel }, signal),
    )
    if (offset < 0)
      throw new SourceError('retriable', `the ${this.#options.remote} returned no offset for ${topic}-${partition}`)
    return offset
  }

  /**
   * The end offset of a leader epoch, from the partition's leader. Both values are -1 if it does not know the epoch.
   */
  endOfEpoch(
    topic: string,
    partition: number,
    { epoch, signal }: EpochQuery,
  ): Promise<{ epoch: number; endOffset: number }> {
    return this.#atLeader({ topic, partition, signal }, (leader, of) =>
      this.#options.client.endOfEpoch(leader, { ...of, epoch }, signal),
    )
  }

  #atLeader<T>(
    place: TopicPartition & Pick<BatchRange, 'signal' | 'known'>,
    send: (leader: number, partition: Required<TopicPartition>) => Promise<T>,
  ): Promise<T> {
    const { topic, partition } = place
    return this.#retrying(place, described => {
      const { leader, leaderEpoch } = knownPartition(described, partition)
      if (leader < 0) return Promise.reject(this.#noLeader(topic, partition))
      return send(leader, { topic, topicId: described.topicId, partition, leaderEpoch })
    })
  }

  #noLeader(topic: string, partition: number): SourceError {
    return new SourceError('retriable', `${topic}-${partition} has no leader at the ${this.#options.remote}`)
  }

  /**
   * The first attempt uses the `known` metadata, if the caller has just read it. If `send` throws instead of rejecting,
   * no attempt follows.
   */
  async #retrying<T>(
    { topic, signal, known }: Pick<TopicPartition & BatchRange, 'topic' | 'signal' | 'known'>,
    send: (described: SourceTopic) => Promise<T>,
  ): Promise<T> {
    const { describeTopic, random, retryBackoffMs } = this.#options
    const backoff = new Backoff({ initialMs: retryBackoffMs, maxMs: BACKOFF_MS_MAX, random })
    for (let attempt = 1; ; attempt++) {
      const sent = send(known && attempt === 1 ? known : await describeTopic(topic, signal))
      try {
        return await sent
      } catch (error) {
        signal?.throwIfAborted()
        const cause = sourceErrorOf(error)
        if (attempt === ATTEMPTS_MAX || !RETRIED_FAILURES.includes(cause.failure)) throw cause
      }
      await this.#delay.call(backoff.nextMs(), signal)
    }
  }
}

function knownPartition(topic: SourceTopic, partition: number): SourcePartition {
  const found = partitionOf(topic, partition)
  if (!found) throw new SourceError('unknown-topic', `topic ${topic.name} has no partition ${partition}`)
  return found
}
