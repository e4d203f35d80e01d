/** Requests that change or delete a group without being its member. The connection must lead to its coordinator. */

import type { GroupMember } from '../../core/vocabulary/group-members.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { OffsetCommitApi } from '../protocol/messages/08-offset-commit.ts'
import { HeartbeatApi } from '../protocol/messages/12-heartbeat.ts'
import { LeaveGroupApi } from '../protocol/messages/13-leave-group.ts'
import { DeleteGroupsApi } from '../protocol/messages/42-delete-groups.ts'
import { OffsetDeleteApi, type OffsetDeleteResponse } from '../protocol/messages/47-offset-delete.ts'
import { AlterShareGroupOffsetsApi } from '../protocol/messages/91-alter-share-group-offsets.ts'
import { onlyResult } from './broker-error.ts'
import { byTopic, type TopicPartition } from './partition-requests.ts'
import type { Connection } from './shared-requests.ts'

type Offsets = readonly (TopicPartition & { readonly offset: number; readonly metadata?: string | null })[]
type OffsetsChange = (to: Connection, groupId: string, offsets: Offsets, timeoutMs?: number) => Promise<number[]>

/** These versions identify topics by name. */
const BY_NAME = { min: 2, max: 9 }

/** Resolves to an error code for each offset. It commits no leader epoch, which would be that of another cluster. */
export const commitOffsets: OffsetsChange = async (to, groupId, offsets, timeoutMs) => {
  const topics = byTopic(offsets, ({ partition: partitionIndex, offset, metadata: committedMetadata = '' }) => {
    return { partitionIndex, committedOffset: BigInt(offset), committedLeaderEpoch: -1, committedMetadata }
  })
  const version = to.versionFor(OffsetCommitApi.key, offsets.every(one => one.topicId) ? undefined : BY_NAME)
  const { response } = await to.send(OffsetCommitApi, { groupId, memberId: '', topics }, { version, timeoutMs })
  return codesOf(offsets, response.topics)
}

/**
 * Whether the principal lacks READ on the group, which a commit needs. Any broker can tell, because it authorizes a
 * heartbeat before it looks for the group or the member.
 */
export async function deniesCommits(to: Connection, groupId: string, signal?: AbortSignal): Promise<boolean> {
  const { response } = await to.send(
    HeartbeatApi,
    { groupId, generationId: -1, memberId: 'lockstep-check' },
    { signal },
  )
  return response.errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED
}

/** Resolves to the error code of the group, followed by one for each offset. */
export const deleteOffsets: OffsetsChange = async (to, groupId, offsets, timeoutMs) => {
  const topics = byTopic(offsets, ({ partition }) => ({ partitionIndex: partition }))
  const { response } = await to.send(OffsetDeleteApi, { groupId, topics }, { timeoutMs })
  return [response.errorCode, ...codesOf(offsets, response.topics)]
}

/** Resolves as `deleteOffsets` does. */
export const alterShareOffsets: OffsetsChange = async (to, groupId, offsets, timeoutMs) => {
  const starts = byTopic(offsets, one => ({ partitionIndex: one.partition, startOffset: BigInt(one.offset) }))
  const topics = starts.map(({ name: topicName, partitions }) => ({ topicName, partitions }))
  const { response } = await to.send(AlterShareGroupOffsetsApi, { groupId, topics }, { timeoutMs })
  const results = response.responses.map(({ topicName: name, partitions }) => ({ name, partitions }))
  return [response.errorCode, ...codesOf(offsets, results)]
}

/**
 * Needs READ on the group, like a commit. Resolves to the error code of the group. A member that is unknown has left
 * already, or uses the consumer protocol on a broker before Kafka 4.0.
 */
export async function removeMembers(
  to: Connection,
  groupId: string,
  leaving: readonly GroupMember[],
  timeoutMs?: number,
): Promise<number> {
  const reason = 'Lockstep is setting the offsets of the group'
  const members = leaving.map(({ memberId, instanceId: groupInstanceId }) => ({ memberId, groupInstanceId, reason }))
  return (await to.send(LeaveGroupApi, { groupId, memberId: '', members }, { timeoutMs })).response.errorCode
}

export const deleteGroup = async (to: Connection, groupId: string): Promise<{ readonly errorCode: number }> =>
  onlyResult('DeleteGroups', (await to.send(DeleteGroupsApi, { groupsNames: [groupId] })).response.results)

/** A response has the names of the topics or their ids. A partition that it omits has failed. */
function codesOf(
  offsets: Offsets,
  topics: readonly (OffsetDeleteResponse['topics'][number] & { readonly topicId?: string })[],
): number[] {
  const codes = new Map<string, number>()
  for (const { name, topicId, partitions } of topics)
    for (const { partitionIndex, errorCode } of partitions) codes.set(`${name || topicId}/${partitionIndex}`, errorCode)
  const key = topics[0]?.name ? 'topic' : 'topicId'
  return offsets.map(one => codes.get(`${one[key]}/${one.partition}`) ?? ErrorCode.UNKNOWN_SERVER_ERROR)
}
