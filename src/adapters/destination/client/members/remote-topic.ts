/** An internal topic of Lockstep in a cluster that this node reaches only as a client. */

import type { ApiError } from '../../../../broker/metadata/api-error.ts'
import { isRefusal, missingPermission } from '../../../../broker/metadata/missing-permission.ts'
import { Backoff } from '../../../../core/async/backoff.ts'
import { retryUntil } from '../../../../core/async/time-limit.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { describeConfigs } from '../../../../kafka/client/config-requests.ts'
import type { TopicResult } from '../../../../kafka/client/metadata-request.ts'
import { createTopics } from '../../../../kafka/client/topic-requests.ts'
import { isThrottled } from '../../../../kafka/network/mutation-quota.ts'
import { ErrorCode, errorName } from '../../../../kafka/protocol/errors.ts'
import type { StateRecord } from '../../../../link/ports/index.ts'
import { type ConfigChanges, createWithAccepted } from '../../accepted-configs.ts'
import type { InternalTopic } from '../../internal-topics/internal-topic.ts'
import { TopicWriter } from '../../internal-topics/topic-writer.ts'
import { changeTopics, changeTopicsWithinQuota } from '../cache/controller-requests.ts'
import type { Environment } from './environment.ts'
import { countKafkaBrokers } from './kafka-brokers.ts'
import { checkCode, Refused } from './refusals.ts'

export interface RemoteTopicOptions extends Environment {
  readonly name: string
  readonly cleanupPolicy: 'compact' | 'delete'
  /** Each is lowered or left out if the cluster refuses it, as managed services do with some configs. */
  readonly configs: Readonly<Record<string, string>>
}

const REPLICAS = 3
const RETRY_DEADLINE_MS = 15_000

/** Kafka's controller counts stopped brokers too, so an outage cannot cause this. A policy's minimum does not match. */
const isShortOfBrokers = ({ errorCode, errorMessage }: ApiError): boolean =>
  errorCode === ErrorCode.INVALID_REPLICATION_FACTOR && /only \d+ broker/.test(errorMessage ?? '')

const REFUSED_FACTOR: ReadonlySet<number> = new Set([ErrorCode.INVALID_REPLICATION_FACTOR, ErrorCode.POLICY_VIOLATION])

export class RemoteTopic implements InternalTopic {
  readonly name: string
  readonly #options: RemoteTopicOptions
  readonly #writer: TopicWriter
  #topicId: Uuid | undefined
  #leader = -1
  #isEnsured = false

  constructor(options: RemoteTopicOptions) {
    this.name = options.name
    this.#options = options
    this.#writer = new TopicWriter({ topic: this, brokers: options.client.connections, clock: options.clock })
  }

  get leader(): number {
    return this.#leader
  }

