/**
 * The destination's topics, configs and ACLs in memory. It polls the cluster, and shows this node's changes at once.
 */

import type { Timer } from '../../../../core/async/clock.ts'
import { scanPeriodMs } from '../../../../core/async/scan-period.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { Logger } from '../../../../core/logger.ts'
import { type Uuid, ZERO_UUID } from '../../../../core/uuid.ts'
import type { DestinationTopic, DestinationTopicConfig } from '../../../../link/ports/index.ts'
import type { SendChange } from '../changes-in-flight.ts'
import type { Store } from '../members/members.ts'
import { StoredValues } from '../stored-values.ts'
import { AclCache } from './acl-cache.ts'
import { sendToAny } from './admin-requests.ts'
import {
  type ClusterFacts,
  type ClusterFactsOptions,
  readClusterFacts,
  readClusterPermissions,
} from './cluster-facts.ts'
import { ConfigCache } from './config-cache.ts'
import { Propagation } from './propagation.ts'
import { TopicCache } from './topic-cache.ts'

export interface ClusterCacheOptions extends ClusterFactsOptions {
  readonly store: Store
  readonly underLease: SendChange
  readonly logger: Logger
}

export interface ClusterCacheListener {
  onTopicsChanged(): void
  /** Reports the topics whose configs or ACLs may have been changed by others. */
  onDisturbed(topicIds: readonly Uuid[]): void
  /** Called after every poll for each remembered topic that no longer exists, until it resolves to true. */
  onDeleted(topic: DestinationTopic): Promise<boolean>
}

const POLL_MS = 2000
/** A poll takes about as long for so many partitions as for a topic. */
const PARTITIONS_PER_TOPIC = 5
const FACTS_MS = 60_000
/** Polls may fail for this long before the cache counts as outdated. */
const STALE_MS = 30_000

export class ClusterCache {
  readonly topics: TopicCache
  readonly configs: ConfigCache
  readonly acls: AclCache
  readonly #options: ClusterCacheOptions
  /** The topics that are or were mirrors, by id. Another node may have created one since this node's last poll. */
  readonly #remembered: StoredValues<Omit<DestinationTopic, 'topicId'>>
  #facts: ClusterFacts
  #factsAtMs: number
  #factsReads = 0
  #polledAtMs: number
  #listener: ClusterCacheListener | undefined
  #timer: Timer | undefined

