/** Reads and sets the share group start offsets of a standalone node for links. */
import type { GroupCoordinator } from '../../broker/coordinator/groups/group-coordinator.ts'
import { ErrorCode, errorName } from '../../kafka/protocol/errors.ts'
import type { Destination, DestinationGroup, GroupCommit, GroupOffset } from '../../link/ports/index.ts'
import { listGroupIds, membershipOf } from './group-offsets.ts'

export type LinkedShareGroups = Pick<GroupCoordinator, 'ensureTopic' | 'listGroups'> & {
  readonly shares: Pick<GroupCoordinator['shares'], 'isEnabled' | 'describeOffsets' | 'alterOffsets' | 'find'>
}

/** undefined while the feature `share.version` is off. */
export const linkedShareGroups = (groups: LinkedShareGroups): Destination['shareGroups'] =>
  groups.shares.isEnabled
    ? {
        groupIds: () => listGroupIds(groups, ['share']),
        offsets: groupId => readStarts(groups, groupId),
      }
    : undefined

/** A partition that the group has not consumed yet has no start offset. */
async function readStarts(groups: LinkedShareGroups, groupId: string): Promise<DestinationGroup> {
  await groups.ensureTopic()
  const { errorCode, topics } = await groups.shares.describeOffsets(groupId, null)
  if (errorCode !== ErrorCode.NONE) return { kind: 'retriable', message: errorName(errorCode) }
  const starts = topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, startOffset: offset, errorCode }) => {
      return { topic, partition, offset, metadata: '', errorCode }
    }),
  )
  const failed = starts.find(start => start.errorCode !== ErrorCode.NONE)
  if (failed) return { kind: 'retriable', message: errorName(failed.errorCode) }
  const offsets = starts.filter(({ offset }) => offset >= 0).map(({ errorCode: _, ...offset }) => offset)
  return { kind: 'offsets', offsets, ...membershipOf(groups.shares.find(groupId)?.members) }
}

export async function setStarts(
  { shares }: LinkedShareGroups,
  groupId: string,
  offsets: readonly GroupOffset[],
): Promise<GroupCommit> {
  const topics = [...Map.groupBy(offsets, ({ topic }) => topic)].map(([topicName, starts]) => ({
    topicName,
    partitions: starts.map(({ partition: partitionIndex, offset: startOffset }) => ({ partitionIndex, startOffset })),
  }))
  const response = await shares.alterOffsets(groupId, topics)
  const codes = [response.errorCode, ...response.topics.flatMap(({ partitions }) => partitions.map(p => p.errorCode))]
  const refused = codes.find(code => code !== ErrorCode.NONE)
  if (refused === undefined) return { kind: 'committed' }
  if (refused === ErrorCode.NON_EMPTY_GROUP) return { kind: 'in-use' }
  if (refused === ErrorCode.GROUP_ID_NOT_FOUND)
    return { kind: 'other-type', message: `group '${groupId}' has a different type on this cluster` }
  return { kind: 'failed', message: errorName(refused) }
}
