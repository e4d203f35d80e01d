/** The source cluster in memory; its fetcher hands over what the topics hold whenever a test says so. */

import { abortable } from '../../core/async/abort.ts'
import type { Clock } from '../../core/async/clock.ts'
import { SilenceWatch } from '../../core/silence-watch.ts'
import { randomUuid, type Uuid } from '../../core/uuid.ts'
import type { GroupMember } from '../../core/vocabulary/group-members.ts'
import { isTransactional, readBatchHeader } from '../../kafka/protocol/batches/batch-header.ts'
import { committedBatches } from '../../kafka/protocol/batches/committed-batches.ts'
import {
  type ClusterAcls,
  type EpochEnd,
  type FetchSink,
  type RateLimit,
  type SinkDecision,
  type SourceCluster,
  type SourceClusterFactory,
  type SourceConnectionSettings,
  SourceError,
  type SourceFailure,
  type SourceFetcher,
  type SourceProducer,
  type SourceTopic,
  type SourceTopicConfig,
  type TransientFetchError,
} from '../ports/index.ts'
import { FakeGroupConfigs, type PlacedOffsets, sourceGroups } from './fake-groups.ts'
import { FakeSourceAdmin } from './fake-source-admin.ts'
import { FakeSourcePartition } from './fake-source-partition.ts'
import { fakeSurvey } from './fake-survey.ts'

interface FakeSourceTopic {
  topicId: Uuid
  replicas?: number
  readonly partitions: FakeSourcePartition[]
  readonly configs: Map<string, SourceTopicConfig>
}

/** What is being fetched by one connection to the source. */
interface Fetching {
  readonly topic: string
  readonly partition: number
  readonly sink: FetchSink
  /** Leader epoch in which the source was asked for the end of ours. */
  checkedIn: number
  /** The sink asked for a pause until then. */
  heldUntilMs: number
}

const REQUESTS = [
  'describeCluster',
  'describeTopics',
  'describeTopicConfigs',
  'describeAcls',
  'listOffsets',
  'topicEnds',
  'listGroups',
  'openTransactions',
] as const

