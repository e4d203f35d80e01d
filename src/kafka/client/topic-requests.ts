/** Requests that create, grow, reassign and delete topics. The caller reads the error code of each result. */

import type { Uuid } from '../../core/uuid.ts'
import { checkRemoval, type RemovalEvidence } from '../../core/vocabulary/evidence.ts'
import { withThrottle } from '../network/mutation-quota.ts'
import { type ItemResult, type NewTopic, topicEntry } from '../protocol/admin-entries.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { CreateTopicsApi, type CreateTopicsResponse } from '../protocol/messages/19-create-topics.ts'
import { DeleteTopicsApi, type DeleteTopicsResponse } from '../protocol/messages/20-delete-topics.ts'
import { CreatePartitionsApi, type CreatePartitionsResponse } from '../protocol/messages/37-create-partitions.ts'
import { AlterPartitionReassignmentsApi } from '../protocol/messages/45-alter-partition-reassignments.ts'
import {
  ListPartitionReassignmentsApi,
  type ListPartitionReassignmentsResponse,
} from '../protocol/messages/46-list-partition-reassignments.ts'
import { complete } from './broker-error.ts'
import type { Connection } from './shared-requests.ts'

interface Options {
  readonly validateOnly: boolean
  /** How long the controller may take. */
  readonly timeoutMs?: number
  readonly signal?: AbortSignal | undefined
}

/** Below the default request timeout, so that the controller's response arrives. */
const CONTROLLER_TIMEOUT_MS = 20_000

export async function createTopics(
  connection: Connection,
  newTopics: readonly NewTopic[],
  { validateOnly, timeoutMs = CONTROLLER_TIMEOUT_MS, signal }: Options,
): Promise<CreateTopicsResponse['topics']> {
  const topics = newTopics.map(topicEntry)
  const { response } = await connection.send(CreateTopicsApi, { topics, timeoutMs, validateOnly }, { signal })
  return withThrottle(complete('CreateTopics', response.topics, topics.length), response.throttleTimeMs)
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
  return withThrottle(complete('CreatePartitions', response.results, topics.length), response.throttleTimeMs)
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
  return withThrottle(complete('DeleteTopics', response.responses, topicNames.length), response.throttleTimeMs)
}

export const listReassignments = async (
  to: Connection,
  name: string,
  partitionIndexes: readonly number[],
): Promise<ListPartitionReassignmentsResponse> =>
  (await to.send(ListPartitionReassignmentsApi, { topics: [{ name, partitionIndexes }] })).response

/** Null replicas cancel a pending reassignment. */
export async function reassignPartitions(
  to: Connection,
  name: string,
  partitions: readonly { readonly partitionIndex: number; readonly replicas: readonly number[] | null }[],
): Promise<readonly ItemResult[]> {
  const { response } = await to.send(AlterPartitionReassignmentsApi, { topics: [{ name, partitions }] })
  if (response.errorCode !== ErrorCode.NONE) return [response]
  const results = response.responses.flatMap(topic => topic.partitions)
  return complete('AlterPartitionReassignments', results, partitions.length)
}
