/** Requests that find and read groups. Versions that take one group per request are pipelined. */

import { abortable } from '../../core/async/abort.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { OffsetFetchApi } from '../protocol/messages/09-offset-fetch.ts'
import { FindCoordinatorApi } from '../protocol/messages/10-find-coordinator.ts'
import { ListGroupsApi } from '../protocol/messages/16-list-groups.ts'
import { DescribeShareGroupOffsetsApi } from '../protocol/messages/90-describe-share-group-offsets.ts'
import { checked, hasErrorCode, onlyResult } from './broker-error.ts'
import type { Connection, SharedApi } from './shared-requests.ts'

/** The first versions that take many groups. */
const BATCHED_FIND_COORDINATOR = 4
const BATCHED_OFFSET_FETCH = 8
/** The first version with `require_stable`. */
const STABLE_OFFSET_FETCH = 7
/** Share partitions need version 6. */
const FIND_COORDINATOR = { min: 0, max: 6 }
/** These versions can return all topics of a group, by name. */
const OFFSET_FETCH = { min: 2, max: 9 }
/** A group can have thousands of offsets or members. */
const itemsMax = 1000

const keyOf = (groupId: string): string => groupId
export const byGroupId = <Group extends { readonly groupId: string }>(groups: readonly Group[]): Map<string, Group> =>
  new Map(groups.map(group => [group.groupId, group]))

type Coordinator = { readonly errorCode: number; readonly nodeId: number }
type FindOptions = { readonly keyType?: number; readonly signal?: AbortSignal | undefined }
export type Coordinators = Map<string, Coordinator>

/** The keys are group ids, unless `keyType` selects transactional ids (1) or share partitions (2). */
export async function findCoordinators(
  connection: Connection,
  keys: readonly string[],
  { keyType = 0, signal }: FindOptions = {},
): Promise<Coordinators> {
  const version = connection.versionFor(FindCoordinatorApi.key, FIND_COORDINATOR)
  if (version !== undefined && version < BATCHED_FIND_COORDINATOR) {
    const find = async (key: string) =>
      [key, (await connection.send(FindCoordinatorApi, { key, keyType })).response] as const
    return new Map(await abortable(Promise.all(keys.map(find)), signal))
  }
  const { response } = await connection.send(
    FindCoordinatorApi,
    { coordinatorKeys: keys, keyType },
    { version, signal },
  )
  return new Map(response.coordinators.map(entry => [entry.key, entry]))
}

export const findCoordinator = async (to: Connection, key: string, options?: FindOptions): Promise<Coordinator> =>
  onlyResult('FindCoordinator', [...(await findCoordinators(to, [key], options)).values()])

/** The groups that one broker coordinates. `type` is in lower case. */
export async function listGroups(
  connection: Connection,
  brokerId?: number,
): Promise<{ groupId: string; protocolType: string; type: string; state: string }[]> {
  const version = connection.versionFor(ListGroupsApi.key, { min: 0, max: 5 })
  const { response } = await connection.send(ListGroupsApi, {}, { version })
  const { groups } = checked(brokerId === undefined ? 'ListGroups' : `ListGroups on broker ${brokerId}`, response)
  return groups.map(({ groupId, protocolType, groupType, groupState }) => ({
    groupId,
    protocolType,
    type: groupType.toLowerCase() || 'classic',
    state: groupState,
  }))
}

export interface PartitionOffset {
  readonly topic: string
  readonly partition: number
  /** Negative if the group has none. */
  readonly offset: number
  readonly metadata: string
  readonly leaderEpoch: number
  readonly errorCode: number
  /** Of a share group: the records that it has yet to complete. Negative if unknown, as before Kafka 4.2. */
  readonly lag?: number
}

export const hasOffset = ({ offset, errorCode }: PartitionOffset): boolean =>
  offset >= 0 && errorCode === ErrorCode.NONE

/** With these errors, a partition has no offset that the principal can use. With any other, its offset is unknown. */
const NO_OFFSET: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
])

