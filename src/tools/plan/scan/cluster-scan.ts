/** Reads what a plan needs of either cluster. A value that could not be read is undefined. */

import { sendToAny } from '../../../adapters/destination/client/cache/admin-requests.ts'
import { AclPattern } from '../../../broker/metadata/acl.ts'
import { AclResource } from '../../../broker/metadata/authorizer.ts'
import { ConfigSource } from '../../../broker/metadata/config-resolution.ts'
import type { SourceBroker } from '../../../core/vocabulary/cluster-metadata.ts'
import { checked } from '../../../kafka/client/broker-error.ts'
import { clusterOperations, featureLevel } from '../../../kafka/client/cluster-requests.ts'
import { describeResource } from '../../../kafka/client/config-requests.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { requestMetadata } from '../../../kafka/client/metadata-request.ts'
import { sourceErrorOf } from '../../../kafka/client/source-error-of.ts'
import { describeClientQuotas, describeScramUsers } from '../../../kafka/client/user-requests.ts'
import type { Acl } from '../../../kafka/protocol/admin-entries.ts'
import type { MetadataResponse } from '../../../kafka/protocol/messages/03-metadata.ts'
import { type AccessFacts, unread } from '../../../link/ports/index.ts'
import type { ClusterAccess, Mode } from '../plan-request.ts'
import { principalOf } from './principal.ts'
import { type ServedApis, servedApis } from './served-apis.ts'

export type DescribedTopic = MetadataResponse['topics'][number] & { readonly name: string }

export interface BrokerConfig {
  /** Null if the broker hides it. */
  readonly value: string | null
  /** False for a default. */
  readonly isSet: boolean
  /** The value is that of the broker's `server.properties`. */
  readonly isInFile: boolean
}

export interface ClusterScan extends ServedApis {
  readonly access: ClusterAccess
  readonly clusterId: string
  /** Those that are running. */
  readonly brokers: readonly SourceBroker[]
  /** Those that the principal may describe. */
  readonly topics: readonly DescribedTopic[]
  readonly acls: readonly Acl[] | 'no authorizer' | undefined
  /** The cluster has denied DescribeAcls. Any other failure also leaves `acls` undefined. */
  readonly deniesAcls: boolean
  readonly scramUsers: AccessFacts['scramUsers']
  readonly quotas: AccessFacts['quotas']
  /** The authorized operations on the cluster, as bits. */
  readonly operations: number | undefined
  /** The effective configs of one broker. */
  readonly brokerConfig: ReadonlyMap<string, BrokerConfig> | undefined
  /** Undefined also for a cluster with ZooKeeper. */
  readonly metadataVersion: number | undefined
  /** The name of a managed service or of an operator that owns the brokers. */
  readonly manager: string | undefined
  /** As ACLs name it, if the operator has stated it or the credentials reveal it. */
  readonly principal: string | undefined
  /** The user name by Kafka's default rules, which is all that a node can derive. */
  readonly defaultUser: string | undefined
  readonly usesIam: boolean
}

const SERVICES: readonly (readonly [RegExp, string])[] = [
  [/\.kafka(-serverless)?\.[\w-]+\.amazonaws\.com(\.cn)?$/, 'Amazon MSK'],
  [/\.confluent\.cloud$/, 'Confluent Cloud'],
  [/\.aivencloud\.com$/, 'Aiven'],
  [/\.servicebus\.windows\.net$/, 'Azure Event Hubs'],
  [/\.cloud\.goog$/, 'Google Managed Service for Apache Kafka'],
]

/** Resolves to undefined in place of an error. */
export const orUnknown = <T>(read: Promise<T>): Promise<T | undefined> => read.catch(() => undefined)

