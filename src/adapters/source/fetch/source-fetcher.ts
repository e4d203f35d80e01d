/** Fetches partitions of one source cluster, and routes each to a slot of its broker. */

import { ZERO_UUID } from '../../../core/uuid.ts'
import { partitionOf } from '../../../core/vocabulary/cluster-metadata.ts'
import type { SourcePartitions } from '../../../kafka/client/leader-requests.ts'
import { sourceErrorForCode } from '../../../kafka/client/source-error-of.ts'
import type { DirectoryListener, TopicDirectory } from '../../../kafka/client/topic-directory.ts'
import type { FetchSink, RateLimit, SourceError, SourceFetcher, SourceTopic } from '../../../link/ports/index.ts'
import { Backfill } from './backfill.ts'
import { BrokerSlots } from './broker-slots.ts'
import type { SlotContext } from './fetch-slot.ts'
import { PartitionFetch, type Route } from './partition-fetch.ts'
import { PartitionOutcomes } from './partition-outcomes.ts'
import { ResponseDelivery } from './response-delivery.ts'
import { TrailingFetches } from './trailing-fetches.ts'

export interface SourceFetcherOptions extends Omit<SlotContext, 'outcomes' | 'delivery' | 'isForwarding'> {
  readonly leaders: SourcePartitions
  readonly openDirectory: (listener: DirectoryListener) => TopicDirectory
}

/** After this many consecutive failures, metadata is accepted even if its leader epochs have decreased. */
const FAILURES_BEFORE_DISTRUST = 6

/** Level-triggered: every metadata refresh routes the partitions that await it, are ready or have an outdated route. */
export class KafkaSourceFetcher implements SourceFetcher {
  readonly backfill: Backfill
  readonly trailing: TrailingFetches
  readonly #options: SourceFetcherOptions
  readonly #directory: TopicDirectory
  readonly #outcomes: PartitionOutcomes
  readonly #context: SlotContext
  readonly #partitions = new Map<string, PartitionFetch>()
  /** Stops in progress, by partition. A restart waits for them, so that sink calls never overlap. */
  readonly #stopping = new Map<string, Promise<void>>()
  /** Waiting for the next refresh of the metadata. */
  readonly #awaitingMetadata = new Set<PartitionFetch>()
  readonly #brokers = new Map<number, BrokerSlots>()
  /** The broker whose slots hold the partition. */
  readonly #assigned = new Map<PartitionFetch, BrokerSlots>()

