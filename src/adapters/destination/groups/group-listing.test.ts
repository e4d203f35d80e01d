/** The groups of a joined cluster: those of every Kafka broker that is there, and none rather than some of them. */

import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { javaBroker, joinedImage, lockstepBroker, partitionOn } from '../../../broker/metadata/fakes/joined-images.ts'
import { GroupLister } from '../../../kafka/client/group-listing.ts'
import { FakeBrokers } from '../joined/fakes/fake-brokers.ts'
import { joinedCoordinatorMetadata } from '../joined/joined-view.ts'
import { listGroupIds } from './group-listing.ts'

const group = (groupId: string, protocolType = 'consumer', groupType = 'Classic') => ({
  ...{ groupId, protocolType, groupType },
  groupState: 'Stable',
})

const listerOf = (image: ReturnType<typeof joinedImage>, connections: FakeBrokers) =>
  new GroupLister({ cluster: 'destination', metadata: joinedCoordinatorMetadata(() => image), connections })

test('a coordinator without a leader makes the listing fail, although every live broker responds', async () => {
  const image = joinedImage({
    brokers: [javaBroker(1), javaBroker(2, { fenced: true })],
    topics: { __consumer_offsets: [[1], partitionOn([2], { leader: -1 })] },
  })
  const brokers = new FakeBrokers()
  brokers.responses.set(1, { ListGroupsRequest: () => ({ errorCode: 0, groups: [group('a')] }) })
  await rejects(listGroupIds(listerOf(image, brokers), 'committing'), /1 of 2 partitions .* at the destination/)
})

test('groups are asked of every Kafka broker that is alive; those that commit no offsets are left out', async () => {
  const image = joinedImage({
    brokers: [javaBroker(1), javaBroker(2), javaBroker(3, { fenced: true }), lockstepBroker(1001)],
  })
  const brokers = new FakeBrokers()
  const lister = listerOf(image, brokers)
  const responses = (groups: readonly unknown[], errorCode = 0) => ({
    ListGroupsRequest: () => ({ errorCode, groups }),
  })
  brokers.responses.set(1, responses([group('a'), group('simple', ''), group('connect', 'connect')]))
  brokers.responses.set(2, responses([group('b', 'consumer', 'Consumer'), group('shared', 'share', 'Share')]))
  deepEqual([...(await listGroupIds(lister, 'committing'))].sort(), ['a', 'b', 'simple'])
  deepEqual([...(await listGroupIds(lister, 'share'))], ['shared'])
  brokers.responses.set(2, responses([], 14))
  await rejects(listGroupIds(lister, 'share'), /ListGroups on broker 2 failed: COORDINATOR_LOAD_IN_PROGRESS/)
})