/** The offsets in a response. An unknown group has none. Rejects if the offset of a partition is unknown. */
export async function storedOffsets(groupId: string, response: Promise<PartitionOffset[]>): Promise<PartitionOffset[]> {
  try {
    const partitions = await response
    for (const each of partitions)
      if (!NO_OFFSET.has(each.errorCode)) checked(`Reading group ${groupId} in ${each.topic}-${each.partition}`, each)
    return partitions.filter(hasOffset)
  } catch (error) {
    if (hasErrorCode(error, ErrorCode.GROUP_ID_NOT_FOUND)) return []
    throw error
  }
}

export const offsetFetch: SharedApi<string, PartitionOffset[]> = {
  keyOf,
  itemsMax,
  send: (connection, groupIds) =>
    fetchOffsets(connection, { groups: groupIds.map(groupId => ({ groupId, topics: null })), requireStable: false }),
}

export interface NamedPartitions {
  readonly groupId: string
  readonly topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
}

export const canFetchStable = (connection: Connection): boolean =>
  (connection.versionFor(OffsetFetchApi.key, OFFSET_FETCH) ?? 0) >= STABLE_OFFSET_FETCH

/** A partition with a pending transactional commit has UNSTABLE_OFFSET_COMMIT. Needs `canFetchStable`. */
export const stableOffsetFetch: SharedApi<NamedPartitions, PartitionOffset[]> = {
  keyOf: ({ groupId }) => groupId,
  itemsMax,
  async send(connection, items) {
    const groups = items.map(({ groupId, topics }) => ({
      groupId,
      topics: topics.map(({ topic: name, partitions: partitionIndexes }) => ({ name, partitionIndexes })),
    }))
    const offsetsOf = await fetchOffsets(connection, { groups, requireStable: true })
    return ({ groupId }) => offsetsOf(groupId)
  },
}

interface FetchedGroup {
  readonly groupId: string
  readonly topics: readonly { readonly name: string; readonly partitionIndexes: readonly number[] }[] | null
}

async function fetchOffsets(
  connection: Connection,
  { groups, requireStable }: { readonly groups: readonly FetchedGroup[]; readonly requireStable: boolean },
): Promise<(groupId: string) => PartitionOffset[]> {
  const version = connection.versionFor(OffsetFetchApi.key, OFFSET_FETCH)
  const fetchOne = async (group: FetchedGroup) => {
    const { response } = await connection.send(OffsetFetchApi, { ...group, requireStable }, { version })
    return { groupId: group.groupId, errorCode: response.errorCode, topics: response.topics }
  }
  const results = byGroupId(
    (version ?? 0) < BATCHED_OFFSET_FETCH
      ? await Promise.all(groups.map(fetchOne))
      : (await connection.send(OffsetFetchApi, { groups, requireStable }, { version })).response.groups,
  )
  return groupId =>
    checked(`OffsetFetch for group ${groupId}`, results.get(groupId)).topics.flatMap(({ name, partitions }) =>
      partitions.map(entry => ({
        topic: name,
        partition: entry.partitionIndex,
        offset: Number(entry.committedOffset),
        metadata: entry.metadata ?? '',
        leaderEpoch: entry.committedLeaderEpoch,
        errorCode: entry.errorCode,
      })),
    )
}

export const describeShareGroupOffsets: SharedApi<string, PartitionOffset[]> = {
  keyOf,
  itemsMax,
  async send(connection, groupIds) {
    const groups = groupIds.map(groupId => ({ groupId, topics: null }))
    const results = byGroupId((await connection.send(DescribeShareGroupOffsetsApi, { groups })).response.groups)
    return groupId => {
      const { topics } = checked(`DescribeShareGroupOffsets for group ${groupId}`, results.get(groupId))
      return topics.flatMap(({ topicName: topic, partitions }) =>
        partitions.map(({ partitionIndex: partition, startOffset, lag, errorCode }) => {
          const offset = Number(startOffset)
          return { topic, partition, offset, metadata: '', leaderEpoch: -1, errorCode, lag: Number(lag) }
        }),
      )
    }
  },
}
