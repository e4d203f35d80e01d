/** A Streams group, and a group whose description was refused, once counted as groups without members. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { FakeBrokers } from '../../adapters/destination/joined/fakes/fake-brokers.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { groupMembers } from './group-members.ts'
import { perBroker } from './shared-requests.ts'

const member = { memberId: 'm', clientId: 'app', clientHost: '/10.0.0.1', instanceId: 'pod-0' }
const noTasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] }
const streamsMember = {
  ...member,
  memberEpoch: 1,
  topologyEpoch: 0,
  processId: 'p',
  clientTags: [],
  taskOffsets: [],
  taskEndOffsets: [],
  assignment: noTasks,
  targetAssignment: noTasks,
  isClassic: false,
}

/** Takes the error code of StreamsGroupDescribe by group, and the states that ListGroups reports. */
function membersAt(codes: Readonly<Record<string, number>>, states: Readonly<Record<string, string>> = {}) {
  const describing =
    (codeOf: (groupId: string) => number) =>
    ({ groupIds }: { groupIds: string[] }) => ({
      groups: groupIds.map(groupId => {
        const errorCode = codeOf(groupId)
        const members = errorCode === ErrorCode.NONE ? [streamsMember] : []
        return { groupId, errorCode, groupState: '', groupEpoch: 0, assignmentEpoch: 0, assignorName: '', members }
      }),
    })
  const brokers = new FakeBrokers()
  brokers.responses.set(1, {
    DescribeGroupsRequest: ({ groups }: { groups: string[] }) => ({
      groups: groups.map(groupId => {
        const [errorCode, groupState] = groupId === 'moved' ? [ErrorCode.NOT_COORDINATOR, ''] : [0, 'Dead']
        return { groupId, errorCode, groupState, protocolType: '', protocolData: '', members: [] }
      }),
    }),
    ConsumerGroupDescribeRequest: describing(() => ErrorCode.GROUP_ID_NOT_FOUND),
    ShareGroupDescribeRequest: describing(() => ErrorCode.UNSUPPORTED_VERSION),
    StreamsGroupDescribeRequest: describing(groupId => codes[groupId] ?? ErrorCode.GROUP_ID_NOT_FOUND),
    ListGroupsRequest: () => ({
      errorCode: 0,
      groups: Object.entries(states).map(([groupId, groupState]) => {
        return { groupId, groupState, protocolType: 'streams', groupType: 'streams' }
      }),
    }),
  })
  const read = perBroker(brokers, groupMembers)
  return (groupId: string) => read(1, groupId)
}

test('the members of a Streams group are found, and an unknown group has none', async () => {
  deepEqual(await Promise.all(['words', 'absent'].map(membersAt({ words: ErrorCode.NONE }))), [
    { hasMembers: true, members: [member], keepsMembers: true },
    { hasMembers: false, members: [] },
  ])
})

test('a group that cannot be described is unknown', async () => {
  const read = membersAt({ loading: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS })
  await Promise.all([rejects(read('moved'), /NOT_COORDINATOR/), rejects(read('loading'), /LOAD_IN_PROGRESS/)])
})

test('the listed state decides for a group that uses a topic which the principal may not describe', async () => {
  const hidden = ErrorCode.TOPIC_AUTHORIZATION_FAILED
  const read = membersAt({ busy: hidden, idle: hidden, unlisted: hidden }, { busy: 'NotReady', idle: 'Empty' })
  const [busy, idle] = await Promise.all([read('busy'), read('idle'), rejects(read('unlisted'), /AUTHORIZATION/)])
  deepEqual([busy.hasMembers, idle.hasMembers], [true, false])
})
