/** Implements the link engine's source ports for a Kafka cluster. */

import { ByteBudget } from '../../core/async/byte-budget.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { Random } from '../../core/async/random.ts'
import type { Logger } from '../../core/logger.ts'
import { SilenceWatch } from '../../core/silence-watch.ts'
import type { EndsQuery, TopicEnds } from '../../core/vocabulary/cluster-metadata.ts'
import type { GroupConfigResults } from '../../core/vocabulary/group-config-result.ts'
import type { GroupMembership } from '../../core/vocabulary/group-members.ts'
import { describeGroupConfigs } from '../../kafka/client/group-config-requests.ts'
import { KafkaClient } from '../../kafka/client/kafka-client.ts'
import type { EpochQuery, LeaderBatches, OffsetQuery } from '../../kafka/client/leader-requests.ts'
import type { ApiTimeout } from '../../kafka/client/pool/api-timeout.ts'
import type { NameServices } from '../../kafka/client/pool/bootstrap-names.ts'
import type { BrokerPool, BrokerPoolOptions } from '../../kafka/client/pool/broker-pool.ts'
import type { ObservedRequest } from '../../kafka/client/pool/observed-request.ts'
import type { LinkAccess } from '../../kafka/client/security/link-access.ts'
import type { DirectoryListener } from '../../kafka/client/topic-directory.ts'
import { FrameBuffers } from '../../kafka/network/frame-buffers.ts'
import { committedBatches } from '../../kafka/protocol/batches/committed-batches.ts'
import type {
  ClusterAcls,
  DescribedTransactions,
  EpochEnd,
  GroupPartitions,
  SecretBox,
  SourceAdmin,
  SourceCluster,
  SourceClusterFactory,
  SourceClusterFacts,
  SourceConnectionSettings,
  SourceFetcher,
  SourceGroupListing,
  SourceGroupOffsets,
  SourceProbe,
  SourceSurvey,
  SourceTopic,
  SourceTopicConfig,
  StableGroupOffsets,
  TransactionalWriters,
} from '../../link/ports/index.ts'
import { sourceAdmin } from './admin-requests.ts'
import { isKnownAsJoinedNode } from './config-authority.ts'
import { FetchThrottle } from './fetch/fetch-throttle.ts'
import { KafkaSourceFetcher } from './fetch/source-fetcher.ts'
import type { SentProduce } from './fetch/trailing-fetches.ts'
import { KafkaSourceProducer } from './produce/source-producer.ts'
import { nextScanBytes, SCAN_BYTES_MAX, SCAN_BYTES_MIN, SCAN_PROBE_BYTES } from './scan-size.ts'
import { sourceApis } from './source-apis.ts'
import { SourceGroups } from './source-groups.ts'
import { connectToAny, probe, surveySource } from './source-survey.ts'
import { SourceTransactions } from './source-transactions.ts'
import { describeCluster, SourceConfigs } from './topic-requests.ts'

export interface KafkaSourceOptions extends NameServices, Pick<BrokerPoolOptions, 'dialFor' | 'gates'> {
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  /** The in-flight byte budget that all links of this node share, in addition to their own. */
  readonly nodeBudget?: ByteBudget
  /** Decrypts the secrets of links. */
  readonly secrets?: SecretBox
  /** What the properties of links may read and call. */
  readonly access?: LinkAccess
  /** Called for every response from a source. */
  readonly observe?: (request: ObservedRequest) => void
}

/** The limit on idle response buffers that are kept for reuse. */
const IDLE_FRAME_BYTES_MAX = 128 * 1024 * 1024

/** Opens source clusters that share the node's byte budget and response buffers. */
export function kafkaSource(options: KafkaSourceOptions): SourceClusterFactory {
  const frames = new FrameBuffers({ idleBytesMax: IDLE_FRAME_BYTES_MAX, clock: options.clock })
  return {
    open: (settings, onTransientError) => new KafkaSourceCluster(settings, { ...options, frames, onTransientError }),
  }
}

interface ClusterOptions extends KafkaSourceOptions {
  readonly frames: FrameBuffers
  readonly onTransientError: (() => void) | undefined
}

class KafkaSourceCluster implements SourceCluster {
  readonly fetcher: SourceFetcher
  readonly admin: SourceAdmin
  readonly producer: KafkaSourceProducer
  readonly #settings: SourceConnectionSettings
  readonly #pool: BrokerPool
  readonly #client: KafkaClient
  readonly #configs: SourceConfigs
  readonly #groups: SourceGroups
  readonly #transactions: SourceTransactions
  readonly #fetcher: KafkaSourceFetcher
  readonly #bounded: ApiTimeout
  readonly #throttle: FetchThrottle
  readonly #silence: SilenceWatch
  readonly #clock: Clock
  /** By broker id. The topics that are planned together share a request. */
  readonly #identifying = new Map<number, Promise<boolean>>()
  #scanBytes = SCAN_BYTES_MIN

