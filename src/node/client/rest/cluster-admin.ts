/** The topics, configs and brokers of the destination for REST, through Kafka's admin requests. */

import { sendToAny, sendToController } from '../../../adapters/destination/client/cache/admin-requests.ts'
import { changeTopicsWithinQuota } from '../../../adapters/destination/client/cache/controller-requests.ts'
import type { ApiError } from '../../../broker/metadata/api-error.ts'
import type { ClientWrite, WriteGate } from '../../../broker/replica/write-gate.ts'
import { sleep } from '../../../core/async/clock.ts'
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import { alterConfigs, type ConfigOwner, describeResource } from '../../../kafka/client/config-requests.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { requestMetadata } from '../../../kafka/client/metadata-request.ts'
import type { Connection } from '../../../kafka/client/shared-requests.ts'
import { createPartitions, createTopics, deleteTopics } from '../../../kafka/client/topic-requests.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { MetadataResponse } from '../../../kafka/protocol/messages/03-metadata.ts'
import type { CreateTopicsResponse } from '../../../kafka/protocol/messages/19-create-topics.ts'
import type {
  BrokerView,
  ClusterAdmin,
  ConfigChange,
  ConfigView,
  CreatedTopicView,
  NewTopicRequest,
  TopicView,
} from '../../../rest/cluster-ports.ts'
import { gateRefusal } from '../../rest/kafka-refusal.ts'
import { configView } from '../../rest-cluster-admin.ts'
import { asIntended, type IntendedConfigs } from './intended-configs.ts'
import { forRest, succeeded } from './rest-errors.ts'

export interface ClientClusterOptions {
  readonly client: KafkaClient
  readonly clusterId: string
  readonly writeGate: WriteGate
  /** Undefined unless the topic is a fenced mirror. */
  readonly intendedOf: (topic: string) => IntendedConfigs | undefined
}

interface Validation {
  readonly validateOnly: boolean
}

/** Brokers learn of a change after the controller has committed it. A response waits this long for them. */
const PROPAGATION = { attempts: 40, intervalMs: 50 } as const

export class ClientClusterAdmin implements ClusterAdmin {
  readonly clusterId: string
  readonly #options: ClientClusterOptions
  readonly #timeoutMs: number

  constructor(options: ClientClusterOptions) {
    this.clusterId = options.clusterId
    this.#options = options
    this.#timeoutMs = Math.floor(options.client.options.settings.requestTimeoutMs * 0.8)
  }

  /** KRaft hides its controllers from clients, and names a broker instead. */
  get controllerId(): number {
    return this.brokers()[0]?.id ?? -1
  }

  brokers(): readonly BrokerView[] {
    return this.#options.client.pool.brokers.toSorted((a, b) => a.id - b.id)
  }

  brokerConfigs(brokerId: number): Promise<ConfigView[]> {
    return this.#configs('broker', String(brokerId), brokerId)
  }

  clusterConfigs(): Promise<ConfigView[]> {
    return this.#configs('broker', '')
  }