export class FakeSource implements SourceClusterFactory {
  clusterId: string
  readonly topics = new Map<string, FakeSourceTopic>()
  acls: ClusterAcls = { kind: 'acls', acls: [] }
  readonly admin: FakeSourceAdmin = new FakeSourceAdmin(this)
  /** Committed offsets of groups, by group and topic/partition. */
  readonly groups: PlacedOffsets = new Map()
  /** Start offsets of share groups in the same way; undefined: the source has no share groups. */
  shareGroups: PlacedOffsets | undefined = new Map()
  /** By group, the places whose last commit has no transaction marker yet; undefined: the source cannot report that. */
  pendingCommits: Map<string, readonly string[]> | undefined = new Map()
  /** Groups whose coordinator is offline. */
  readonly offlineGroups = new Set<string>()
  /** Denies DESCRIBE on further topic names, as ACLs on prefixes do. */
  hides: (name: string) => boolean = () => false
  readonly deniedGroups = new Set<string>()
  /** The link lacks the permissions to find out from the list that a coordinator is offline. */
  isGroupListUnverified = false
  readonly groupConfigs = new FakeGroupConfigs()
  readonly groupMembers = new Map<string, readonly GroupMember[]>()
  /** The states that ListGroups reports. */
  readonly groupStates = new Map<string, string>()
  /** Set: every question fails with it. */
  failure: { readonly failure: SourceFailure; readonly message: string; readonly isDisconnect?: boolean } | undefined
  /** Set: questions fail with it, while fetches go on. */
  requestFailure: { readonly failure: SourceFailure; readonly message: string } | undefined
  /** By topic: ListOffsets fails with it. */
  readonly offsetFailures = new Map<string, SourceFailure>()
  /** Set: a broker that the source advertises cannot be reached. */
  unreachable: { readonly failure: SourceFailure; readonly message: string } | undefined
  /** Set: DescribeProducers fails with it for every partition. */
  producersError: SourceError | undefined
  /** By topic: the source has no producer state of the batches below this offset, as if client mode had copied them. */
  readonly producersFrom = new Map<string, number>()
  missingApis: readonly string[] = []
  /** Bytes per second that the last connection was told to keep to. */
  rateLimit: number | undefined
  bindingLimit: RateLimit | undefined
  /** What a connection calls when it is lost. */
  onTransientError: () => void = () => {}
  /** Topics that the link may not describe. */
  readonly unreadable = new Set<string>()
  /** Topics whose metadata says that the link may not read them. */
  readonly withoutRead = new Set<string>()
  /** Topics that the link may not write. */
  readonly unwritable = new Set<string>()
  /** Responds to forwarded batches. */
  produce: SourceProducer['send'] = async () => ({ kind: 'unsent', message: 'The fake source takes no records.' })
  /** While set, the `REQUESTS` wait for it, and the source shows no sign of life. */
  frozen: Promise<void> | undefined
  /** Set: questions about offsets are not answered before. */
  silence: Promise<void> | undefined
  /** Set: questions about topic configs are not answered before. */
  configSilence: Promise<void> | undefined
  /** While set, Metadata requests wait for it. */
  metadataSilence: Promise<void> | undefined
  /** Called when a question about offsets has been answered. */
  afterListOffsets: () => void = () => {}
  /** Called before every answer: what the topics hold may come from elsewhere. */
  refresh: () => void = () => {}
  /** Set: fetches are answered as if they had asked from here, whatever became of the log since. */
  requestedOffset: number | undefined
  /** The `unchangedAtMs` of the next responses. */
  unchangedAtMs: number | undefined
  readonly opened: SourceConnectionSettings[] = []
  openConnections = 0
  /** Stops of these wait for it, as for a sink that works: by `topic-partition`. */
  readonly slowStops = new Map<string, Promise<void>>()
  readonly #clock: Clock
  readonly #fetching = new Map<string, Fetching>()

  constructor(clock: Clock, clusterId = 'source-cluster') {
    this.#clock = clock
    this.clusterId = clusterId
  }

  addTopic(name: string, partitions: number): FakeSourceTopic {
    const topic = {
      topicId: randomUuid(),
      partitions: Array.from({ length: partitions }, () => new FakeSourcePartition()),
      configs: new Map<string, SourceTopicConfig>(),
    }
    this.topics.set(name, topic)
    return topic
  }

  growTopic(name: string, count: number): void {
    const partitions = this.topics.get(name)?.partitions
    while (partitions && partitions.length < count) partitions.push(new FakeSourcePartition())
  }

