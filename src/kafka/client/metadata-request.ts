/** Sends Metadata to one broker and classifies the result for each topic. */

import type { Uuid } from '../../core/uuid.ts'
import type { SourceBroker, SourcePartition, SourceTopic } from '../../core/vocabulary/cluster-metadata.ts'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import type { BrokerConnection } from '../network/broker-connection.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { MetadataApi, type MetadataResponse } from '../protocol/messages/03-metadata.ts'
import { complete } from './broker-error.ts'
import type { Connection } from './shared-requests.ts'
import { sourceErrorForCode } from './source-error-of.ts'

/** The result for one requested topic. */
export type TopicResult =
  | { readonly kind: 'present'; readonly topic: SourceTopic }
  | { readonly kind: 'missing' }
  | { readonly kind: 'unauthorized' }
  /** The broker cannot describe the topic now, for example because it is being created. */
  | { readonly kind: 'unavailable'; readonly errorCode: number }

export interface MetadataResult {
  /** Empty if the broker returns none. */
  readonly clusterId: string
  readonly brokers: readonly SourceBroker[]
  readonly topics: ReadonlyMap<string, TopicResult>
}

export interface MetadataOptions {
  readonly signal?: AbortSignal | undefined
  /** Also requests each topic's authorized operations, which Kafka supports from 2.3. */
  readonly withPermissions?: boolean
}

/** The first Metadata version with authorized operations. */
const OPERATIONS_VERSION = 8
/** The READ and WRITE bits of the authorized operations, and their value when the broker omits them. */
const READ_BIT = 1 << 3
const WRITE_BIT = 1 << 4
export const OPERATIONS_OMITTED = -2147483648

/** Never creates a topic. */
async function sendMetadata(
  to: Connection,
  names: readonly string[] | 'all',
  { signal, withPermissions = false }: MetadataOptions = {},
): Promise<MetadataResponse> {
  const topics = names === 'all' ? null : [...new Set(names)].map(name => ({ name }))
  const includeTopicAuthorizedOperations =
    withPermissions && (to.versionFor(MetadataApi.key) ?? 0) >= OPERATIONS_VERSION
  const request = { topics, allowAutoTopicCreation: false, includeTopicAuthorizedOperations }
  const { response } = await to.send(MetadataApi, request, { signal })
  if (response.errorCode !== ErrorCode.NONE) throw sourceErrorForCode(response.errorCode, 'requesting metadata')
  return response
}

/** The response as it is. Rejects if it omits a named topic. */
export const requestMetadata: typeof sendMetadata = async (to, names, options) => {
  const response = await sendMetadata(to, names, options)
  complete('Metadata', response.topics, names === 'all' ? 0 : new Set(names).size)
  return response
}

/** With an empty list of names, the result has only the brokers and the cluster id. */
export async function fetchMetadata(
  connection: BrokerConnection,
  names: readonly string[] | 'all',
  options?: MetadataOptions,
): Promise<MetadataResult> {
  const version = connection.versionFor(MetadataApi.key, { min: 4, max: Number.POSITIVE_INFINITY })
  if (version === undefined)
    throw new SourceError(
      'unsupported-version',
      `${connection.host}:${connection.port} is older than Kafka 2.1, or is a controller and not a broker`,
    )
  const response = await sendMetadata(connection, names, options)
  const topics = new Map(response.topics.map(topic => [topic.name ?? '', topicResult(topic)]))
  for (const name of names === 'all' ? [] : names)
    if (!topics.has(name)) topics.set(name, { kind: 'unavailable', errorCode: ErrorCode.LEADER_NOT_AVAILABLE })
  return {
    clusterId: response.clusterId ?? '',
    brokers: response.brokers.map(({ nodeId, host, port, rack }) => ({ id: nodeId, host, port, rack })),
    topics,
  }
}

type MetadataTopic = MetadataResponse['topics'][number]

function topicResult(topic: MetadataTopic): TopicResult {
  switch (topic.errorCode) {
    case ErrorCode.NONE:
      return { kind: 'present', topic: sourceTopic(topic) }
    case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode.INVALID_TOPIC_EXCEPTION:
      return { kind: 'missing' }
    case ErrorCode.TOPIC_AUTHORIZATION_FAILED:
      return { kind: 'unauthorized' }
    default:
      return { kind: 'unavailable', errorCode: topic.errorCode }
  }
}

function sourceTopic(topic: MetadataTopic): SourceTopic {
  const partitions: SourcePartition[] = topic.partitions
    .map(({ partitionIndex, leaderId, leaderEpoch }) => ({ partition: partitionIndex, leader: leaderId, leaderEpoch }))
    .sort((a, b) => a.partition - b.partition)
  const placed = topic.partitions.map(({ replicaNodes }) => replicaNodes).filter(ids => ids.length > 0)
  const authorizedOperations = topic.topicAuthorizedOperations
  return {
    name: topic.name ?? '',
    topicId: topic.topicId as Uuid,
    internal: topic.isInternal,
    partitions,
    ...(placed.length > 0 && { replicas: placed.reduce((fewest, ids) => (ids.length < fewest.length ? ids : fewest)) }),
    ...(authorizedOperations === OPERATIONS_OMITTED
      ? {}
      : { mayRead: (authorizedOperations & READ_BIT) !== 0, mayWrite: (authorizedOperations & WRITE_BIT) !== 0 }),
  }
}