  constructor(settings: SourceConnectionSettings, options: ClusterOptions) {
    const { nodeBudget, ...given } = options
    const { clock, random, logger } = options
    this.#silence = new SilenceWatch({ clock, probe: signal => connectToAny(pool, settings.bootstrapServers, signal) })
    const observe = (request: ObservedRequest): void => {
      this.#silence.responded()
      options.observe?.(request)
    }
    const client = new KafkaClient({ ...given, settings, observe, apis: sourceApis })
    const { pool, leaders, connections } = client
    const openDirectory = (listener: DirectoryListener) => client.openMetadataCache(listener)
    const acquire = budgetOf(settings, nodeBudget)
    const shared = { settings, pool, leaders, openDirectory, acquire, clock, random, logger }
    this.#settings = settings
    this.#clock = clock
    this.#pool = pool
    this.#client = client
    this.#configs = new SourceConfigs(pool)
    this.#groups = new SourceGroups(client, clock)
    this.#transactions = new SourceTransactions(pool, connections)
    this.#throttle = new FetchThrottle(clock)
    this.#bounded = client.timeout
    this.#fetcher = new KafkaSourceFetcher({ ...shared, throttle: this.#throttle })
    this.fetcher = this.#fetcher
    this.admin = sourceAdmin(client)
    // Like a fetch, a forwarded batch keeps to the reconnect backoff.
    const connect = (brokerId: number) => pool.connectTo(brokerId, pool.signal, 'fetch')
    const { retryBackoffMs, requestTimeoutMs } = settings
    const onSent = (sent: SentProduce) => this.#fetcher.trailing.follow(sent)
    this.producer = new KafkaSourceProducer({ connect, onSent, openDirectory, retryBackoffMs, requestTimeoutMs, clock })
  }

  describeCluster(signal?: AbortSignal): Promise<SourceClusterFacts> {
    return this.#bounded.run(stop => describeCluster(this.#pool, stop), signal)
  }

  probe(topics: readonly string[], signal?: AbortSignal): Promise<SourceProbe> {
    return this.#bounded.run(stop => probe(this.#pool, topics, stop), signal)
  }