/** Rejects if the cluster cannot be reached. */
export async function scanCluster(access: ClusterAccess): Promise<ClusterScan> {
  const { kafka } = access.cluster
  const { clusterId, brokers } = await kafka.pool.metadata([])
  // Joined nodes have the highest ids, and their files differ from those of the Kafka brokers.
  const [broker] = brokers.toSorted((a, b) => a.id - b.id)
  const apis = await kafka.pool.sendToAny(async to => servedApis(to))
  const [topics, acls, operations, brokerConfig, metadataVersion, users, scramUsers, quotas] = await Promise.all([
    describeTopics(kafka, null),
    readAcls(kafka),
    orUnknown(kafka.pool.sendToAny(clusterOperations)),
    orUnknown(describeBroker(access, broker?.id ?? -1)),
    orUnknown(kafka.pool.sendToAny(to => featureLevel(to, 'metadata.version'))),
    kafka.pool.userNames(),
    sendToAny(kafka, describeScramUsers).catch(unread),
    sendToAny(kafka, describeClientQuotas).catch(unread),
  ])
  const usesIam = [...access.security.values()].some(value => /AWS_MSK_IAM|IAMOAuthBearer/.test(value))
  const isStrimzi = /CONTROLPLANE-9090|REPLICATION-9091/i.test(brokerConfig?.get('listeners')?.value ?? '')
  const service = SERVICES.find(([pattern]) => brokers.some(({ host }) => pattern.test(host)))?.[1]
  const manager = usesIam ? 'Amazon MSK' : isStrimzi ? 'Strimzi' : service
  const [user] = users
  const brokerValue = (name: string): string | undefined => brokerConfig?.get(name)?.value ?? undefined
  const principal =
    access.principal ?? principalOf({ security: access.security, user, manager, port: broker?.port, brokerValue })
  return {
    access,
    clusterId,
    brokers,
    topics,
    ...acls,
    scramUsers,
    quotas,
    operations,
    brokerConfig,
    metadataVersion,
    manager,
    principal,
    defaultUser: user,
    usesIam,
    ...apis,
    // Aiven's authorizer lists ACLs, and fails every request that changes one.
    lacksAclChanges: apis.lacksAclChanges || manager === 'Aiven',
  }
}

export const hasHadNodes = ({ topics }: ClusterScan, mode: Mode): boolean =>
  topics.some(({ name }) => name === (mode === 'client' ? '__lockstep_client_state' : '__lockstep_state'))

export const knownAcls = ({ acls }: ClusterScan): readonly Acl[] => (Array.isArray(acls) ? acls : [])

/** Every topic has an ACL then, so `allow.everyone.if.no.acl.found` has no effect on topics. */
export const hasTopicWildcard = (scan: ClusterScan): boolean =>
  knownAcls(scan).some(
    ({ resourceType, resourceName, patternType }) =>
      resourceType === AclResource.TOPIC && resourceName === '*' && patternType === AclPattern.LITERAL,
  )

const readAcls = (kafka: KafkaClient): Promise<Pick<ClusterScan, 'acls' | 'deniesAcls'>> =>
  kafka.describeAcls().then(
    found => ({ acls: found ?? 'no authorizer', deniesAcls: false }),
    error => ({ acls: undefined, deniesAcls: sourceErrorOf(error).failure === 'authorization' }),
  )

/** `null` stands for all topics. A broker also reports the authorized operations of a topic that does not exist. */
export async function describeTopics(kafka: KafkaClient, names: readonly string[] | null): Promise<DescribedTopic[]> {
  if (names?.length === 0) return []
  const response = await kafka.pool.sendToAny(to => requestMetadata(to, names ?? 'all', { withPermissions: true }))
  return response.topics.map(topic => ({ ...topic, name: topic.name ?? '' }))
}

async function describeBroker({ cluster }: ClusterAccess, brokerId: number): Promise<Map<string, BrokerConfig>> {
  const result = await cluster.send(brokerId, to => describeResource(to, 'broker', brokerId))
  const { configs } = checked('DescribeConfigs', result)
  return new Map(
    configs.map(({ name, value, configSource }) => [
      name,
      { value, isSet: configSource !== ConfigSource.DEFAULT, isInFile: configSource === ConfigSource.STATIC_BROKER },
    ]),
  )
}
