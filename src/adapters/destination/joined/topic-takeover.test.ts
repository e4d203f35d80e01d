/**
 * How a node comes to lead a topic of Kafka brokers: fenced first, in sync before it is elected, and nothing that was
 * written last is left behind.
 */

import { deepEqual, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { fakeId, javaBroker, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../../core/logger.ts'
import { FakeJoinedCluster } from './fakes/fake-joined-cluster.ts'
import { JoinedFence } from './joined-fence.ts'

const orders = fakeId('orders')

function fixture(partitions: readonly (readonly number[])[] = [[1, 2]]) {
  const cluster = new FakeJoinedCluster([javaBroker(1), javaBroker(2), lockstepBroker(1001), lockstepBroker(1002)])
  cluster.addTopic('orders', partitions)
  const clock = new ManualClock()
  const reported = { fence: '78', end: 10, highWatermark: 10, requested: [] as string[] }
  const fence = new JoinedFence({
    kindOf: () => 'standard',
    brokerId: 1001,
    controller: cluster.controller,
    client: {
      producerStates: async () => [],
      abortTransaction: async () => {},
      deniesWrites: async () => false,
      highWatermark: async () => reported.highWatermark,
      logEnd: async (leader, topic, partition) => {
        reported.requested.push(`end of ${topic}-${partition} at ${leader}`)
        return reported.end
      },
      topicConfig: async (leader, topic) => {
        reported.requested.push(`fence of ${topic} at ${leader}`)
        return reported.fence
      },
    },
    replicas: { lookup: () => ({ highWatermark: 10 }) as never },
    security: { allowsIfNoAcl: false },
    clock,
    logger: silentLogger,
  })
  const placed = (partition = 0) => {
    const found = cluster.topics.get('orders')?.[partition]
    if (!found) throw new Error('the topic is gone')
    return found
  }
  /** The copy here has everything. */
  const caughtUp = () => {
    for (const one of cluster.topics.get('orders') ?? [])
      Object.assign(one, { isr: [...new Set([...one.isr, ...one.addingReplicas])], addingReplicas: [] })
  }
  /** Lets waits end. */
  const withClockRunning = async (work: Promise<void>) => {
    let done = false
    const ended = work.finally(() => {
      done = true
    })
    ended.catch(() => {})
    for (let turn = 0; !done && turn < 400; turn++) {
      await new Promise(resolve => setImmediate(resolve))
      if (!done) await clock.advance(50)
    }
    await ended
  }
  return { cluster, fence, reported, placed, caughtUp, withClockRunning }
}

test('the fence is put on, then a copy is made here, and only when it has everything this node is elected', async () => {
  const { cluster, fence, reported, placed, caughtUp, withClockRunning } = fixture()
  await rejects(withClockRunning(fence.takeOver(orders)), error => {
    match(String(error), /partition 0 is being copied to this node/)
    return true
  })
  deepEqual(cluster.commands, [
    'set max.message.bytes 78',
    'set retention.ms -1',
    'set retention.bytes -1',
    'create DENY',
    'orders-0 to 1,2,1001',
  ])
  caughtUp()
  cluster.commands.length = 0
  await withClockRunning(fence.takeOver(orders))
  deepEqual(cluster.commands, ['orders-0 to 1001,1,2', 'elect orders-0'])
  deepEqual(reported.requested, ['fence of orders at 1', 'end of orders-0 at 1'])
  deepEqual([placed().leader, placed().replicas, placed().leaderEpoch], [1001, [1001, 1, 2], 1])
  await fence.takeOver(orders)
  deepEqual(cluster.commands, ['orders-0 to 1001,1,2', 'elect orders-0'], 'there is nothing more to do')
})

test('a copy is made behind those that are there while clients write, and is taken away again without a trace', async () => {
  const { cluster, fence, reported, placed, caughtUp, withClockRunning } = fixture()
  cluster.configs.set('orders', { 'retention.ms': '5' })
  const plan = fence.plan(orders)
  match((await fence.stage(orders)) ?? '', /partition 0 is being copied to this node/)
  caughtUp()
  deepEqual(await fence.stage(orders), undefined)
  deepEqual([placed().leader, placed().replicas], [1, [1, 2, 1001]])
  deepEqual(reported.requested, [])
  await fence.unstage({ topicId: orders, plan })
  deepEqual([placed().leader, placed().replicas], [1, [1, 2]])
  deepEqual(cluster.commands, ['orders-0 to 1,2,1001', 'orders-0 to 1,2'])
  // Shut, it is fenced where it is.
  reported.fence = '1048588'
  await rejects(withClockRunning(fence.blockWrites(orders)), /broker 1 has not applied the write fence yet/)
  reported.fence = '78'
  await withClockRunning(fence.blockWrites(orders))
  deepEqual([placed().leader, cluster.configs.get('orders')?.['max.message.bytes']], [1, '78'])
})

test('nobody is elected while the leader may still take records, or has some that are not replicated', async () => {
  const { cluster, fence, reported, placed, caughtUp, withClockRunning } = fixture()
  await rejects(withClockRunning(fence.takeOver(orders)))
  caughtUp()
  reported.fence = '1048588'
  await rejects(withClockRunning(fence.takeOver(orders)), /partition 0 is led by broker 1: the latest records/)
  reported.fence = '78'
  reported.end = 11
  await rejects(withClockRunning(fence.takeOver(orders)), /the latest records are still being replicated/)
  deepEqual(placed().leader, 1)
  reported.highWatermark = 11
  await withClockRunning(fence.takeOver(orders))
  deepEqual(placed().leader, 1001)
  deepEqual(cluster.commands.at(-1), 'elect orders-0')
})

test('it is taken up again by another node, whose own replica takes the place of the first one', async () => {
  const { cluster, fence, placed, caughtUp, withClockRunning } = fixture([
    [1002, 1, 2],
    [1002, 2, 1],
  ])
  Object.assign(placed(), { leader: 1, isr: [1, 2], leaderEpoch: 4 })
  await rejects(withClockRunning(fence.takeOver(orders)))
  caughtUp()
  await withClockRunning(fence.takeOver(orders))
  deepEqual(
    [placed(0), placed(1)].map(({ leader, replicas }) => [leader, replicas]),
    [
      [1001, [1001, 1, 2]],
      [1001, [1001, 2, 1]],
    ],
  )
  deepEqual(cluster.commands.slice(-2), ['elect orders-0', 'elect orders-1'])
})

test('a move of others is waited for, and a command that fails is made again', async () => {
  const { cluster, fence, placed, caughtUp, withClockRunning } = fixture()
  Object.assign(placed(), { addingReplicas: [2] })
  await rejects(withClockRunning(fence.takeOver(orders)), /is being copied/)
  deepEqual(
    cluster.commands.filter(command => command.startsWith('orders')),
    [],
  )
  Object.assign(placed(), { addingReplicas: [] })
  for (const side of ['before', 'after'] as const) {
    cluster.failure = { after: 0, side }
    await rejects(withClockRunning(fence.takeOver(orders)))
  }
  caughtUp()
  cluster.failure = { after: 0, side: 'after' }
  await rejects(withClockRunning(fence.takeOver(orders)), /the answer is lost/)
  await withClockRunning(fence.takeOver(orders))
  deepEqual(placed().leader, 1001)
})

// A failover without a broker leaves the addition of that broker pending, and a restore waited for it.
test('the pending addition of a stopped broker does not hold up the copy or the election', async () => {
  const { cluster, fence, placed, withClockRunning } = fixture()
  cluster.brokers.set(2, javaBroker(2, { fenced: true }))
  Object.assign(placed(), { isr: [1], addingReplicas: [2] })
  await rejects(withClockRunning(fence.takeOver(orders)), /is being copied/)
  deepEqual(placed().replicas, [1, 2, 1001])
  Object.assign(placed(), { isr: [1, 1001], addingReplicas: [2] })
  await withClockRunning(fence.takeOver(orders))
  deepEqual(placed().leader, 1001)
})

test('another node is deposed by this one where it is in sync, and otherwise by a Kafka broker', async () => {
  const { cluster, fence, placed } = fixture([
    [1002, 1001, 1, 2],
    [1002, 1001, 1, 2],
    [1001, 1002, 1, 2],
  ])
  Object.assign(placed(1), { isr: [1002, 2] })
  await fence.deposeOtherNodes(orders)
  deepEqual(cluster.commands, [
    'orders-0 to 1001,1002,1,2',
    'orders-1 to 2,1002,1001,1',
    'elect orders-0',
    'elect orders-1',
  ])
  deepEqual(
    [0, 1, 2].map(partition => placed(partition).leader),
    [1001, 2, 1001],
  )
})

test('a partition passes from another node to this one without a Kafka leader in between', async () => {
  const { cluster, fence } = fixture([[1002, 1001, 1, 2]])
  await fence.stage(orders)
  deepEqual(cluster.commands, ['orders-0 to 1001,1,2'])
})