  /** Names of what is fetched now: `topic-partition`. */
  get fetched(): string[] {
    return [...this.#fetching.keys()].sort()
  }

  /** The fetches of these topics get no response. */
  readonly transactionalIds = new Map<bigint, string>()
  readonly stalled = new Set<string>()

  /** Answers every started fetch once, as a real fetcher would; partitions that said stop are not asked again. */
  async deliver(): Promise<void> {
    for (const fetching of [...this.#fetching.values()]) {
      this.refresh()
      await this.#deliverOne(fetching)
    }
  }

  /** Reports a trouble to every partition that is fetched. */
  async reportError(error: TransientFetchError): Promise<void> {
    for (const [key, fetching] of [...this.#fetching])
      if ((await fetching.sink.onTransientError(error)) === 'stop') this.#fetching.delete(key)
  }

  /** Tells every partition that a rate limit delays its next fetch. */
  throttle(limit: RateLimit): void {
    this.bindingLimit = limit
    for (const { sink } of this.#fetching.values()) sink.onThrottled(this.#clock.monotonicMs())
  }

  /** A fetcher with a bug: it asks for this partition (`topic-partition`) no more. */
  lose(key: string): void {
    this.#fetching.delete(key)
  }

  /** The processes that used this source are dead. */
  forgetConnections(): void {
    this.#fetching.clear()
    this.openConnections = 0
  }

  open(settings: SourceConnectionSettings, onTransientError: () => void = () => {}): SourceCluster {
    this.onTransientError = onTransientError
    this.opened.push(settings)
    this.openConnections++
    const started = new Set<string>()
    const watch = new SilenceWatch({ clock: this.#clock, probe: async () => await this.frozen })
    const cluster: SourceCluster = {
      whileResponding: work => watch.run(work),
      describeCluster: async () => {
        this.#beforeRequest()
        return { clusterId: this.clusterId, brokers: [] }
      },
      ...fakeSurvey(this, settings.bootstrapServers),
      replicationFactor: async ({ name }) => this.topics.get(name)?.replicas ?? 1,
      describeTopics: async (names, signal) => {
        if (this.metadataSilence) await abortable(this.metadataSilence, signal)
        this.refresh()
        return this.#describe(names === 'all' ? this.#listed() : names)
      },
      describeTopicConfigs: async names => {
        this.#beforeRequest()
        await this.configSilence
        return new Map(names.map(name => [name, this.topics.get(name)?.configs ?? new Map()]))
      },
      listOffsets: async (topic, partitions, query) => {
        await this.silence
        this.#beforeRequest()
        const failure = this.offsetFailures.get(topic)
        if (failure) throw new SourceError(failure, `the offsets of ${topic} cannot be listed`)
        const response = new Map(partitions.map(partition => [partition, this.#offset(topic, partition, query)]))
        this.afterListOffsets()
        return response
      },
      topicEnds: async (name, { includesUnreplicated, partitions }) => {
        await this.silence
        const [topic] = this.#describe([name])
        if (!topic) throw new SourceError('unknown-topic', `the source has no topic ${name}`)
        const ends = (this.topics.get(name)?.partitions ?? []).map(({ highWatermark, leaderEpoch }) => {
          return { offset: highWatermark + (includesUnreplicated ? this.admin.unreplicated : 0), leaderEpoch }
        })
        this.afterListOffsets()
        return {
          topicId: topic.topicId,
          ends: partitions?.flatMap(partition => ends[partition] ?? []) ?? ends,
          ...(this.admin.hidesUnreplicated && { omitsUnreplicated: true as const }),
        }
      },
      readBatches: async (topic, partition, { offset, replica, isolation }) => {
        this.#beforeRequest()
        const leader = this.topics.get(topic)?.partitions[partition]
        const served = replica === 2 ? leader?.follower : leader
        if (!served || isolation !== 'read_committed')
          return served?.from(offset, served.readBatchesMax) ?? Buffer.alloc(0)
        const { records, abortedBatches } = served.committedFrom(offset)
        return committedBatches(records, abortedBatches)
      },
      endOfEpoch: async (topic, partition, { epoch }) => {
        this.#beforeRequest()
        if (this.#lacksEpochs) throw new SourceError('unsupported-version', 'no OffsetForLeaderEpoch')
        const found = this.topics.get(topic)?.partitions[partition]
        if (!found) throw new SourceError('unknown-topic', `the source has no partition ${topic}-${partition}`)
        return this.#epochEnd(found, epoch)
      },
      openTransactions: async (topic, partitions) => {
        this.#beforeRequest()
        if (this.producersError) return { transactions: [], error: this.producersError }
        const transactions = partitions.flatMap(partition => {
          const found = this.topics.get(topic)?.partitions[partition]
          if (found?.openSince === undefined) return []
          const { openSince: startOffset, transactionalId, transaction } = found
          const lastWriteMs = this.#clock.nowMs()
          return [{ partition, producerId: 9n, startOffset, transactionalId, lastWriteMs, ...transaction }]
        })
        return { transactions }
      },
      transactionalIdOf: async producerId => {
        if (this.failure) throw new SourceError(this.failure.failure, this.failure.message)
        return this.transactionalIds.get(producerId)
      },
      transactionalProducers: async topic => {
        this.#beforeRequest()
        if (this.producersError) throw this.producersError
        const batches = this.topics.get(topic)?.partitions.flatMap(({ batches }) => batches) ?? []
        return batches
          .map(bytes => readBatchHeader(bytes, 0))
          .filter(header => isTransactional(header) && header.baseOffset >= (this.producersFrom.get(topic) ?? 0))
          .map(({ producerId }) => producerId)
      },
      transactionalWriters: async topic => {
        this.#beforeRequest()
        if (this.producersError) return { transactionalIds: [], unnamed: 0, error: this.producersError }
        const ids = this.topics.get(topic)?.partitions.flatMap(({ transactionalId }) => transactionalId ?? [])
        return { transactionalIds: [...new Set(ids)], unnamed: 0 }
      },
      describeAcls: async () => {
        this.#beforeRequest()
        return this.acls
      },
      ...sourceGroups(this, () => this.#beforeRequest()),
      fetcher: this.#fetcherOf(started),
      admin: this.admin,
      producer: { send: (...given) => this.produce(...given) },
      close: async () => {
        for (const key of started) this.#fetching.delete(key)
        this.openConnections--
      },
    }
    return { ...cluster, ...this.#freezable(cluster) }
  }

  #freezable(cluster: SourceCluster): Partial<SourceCluster> {
    const delayed = REQUESTS.map(name => {
      const send = cluster[name] as (...given: unknown[]) => Promise<unknown>
      return [name, (...given: unknown[]) => (this.frozen ? this.frozen.then(() => send(...given)) : send(...given))]
    })
    return Object.fromEntries(delayed)
  }

  #fetcherOf(started: Set<string>): SourceFetcher {
    return {
      start: (topic, partition, sink) => {
        const key = `${topic}-${partition}`
        started.add(key)
        if (!this.#fetching.has(key)) this.#fetching.set(key, { topic, partition, sink, checkedIn: -1, heldUntilMs: 0 })
      },
      stop: async (topic, partition) => {
        const key = `${topic}-${partition}`
        this.#fetching.delete(key)
        await this.slowStops.get(key)
      },
      limitRate: bytesPerSecond => {
        this.rateLimit = bytesPerSecond
      },
      waitsForLine: () => false,
      bindingLimit: () => this.bindingLimit,
      heldBackMs: 0,
    }
  }

  #beforeRequest(): void {
    this.refresh()
    const failed = this.failure ?? this.requestFailure
    if (failed) throw new SourceError(failed.failure, failed.message)
  }

  /** As a real source: what may not be described is not in a list. */
  #listed(): string[] {
    return [...this.topics.keys()].filter(name => !this.#isHidden(name))
  }

  #isHidden(name: string): boolean {
    return this.unreadable.has(name) || this.hides(name)
  }

  #describe(names: readonly string[]): SourceTopic[] {
    this.#beforeRequest()
    const denied = names.find(name => this.#isHidden(name))
    if (denied !== undefined)
      throw new SourceError('authorization', `the link is not authorized to describe topic ${denied}`)
    return names.flatMap(name => {
      const topic = this.topics.get(name)
      if (!topic) return []
      const partitions = topic.partitions.map(({ leaderEpoch }, partition) => ({ partition, leader: 1, leaderEpoch }))
      const access = { mayWrite: !this.unwritable.has(name), ...(this.withoutRead.has(name) && { mayRead: false }) }
      return [{ name, topicId: topic.topicId, internal: false, partitions, ...access }]
    })
  }

  #offset(topic: string, partition: number, query: Parameters<SourceCluster['listOffsets']>[2]): number {
    const { spec, isolation } = query
    const found = this.topics.get(topic)?.partitions[partition]
    if (spec === 'latest' && isolation === 'read_committed' && found?.openSince !== undefined) return found.openSince
    if (typeof spec === 'object' && found) {
      const first = found.batches
        .map(batch => readBatchHeader(batch, 0))
        .find(is => is.maxTimestamp >= spec.timestampMs)
      if (first) return Math.max(found.logStartOffset, first.baseOffset)
    }
    return (spec === 'earliest' ? found?.logStartOffset : found?.highWatermark) ?? -1
  }

  async #deliverOne(fetching: Fetching): Promise<void> {
    if (this.#clock.monotonicMs() < fetching.heldUntilMs || this.stalled.has(fetching.topic)) return
    const decision = await this.#deliver(fetching)
    const key = `${fetching.topic}-${fetching.partition}`
    if (decision === 'stop' && this.#fetching.get(key) === fetching) this.#fetching.delete(key)
    if (typeof decision === 'object') fetching.heldUntilMs = this.#clock.monotonicMs() + decision.retryAfterMs
  }

  /** One answer of the source to one partition. */
  async #deliver(fetching: Fetching): Promise<SinkDecision> {
    const { topic: name, partition, sink } = fetching
    const topic = this.topics.get(name)
    const source = topic?.partitions[partition]
    if (this.failure)
      return sink.onTransientError({
        kind: 'unreachable',
        failure: this.failure.failure,
        message: this.failure.message,
      })
    if (!topic) return sink.onTransientError({ kind: 'topic-missing', message: 'the topic is gone' })
    if (!source) return sink.onTransientError({ kind: 'partition-missing', message: 'the partition is gone' })
    const { lastSourceEpoch } = sink.position()
    if (fetching.checkedIn !== source.leaderEpoch && lastSourceEpoch !== undefined) {
      const decision = this.#lacksEpochs
        ? await sink.onEpochsUnavailable()
        : await sink.onEpochEnd({
            requestedEpoch: lastSourceEpoch,
            ...this.#epochEnd(source, lastSourceEpoch),
          })
      if (decision !== 'continue') return decision
    }
    fetching.checkedIn = source.leaderEpoch
    const offset = this.requestedOffset ?? sink.position().offset
    if (offset < source.logStartOffset || offset > source.highWatermark) {
      const range = { earliest: source.logStartOffset, latest: source.highWatermark, sentMs: this.#clock.monotonicMs() }
      return sink.onTransientError({ kind: 'offset-out-of-range', fetchOffset: offset, ...range })
    }
    const { highWatermark, logStartOffset, leaderEpoch } = source
    const bounds = { highWatermark, lastStableOffset: highWatermark, logStartOffset, leaderEpoch }
    const receivedMs = this.#clock.monotonicMs()
    // A copy, since a mirror log may stamp it.
    const records = Buffer.from((source.follower ?? source).from(offset, source.batchesMax))
    const origin = { replica: source.follower ? 2 : 1, isFromLeader: !source.follower }
    const committed = this.opened.at(-1)?.isolation === 'read_committed' && {
      ...source.committedFrom(offset),
      lastStableOffset: source.openSince ?? highWatermark,
    }
    return sink.onBatches({
      records,
      sentMs: receivedMs,
      unchangedAtMs: this.unchangedAtMs,
      receivedMs,
      fetchOffset: offset,
      ...bounds,
      ...origin,
      ...committed,
    })
  }

  get #lacksEpochs(): boolean {
    return this.missingApis.includes('OffsetForLeaderEpoch')
  }

  #epochEnd(source: FakeSourcePartition, requestedEpoch: number): EpochEnd {
    if (source.epochEnd && requestedEpoch <= source.epochEnd.epoch) return source.epochEnd
    const headers = source.batches.map(batch => readBatchHeader(batch, 0))
    const upTo = headers.filter(header => header.leaderEpoch <= requestedEpoch).at(-1)
    // Kafka knows its current epoch even if all records of that epoch are deleted.
    if (!upTo && requestedEpoch === source.leaderEpoch)
      return { epoch: requestedEpoch, endOffset: source.highWatermark }
    if (!upTo || requestedEpoch > source.leaderEpoch) return { epoch: -1, endOffset: -1 }
    return { epoch: upTo.leaderEpoch, endOffset: upTo.lastOffset + 1 }
  }
}