  survey(signal?: AbortSignal): Promise<SourceSurvey> {
    return surveySource(this.#pool, { ...this.#settings, clock: this.#clock }, signal)
  }

  async describeTopics(names: readonly string[] | 'all', signal?: AbortSignal): Promise<SourceTopic[]> {
    if (names.length === 0) return []
    return await this.#client.describeTopics(names, signal)
  }

  async replicationFactor({ name, replicas = [] }: SourceTopic): Promise<number> {
    if (replicas.length <= 1) return 1
    const isNode = (id: number): Promise<boolean> =>
      this.#identifying.getOrInsertComputed(id, () =>
        isKnownAsJoinedNode({ pool: this.#pool, clock: this.#clock }, id, name).finally(() =>
          this.#identifying.delete(id),
        ),
      )
    const nodes = (await Promise.all(replicas.map(isNode))).filter(Boolean)
    return Math.max(1, replicas.length - nodes.length)
  }

  describeTopicConfigs(
    names: readonly string[],
    signal?: AbortSignal,
    keys?: readonly string[],
  ): Promise<Map<string, Map<string, SourceTopicConfig>>> {
    return this.#bounded.run(stop => this.#configs.configs(names, stop, keys), signal)
  }

  listOffsets(topic: string, partitions: readonly number[], query: OffsetQuery): Promise<Map<number, number>> {
    return this.#client.listOffsets(topic, partitions, query)
  }

  topicEnds(topic: string, query: EndsQuery): Promise<TopicEnds> {
    return this.#client.leaders.topicEnds(topic, query)
  }

  /** These reads count against the link's rate limit, as fetches do. */
  async readBatches(
    topic: string,
    partition: number,
    range: Parameters<SourceCluster['readBatches']>[2],
  ): Promise<Buffer> {
    const { offset, replica, isolation, takesTurns = false, signal = this.#pool.signal } = range
    const read = async (maxBytes: number): Promise<LeaderBatches> => {
      signal.throwIfAborted()
      const batches = await this.#client.readBatches(topic, partition, {
        offset,
        maxBytes,
        replica,
        isolation,
        known: range.known,
        signal: range.signal,
      })
      this.#throttle.pay(batches.records.length)
      return batches
    }
    const visible = ({ records, abortedBatches }: LeaderBatches): Buffer =>
      isolation === 'read_committed' ? committedBatches(records, abortedBatches) : records
    if (!takesTurns) return visible(await read(range.maxBytes))
    await this.#throttle.turn(signal)
    const startMs = this.#clock.monotonicMs()
    const first = await read(this.#throttle.turnBytes(Math.min(range.maxBytes, this.#scanBytes, SCAN_BYTES_MAX)))
    const elapsedMs = this.#clock.monotonicMs() - startMs
    const all = await this.#fetcher.backfill.readOn(first, { ...range, signal })
    this.#scanBytes = all ? SCAN_PROBE_BYTES : nextScanBytes(first.records.length, elapsedMs)
    return all ?? visible(first)
  }

  endOfEpoch(topic: string, partition: number, query: EpochQuery): Promise<EpochEnd> {
    return this.#client.endOfEpoch(topic, partition, query)
  }

  listGroups(signal?: AbortSignal): Promise<SourceGroupListing> {
    return this.#bounded.run(stop => this.#groups.list(stop), signal)
  }

  groupOffsets(groupIds: readonly string[], signal?: AbortSignal): Promise<SourceGroupOffsets> {
    return this.#bounded.run(stop => this.#groups.offsets(groupIds, stop), signal)
  }

  groupConfigs(groupIds: readonly string[], signal?: AbortSignal): Promise<GroupConfigResults> {
    return this.#bounded.run(stop => this.#pool.sendToAny(to => describeGroupConfigs(to, groupIds, stop), stop), signal)
  }

  groupMembers(groupId: string, signal?: AbortSignal): Promise<GroupMembership> {
    return this.#bounded.run(stop => this.#groups.members(groupId, stop), signal)
  }

  stableGroupOffsets(
    groups: readonly GroupPartitions[],
    signal?: AbortSignal,
  ): Promise<StableGroupOffsets | undefined> {
    return this.#bounded.run(stop => this.#groups.stableOffsets(groups, stop), signal)
  }

  shareGroupOffsets(groupIds: readonly string[], signal?: AbortSignal): Promise<SourceGroupOffsets | undefined> {
    return this.#bounded.run(stop => this.#groups.shareOffsets(groupIds, stop), signal)
  }

  openTransactions(topic: string, partitions: readonly number[], signal?: AbortSignal): Promise<DescribedTransactions> {
    return this.#bounded.run(async stop => {
      const described = await this.#client.describeTopic(topic, stop)
      return await this.#transactions.open(described, partitions, stop)
    }, signal)
  }

  transactionalIdOf(producerId: bigint, signal?: AbortSignal): Promise<string | undefined> {
    return this.#bounded.run(stop => this.#transactions.idOf(producerId, stop), signal)
  }

  transactionalProducers(topic: string, signal: AbortSignal, sinceMs?: number): Promise<bigint[]> {
    return this.#bounded.run(
      async stop => await this.#transactions.producerIds(await this.#client.describeTopic(topic, stop), stop, sinceMs),
      signal,
    )
  }

  transactionalWriters(topic: string, signal?: AbortSignal): Promise<TransactionalWriters> {
    return this.#bounded.run(
      async stop => await this.#transactions.writers(await this.#client.describeTopic(topic, stop), stop),
      signal,
    )
  }

  async describeAcls(signal?: AbortSignal): Promise<ClusterAcls> {
    const acls = await this.#client.describeAcls(signal)
    return acls ? { kind: 'acls', acls } : { kind: 'security-disabled' }
  }

  whileResponding<T>(work: () => Promise<T>): Promise<T> {
    return this.#silence.run(work)
  }

  async close(): Promise<void> {
    this.producer.close()
    await this.#fetcher.close()
    await this.#pool.close()
  }
}

/** Always acquires the link's budget before the node's, so that a link at its own limit holds none of the node's. */
function budgetOf(settings: SourceConnectionSettings, nodeBudget: ByteBudget | undefined) {
  const own = new ByteBudget(settings.fetch.inFlightBytesMax)
  return async (bytes: number, signal: AbortSignal): Promise<() => void> => {
    const releaseOwn = await own.acquire(bytes, signal)
    try {
      const releaseNode = await nodeBudget?.acquire(bytes, signal)
      return () => {
        releaseNode?.()
        releaseOwn()
      }
    } catch (error) {
      releaseOwn()
      throw error
    }
  }
}
