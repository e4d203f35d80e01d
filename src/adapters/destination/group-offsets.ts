/** Reads the group offsets of a standalone node for links, and commits them as a non-member. */

import type { GroupCoordinator } from '../../broker/coordinator/groups/group-coordinator.ts'
import { type MetadataImage, topicByName } from '../../broker/metadata/metadata-image.ts'
import { ZERO_UUID } from '../../core/uuid.ts'
import { memberOf } from '../../kafka/client/group-members.ts'
import { ErrorCode, errorName } from '../../kafka/protocol/errors.ts'
import type { DestinationGroup, GroupCommit, GroupOffset } from '../../link/ports/index.ts'
import { commitWithoutMember, isDeletion } from './group-commit.ts'

export type LinkedGroups = Pick<
  GroupCoordinator,
  'ensureTopic' | 'fetchOffsets' | 'commitOffsets' | 'deleteOffsets' | 'describeGroup' | 'listGroups' | 'leave'
> & {
  readonly consumers: Pick<GroupCoordinator['consumers'], 'find'>
}

/** Lists consumer groups by default. Rejects while a coordinator is loading. */
export async function listGroupIds(
  groups: Pick<LinkedGroups, 'ensureTopic' | 'listGroups'>,
  types: readonly string[] = ['classic', 'consumer'],
): Promise<readonly string[]> {
  await groups.ensureTopic()
  const { errorCode, groups: listed } = groups.listGroups({ states: [], types: [...types] })
  if (errorCode !== ErrorCode.NONE) throw new Error(`the groups cannot be listed: ${errorName(errorCode)}`)
  return listed.map(({ groupId }) => groupId)
}

export async function readGroup(
  groups: LinkedGroups,
  groupId: string,
  image: MetadataImage,
): Promise<DestinationGroup> {
  await groups.ensureTopic()
  const topicIdOf = (name: string) => topicByName(image, name)?.id
  const { errorCode, topics } = await groups.fetchOffsets({ groupId, requireStable: false, topics: null, topicIdOf })
  if (errorCode !== ErrorCode.NONE) return { kind: 'retriable', message: errorName(errorCode) }
  const offsets = topics.flatMap(({ name: topic, partitions }) =>
    partitions
      .filter(({ committedOffset }) => committedOffset >= 0n)
      .map(({ partitionIndex: partition, committedOffset, metadata }) => {
        return { topic, partition, offset: Number(committedOffset), metadata }
      }),
  )
  const group = groups.describeGroup(groupId).group ?? groups.consumers.find(groupId)
  return { kind: 'offsets', offsets, ...membershipOf(group?.members) }
}

export const membershipOf = (members: readonly Parameters<typeof memberOf>[0][] = []) =>
  members.length > 0 ? { hasMembers: true, members: members.map(memberOf) } : { hasMembers: false }

/**
 * The coordinator checks that the group is empty and stores the offsets in one step, so no consumer joins in between.
 */
export async function commitToGroup(
  groups: LinkedGroups,
  commit: { readonly groupId: string; readonly offsets: readonly GroupOffset[] },
  image: MetadataImage,
): Promise<GroupCommit> {
  if (isDeletion(commit.offsets)) {
    const { errorCode, codes } = await groups.deleteOffsets(commit.groupId, commit.offsets)
    if ([errorCode, ...codes].every(code => code === ErrorCode.NONE)) return { kind: 'committed' }
  }
  return await commitWithoutMember(commit, offsets =>
    groups.commitOffsets({
      groupId: commit.groupId,
      generationId: -1,
      memberId: '',
      groupInstanceId: null,
      retentionMs: -1n,
      unknownGroup: ErrorCode.GROUP_ID_NOT_FOUND,
      // The source's leader epochs are not valid in this cluster.
      offsets: offsets.map(({ topic, partition, offset, metadata }) => ({
        topic,
        topicId: topicByName(image, topic)?.id ?? ZERO_UUID,
        partition,
        offset: BigInt(offset),
        leaderEpoch: -1,
        metadata,
      })),
    }),
  )
}
