/** Finds the members of groups. Each type of group has its own API, and the others report it as unknown. */

import type { GroupMember, GroupMembership } from '../../core/vocabulary/group-members.ts'
import type { CallableApi } from '../network/broker-connection.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { DescribeGroupsApi, type DescribeGroupsResponse } from '../protocol/messages/15-describe-groups.ts'
import {
  ConsumerGroupDescribeApi,
  type ConsumerGroupDescribeResponse,
} from '../protocol/messages/69-consumer-group-describe.ts'
import { ShareGroupDescribeApi, type ShareGroupDescribeResponse } from '../protocol/messages/77-share-group-describe.ts'
import {
  StreamsGroupDescribeApi,
  type StreamsGroupDescribeResponse,
} from '../protocol/messages/89-streams-group-describe.ts'
import { checked } from './broker-error.ts'
import { byGroupId, listGroups } from './group-requests.ts'
import type { Connection, SharedApi } from './shared-requests.ts'
import { over, type SendInVersions } from './transaction-requests.ts'

/** These versions report an unknown group, or one of another type, as Dead. */
const DESCRIBE_GROUPS = { min: 0, max: 5 }
/** The group is not of the requested type, or the cluster has that type disabled. */
const OTHER_TYPE: ReadonlySet<number> = new Set([ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION])

export type DescribedGroup =
  | (DescribeGroupsResponse['groups'][number] & { readonly type: 'classic' })
  | (ConsumerGroupDescribeResponse['groups'][number] & { readonly type: 'consumer' })
  | (ShareGroupDescribeResponse['groups'][number] & { readonly type: 'share' })
  | (StreamsGroupDescribeResponse['groups'][number] & { readonly type: 'streams' })

type Member = Omit<GroupMember, 'instanceId'> & Partial<Record<'instanceId' | 'groupInstanceId', string | null>>

export const describeClassicGroups = (
  send: SendInVersions,
  groups: readonly string[],
): Promise<DescribeGroupsResponse> => send(DescribeGroupsApi, { groups }, DESCRIBE_GROUPS)

/** The lookup returns no result for an unknown group, and undefined for a result that a response omits. */
export async function describeGroups(
  to: Connection,
  groups: readonly string[],
): Promise<(groupId: string) => (DescribedGroup | undefined)[]> {
  const response = await describeClassicGroups(over(to), groups)
  const classic = byGroupId(response.groups.map(group => ({ ...group, type: 'classic' as const })))
  const others = new Set(
    response.groups.flatMap(({ groupId, groupState, errorCode }) =>
      groupState === 'Dead' || errorCode === ErrorCode.GROUP_ID_NOT_FOUND ? groupId : [],
    ),
  )
  const request = { groupIds: [...others], includeAuthorizedOperations: false }
  const describe = async <Type extends string, Group extends { readonly groupId: string }>(
    type: Type,
    api: CallableApi<typeof request, { readonly groups: readonly Group[] }>,
  ) => {
    if (others.size === 0 || to.versionFor(api.request.apiKey) === undefined) return []
    return [byGroupId((await to.send(api, request)).response.groups.map(group => ({ ...group, type })))]
  }
  const byType = await Promise.all([
    describe('consumer', ConsumerGroupDescribeApi),
    describe('share', ShareGroupDescribeApi),
    describe('streams', StreamsGroupDescribeApi),
  ])
  return groupId => {
    if (!others.has(groupId)) return [classic.get(groupId)]
    const results = byType.flat().map(described => described.get(groupId))
    return results.filter(group => !group || !OTHER_TYPE.has(group.errorCode))
  }
}

/** Covers classic, consumer, share and Streams groups. A group that cannot be described rejects: it is not empty. */
export const groupMembers: SharedApi<string, GroupMembership> = {
  keyOf: groupId => groupId,
  itemsMax: 1000,
  async send(connection, groups) {
    const resultsOf = await describeGroups(connection, groups)
    // Kafka refuses to describe a group that uses a topic which the principal may not describe, but lists its state.
    const isHidden = (group?: DescribedGroup): boolean => group?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED
    const listed = groups.flatMap(resultsOf).some(isHidden) ? await listGroups(connection) : []
    const states = new Map(listed.map(({ groupId, state }) => [groupId, state]))
    return groupId => {
      const found = resultsOf(groupId)
      const state = states.get(groupId)
      if (state && found.some(isHidden)) return { hasMembers: state !== 'Empty' && state !== 'Dead', members: [] }
      const members = found
        .flatMap<Member>(group => checked(`Describing group ${groupId}`, group).members)
        .map(memberOf)
      const keepsMembers =
        members.length > 0 && found.some(group => group?.type === 'share' || group?.type === 'streams')
      return { hasMembers: members.length > 0, members, ...(keepsMembers && { keepsMembers }) }
    }
  },
}

export function memberOf(member: Member): GroupMember {
  const { memberId, clientId, clientHost } = member
  return { memberId, clientId, clientHost, instanceId: member.instanceId ?? member.groupInstanceId ?? null }
}