  async topics(): Promise<TopicView[]> {
    return (await this.#metadata('all')).sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  async topic(name: string): Promise<TopicView | undefined> {
    return (await this.#metadata([name]))[0]
  }

  async topicConfigs(name: string): Promise<ConfigView[]> {
    const configs = await this.#configs('topic', name)
    const intended = this.#options.intendedOf(name)
    return intended ? configs.map(config => asIntended(config, intended)) : configs
  }

  /** Kafka reports the defaults only for a topic that could be created, so this validates an unused name. */
  async defaultTopicConfigs(name: string): Promise<ConfigView[]> {
    const request = { partitions: 1, replicationFactor: undefined, assignments: new Map(), configs: new Map() }
    const unused = `${name.slice(0, 200)}-defaults-${this.#options.client.options.clock.nowMs()}`
    const { configs, topicConfigErrorCode } = await this.#create({ ...request, name: unused }, { validateOnly: true })
    succeeded({ errorCode: topicConfigErrorCode })
    return (configs ?? []).map(config =>
      configView({ ...config, source: config.configSource, sensitive: config.isSensitive, synonyms: [] }),
    )
  }

  async createTopic(request: NewTopicRequest, validation: Validation): Promise<CreatedTopicView> {
    await this.#checkGate(request.name, 'create-topic')
    const { topicId, numPartitions, replicationFactor } = await this.#create(request, validation)
    if (!validation.validateOnly) await this.#propagated(request.name, topic => topic !== undefined)
    return { topicId: topicId as Uuid, partitionsCount: numPartitions, replicationFactor }
  }

  async alterTopicConfigs(
    topic: string,
    changes: readonly ConfigChange[],
    { validateOnly }: Validation,
  ): Promise<void> {
    await this.#checkGate(topic, { alterConfigs: changes.map(({ name }) => name) })
    const values = changes.map(({ name, operation, value }) => [name, operation === 'DELETE' ? null : value] as const)
    const request = sendToController(this.#options.client, (to, signal) =>
      alterConfigs(to, 'topic', [{ name: topic, changes: values }], { validateOnly, signal }),
    )
    succeeded((await forRest(request))[0])
  }

  async createPartitions(name: string, count: number): Promise<void> {
    await this.#checkGate(name, 'create-partitions')
    await this.#change((to, signal) => createPartitions(to, [{ name, count }], { timeoutMs: this.#timeoutMs, signal }))
    await this.#propagated(name, topic => (topic?.partitions.length ?? count) >= count)
  }

  async deleteTopic(name: string): Promise<void> {
    await this.#checkGate(name, 'delete-topic')
    const evidence = { reason: 'operator_request', requested: [name] } as const
    await this.#change((to, signal) => deleteTopics(to, [name], evidence, { timeoutMs: this.#timeoutMs, signal }))
    await this.#propagated(name, topic => topic === undefined)
  }

  async #create(
    request: NewTopicRequest,
    { validateOnly }: Validation,
  ): Promise<CreateTopicsResponse['topics'][number]> {
    const topic = {
      ...request,
      partitions: request.partitions ?? -1,
      replicationFactor: request.replicationFactor ?? -1,
    }
    return await this.#change((to, signal) =>
      createTopics(to, [topic], { validateOnly, timeoutMs: this.#timeoutMs, signal }),
    )
  }

  async #change<Result extends ApiError>(
    request: (to: Connection, signal: AbortSignal) => Promise<readonly Result[]>,
  ): Promise<Result> {
    return succeeded((await forRest(changeTopicsWithinQuota(this.#options.client, request)))[0])
  }

  async #checkGate(name: string, write: ClientWrite): Promise<void> {
    const found = await this.topic(name)
    if ((found === undefined) !== (write === 'create-topic')) return
    const refusal = this.#options.writeGate.refusal(found?.topicId ?? ZERO_UUID, name, write)
    if (refusal) throw gateRefusal(refusal)
  }

  /** The next request may go to any broker. The change has succeeded, so a broker that does not respond is no error. */
  async #propagated(name: string, isApplied: (topic: TopicView | undefined) => boolean): Promise<void> {
    const appliedAt = async (brokerId: number): Promise<void> => {
      for (let attempt = 0; attempt < PROPAGATION.attempts; attempt++) {
        if (isApplied((await this.#metadata([name], brokerId))[0])) return
        await sleep(clock, PROPAGATION.intervalMs)
      }
    }
    const { clock } = this.#options.client.options
    await Promise.race([
      Promise.allSettled(this.brokers().map(({ id }) => appliedAt(id))),
      sleep(clock, PROPAGATION.attempts * PROPAGATION.intervalMs),
    ])
  }

  #read<T>(brokerId: number | undefined, send: (to: Connection, signal: AbortSignal) => Promise<T>): Promise<T> {
    const { client } = this.#options
    if (brokerId === undefined) return forRest(sendToAny(client, send))
    return forRest(client.timeout.run(async signal => send(await client.pool.sharedTo(brokerId, signal), signal)))
  }

  async #metadata(names: string[] | 'all', brokerId?: number): Promise<TopicView[]> {
    const response = await this.#read(brokerId, (to, signal) => requestMetadata(to, names, { signal }))
    return response.topics.flatMap(topic => (isMissing(topic.errorCode) ? [] : topicView(succeeded(topic))))
  }

  async #configs(owner: ConfigOwner, name: string, brokerId?: number): Promise<ConfigView[]> {
    const result = await this.#read(brokerId, (to, signal) =>
      describeResource(to, owner, name, { includeSynonyms: true, signal }),
    )
    return succeeded(result)
      .configs.map(config => configView({ ...config, source: config.configSource, sensitive: config.isSensitive }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }
}

const isMissing = (errorCode: number): boolean =>
  errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION || errorCode === ErrorCode.INVALID_TOPIC_EXCEPTION

const topicView = ({ name, topicId, isInternal, partitions }: MetadataResponse['topics'][number]): TopicView => ({
  name: name ?? '',
  topicId: topicId as Uuid,
  internal: isInternal,
  replicationFactor: partitions[0]?.replicaNodes.length ?? 0,
  partitions: partitions
    .map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
      partition: partitionIndex,
      leader: leaderId,
      replicas: replicaNodes,
      isr: isrNodes,
    }))
    .sort((a, b) => a.partition - b.partition),
})
