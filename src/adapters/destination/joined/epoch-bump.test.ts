/** A new leader epoch for a cut: a Kafka broker leads for a moment; the order of replicas stays. */
import { deepEqual, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { fakeId, javaBroker, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { silentLogger } from '../../../core/logger.ts'
import { EpochBump } from './epoch-bump.ts'
import { FakeJoinedCluster } from './fakes/fake-joined-cluster.ts'

function fixture(replicas: readonly number[] = [1001, 1, 2], isr: readonly number[] = replicas, forwards = false) {
  const cluster = new FakeJoinedCluster([javaBroker(1), javaBroker(2), lockstepBroker(1001), lockstepBroker(1002)])
  cluster.addTopic('orders', [replicas])
  const placed = () => {
    const [partition] = cluster.topics.get('orders') ?? []
    if (!partition) throw new Error('the topic is gone')
    return partition
  }
  Object.assign(placed(), { isr })
  const epochBump = new EpochBump({
    brokerId: 1001,
    controller: cluster.controller,
    forwards: () => forwards,
    resign: () => void cluster.commands.push('resign'),
    logger: silentLogger,
  })
  const end = () => epochBump.end(fakeId('orders'), 0)
  return { cluster, placed, begin: () => epochBump.begin(fakeId('orders'), 0), end }
}

test('an in-sync Kafka broker leads for a moment, and all is as before in a later epoch', async () => {
  const { cluster, placed, begin } = fixture([1001, 1002, 1, 2])
  const before = placed().leaderEpoch
  await begin()
  deepEqual(cluster.commands, [
    `set lockstep.node.leader.${fakeId('orders')}.0 1`,
    'orders-0 to 1,1001,1002,2',
    'elect orders-0',
    'orders-0 to 1001,1002,1,2',
    'elect orders-0',
    `delete lockstep.node.leader.${fakeId('orders')}.0`,
  ])
  const { leader, leaderEpoch, replicas } = placed()
  deepEqual([leader, leaderEpoch, replicas], [1001, before + 2, [1001, 1002, 1, 2]])
})

test('a partition of forwarded producers goes to the standby, and no Kafka broker leads it', async () => {
  const replicas = [1001, 1002, 1, 2]
  const { cluster, placed, begin } = fixture(replicas, replicas, true)
  const before = placed().leaderEpoch
  await rejects(begin(), /passed to node 1002/)
  deepEqual(cluster.commands, ['orders-0 to 1002,1001,1,2', 'elect orders-0', 'orders-0 to 1001,1002,1,2'])
  deepEqual([placed().leader, placed().leaderEpoch], [1002, before + 1])
})

test('without a standby in sync, a partition of forwarded producers can still be truncated', async () => {
  const { placed, begin } = fixture([1001, 1002, 1, 2], [1001, 1, 2], true)
  await begin()
  deepEqual([placed().leader, placed().leaderEpoch], [1001, 2])
})

test('a node that stands in for another one leaves the order as it was', async () => {
  const { placed, begin } = fixture([1002, 1001, 1])
  Object.assign(placed(), { leader: 1001 })
  await begin()
  deepEqual([placed().leader, placed().replicas], [1001, [1002, 1001, 1]])
})

test('where no Kafka broker is in sync, none loses its replica and the blocker is named', async () => {
  const { cluster, begin } = fixture([1001, 1, 2], [1001])
  await rejects(begin(), /until a Kafka broker is in sync/)
  deepEqual(cluster.commands, [])
})

test('an addition that waits for a stopped broker does not prevent a new epoch', async () => {
  const { cluster, placed, begin } = fixture([1001, 1, 2], [1001, 1])
  cluster.brokers.set(2, javaBroker(2, { fenced: true }))
  Object.assign(placed(), { addingReplicas: [2] })
  await begin()
  deepEqual([placed().leader, placed().leaderEpoch, placed().replicas], [1001, 2, [1001, 1, 2]])
})

test('the order is restored where the election fails or its answer is lost, and the failure is told', async () => {
  for (const side of ['before', 'after'] as const) {
    const { cluster, placed, begin } = fixture()
    cluster.failure = { after: 2, side }
    await rejects(begin())
    deepEqual(placed().replicas, [1001, 1, 2])
  }
})

test('nothing is begun by a node that does not lead, nor while replicas are moved', async () => {
  const led = fixture()
  Object.assign(led.placed(), { leader: 2 })
  await rejects(led.begin(), error => {
    match(String(error), /led by 2/)
    return true
  })
  const moving = fixture()
  Object.assign(moving.placed(), { addingReplicas: [3] })
  await rejects(moving.begin(), /during a reassignment/)
  deepEqual([led.cluster.commands, moving.cluster.commands], [[], []])
})

test('without a Kafka broker in sync, an epoch ends through the standby, or else by a resignation', async () => {
  const replicas = [1001, 1002, 1, 2]
  const withStandby = fixture(replicas, [1001, 1002])
  await withStandby.end()
  deepEqual([withStandby.placed().leader, withStandby.placed().replicas], [1002, replicas])
  const alone = fixture(replicas, [1001])
  await alone.end()
  deepEqual(alone.cluster.commands, ['resign'])
})

// The remedy for a broker that is lost for good is to unregister it, and a failover must then finish.
test('an epoch ends without a reassignment, which Kafka would reject, if a replica is unregistered', async () => {
  const { cluster, begin, end } = fixture([1001, 1002, 1, 2, 3], [1001, 1002, 1])
  await rejects(begin(), /replica 3 is unregistered\. Reassign it without 3/)
  await end()
  deepEqual(cluster.commands, ['resign'])
})