  private constructor(options: ClusterCacheOptions, facts: ClusterFacts) {
    const { client, store, clock, underLease } = options
    const propagation = new Propagation(client, clock)
    this.#options = options
    this.#facts = facts
    this.#factsAtMs = clock.monotonicMs()
    this.#polledAtMs = clock.monotonicMs()
    this.#remembered = new StoredValues(store, 'topic/')
    this.topics = new TopicCache({ client, propagation, onChanged: () => this.#listener?.onTopicsChanged() })
    this.configs = new ConfigCache(client, propagation, underLease)
    this.acls = new AclCache(client, propagation, underLease)
  }

  /** Resolves after the first poll. */
  static async open(options: ClusterCacheOptions): Promise<ClusterCache> {
    const cache = new ClusterCache(options, await readClusterFacts(options))
    await cache.poll()
    if (cache.topics.byId(ZERO_UUID))
      throw new Error('the destination reports no topic ids. Client mode needs Kafka 2.8 or later')
    return cache
  }

  get facts(): ClusterFacts {
    return this.#facts
  }

  /** A mirror that this node cannot describe counts as present until the brokers deny that it exists. */
  topicById(topicId: Uuid): DestinationTopic | undefined {
    const topic = this.topics.byId(topicId)
    if (topic) return { name: topic.name, topicId, partitions: topic.partitions.length }
    return this.topics.isDeleted(topicId) ? undefined : this.#rememberedTopic(topicId)
  }

  requireTopic(topicId: Uuid): DestinationTopic {
    const topic = this.topicById(topicId)
    if (!topic) throw new Error(`topic ${topicId} does not exist on this cluster`)
    return topic
  }

  /** Call this before the engine records a mirror, so that no node takes its topic for deleted. */
  remember({ topicId, name, partitions }: DestinationTopic): Promise<void> {
    return this.#remembered.put(topicId, { name, partitions })
  }

  isRemembered(topicId: Uuid): boolean {
    return this.#remembered.get(topicId) !== undefined
  }

  /** Reads a topic's leaders, and its configs if they are unknown, without waiting for the next poll. */
  async refresh(topicId: Uuid): Promise<void> {
    const topic = this.requireTopic(topicId)
    await Promise.all([this.topics.refresh(topic.name), this.configs.loadUnknown(topic)])
  }

  defaultConfig(key: string): string | null | undefined {
    return this.#facts.defaults[0]?.get(key)
  }

  /** True if every broker gives this value to a topic without an override. */
  isDefault(key: string, value: string): boolean {
    const { defaults, uncertainDefaults } = this.#facts
    return !uncertainDefaults.has(key) && defaults.every(atBroker => atBroker.get(key) === value)
  }

  config(topicId: Uuid, key: string): DestinationTopicConfig | undefined {
    const overrides = this.configs.of(topicId)
    const inherited = this.defaultConfig(key)
    if (!overrides || inherited === undefined) return undefined
    return { value: overrides.get(key) ?? inherited, overridden: overrides.has(key), inherited }
  }

  /** Changes whenever a result of `config` may. */
  get configsVersion(): number {
    return this.configs.version + this.#factsReads
  }

  staleReason(): string | undefined {
    const ageMs = this.#options.clock.monotonicMs() - this.#polledAtMs
    if (ageMs < STALE_MS + this.#periodMs()) return undefined
    return (
      `this node has not read the destination's metadata for ${Math.round(ageMs / 1000)} s. ` +
      'Check the brokers, the network path to them, and the log of this node'
    )
  }

  /** Polls until `close`. */
  start(listener: ClusterCacheListener): void {
    const { clock, logger } = this.#options
    let loggedError: string | undefined
    const schedule = (): void => {
      if (this.#listener) this.#timer = clock.after(this.#periodMs(), () => void run())
    }
    const run = async (): Promise<void> => {
      const error = await this.poll().then(() => undefined, messageOf)
      if (error !== undefined && error !== loggedError && this.#listener)
        logger.warn("could not poll the destination's metadata", { error })
      loggedError = error
      schedule()
    }
    this.#listener = listener
    schedule()
  }

  close(): void {
    this.#listener = undefined
    this.#timer?.cancel()
  }

  async poll(): Promise<void> {
    const { clock } = this.#options
    const remembered = this.#remembered.keys().flatMap(topicId => this.#rememberedTopic(topicId as Uuid) ?? [])
    await this.topics.poll(remembered)
    const reconfigured = await this.configs.poll(this.topics.all())
    const haveAclsChanged = await this.pollAcls()
    if (!haveAclsChanged && reconfigured.length > 0) this.#listener?.onDisturbed(reconfigured)
    this.#polledAtMs = clock.monotonicMs()
    if (this.#polledAtMs - this.#factsAtMs >= FACTS_MS) {
      this.#facts = await readClusterFacts(this.#options)
      this.#factsAtMs = clock.monotonicMs()
      this.#factsReads++
    }
    await Promise.all(remembered.filter(({ topicId }) => this.topics.isDeleted(topicId)).map(this.#forget))
  }

  /** Resolves to true if the ACLs have changed. That disturbs every remembered topic. */
  async pollAcls(): Promise<boolean> {
    if (!(await this.acls.poll())) return false
    const permissions = await sendToAny(this.#options.client, readClusterPermissions)
    this.#facts = { ...this.#facts, ...permissions }
    const disturbed = this.#remembered.keys() as Uuid[]
    if (disturbed.length > 0) this.#listener?.onDisturbed(disturbed)
    return true
  }

  readonly #forget = async (topic: DestinationTopic): Promise<void> => {
    if (await this.#listener?.onDeleted(topic)) await this.#remembered.put(topic.topicId, undefined)
  }

  #rememberedTopic(topicId: Uuid): DestinationTopic | undefined {
    const stored = this.#remembered.get(topicId)
    return stored && { ...stored, topicId }
  }

  #periodMs(): number {
    const partitions = this.topics.all().reduce((sum, topic) => sum + topic.partitions.length, 0)
    return scanPeriodMs(POLL_MS, Math.max(this.topics.size, partitions / PARTITIONS_PER_TOPIC))
  }
}
