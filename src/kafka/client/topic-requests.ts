/** Requests that create, grow, configure and delete topics. The caller reads the error code of each result. */

import type { Uuid } from '../../core/uuid.ts'
import { checkRemoval, type RemovalEvidence } from '../../core/vocabulary/evidence.ts'
import { withThrottle } from '../network/mutation-quota.ts'
import { CreateTopicsApi, type CreateTopicsResponse } from '../protocol/messages/19-create-topics.ts'
import { DeleteTopicsApi, type DeleteTopicsResponse } from '../protocol/messages/20-delete-topics.ts'
import { CreatePartitionsApi, type CreatePartitionsResponse } from '../protocol/messages/37-create-partitions.ts'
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
const CONTROLLER_TIMEOUT_MS = 20_000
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
  const { response } = await connection.send(CreateTopicsApi, { topics, timeoutMs, validateOnly }, { signal })
  return withThrottle(response.topics, response.throttleTimeMs)
}

export async function createPartitions(
  connection: Connection,
  growths: readonly { readonly name: string; readonly count: number }[],
  { timeoutMs = CONTROLLER_TIMEOUT_MS, signal }: Omit<Options, 'validateOnly'>,
): Promise<CreatePartitionsResponse['results']> {
  const topics = growths.map(growth => ({ ...growth, assignments: null }))
  const { response } = await connection.send(
    CreatePartitionsApi,
    { topics, timeoutMs, validateOnly: false },
    { signal },
  )
  return withThrottle(response.results, response.throttleTimeMs)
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

/** With `topicIds`, a late request cannot delete a successor of these topics. */
export async function deleteTopics(
  connection: Connection,
  topicNames: readonly string[],
  evidence: RemovalEvidence<string>,
  {
    timeoutMs = CONTROLLER_TIMEOUT_MS,
    signal,
    topicIds,
  }: Omit<Options, 'validateOnly'> & { readonly topicIds?: readonly Uuid[] },
): Promise<DeleteTopicsResponse['responses']> {
  checkRemoval('topic', topicNames, evidence)
  const version = connection.versionFor(DeleteTopicsApi.key, topicIds ? { min: 6, max: 6 } : { min: 1, max: 5 })
  const topics = topicIds?.map(topicId => ({ name: null, topicId })) ?? []
  const request = { topics, topicNames: topicIds ? [] : topicNames, timeoutMs }
  const { response } = await connection.send(DeleteTopicsApi, request, { version, signal })
  return withThrottle(response.responses, response.throttleTimeMs)
}
