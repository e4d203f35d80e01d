/** Requests that create, configure and delete topics. The caller reads the error code of each result. */

import { checkRemoval, type RemovalEvidence } from '../core/evidence.ts'
import { CreateTopicsApi, type CreateTopicsResponse } from '../protocol/messages/19-create-topics.ts'
import { DeleteTopicsApi, type DeleteTopicsResponse } from '../protocol/messages/20-delete-topics.ts'
import {
  IncrementalAlterConfigsApi,
  type IncrementalAlterConfigsResponse,
} from '../protocol/messages/44-incremental-alter-configs.ts'
import type { Connection } from './shared-requests.ts'

export interface NewTopic {
  readonly name: string
  /** -1 is the cluster's default, as for `replicationFactor`. */
  readonly partitions: number
  readonly replicationFactor: number
  /** The replicas of each partition. */
  readonly assignments?: Iterable<readonly [number, readonly number[]]>
  readonly configs: Iterable<readonly [string, string | null]>
}

export interface ConfigAlteration {
  readonly name: string
  /** A null value deletes the override. */
  readonly changes: Iterable<readonly [string, string | null]>
}

interface Options {
  readonly validateOnly: boolean
  /** How long the controller may take. */
  readonly timeoutMs?: number
  readonly signal?: AbortSignal | undefined
}

/** Below the default request timeout, so that the controller's response arrives. */
export const CONTROLLER_TIMEOUT_MS = 20_000
const TOPIC_RESOURCE = 2
const SET = 0
const DELETE = 1

export async function createTopics(
  connection: Connection,
  newTopics: readonly NewTopic[],
  { validateOnly, timeoutMs = CONTROLLER_TIMEOUT_MS, signal }: Options,
): Promise<CreateTopicsResponse['topics']> {
  const topics = newTopics.map(({ name, partitions, replicationFactor, assignments = [], configs }) => ({
    name,
    numPartitions: partitions,
    replicationFactor,
    assignments: [...assignments].map(([partitionIndex, brokerIds]) => ({ partitionIndex, brokerIds })),
    configs: [...configs].map(([key, value]) => ({ name: key, value })),
  }))
  return (await connection.send(CreateTopicsApi, { topics, timeoutMs, validateOnly }, { signal })).response.topics
}

export const configOperations = (changes: ConfigAlteration['changes']) =>
  [...changes].map(([name, value]) => ({ name, value, configOperation: value === null ? DELETE : SET }))

export async function alterTopicConfigs(
  connection: Connection,
  alterations: readonly ConfigAlteration[],
  { validateOnly, signal }: Omit<Options, 'timeoutMs'>,
): Promise<IncrementalAlterConfigsResponse['responses']> {
  const resources = alterations.map(({ name: resourceName, changes }) => ({
    resourceType: TOPIC_RESOURCE,
    resourceName,
    configs: configOperations(changes),
  }))
  const { response } = await connection.send(IncrementalAlterConfigsApi, { resources, validateOnly }, { signal })
  return response.responses
}

export async function deleteTopics(
  connection: Connection,
  topicNames: readonly string[],
  evidence: RemovalEvidence<string>,
  { timeoutMs = CONTROLLER_TIMEOUT_MS, signal }: Omit<Options, 'validateOnly'>,
): Promise<DeleteTopicsResponse['responses']> {
  checkRemoval('topic', topicNames, evidence)
  const version = connection.versionFor(DeleteTopicsApi.key, { min: 1, max: 5 })
  const request = { topics: [], topicNames, timeoutMs }
  return (await connection.send(DeleteTopicsApi, request, { version, signal })).response.responses
}