  constructor(options: SourceFetcherOptions) {
    this.#options = options
    const { settings, pool, leaders, clock, random, logger, acquire, throttle } = options
    this.#directory = options.openDirectory({
      onUpdate: () => this.#onMetadata(),
      onFailure: error => this.#onMetadataFailure(error),
    })
    const flow = {
      proceed: (partition: PartitionFetch) => {
        if (!this.backfill.take(partition) && !this.trailing.take(partition)) this.#proceed(partition)
      },
      retryAfterRefresh: (partition: PartitionFetch) => this.#awaitMetadata(partition),
      end: (partition: PartitionFetch) => void this.#end(partition),
    }
    this.#outcomes = new PartitionOutcomes({ flow, leaders, clock, logger })
    const outcomes = this.#outcomes
    const { metadataMaxAgeMs: redirectMaxAgeMs, isolation } = settings
    const delivery = new ResponseDelivery({ outcomes, pool, clock, redirectMaxAgeMs, isolation })
    const isForwarding = () => this.trailing.isForwarding
    this.#context = { settings, pool, clock, random, logger, outcomes, delivery, acquire, throttle, isForwarding }
    this.backfill = new Backfill(this.#context)
    this.trailing = new TrailingFetches(this.#context, (topic, index) => this.#partitions.get(keyOf(topic, index)))
  }

  start(topic: string, partition: number, sink: FetchSink): void {
    const key = keyOf(topic, partition)
    if (this.#partitions.has(key) || this.#options.pool.signal.aborted) return
    const { clock, random, settings } = this.#options
    const backoffs = { retryBackoffMs: settings.retryBackoffMs, fetchBackoffMs: settings.fetch.backoffMs }
    const started = new PartitionFetch({ topic, partition, sink }, { clock, random, ...backoffs })
    this.#partitions.set(key, started)
    this.#directory.track(topic)
    const before = this.#stopping.get(key)
    if (before) void before.then(() => this.#proceed(started))
    else this.#proceed(started)
  }

  async stop(topic: string, partition: number): Promise<void> {
    const key = keyOf(topic, partition)
    const running = this.#partitions.get(key)
    if (running) void this.#end(running)
    await this.#stopping.get(key)
  }

  waitsForLine(topic: string, index: number): boolean {
    const partition = this.#partitions.get(keyOf(topic, index))
    if (partition?.phase !== 'fetching' && partition?.phase !== 'ready') return false
    return this.backfill.has(partition) || this.#assigned.get(partition)?.isBusyFor(partition) === true
  }

  limitRate(bytesPerSecond: number | undefined): void {
    this.#options.throttle.limit(bytesPerSecond)
  }

  bindingLimit(topic: string, index: number): RateLimit | undefined {
    const partition = this.#partitions.get(keyOf(topic, index))
    const brokerId = partition?.readReplica?.brokerId ?? partition?.route?.leader
    return brokerId === undefined ? undefined : this.#options.throttle.bindingLimit(brokerId)
  }

  get heldBackMs(): number {
    return this.#options.throttle.waitedMs
  }

  /** Stops everything; no sink is called after it resolves. */
  async close(): Promise<void> {
    this.#directory.close()
    await Promise.all([...this.#partitions.values()].map(partition => this.stop(partition.topic, partition.partition)))
    await Promise.all(this.#stopping.values())
    await Promise.all([...this.#brokers.values()].map(slots => slots.close()))
  }

  #end(partition: PartitionFetch): Promise<void> {
    const key = keyOf(partition.topic, partition.partition)
    this.#partitions.delete(key)
    this.#awaitingMetadata.delete(partition)
    this.trailing.forget(partition)
    this.#directory.untrack(partition.topic)
    const ended = Promise.all([this.#stopping.get(key), partition.stop(), this.#unassign(partition)]).then(() => {
      if (this.#stopping.get(key) === ended) this.#stopping.delete(key)
    })
    this.#stopping.set(key, ended)
    return ended
  }

  async #unassign(partition: PartitionFetch): Promise<void> {
    const slots = this.#assigned.get(partition)
    this.#assigned.delete(partition)
    await slots?.remove(partition)
    if (slots?.isEmpty && this.#brokers.get(slots.brokerId) === slots) this.#brokers.delete(slots.brokerId)
  }

  #awaitMetadata(partition: PartitionFetch): void {
    partition.enter('waiting')
    this.#awaitingMetadata.add(partition)
    if (partition.failures >= FAILURES_BEFORE_DISTRUST) this.#directory.forget(partition.topic)
    this.#directory.refreshSoon()
  }

  #onMetadata(): void {
    const waiting = [...this.#awaitingMetadata]
    this.#awaitingMetadata.clear()
    for (const partition of waiting) this.#proceed(partition)
    for (const partition of this.#partitions.values()) if (partition.phase === 'ready') this.#proceed(partition)
    const outdated = new Set<BrokerSlots>()
    for (const [partition, slots] of this.#assigned) if (!this.#isRouted(partition, slots.brokerId)) outdated.add(slots)
    for (const slots of outdated) slots.reroute()
  }

  /** True if `#proceed` would give the partition the same route, and the same broker. */
  #isRouted(partition: PartitionFetch, brokerId: number): boolean {
    const { route } = partition
    const response = this.#directory.find(partition.topic)
    if (response?.kind !== 'present' || response.topic.topicId !== route?.topicId) return false
    const found = partitionOf(response.topic, partition.partition)
    const hasSameLeader = found?.leader === route.leader && found.leaderEpoch === route.leaderEpoch
    return hasSameLeader && this.#readerOf(partition, route) === brokerId
  }

  /** No broker returned metadata, so the waiting partitions are reported as unreachable. */
  #onMetadataFailure(error: SourceError): void {
    const waiting = [...this.#awaitingMetadata]
    this.#awaitingMetadata.clear()
    for (const partition of waiting) this.#outcomes.unreachable(partition, error, 0)
  }

  /** Routes the partition by the cached metadata, or reports to its sink why that is impossible. */
  #proceed(partition: PartitionFetch): void {
    if (partition.isStopped) return
    const response = this.#directory.find(partition.topic)
    if (!response) return this.#awaitMetadata(partition)
    if (response.kind === 'present') return this.#routeTo(partition, response.topic)
    const { topic } = partition
    void this.#unassign(partition)
    if (response.kind === 'missing')
      this.#outcomes.report(partition, { kind: 'topic-missing', message: `the source has no topic ${topic}` })
    else if (response.kind === 'unauthorized')
      this.#outcomes.report(partition, {
        kind: 'authorization',
        message: `the link is not authorized to describe topic ${topic}`,
      })
    else this.#outcomes.unreachable(partition, sourceErrorForCode(response.errorCode, `describing topic ${topic}`))
  }

  #routeTo(partition: PartitionFetch, topic: SourceTopic): void {
    const expected = partition.sink.topicId
    const found = partitionOf(topic, partition.partition)
    if (expected !== undefined && expected !== ZERO_UUID && topic.topicId !== ZERO_UUID && topic.topicId !== expected) {
      void this.#unassign(partition)
      this.#outcomes.report(partition, { kind: 'topic-id-changed', expected, found: topic.topicId })
    } else if (!found) {
      void this.#unassign(partition)
      const message = `topic ${topic.name} of the source has no partition ${partition.partition}`
      this.#outcomes.report(partition, { kind: 'partition-missing', message })
    } else if (found.leader < 0) {
      void this.#unassign(partition)
      const message = `${partition.name} has no leader at the source`
      this.#outcomes.report(partition, { kind: 'unreachable', failure: 'retriable', message }, 'quick')
    } else {
      const route: Route = { leader: found.leader, leaderEpoch: found.leaderEpoch, topicId: topic.topicId }
      partition.route = route
      this.#assign(partition, this.#readerOf(partition, route))
    }
  }

  /** The preferred read replica while it is valid, and otherwise the leader. */
  #readerOf(partition: PartitionFetch, route: Route): number {
    const { readReplica } = partition
    if (!readReplica) return route.leader
    const valid =
      this.#options.clock.monotonicMs() < readReplica.untilMs && this.#options.pool.broker(readReplica.brokerId)
    if (!valid) partition.readReplica = undefined
    return valid ? readReplica.brokerId : route.leader
  }

  #assign(partition: PartitionFetch, brokerId: number): void {
    const before = this.#assigned.get(partition)
    if (before && before.brokerId !== brokerId) void this.#unassign(partition)
    const slots = this.#brokers.getOrInsertComputed(brokerId, () => new BrokerSlots(brokerId, this.#context))
    this.#assigned.set(partition, slots)
    slots.enqueue(partition)
  }
}

const keyOf = (topic: string, partition: number): string => `${topic}/${partition}`
