/**
 * Groups of a joined cluster: whom a link asks about their offsets, how it commits, and what it does where coordinators
 * move.
 */

import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { javaBroker, joinedImage, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { OffsetCommitRequest } from '../../../kafka/protocol/messages/08-offset-commit.ts'
import type { OffsetFetchRequest } from '../../../kafka/protocol/messages/09-offset-fetch.ts'
import type { FindCoordinatorRequest } from '../../../kafka/protocol/messages/10-find-coordinator.ts'
import type { DescribeGroupsRequest } from '../../../kafka/protocol/messages/15-describe-groups.ts'
import type { ConsumerGroupDescribeRequest } from '../../../kafka/protocol/messages/69-consumer-group-describe.ts'
import { FakeBrokers } from '../joined/fakes/fake-brokers.ts'
import { joinedCoordinatorMetadata, joinedView } from '../joined/joined-view.ts'
import { GroupRequests } from './group-requests.ts'

interface Members {
  readonly classic: ReadonlySet<string>
  readonly consumer: ReadonlySet<string>
}

const ofOtherType = ({ groupIds }: ConsumerGroupDescribeRequest) => ({
  groups: groupIds.map(groupId => {
    const errorCode = ErrorCode.GROUP_ID_NOT_FOUND
    return { errorCode, groupId, groupState: '', groupEpoch: 0, assignmentEpoch: 0, assignorName: '', members: [] }
  }),
})

const describing = (members: Members) => ({
  DescribeGroupsRequest: ({ groups }: DescribeGroupsRequest) => ({
    groups: groups.map(groupId => ({
      errorCode: 0,
      groupId,
      groupState: members.consumer.has(groupId) ? 'Dead' : 'Stable',
      protocolType: 'consumer',
      protocolData: '',
      members: members.classic.has(groupId)
        ? [
            {
              memberId: 'a',
              clientId: '',
              clientHost: '',
              memberMetadata: Buffer.alloc(0),
              memberAssignment: Buffer.alloc(0),
            },
          ]
        : [],
    })),
  }),
  ShareGroupDescribeRequest: ofOtherType,
  StreamsGroupDescribeRequest: ofOtherType,
  ConsumerGroupDescribeRequest: ({ groupIds }: ConsumerGroupDescribeRequest) => ({
    groups: groupIds.map(groupId => ({
      errorCode: 0,
      groupId,
      groupState: 'Stable',
      groupEpoch: 1,
      assignmentEpoch: 1,
      assignorName: 'uniform',
      members: [
        {
          ...{ memberId: 'b', memberEpoch: 1, clientId: '', clientHost: '', subscribedTopicNames: [] },
          ...{ assignment: { topicPartitions: [] }, targetAssignment: { topicPartitions: [] } },
        },
      ],
    })),
  }),
})

function fixture() {
  const clock = new ManualClock()
  const brokers = new FakeBrokers()
  const topics = { __share_group_state: [[1], [2]] }
  const image = () => joinedImage({ brokers: [javaBroker(1), javaBroker(2), lockstepBroker(1001)], topics })
  const coordinator = new Map<string, number>()
  const denied = new Map<string, number>()
  const members = { classic: new Set<string>(), consumer: new Set<string>() }
  const commits: OffsetCommitRequest[] = []
  const refusal = { code: 0 }
  const coordinates = (id: number, group: string) => coordinator.get(group) === id
  const responsesOf = (id: number) => ({
    FindCoordinatorRequest: ({ coordinatorKeys }: FindCoordinatorRequest) => ({
      coordinators: coordinatorKeys.map(key => ({
        key,
        nodeId: coordinator.get(key) ?? -1,
        host: 'h',
        port: 1,
        errorCode: coordinator.has(key) ? 0 : (denied.get(key) ?? ErrorCode.COORDINATOR_NOT_AVAILABLE),
        errorMessage: null,
      })),
    }),
    OffsetFetchRequest: ({ groups }: OffsetFetchRequest) => ({
      groups: groups.map(({ groupId }) => ({
        groupId,
        topics: [
          { name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 7n, metadata: 'm', errorCode: 0 }] },
          { name: 'orders', partitions: [{ partitionIndex: 1, committedOffset: -1n, metadata: '', errorCode: 0 }] },
        ],
        errorCode: coordinates(id, groupId) ? 0 : ErrorCode.NOT_COORDINATOR,
      })),
    }),
    ...describing(members),
    OffsetCommitRequest: (request: OffsetCommitRequest) => {
      commits.push(request)
      const errorCode = coordinates(id, request.groupId) ? refusal.code : ErrorCode.NOT_COORDINATOR
      const topics = request.topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
      }))
      return { topics }
    },
  })
  for (const id of [1, 2]) brokers.responses.set(id, responsesOf(id))
  const may = { write: true }
  const parts = { cluster: joinedView(image), brokers, clock, random: seededRandom(3), mayWrite: () => may.write }
  return {
    clock,
    brokers,
    coordinator,
    denied,
    members,
    commits,
    refusal,
    may,
    topics,
    groups: new GroupRequests({ ...parts, metadata: joinedCoordinatorMetadata(image) }),
    responsesOf,
  }
}

