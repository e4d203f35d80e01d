/** The client of one Kafka cluster: a pool of connections, metadata, and requests that follow partition leaders. */

import { SerialQueue } from '../../core/async/serial-queue.ts'
import type { SourceTopic } from '../../core/vocabulary/cluster-metadata.ts'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import type { Acl } from '../protocol/admin-entries.ts'
import { describeAcls } from './acl-requests.ts'
import { BrokerClient } from './broker-client.ts'
import {
  type BatchRange,
  type EpochQuery,
  type LeaderBatches,
  type OffsetQuery,
  SourcePartitions,
} from './leader-requests.ts'
import type { MetadataResult } from './metadata-request.ts'
import { ApiTimeout } from './pool/api-timeout.ts'
import { BrokerPool, type BrokerPoolOptions } from './pool/broker-pool.ts'
import { parseClientProperties } from './properties/parse-client-properties.ts'
import { type Connections, mergingNames, type NamesCall } from './shared-requests.ts'
import { sourceErrorForCode } from './source-error-of.ts'
import { type DirectoryListener, TopicDirectory } from './topic-directory.ts'

/** Takes Java or librdkafka client properties, and throws if they are invalid. Connects at the first request. */
export function openKafkaClient(
  properties: ReadonlyMap<string, string>,
  { clientId, ...environment }: Omit<BrokerPoolOptions, 'settings'> & { readonly clientId: string },
): KafkaClient {
  return new KafkaClient({ ...environment, settings: parseClientProperties(properties, clientId) })
}

/** A method that sends requests ends within `default.api.timeout.ms`, and rejects with SourceError. */
export class KafkaClient {
  readonly options: BrokerPoolOptions
  readonly pool: BrokerPool
  readonly connections: Connections = { to: brokerId => this.pool.sharedTo(brokerId) }
  /** Requests to a broker that the caller chooses. */
  readonly brokers = new BrokerClient(this.connections)
  /** Requests to partition leaders, without the API timeout. */
  readonly leaders: SourcePartitions
  readonly timeout: ApiTimeout
  /** The requests of the lane `mutation` take turns, so that none is sent behind one that gets throttled. */
  readonly mutations = new SerialQueue()
  readonly #metadata: NamesCall<MetadataResult>

  constructor(options: BrokerPoolOptions) {
    const { settings, clock, random } = options
    const { retryBackoffMs, requestTimeoutMs } = settings
    const describeTopic = (topic: string, signal?: AbortSignal) => this.describeTopic(topic, signal)
    this.options = options
    this.pool = new BrokerPool(options)
    this.leaders = new SourcePartitions({
      client: this.brokers,
      describeTopic,
      clock,
      random,
      retryBackoffMs,
      requestTimeoutMs,
      remote: this.pool.remote,
    })
    const explain = (error: SourceError) => this.pool.withUser(error)
    this.timeout = new ApiTimeout({ clock, timeoutMs: settings.apiTimeoutMs, remote: this.pool.remote, explain })
    this.#metadata = mergingNames((names, signal) => this.pool.metadata(names, { signal, withPermissions: true }))
  }

  /** A cache that keeps the metadata of its tracked topics current. The caller closes it. */
  openMetadataCache(listener: DirectoryListener): TopicDirectory {
    const { settings, clock, random } = this.options
    const { metadataMaxAgeMs: maxAgeMs, retryBackoffMs } = settings
    const query = (names: readonly string[]) => this.pool.metadata(names, { signal: this.pool.signal })
    return new TopicDirectory({ query, clock, random, maxAgeMs, retryBackoffMs }, listener)
  }

  /** The topics that exist, with the principal's permissions. Concurrent calls share a request. */
  describeTopics(names: readonly string[] | 'all', signal?: AbortSignal): Promise<SourceTopic[]> {
    return this.timeout.run(
      stop => (names === 'all' ? describeAllTopics(this.pool, stop) : this.#describe(names, stop)),
      signal,
    )
  }

  /** For use inside another request, whose API timeout `signal` carries. */
  async describeTopic(name: string, signal?: AbortSignal): Promise<SourceTopic> {
    const [topic] = await this.#describe([name], signal)
    if (!topic) throw new SourceError('unknown-topic', `the ${this.pool.remote} has no topic ${name}`)
    return topic
  }

  listOffsets(topic: string, partitions: readonly number[], query: OffsetQuery): Promise<Map<number, number>> {
    return this.timeout.run(signal => this.leaders.listOffsets(topic, partitions, { ...query, signal }), query.signal)
  }

  readBatches(topic: string, partition: number, range: BatchRange): Promise<LeaderBatches> {
    return this.timeout.run(signal => this.leaders.readBatches(topic, partition, { ...range, signal }), range.signal)
  }

  endOfEpoch(topic: string, partition: number, query: EpochQuery): Promise<{ epoch: number; endOffset: number }> {
    return this.timeout.run(signal => this.leaders.endOfEpoch(topic, partition, { ...query, signal }), query.signal)
  }

  /** Undefined if the cluster has no authorizer. */
  describeAcls(signal?: AbortSignal): Promise<Acl[] | undefined> {
    return this.timeout.run(stop => this.pool.sendToAny(to => describeAcls(to, { signal: stop }), stop), signal)
  }

  close(): Promise<void> {
    return this.pool.close()
  }

  /** A topic that cannot be described fails only the calls that name it. */
  async #describe(names: readonly string[], signal?: AbortSignal): Promise<SourceTopic[]> {
    const { topics } = await this.#metadata(names, signal)
    return [...new Set(names)].flatMap(name => {
      const found = topics.get(name)
      if (found?.kind === 'unauthorized')
        throw new SourceError(
          'authorization',
          `the ${this.pool.owner} is not authorized to describe ${this.pool.remote} topic ${name}`,
        )
      if (found?.kind === 'unavailable') throw sourceErrorForCode(found.errorCode, `describing topic ${name}`)
      return found?.kind === 'present' ? [found.topic] : []
    })
  }
}

export async function describeAllTopics(pool: BrokerPool, signal?: AbortSignal): Promise<SourceTopic[]> {
  const { topics } = await pool.metadata('all', { signal, withPermissions: true })
  return [...topics.values()].flatMap(found => (found.kind === 'present' ? [found.topic] : []))
}
