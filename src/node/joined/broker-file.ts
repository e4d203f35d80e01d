/**
 * Reads from a Kafka broker the properties of its file that a joined node must share. The metadata log does not have
 * them.
 */

import { stateTopicName } from '../../adapters/destination/state-topic.ts'
import { brokerConfig } from '../../broker/metadata/broker-configs.ts'
import { ConfigSource, effectiveTopicConfig } from '../../broker/metadata/config-resolution.ts'
import { groupConfigs } from '../../broker/metadata/group-configs.ts'
import { isRefusal, missingPermission } from '../../broker/metadata/missing-permission.ts'
import { topicConfigs } from '../../broker/metadata/topic-configs.ts'
import { checked } from '../../kafka/client/broker-error.ts'
import { type ConfigResult, describeResource } from '../../kafka/client/config-requests.ts'
import type { Connection } from '../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'

type Properties = ReadonlyMap<string, string>
type ConfigEntry = ConfigResult['configs'][number]

export const TOPIC_DEFAULTS: ReadonlySet<string> = new Set(
  [...topicConfigs.values()].flatMap(({ synonyms }) => synonyms.map(({ name }) => name)),
)

/** The properties whose values a node takes from the brokers, whatever its own file says. */
export const SHARED_PROPERTIES: ReadonlySet<string> = new Set([
  ...TOPIC_DEFAULTS,
  ...[...groupConfigs.values()].flatMap(({ server }) => server ?? []),
  'auto.create.topics.enable',
  'default.replication.factor',
  'num.partitions',
  'producer.id.expiration.ms',
])

export const CANNOT_DESCRIBE = missingPermission({ operation: 'DESCRIBE_CONFIGS', resource: 'CLUSTER' })

export interface BrokerFile {
  readonly brokerId: number
  /** The shared properties that the file sets, or whose default in the broker's version is not this node's. */
  readonly shared: Properties
  /** All effective properties, with null for hidden values. Undefined if only the topic defaults could be read. */
  readonly effective: ReadonlyMap<string, string | null> | undefined
}

/** The connection must lead to that broker. Rejects if it does not respond or refuses. */
export async function readBrokerFile(connection: Connection, brokerId: number): Promise<BrokerFile> {
  const ofBroker = await describeResource(connection, 'broker', brokerId, { includeSynonyms: true })
  if (!isRefusal(ofBroker.errorCode)) {
    const { configs } = checked(`DescribeConfigs for broker ${brokerId}`, ofBroker)
    const effective = new Map(configs.map(({ name, value }) => [name, value]))
    return { brokerId, shared: sharedOf(configs), effective }
  }
  // Every node may describe the state topic, and its configs reveal the topic defaults.
  const ofTopic = await describeResource(connection, 'topic', stateTopicName, { includeSynonyms: true })
  if (ofTopic.errorCode !== ErrorCode.NONE) throw new Error(CANNOT_DESCRIBE)
  return { brokerId, shared: topicDefaultsOf(ofTopic.configs), effective: undefined }
}

/** The synonyms show the file's value also where a dynamic config hides it. */
function sharedOf(configs: readonly ConfigEntry[]): Map<string, string> {
  const shared = new Map<string, string>()
  for (const { name, value, source } of configs.flatMap(({ synonyms }) => synonyms)) {
    if (value === null || !SHARED_PROPERTIES.has(name)) continue
    const isOtherDefault = source === ConfigSource.DEFAULT && value !== brokerConfig(name)?.property.default
    if (source === ConfigSource.STATIC_BROKER || (isOtherDefault && !shared.has(name))) shared.set(name, value)
  }
  return shared
}

/** Kafka lists no synonyms for a config that comes from a property in hours or minutes, so its value must serve. */
function topicDefaultsOf(configs: readonly ConfigEntry[]): Map<string, string> {
  const file = sharedOf(configs)
  for (const { name, value, synonyms } of configs) {
    const config = topicConfigs.get(name)
    const property = config?.synonyms[0]?.name
    if (!config || property === undefined || value === null || synonyms.length > 0) continue
    if (value !== effectiveTopicConfig(config, { broker: new Map(), defaultBroker: new Map(), file }))
      file.set(property, value)
  }
  return file
}

/** How a node cuts and flushes its own log files. Its file may set these, without effect on what it reports. */
export const isLogLayout = (name: string): boolean => /^log\.(roll|segment|index|flush)\./.test(name)

/** The node's properties with the brokers' values in place of its own. */
export function withBrokerFile(own: Properties, { shared, effective }: BrokerFile): Map<string, string> {
  const taken = effective ? SHARED_PROPERTIES : TOPIC_DEFAULTS
  const properties = new Map([...[...own].filter(([name]) => !taken.has(name)), ...shared])
  // A node's default for this differs from Kafka's.
  const autoCreate = effective?.get('auto.create.topics.enable')
  return autoCreate ? properties.set('auto.create.topics.enable', autoCreate) : properties
}