const offset = { topic: 'orders', partition: 0, offset: 5, metadata: '' }

test('groups that are asked about together share requests, and members of both protocols are seen', async () => {
  const { groups, coordinator, members, brokers } = fixture()
  coordinator.set('a', 1).set('b', 1).set('c', 2)
  members.classic.add('a')
  members.consumer.add('b')
  const [a, b, c] = await Promise.all(['a', 'b', 'c'].map(group => groups.read(group)))
  const offsets = [{ topic: 'orders', partition: 0, offset: 7, metadata: 'm' }]
  const member = (memberId: string) => ({ memberId, clientId: '', clientHost: '', instanceId: null })
  deepStrictEqual(a, { kind: 'offsets', offsets, hasMembers: true, members: [member('a')] })
  deepStrictEqual(b, { kind: 'offsets', offsets, hasMembers: true, members: [member('b')] })
  deepStrictEqual(c, { kind: 'offsets', offsets, hasMembers: false })
  strictEqual(brokers.requested.filter(requested => requested.endsWith('OffsetFetchRequest')).length, 2)
  await groups.read('a')
  strictEqual(brokers.requested.filter(requested => requested.endsWith('FindCoordinatorRequest')).length, 1)
})

test('the coordinator of a group that is no longer used is forgotten', async () => {
  const { groups, coordinator, brokers, clock } = fixture()
  const lookups = (): number => brokers.requested.filter(request => request.includes('FindCoordinator')).length
  coordinator.set('gone', 1).set('used', 1)
  await Promise.all([groups.read('gone'), groups.read('used')])
  for (let step = 0; step < 2; step++) {
    await clock.advance(10 * 60_000)
    await groups.read('used')
  }
  strictEqual(lookups(), 1)
  await groups.read('gone')
  strictEqual(lookups(), 2)
})

test('500 groups take one request per coordinator, also when they have all moved', async () => {
  const { groups, coordinator, brokers, clock } = fixture()
  const ids = Array.from({ length: 500 }, (_, index) => `g${index}`)
  for (const broker of [1, 2]) {
    for (const id of ids) coordinator.set(id, broker)
    const reads = Promise.all(ids.map(id => groups.read(id)))
    await clock.advance(1000)
    ok((await reads).every(({ kind }) => kind === 'offsets'))
  }
  const count = (api: string): number => brokers.requested.filter(request => request.includes(api)).length
  deepStrictEqual(['FindCoordinator', 'OffsetFetch', 'DescribeGroups'].map(count), [2, 3, 3])
})

test('share groups share their reads, and each has its own result', async () => {
  const { groups, coordinator, brokers, responsesOf } = fixture()
  const codes = { read: 0, absent: ErrorCode.GROUP_ID_NOT_FOUND, denied: ErrorCode.GROUP_AUTHORIZATION_FAILED }
  const partitions = [{ partitionIndex: 0, startOffset: 5n, leaderEpoch: 0, errorCode: 0 }]
  const topics = [{ topicName: 'orders', topicId: ZERO_UUID, partitions }]
  brokers.responses.set(1, {
    ...responsesOf(1),
    DescribeShareGroupOffsetsRequest: () => ({
      groups: Object.entries(codes).map(([groupId, errorCode]) => ({ groupId, errorCode, topics })),
    }),
    AlterShareGroupOffsetsRequest: () => ({ errorCode: ErrorCode.NON_EMPTY_GROUP, responses: [] }),
  })
  for (const id of Object.keys(codes)) coordinator.set(id, 1)
  const results = await Promise.all(Object.keys(codes).map(id => groups.readShareStarts(id)))
  deepStrictEqual(
    results.map(result => (result.kind === 'offsets' ? result.offsets : result.kind)),
    [[offset], [], 'retriable'],
  )
  strictEqual(brokers.requested.length, 3)
  deepStrictEqual(await groups.setShareStarts('read', [offset]), { kind: 'in-use' })
})

test('the start offset -1 is unknown, and a failed read while a share coordinator is offline', async () => {
  const { groups, coordinator, brokers, responsesOf, topics } = fixture()
  const partitions = [5n, -1n].map((startOffset, partitionIndex) => {
    return { partitionIndex, startOffset, leaderEpoch: 0, errorCode: 0 }
  })
  brokers.responses.set(1, {
    ...responsesOf(1),
    DescribeShareGroupOffsetsRequest: () => ({
      groups: [{ groupId: 'jobs', errorCode: 0, topics: [{ topicName: 'orders', topicId: ZERO_UUID, partitions }] }],
    }),
  })
  coordinator.set('jobs', 1)
  const unknown = [{ topic: 'orders', partition: 1 }]
  deepStrictEqual(await groups.readShareStarts('jobs'), {
    kind: 'offsets',
    offsets: [offset],
    unknown,
    hasMembers: false,
  })
  topics.__share_group_state.push([3])
  const message = 'partitions of __share_group_state have no leader at the destination'
  deepStrictEqual(await groups.readShareStarts('jobs'), { kind: 'retriable', message })
})