  /** Resolves when the topic has a leader. */
  async ensure(): Promise<void> {
    if (this.#isEnsured) return
    const isNew = (await this.#describe())?.kind === 'missing'
    if (isNew) await this.#create()
    await this.retrying(async () => {
      if (this.#leader < 0) await this.refresh()
      if (this.#leader < 0) throw new Error(`${this.name} has no leader now`)
      if (!isNew) await this.#checkCleanupPolicy()
    })
    this.#isEnsured = true
  }

  async refresh(): Promise<void> {
    const found = await this.#describe()
    if (found?.kind !== 'present') throw new Error(`the destination does not report topic ${this.name}`)
    const { topicId, partitions } = found.topic
    this.#topicId ??= topicId
    // The offsets that this node has read mean nothing in another topic.
    this.#leader = topicId === this.#topicId ? (partitions[0]?.leader ?? -1) : -1
    if (topicId !== this.#topicId) throw new Refused(`${this.name} was deleted and recreated: restart this node`)
  }

  /** Appends one batch outside a transaction. A retry can append it twice. */
  append(records: readonly StateRecord[]): Promise<void> {
    return this.retrying(() => this.#writer.append(records))
  }

  /** Repeats a request to the leader after a change of leaders. */
  async retrying<T>(request: () => Promise<T>): Promise<T> {
    const { client, clock, random } = this.#options
    const backoff = new Backoff({ initialMs: 50, maxMs: 1000, random })
    const { signal } = client.pool
    const when = (error: unknown): boolean => !(error instanceof Refused || signal.aborted)
    const untilMs = clock.monotonicMs() + RETRY_DEADLINE_MS
    return await retryUntil({ clock, untilMs, delay: backoff, when, signal }, async () => {
      if (backoff.attempts > 0) await this.refresh()
      return await request()
    })
  }

  async #describe(): Promise<TopicResult | undefined> {
    const { name } = this
    const found = (await this.#options.client.pool.metadata([name])).topics.get(name)
    if (found?.kind !== 'unauthorized') return found
    throw new Refused(missingPermission({ operation: 'READ', resource: 'TOPIC', name }))
  }

  async #create(): Promise<void> {
    const { name, logger } = this.#options
    const { running, replicasMax } = await countKafkaBrokers(this.#options)
    let replicas = Math.min(REPLICAS, replicasMax)
    let result = await this.#createWith(replicas, running)
    // The controller places no replica on a cordoned broker, such as a joined node that has not revealed itself. A
    // small cluster may have a policy against more replicas than it has brokers.
    while (replicas > 1 && (isShortOfBrokers(result) || (replicas > running && REFUSED_FACTOR.has(result.errorCode))))
      result = await this.#createWith(--replicas, running)
    const { errorCode, errorMessage, refused } = result
    for (const { key, wanted: value, reason } of refused)
      logger.warn('the destination refuses a config of an internal topic', { topic: name, key, value, reason })
    if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return
    const reason = isRefusal(errorCode)
      ? missingPermission({ operation: 'CREATE', resource: 'TOPIC', name })
      : (errorMessage ?? errorName(errorCode))
    throw new (isThrottled(result) ? Error : Refused)(`${name} could not be created: ${reason}`)
  }

  #createWith(replicationFactor: number, runningBrokers: number): ReturnType<typeof createWithAccepted> {
    const { client, name, cleanupPolicy, configs } = this.#options
    const create = async (optional: ConfigChanges, validateOnly: boolean) => {
      const all = new Map([...optional, ['cleanup.policy', cleanupPolicy]])
      const topics = [{ name, partitions: 1, replicationFactor, configs: all }]
      const [result] = await (validateOnly ? changeTopics : changeTopicsWithinQuota)(client, (to, signal) =>
        createTopics(to, topics, { validateOnly, timeoutMs: RETRY_DEADLINE_MS, signal }),
      )
      return result ?? { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage: null }
    }
    const durability = {
      'min.insync.replicas': String(replicationFactor === REPLICAS && runningBrokers > 1 ? 2 : 1),
      'unclean.leader.election.enable': 'false',
    }
    return createWithAccepted(new Map(Object.entries({ ...durability, ...configs })), create)
  }

  /** An operator may have created the topic. Retention would silently delete links and producer ids. */
  async #checkCleanupPolicy(): Promise<void> {
    const { client, name, cleanupPolicy } = this.#options
    if (cleanupPolicy !== 'compact') return
    const results = await describeConfigs(await client.connections.to(this.#leader), 'topic', [name], {
      keys: ['cleanup.policy'],
    })
    const result = results.get(name)
    checkCode(`DescribeConfigs for ${name}`, result?.errorCode, {
      operation: 'DESCRIBE_CONFIGS',
      resource: 'TOPIC',
      name,
    })
    const actual = result?.configs.find(config => config.name === 'cleanup.policy')?.value
    if (actual !== 'compact')
      throw new Refused(`${name} has cleanup.policy=${actual}, so it can lose records: set cleanup.policy=compact`)
  }
}
