/** The plain cluster as REST sees it, over the Controller port and the metadata image. */

import {
  ConfigSource,
  configLayers,
  type DescribedConfig,
  describeBrokerConfigs,
  describeDefaultBrokerConfigs,
  describeTopicConfigs,
  type TrueTopicConfigs,
  trueLayers,
} from '../broker/metadata/config-resolution.ts'
import type { Controller } from '../broker/metadata/controller-port.ts'
import { ConfigResourceType, type TopicImage, topicByName } from '../broker/metadata/metadata-image.ts'
import { isInternalTopic } from '../broker/metadata/topic-names.ts'
import type { ClientWrite, WriteGate } from '../broker/replica/write-gate.ts'
import type { BrokerConfigs } from '../broker/server/joined/joined-cluster.ts'
import { ZERO_UUID } from '../core/uuid.ts'
import { ErrorCode } from '../kafka/protocol/errors.ts'
import type { ClusterAdmin, ConfigChange, ConfigView, NewTopicRequest, TopicView } from '../rest/cluster-ports.ts'
import { gateRefusal, kafkaRefusal, requireSuccess } from './rest/kafka-refusal.ts'

export interface LocalClusterOptions {
  /** Where mirrors have other values than they are meant to have. */
  readonly trueTopicConfigs?: TrueTopicConfigs
  /** In joined mode, the source of topic defaults. */
  readonly brokerConfigs?: Pick<BrokerConfigs, 'defaults'>
  readonly controller: Controller
  readonly writeGate: WriteGate
  readonly brokerId: number
  /** The server's properties file. */
  readonly file: ReadonlyMap<string, string>
}

export const localClusterAdmin = (options: LocalClusterOptions): ClusterAdmin => ({
  clusterId: options.controller.image.clusterId,
  controllerId: options.brokerId,
  ...brokers(options),
  ...topics(options),
  ...changes(options),
})

function brokers({ controller, file }: LocalClusterOptions) {
  return {
    brokers: () =>
      [...controller.image.brokers.values()].flatMap(({ id, listeners, rack }) => {
        const [first] = listeners.values()
        return first ? [{ id, host: first.host, port: first.port, rack }] : []
      }),
    brokerConfigs: (brokerId: number) =>
      describeBrokerConfigs(configLayers(controller.image, { brokerId, file }), null).map(configView),
    clusterConfigs: () =>
      describeDefaultBrokerConfigs(configLayers(controller.image, { brokerId: -1, file }), null).map(configView),
  }
}

function topics({ controller, brokerId, file, trueTopicConfigs, brokerConfigs }: LocalClusterOptions) {
  const layersOf = (topic: string) => {
    const defaults = brokerConfigs?.defaults(ConfigResourceType.TOPIC) ?? { brokerId, file }
    if ('unknown' in defaults) throw kafkaRefusal(ErrorCode.NETWORK_EXCEPTION, defaults.unknown)
    const { image } = controller
    const topicId = image.topicIds.get(topic)
    return trueLayers(configLayers(image, { ...defaults, topic }), topicId && trueTopicConfigs?.(topicId))
  }
  return {
    topics: () => [...controller.image.topics.values()].map(topicView).sort((a, b) => (a.name < b.name ? -1 : 1)),
    topic: (name: string) => {
      const topic = topicByName(controller.image, name)
      return topic && topicView(topic)
    },
    topicConfigs: (topic: string) => describeTopicConfigs(layersOf(topic), null).map(configView),
    defaultTopicConfigs: (topic: string) =>
      describeTopicConfigs({ ...layersOf(topic), topic: new Map() }, null).map(configView),
  }
}

function changes({ controller, writeGate }: LocalClusterOptions) {
  /** Throws what the write gate has against it. */
  const checkGate = (name: string, write: ClientWrite) => {
    const found = topicByName(controller.image, name)
    if ((found === undefined) !== (write === 'create-topic')) return
    const refusal = writeGate.refusal(found?.id ?? ZERO_UUID, name, write)
    if (refusal) throw gateRefusal(refusal)
  }
  return {
    async createTopic(request: NewTopicRequest, options: { validateOnly: boolean }) {
      const { name, partitions = -1, replicationFactor = -1, assignments, configs } = request
      checkGate(name, 'create-topic')
      const [result] = await controller.createTopics(
        [{ name, partitions, replicationFactor, assignments, configs }],
        options,
      )
      requireSuccess(result)
      if (!result) throw kafkaRefusal(ErrorCode.UNKNOWN_SERVER_ERROR, null)
      const { topicId, partitions: partitionsCount } = result
      return { topicId, partitionsCount, replicationFactor: result.replicationFactor }
    },
    async deleteTopic(name: string) {
      checkGate(name, 'delete-topic')
      const [result] = await controller.deleteTopics([{ name, topicId: ZERO_UUID }])
      requireSuccess(result)
    },
    async createPartitions(name: string, newCount: number) {
      checkGate(name, 'create-partitions')
      const [result] = await controller.createPartitions([{ name, newCount }], { validateOnly: false })
      requireSuccess(result)
    },
    async alterTopicConfigs(topic: string, requested: readonly ConfigChange[], options: { validateOnly: boolean }) {
      const keys = requested.map(({ name }) => name)
      if (new Set(keys).size < keys.length)
        throw kafkaRefusal(ErrorCode.INVALID_REQUEST, 'a config may be changed only once in a request')
      checkGate(topic, { alterConfigs: keys })
      const resource = { type: ConfigResourceType.TOPIC, name: topic }
      const alteration = requested.map(({ name: key, operation, value }) =>
        operation === 'SET'
          ? ({ key, operation: 'set', value } as const)
          : ({ key, operation: 'delete', value: null } as const),
      )
      const [result] = await controller.incrementalAlterConfigs([{ resource, changes: alteration }], options)
      requireSuccess(result)
    },
  }
}

const SOURCE_NAMES = new Map(Object.entries(ConfigSource).map(([name, code]) => [code as number, name]))

const sourceName = (source: number): string => `${SOURCE_NAMES.get(source) ?? 'UNKNOWN'}_CONFIG`

export const configView = (
  config: Pick<DescribedConfig, 'name' | 'value' | 'source' | 'readOnly' | 'sensitive' | 'synonyms'>,
): ConfigView => ({
  name: config.name,
  value: config.value,
  isDefault: config.source === ConfigSource.DEFAULT,
  isReadOnly: config.readOnly,
  isSensitive: config.sensitive,
  source: sourceName(config.source),
  synonyms: config.synonyms.map(({ name, value, source }) => ({ name, value, source: sourceName(source) })),
})

function topicView(topic: TopicImage): TopicView {
  return {
    name: topic.name,
    topicId: topic.id,
    internal: isInternalTopic(topic.name),
    replicationFactor: topic.partitions[0]?.replicas.length ?? 0,
    partitions: topic.partitions.map(({ leader, replicas, isr }, partition) => ({ partition, leader, replicas, isr })),
  }
}
