/**
 * The destination's topics and partition leaders. The engine removes the mirror of a topic that is gone, so a topic
 * leaves the cache only when every live broker denies that it exists. One broker may lag, and a listing also omits the
 * topics that the principal may not describe.
 */

import type { Uuid } from '../../../../core/uuid.ts'
import type { SourceTopic } from '../../../../core/vocabulary/cluster-metadata.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import { fetchMetadata, type TopicResult } from '../../../../kafka/client/metadata-request.ts'
import { type BrokerCall, mergingNames, type NamesCall, perBroker } from '../../../../kafka/client/shared-requests.ts'
import { withoutOlderEpochs } from '../../../../kafka/client/topic-directory.ts'
import type { BrokerConnection } from '../../../../kafka/network/broker-connection.ts'
import type { DestinationTopic } from '../../../../link/ports/index.ts'
import type { Propagation } from './propagation.ts'

type Identity = Pick<DestinationTopic, 'name' | 'topicId'>

export interface TopicCacheOptions {
  readonly client: KafkaClient
  readonly propagation: Propagation
  /** Called after a topic was added or removed, or has gained partitions. */
  readonly onChanged: () => void
}

export class TopicCache {
  readonly #options: TopicCacheOptions
  readonly #byName = new Map<string, SourceTopic>()
  readonly #byId = new Map<Uuid, SourceTopic>()
  readonly #deleted = new Set<Uuid>()
  readonly #describeAt: BrokerCall<string, TopicResult | undefined>
  readonly #describe: NamesCall<void>

  constructor(options: TopicCacheOptions) {
    const { client } = options
    this.#options = options
    this.#describeAt = perBroker(client.connections, {
      keyOf: name => name,
      async send(connection, names) {
        const { topics } = await fetchMetadata(connection as BrokerConnection, names)
        return name => topics.get(name)
      },
    })
    this.#describe = mergingNames(async names => void (await this.#read(names)))
  }

  byName(name: string): SourceTopic | undefined {
    return this.#byName.get(name)
  }

  byId(topicId: Uuid): SourceTopic | undefined {
    return this.#byId.get(topicId)
  }

  get size(): number {
    return this.#byId.size
  }

  all(): SourceTopic[] {
    return [...this.#byId.values()]
  }

  isDeleted(topicId: Uuid): boolean {
    return this.#deleted.has(topicId)
  }

  /** Concurrent calls share a request. */
  refresh(name: string): Promise<void> {
    return this.#describe([name])
  }

  /** Asks one broker, and leaves the cache as it is. */
  async idAt(brokerId: number, name: string): Promise<Uuid | undefined> {
    return topicOf(await this.#describeAt(brokerId, name))?.topicId
  }

  /** `expected` are topics that have existed, whether or not this node has seen them. */
  async poll(expected: readonly Identity[]): Promise<void> {
    const known = [...this.#byId.values(), ...expected.filter(({ topicId }) => !this.#deleted.has(topicId))]
    const listed = await this.#read('all')
    const absent = known.filter(({ name, topicId }) => topicOf(listed.get(name))?.topicId !== topicId)
    await Promise.all(absent.map(topic => this.#checkDeletion(topic)))
  }

  /** Waits until the brokers show the topic with at least this many partitions. Undefined if none of them does. */
  async awaitPartitions(name: string, count: number): Promise<SourceTopic | undefined> {
    await this.#options.propagation.wait(async brokerId => {
      const topic = topicOf(await this.#describeAt(brokerId, name))
      if (topic) this.#learn(topic)
      return topic !== undefined && !this.#deleted.has(topic.topicId) && topic.partitions.length >= count
    })
    const topic = this.#byName.get(name)
    return topic && topic.partitions.length >= count ? topic : undefined
  }

  async #read(names: readonly string[] | 'all'): Promise<ReadonlyMap<string, TopicResult>> {
    const { timeout, pool } = this.#options.client
    const { topics } = await timeout.run(signal => pool.metadata(names, { signal }))
    for (const result of topics.values()) if (result.kind === 'present') this.#learn(result.topic)
    return topics
  }

  /** A topic with another id may be the predecessor of the cached one, so it does not replace that. */
  #learn(topic: SourceTopic): void {
    const known = this.#byName.get(topic.name)
    if (this.#deleted.has(topic.topicId)) return
    if (known && (known.topicId !== topic.topicId || known.partitions.length > topic.partitions.length)) return
    const before = known && ({ kind: 'present', topic: known } as const)
    const merged = topicOf(withoutOlderEpochs({ kind: 'present', topic }, before)) ?? topic
    this.#byName.set(topic.name, merged)
    this.#byId.set(topic.topicId, merged)
    if (known?.partitions.length !== topic.partitions.length) this.#options.onChanged()
  }

  async #checkDeletion({ name, topicId }: Identity): Promise<void> {
    const results = await this.#options.propagation.responses(brokerId => this.#describeAt(brokerId, name))
    const isGone = (result: TopicResult | undefined): boolean =>
      result?.kind === 'missing' || (result?.kind === 'present' && result.topic.topicId !== topicId)
    if (results.length === 0 || !results.every(isGone)) return
    this.remove({ name, topicId })
    for (const result of results) if (result?.kind === 'present') this.#learn(result.topic)
  }

  /** The caller has proof that the topic no longer exists. */
  remove({ name, topicId }: Identity): void {
    this.#deleted.add(topicId)
    if (this.#byId.delete(topicId)) this.#byName.delete(name)
    this.#options.onChanged()
  }
}

const topicOf = (result: TopicResult | undefined): SourceTopic | undefined =>
  result?.kind === 'present' ? result.topic : undefined
