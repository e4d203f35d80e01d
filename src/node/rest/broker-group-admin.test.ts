/** When the list of groups is unknown. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { systemRandom } from '../../core/async/random.ts'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import type { Connection } from '../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { DescribeGroupsApi } from '../../kafka/protocol/messages/15-describe-groups.ts'
import { BrokerGroupAdmin, type BrokerGroupsOptions } from './broker-group-admin.ts'

const withoutGroups = { versionFor: () => 5, send: async () => ({ response: { errorCode: 0, groups: [] } }) }

/** Broker 2 is unreachable. */
const list = (live: readonly number[], coordinators: readonly number[], connection: object = withoutGroups) =>
  new BrokerGroupAdmin({
    cluster: { kafkaBrokers: () => live.map(id => ({ id })) } as unknown as BrokerGroupsOptions['cluster'],
    brokers: {
      to: async id => (id === 2 ? Promise.reject(new Error('refused')) : (connection as Connection)),
    },
    coordinatorIds: async () => coordinators,
    endOf: async () => undefined,
    clock: new ManualClock(),
    random: systemRandom,
  }).list()

test('a list of groups is empty only if every coordinator has responded', async () => {
  deepEqual(await list([1], [1, 1]), [])
  deepEqual(await list([1], []), [])
  await rejects(list([1], [1, -1]), /unknown, because no running Kafka broker leads __consumer_offsets-1/)
  await rejects(list([], []), /unknown, because no running Kafka broker is known/)
  await rejects(list([1, 2], [1, 2]), /refused/)
})

test('a group that the node may not describe is listed with what ListGroups has returned', async () => {
  const listed = { groupId: 'other', groupState: 'Stable', groupType: 'classic', protocolType: 'consumer' }
  const refused = { groupId: 'other', errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED, groupState: '' }
  const send = async (api: unknown) => ({
    response: { errorCode: 0, groups: [api === DescribeGroupsApi ? refused : listed] },
  })
  const groups = await list([1], [1], { ...withoutGroups, send })
  deepEqual(
    groups.map(({ groupId, state, coordinatorId }) => [groupId, state, coordinatorId]),
    [['other', 'Stable', 1]],
  )
})

test('a failed description of a group of a newer type is an error, not an unknown group', async () => {
  const group = { groupId: 'new', groupState: 'Dead', groupType: 'consumer' }
  const send = async (api: unknown) => {
    const errorCode = api === DescribeGroupsApi ? ErrorCode.NONE : ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    return { response: { errorCode: 0, groups: [{ ...group, errorCode }] } }
  }
  await rejects(list([1], [1], { ...withoutGroups, send }), /COORDINATOR_LOAD_IN_PROGRESS/)
})
