/** What rarely changes in the destination cluster: topic defaults, features, users and the link's permissions. */

import { AclOperation } from '../../../../broker/metadata/authorizer.ts'
import { ConfigSource, effectiveTopicConfig } from '../../../../broker/metadata/config-resolution.ts'
import { topicConfigs } from '../../../../broker/metadata/topic-configs.ts'
import type { Clock } from '../../../../core/async/clock.ts'
import { checked } from '../../../../kafka/client/broker-error.ts'
import { clusterOperations, featureLevel } from '../../../../kafka/client/cluster-requests.ts'
import { type ConfigResult, describeResource } from '../../../../kafka/client/config-requests.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import type { Connection } from '../../../../kafka/client/shared-requests.ts'
import { requestScramUsers } from '../../../../kafka/client/user-requests.ts'
import { ErrorCode } from '../../../../kafka/protocol/errors.ts'
import { WriteTxnMarkersApi } from '../../../../kafka/protocol/messages/27-write-txn-markers.ts'
import { DescribeUserScramCredentialsApi } from '../../../../kafka/protocol/messages/50-describe-user-scram-credentials.ts'
import { AlterShareGroupOffsetsApi } from '../../../../kafka/protocol/messages/91-alter-share-group-offsets.ts'
import { sendToAny } from './admin-requests.ts'
import { Propagation } from './propagation.ts'

export interface ClusterFacts {
  /** The configs of a topic without overrides, at each broker that has responded. There is at least one. */
  readonly defaults: readonly ReadonlyMap<string, string | null>[]
  /** The defaults that the reference topic hides. Kafka omits some of the broker properties from which they follow. */
  readonly uncertainDefaults: ReadonlySet<string>
  readonly hasShareGroups: boolean
  /** Empty if the cluster does not list them. */
  readonly scramUsers: ReadonlySet<string>
  /** False if the principal is known to lack Alter on the cluster. */
  readonly mayAlterAcls: boolean
  /** False if the principal is known to lack Create on the cluster. It then needs Create on each topic. */
  readonly mayCreateTopics: boolean
  /** False if the cluster is known to refuse the principal's WriteTxnMarkers. */
  readonly mayWriteMarkers: boolean
}

export interface ClusterFactsOptions {
  readonly client: KafkaClient
  /** A topic that exists, and whose configs the principal may describe. */
  readonly referenceTopic: string
  readonly clock: Clock
}

type DescribedConfig = ConfigResult['configs'][number]

/** The defaults are read from `referenceTopic`, because broker configs need a permission on the cluster. */
export async function readClusterFacts({ client, clock, referenceTopic }: ClusterFactsOptions): Promise<ClusterFacts> {
  const readAt = async (brokerId: number) => describeTopic(await client.connections.to(brokerId), referenceTopic)
  const described = (await new Propagation(client, clock).responses(readAt)).filter(found => found !== undefined)
  if (described.length === 0) described.push(await sendToAny(client, to => describeTopic(to, referenceTopic)))
  const overrides = described.flat().filter(({ configSource }) => configSource === ConfigSource.DYNAMIC_TOPIC)
  return await sendToAny(client, async to => {
    return {
      defaults: described.map(configs => new Map(configs.map(config => [config.name, inheritedValue(config)]))),
      uncertainDefaults: new Set(overrides.map(({ name }) => name)),
      hasShareGroups: await hasShareGroups(to),
      scramUsers: await readScramUsers(to),
      ...(await readClusterPermissions(to)),
    }
  })
}

export async function readClusterPermissions(
  to: Connection,
): Promise<Pick<ClusterFacts, 'mayAlterAcls' | 'mayCreateTopics' | 'mayWriteMarkers'>> {
  const operations = await clusterOperations(to)
  const may = (operation: number): boolean => operations === undefined || (operations & (1 << operation)) !== 0
  return {
    mayAlterAcls: may(AclOperation.ALTER),
    mayCreateTopics: may(AclOperation.CREATE),
    mayWriteMarkers:
      supports(to, WriteTxnMarkersApi.key) && [AclOperation.ALTER, AclOperation.CLUSTER_ACTION].some(may),
  }
}

const supports = (connection: Connection, apiKey: number): boolean => connection.versionFor(apiKey) !== undefined

async function describeTopic(connection: Connection, topic: string): Promise<readonly DescribedConfig[]> {
  const result = await describeResource(connection, 'topic', topic, { includeSynonyms: true })
  return checked(`DescribeConfigs for topic ${topic}`, result).configs
}

/** The synonyms of a config are the broker properties behind it, with the one that applies first. */
function inheritedValue({ name, value, configSource, synonyms }: DescribedConfig): string | null {
  if (configSource !== ConfigSource.DYNAMIC_TOPIC) return value
  const config = topicConfigs.get(name)
  const synonym = synonyms.find(one => one.source !== ConfigSource.DYNAMIC_TOPIC && one.value !== null)
  if (!config) return synonym?.value ?? null
  const file = new Map(synonym?.value == null ? [] : [[synonym.name, synonym.value]])
  return effectiveTopicConfig(config, { broker: new Map(), defaultBroker: new Map(), file }) ?? null
}

const hasShareGroups = async (to: Connection): Promise<boolean> =>
  supports(to, AlterShareGroupOffsetsApi.key) && ((await featureLevel(to, 'share.version')) ?? 0) > 0

async function readScramUsers(to: Connection): Promise<Set<string>> {
  if (!supports(to, DescribeUserScramCredentialsApi.key)) return new Set()
  const { results } = await requestScramUsers(to)
  return new Set(results.flatMap(({ user, errorCode }) => (errorCode === ErrorCode.NONE ? user : [])))
}
