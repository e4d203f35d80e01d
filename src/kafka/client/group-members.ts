/** Finds the members of groups. Each type of group has its own API, and the others report it as unknown. */

import type { GroupMember, GroupMembership } from '../../core/vocabulary/group-members.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { DescribeGroupsApi } from '../protocol/messages/15-describe-groups.ts'
import { ConsumerGroupDescribeApi } from '../protocol/messages/69-consumer-group-describe.ts'
import { ShareGroupDescribeApi } from '../protocol/messages/77-share-group-describe.ts'
import { StreamsGroupDescribeApi } from '../protocol/messages/89-streams-group-describe.ts'
import { checked } from './broker-error.ts'
import { byGroupId, listGroups } from './group-requests.ts'
import type { Connection, SharedApi } from './shared-requests.ts'

/** These versions report an unknown group, or one of another type, as Dead. */
const DESCRIBE_GROUPS = { min: 0, max: 5 }
/** The group is not of the requested type, or the cluster has that type disabled. */
const OTHER_TYPE: ReadonlySet<number> = new Set([ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION])

interface DescribedGroup {
  readonly errorCode: number
  readonly groupId: string
  readonly members: readonly (Omit<GroupMember, 'instanceId'> & {
    readonly instanceId?: string | null
    readonly groupInstanceId?: string | null
  })[]
}

type Described = ReadonlyMap<string, DescribedGroup>

/** Covers classic, consumer, share and Streams groups. A group that cannot be described rejects: it is not empty. */
export const groupMembers: SharedApi<string, GroupMembership> = {
  keyOf: groupId => groupId,
  itemsMax: 1000,
  async send(connection, groups) {
    const version = connection.versionFor(DescribeGroupsApi.key, DESCRIBE_GROUPS)
    const { response } = await connection.send(DescribeGroupsApi, { groups }, { version })
    const classic = byGroupId(response.groups)
    const others = new Set(
      response.groups.flatMap(({ groupId, groupState, errorCode }) =>
        groupState === 'Dead' || errorCode === ErrorCode.GROUP_ID_NOT_FOUND ? groupId : [],
      ),
    )
    const byType = others.size === 0 ? [] : await describeOtherTypes(connection, [...others])
    // Kafka refuses to describe a group that uses a topic which the principal may not describe, but lists its state.
    const isHidden = (group?: DescribedGroup): boolean => group?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED
    const listed = byType.some(described => described.values().some(isHidden)) ? await listGroups(connection) : []
    const states = new Map(listed.map(({ groupId, state }) => [groupId, state]))
    return groupId => {
      const results = others.has(groupId) ? byType.map(described => described.get(groupId)) : [classic.get(groupId)]
      const found = results.filter(group => !others.has(groupId) || !group || !OTHER_TYPE.has(group.errorCode))
      const state = states.get(groupId)
      if (state && found.some(isHidden)) return { hasMembers: state !== 'Empty' && state !== 'Dead', members: [] }
      const members = found.flatMap(group => checked(`Describing group ${groupId}`, group).members).map(memberOf)
      return { hasMembers: members.length > 0, members }
    }
  },
}

function describeOtherTypes(connection: Connection, groupIds: readonly string[]): Promise<Described[]> {
  const request = { groupIds, includeAuthorizedOperations: false }
  const serves = ({ key }: { readonly key: number }): boolean => connection.versionFor(key) !== undefined
  const sent: Promise<{ readonly response: { readonly groups: readonly DescribedGroup[] } }>[] = []
  if (serves(ConsumerGroupDescribeApi)) sent.push(connection.send(ConsumerGroupDescribeApi, request))
  if (serves(ShareGroupDescribeApi)) sent.push(connection.send(ShareGroupDescribeApi, request))
  if (serves(StreamsGroupDescribeApi)) sent.push(connection.send(StreamsGroupDescribeApi, request))
  return Promise.all(sent.map(async each => byGroupId((await each).response.groups)))
}

export function memberOf(member: DescribedGroup['members'][number]): GroupMember {
  const { memberId, clientId, clientHost } = member
  return { memberId, clientId, clientHost, instanceId: member.instanceId ?? member.groupInstanceId ?? null }
}
