/** The groups of a joined cluster: those of every Kafka broker that is there, and none rather than some of them. */

import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { javaBroker, joinedImage, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { FakeBrokers } from '../joined/fakes/fake-brokers.ts'
import { joinedView } from '../joined/joined-view.ts'
import { listGroupIds } from './group-listing.ts'

const group = (groupId: string, protocolType = 'consumer', groupType = 'Classic') => ({
  ...{ groupId, protocolType, groupType },
  groupState: 'Stable',
})

test('groups are asked of every Kafka broker that is alive; those that commit no offsets are left out', async () => {
  const image = joinedImage({
    brokers: [javaBroker(1), javaBroker(2), javaBroker(3, { fenced: true }), lockstepBroker(1001)],
  })
  const cluster = joinedView(() => image)
  const brokers = new FakeBrokers()
  const responses = (groups: readonly unknown[], errorCode = 0) => ({
    ListGroupsRequest: () => ({ errorCode, groups }),
  })
  brokers.responses.set(1, responses([group('a'), group('simple', ''), group('connect', 'connect')]))
  brokers.responses.set(2, responses([group('b', 'consumer', 'Consumer'), group('shared', 'share', 'Share')]))
  deepEqual([...(await listGroupIds({ cluster, kind: 'committing' }, brokers))].sort(), ['a', 'b', 'simple'])
  deepEqual([...(await listGroupIds({ cluster, kind: 'share' }, brokers))], ['shared'])
  brokers.responses.set(2, responses([], 14))
  await rejects(
    listGroupIds({ cluster, kind: 'share' }, brokers),
    /ListGroups on broker 2 failed: COORDINATOR_LOAD_IN_PROGRESS/,
  )
})