test('offsets are committed as by nobody, without an epoch, and refusals are told by their kind', async () => {
  const { groups, coordinator, commits, refusal } = fixture()
  coordinator.set('g', 2)
  deepStrictEqual(await groups.commit('g', [offset, { ...offset, partition: 3 }]), { kind: 'committed' })
  const [
    { generationIdOrMemberEpoch, memberId, topics } = { generationIdOrMemberEpoch: 0, memberId: '?', topics: [] },
  ] = commits
  deepStrictEqual([generationIdOrMemberEpoch, memberId, topics.length], [-1, '', 1])
  deepStrictEqual(
    topics[0]?.partitions.map(({ committedLeaderEpoch }) => committedLeaderEpoch),
    [-1, -1],
  )
  refusal.code = ErrorCode.UNKNOWN_MEMBER_ID
  deepStrictEqual(await groups.commit('g', [offset]), { kind: 'in-use' })
  refusal.code = ErrorCode.GROUP_ID_NOT_FOUND
  strictEqual((await groups.commit('g', [offset])).kind, 'other-type')
})

test('a coordinator that moved or died is looked for again', async () => {
  const { groups, coordinator, brokers, clock, responsesOf } = fixture()
  coordinator.set('g', 1)
  await groups.read('g')
  coordinator.set('g', 2)
  const moved = groups.commit('g', [offset])
  await clock.advance(1000)
  deepStrictEqual(await moved, { kind: 'committed' })
  brokers.responses.delete(2)
  const waiting = groups.read('g')
  await clock.advance(1000)
  brokers.responses.set(2, responsesOf(2))
  await clock.advance(5000)
  strictEqual((await waiting).kind, 'offsets')
  brokers.responses.delete(2)
  const given = groups.read('g')
  for (let second = 0; second < 30; second++) await clock.advance(1000)
  strictEqual((await given).kind, 'retriable')
})

test('a group is not read until its commit without a response is too old to arrive', async () => {
  const { groups, coordinator, brokers, clock, responsesOf } = fixture()
  coordinator.set('g', 1).set('other', 1)
  const { OffsetCommitRequest: commit, ...others } = responsesOf(1)
  let attempts = 0
  const losingFirst = (request: OffsetCommitRequest) => (attempts++ === 0 ? undefined : commit(request))
  brokers.responses.set(1, { ...others, OffsetCommitRequest: losingFirst })
  const retried = groups.commit('g', [offset])
  for (let second = 0; second < 2; second++) await clock.advance(1000)
  deepStrictEqual(await retried, { kind: 'committed' })
  const read: string[] = []
  const reads = ['g', 'other'].map(group => groups.read(group).then(() => read.push(group)))
  await reads[1]
  await clock.advance(7000)
  deepStrictEqual(read, ['other'])
  await clock.advance(3000)
  await reads[0]
})

test('a link coordinator that was deposed commits nothing more, not even what it had begun', async () => {
  const { groups, coordinator, commits, may, clock } = fixture()
  coordinator.set('g', 1)
  await groups.read('g')
  coordinator.set('g', 2)
  const begun = groups.commit('g', [offset])
  const refused = rejects(begun, /no longer the link coordinator/)
  await new Promise(resolve => setImmediate(resolve))
  strictEqual(commits.length, 1)
  may.write = false
  for (let second = 0; second < 5; second++) await clock.advance(1000)
  await refused
  strictEqual(commits.length, 1)
})

test('a group that we have no rights to is told at once, with the right, and holds up no other', async () => {
  const { groups, coordinator, denied, refusal } = fixture()
  coordinator.set('mine', 1)
  denied.set('theirs', ErrorCode.GROUP_AUTHORIZATION_FAILED)
  const [mine, theirs] = await Promise.all(['mine', 'theirs'].map(group => groups.read(group)))
  strictEqual(mine?.kind, 'offsets')
  ok(theirs?.kind === 'retriable')
  match(theirs.message, /lacks READ on the group theirs; grant it with kafka-acls/)
  const refused = await groups.commit('theirs', [offset])
  ok(refused.kind === 'failed')
  match(refused.message, /lacks READ on the group theirs/)
  ok(theirs.isDenied && refused.isDenied)
  refusal.code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
  const ofTopic = await groups.commit('mine', [offset])
  ok(ofTopic.kind === 'failed')
  match(ofTopic.message, /lacks READ on the topic orders/)
  denied.clear()
  coordinator.set('theirs', 2)
  strictEqual((await groups.read('theirs')).kind, 'offsets')
})

test('any reachable broker tells which groups the nodes may not write', async () => {
  const { groups, brokers } = fixture()
  const HeartbeatRequest = ({ groupId }: { groupId: string }) => ({
    errorCode: groupId === 'theirs' ? ErrorCode.GROUP_AUTHORIZATION_FAILED : ErrorCode.NOT_COORDINATOR,
  })
  brokers.responses.delete(1)
  brokers.responses.set(2, { HeartbeatRequest })
  match(String(await groups.missingPermissions(['mine', 'theirs'])), /^[^,]* lacks READ on the group theirs[^,]*$/)
  brokers.responses.clear()
  await rejects(groups.missingPermissions(['mine']), /is not there/)
})
