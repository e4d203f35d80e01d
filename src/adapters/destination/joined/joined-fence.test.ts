/**
 * Fences among Java brokers: what keeps clients out, is restored, and comes off last; and releases that are taken up
 * again anywhere.
 */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { fakeId, javaBroker, lockstepBroker } from '../../../broker/metadata/fakes/joined-images.ts'
import { wholeImageDelta } from '../../../broker/metadata/metadata-delta.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { silentLogger } from '../../../core/logger.ts'
import { textsOf } from '../../../core/vocabulary/warnings.ts'
import { BrokerError } from '../../../kafka/client/broker-error.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { HandOverCompletion } from '../../../link/ports/index.ts'
import { FakeJoinedCluster } from './fakes/fake-joined-cluster.ts'
import { allowAll, type ClusterSecurity, denyWrite } from './fence-values.ts'
import { JoinedFence } from './joined-fence.ts'

const orders = fakeId('orders')

function fixture({ security, minInSync = 2 }: { security?: ClusterSecurity; minInSync?: number } = {}) {
  const cluster = new FakeJoinedCluster([javaBroker(1), javaBroker(2), lockstepBroker(1001)])
  cluster.addTopic('orders', [
    [1001, 1, 2],
    [1001, 2, 1],
  ])
  const clock = new ManualClock()
  let highWatermark = 10
  /** By broker. The others end at the high watermark. */
  const logEnds = new Map<number, number>()
  /** What a broker still reports of the fence, or how its requests fail. */
  const stale = new Map<number, 'config' | 'acl' | 'topic' | 'silent' | 'down'>()
  const fence = new JoinedFence({
    kindOf: () => 'standard',
    brokerId: 1001,
    controller: cluster.controller,
    client: {
      highWatermark: async () => highWatermark,
      logEnd: async broker => logEnds.get(broker) ?? highWatermark,
      async topicConfig(broker, _topic, key) {
        if (stale.get(broker) === 'down') throw new Error('connection refused')
        if (key !== 'max.message.bytes') return String(minInSync)
        if (stale.get(broker) === 'silent') await new Promise(() => {})
        if (stale.get(broker) === 'topic')
          throw new BrokerError('DescribeConfigs', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        return stale.get(broker) === 'config' ? '78' : '1000000'
      },
      deniesWrites: async broker => stale.get(broker) === 'acl',
      producerStates: async () => [],
      abortTransaction: async () => {},
    },
    replicas: { lookup: () => ({ highWatermark }) as never },
    security,
    clock,
    logger: silentLogger,
  })
  const behind = (offset: number) => {
    highWatermark = offset
  }
  return { cluster, fence, behind, clock, stale, logEnds }
}

/** Broker 2 died a while ago. */
function loseBroker2(cluster: FakeJoinedCluster): void {
  cluster.brokers.set(2, javaBroker(2, { fenced: true }))
  for (const partition of cluster.topics.get('orders') ?? [])
    Object.assign(partition, { isr: partition.isr.filter(id => id !== 2) })
}

const request = (fence: JoinedFence, more: Partial<HandOverCompletion> = {}): HandOverCompletion => ({
  topicId: orders,
  action: 'promote',
  plan: fence.plan(orders),
  endOffsets: [10, 10],
  configs: new Map([['retention.ms', '5000']]),
  ...more,
})

test('a fence is put on with the ACL that opens before the one that closes, and nothing twice', async () => {
  const { cluster, fence } = fixture({ security: { allowsIfNoAcl: true } })
  deepEqual(
    [...fence.configsOf(new Map([['retention.ms', '7']]))],
    [
      ['retention.ms', '-1'],
      ['max.message.bytes', '78'],
      ['retention.bytes', '-1'],
    ],
  )
  await fence.guard('orders')
  deepEqual(cluster.commands, ['create ALLOW', 'create DENY'])
  equal((await fence.restore(orders)).length, 3, 'the configs are restored')
  deepEqual(await fence.restore(orders), [])
})

test('readers who were allowed by an ACL need no other one, and without defaults there is only the DENY', async () => {
  const allowed = fixture({ security: { allowsIfNoAcl: true } })
  const readers = {
    ...denyWrite('orders'),
    id: fakeId('acl'),
    principal: 'User:alice',
    permissionType: 3,
    operation: 3,
  }
  allowed.cluster.acls.push(readers)
  await allowed.fence.guard('orders')
  const strict = fixture({ security: { allowsIfNoAcl: false } })
  await strict.fence.guard('orders')
  deepEqual([allowed.cluster.commands, strict.cluster.commands], [['create DENY'], ['create DENY']])
  const open = fixture()
  await open.fence.guard('orders')
  deepEqual(open.cluster.commands, [])
})

test('a fence goes with its topic, and stays where there is a topic of the name', async () => {
  const { cluster, fence } = fixture({ security: { allowsIfNoAcl: true } })
  await fence.guard('orders')
  await fence.forget('orders')
  equal(cluster.acls.length, 2)
  cluster.topics.delete('orders')
  await fence.forget('orders')
  deepEqual(cluster.acls, [])
})

test("an operator's entry that equals the fence's outlasts a failed creation and the deletion of the topic", async () => {
  for (const undo of ['unguard', 'forget'] as const) {
    const { cluster, fence } = fixture({ security: { allowsIfNoAcl: true } })
    await fence.guard('orders')
    cluster.topics.delete('orders')
    await fence[undo]('orders', ['allow'])
    deepEqual(
      cluster.acls.map(({ permissionType }) => permissionType),
      [3],
    )
  }
})

test('whatever somebody changes of a fence is seen and restored', async () => {
  const { cluster, fence } = fixture({ security: { allowsIfNoAcl: false } })
  await fence.restore(orders)
  const touched: string[] = []
  fence.onDisturbed(ids => touched.push(...ids))
  cluster.configs.set('orders', { ...cluster.configs.get('orders'), 'max.message.bytes': '1000000' })
  cluster.acls = []
  fence.onImage(cluster.image, wholeImageDelta(cluster.image))
  deepEqual(touched, [orders])
  deepEqual(await fence.restore(orders), ['max.message.bytes', 'the DENY WRITE ACL'])
  equal(cluster.configs.get('orders')?.['max.message.bytes'], '78')
})

test('a release keeps an ALLOW that is also a synced ACL', async () => {
  const { cluster, fence } = fixture({ security: { allowsIfNoAcl: true } })
  await fence.guard('orders')
  await fence.handOver(request(fence, { keptAcls: ['allow'] }))
  deepEqual(
    cluster.commands.filter(command => /ALLOW|DENY/.test(command)),
    ['create ALLOW', 'create DENY', 'delete DENY'],
  )
})

test("a release keeps a DENY that is also the operator's, and does not wait for it to go", async () => {
  const { cluster, fence } = fixture({ security: { allowsIfNoAcl: false } })
  await fence.guard('orders')
  deepEqual(await fence.handOver(request(fence, { keptAcls: ['deny'] })), [])
  deepEqual(
    cluster.commands.filter(command => /ALLOW|DENY/.test(command)),
    ['create DENY'],
  )
})

test('a release moves the topic to the in-sync brokers, then takes the fence off, the DENY before the ALLOW', async () => {
  const { cluster, fence } = fixture({ security: { allowsIfNoAcl: true } })
  await fence.guard('orders')
  await fence.restore(orders)
  cluster.commands.length = 0
  deepEqual(await fence.handOver(request(fence)), [])
  deepEqual(cluster.commands, [
    'orders-0 to 1,2',
    'orders-1 to 2,1',
    'delete max.message.bytes',
    'set retention.ms 5000',
    'delete retention.bytes',
    'delete DENY',
    'delete ALLOW',
  ])
  deepEqual(cluster.configs.get('orders'), { 'retention.ms': '5000' })
  deepEqual(
    cluster.topics.get('orders')?.map(({ leader, leaderEpoch }) => [leader, leaderEpoch]),
    [
      [1, 1],
      [2, 1],
    ],
  )
  ok(fence.isTakenAway(orders, 0))
})

test('a node that somebody unregistered has its mirrors still, and a release leaves its replicas out', async () => {
  const { cluster, fence } = fixture()
  cluster.brokers.delete(1001)
  for (const partition of cluster.topics.get('orders') ?? []) Object.assign(partition, { leader: 1, isr: [1, 2] })
  equal(fence.isTakenAway(orders, 0), false)
  equal(fence.plan(orders), '[[1,2],[2,1]]')
  await fence.handOver(request(fence))
  deepEqual(
    cluster.topics.get('orders')?.map(({ replicas }) => replicas),
    [
      [1, 2],
      [2, 1],
    ],
  )
  ok(fence.isTakenAway(orders, 0))
})

test('a broker that is running but behind needs no restart', async () => {
  const { cluster, fence } = fixture()
  await fence.restore(orders)
  loseBroker2(cluster)
  cluster.brokers.set(2, javaBroker(2))
  const { warnings } = await fence.preview(orders, 'failover')
  match(textsOf(warnings).join(), /Wait for broker 2 to catch up, or accept fewer copies/)
})

test('with a broker down a promote waits where the topic asks for two, and a failover goes on with the one that is there', async () => {
  const { cluster, fence } = fixture()
  await fence.restore(orders)
  loseBroker2(cluster)
  const { blockers, warnings } = await fence.preview(orders, 'promote')
  deepEqual(
    [...blockers.values()],
    Array(2).fill(
      'the ISR has 1 of the 2 Kafka brokers that min.insync.replicas requires. ' +
        'Restart broker 2 or lower min.insync.replicas',
    ),
  )
  deepEqual(textsOf(warnings), ['broker 2 is out of sync for 2 of its partitions and will catch up when it returns'])
  await rejects(fence.handOver(request(fence)), /partition 0: the ISR has 1 of the 2/)
  cluster.commands.length = 0
  const predicted = textsOf((await fence.preview(orders, 'failover')).warnings)
  match(predicted.join(), /NOT_ENOUGH_REPLICAS.*Restart broker 2.*min.insync.replicas=1,broker 2 is out of sync/)
  deepEqual(textsOf(await fence.handOver(request(fence, { action: 'failover' }))), predicted)
  const moves = cluster.commands.filter(command => command.startsWith('orders-'))
  deepEqual(moves, ['orders-0 to 1', 'orders-1 to 1', 'orders-0 to 1,2', 'orders-1 to 2,1'])
  ok(cluster.commands.indexOf('delete max.message.bytes') < cluster.commands.indexOf('orders-0 to 1,2'))
  deepEqual(cluster.topics.get('orders')?.[0]?.leader, 1)
})

test('with a broker down a promote completes where the topic asks for one', async () => {
  const { cluster, fence } = fixture({ minInSync: 1 })
  loseBroker2(cluster)
  await fence.handOver(request(fence))
  deepEqual(
    cluster.topics.get('orders')?.map(({ leader }) => leader),
    [1, 1],
  )
})

test('nothing is moved before the in-sync brokers have everything, and it is said what is waited for', async () => {
  const { cluster, fence, behind, clock } = fixture()
  behind(9)
  const waiting = rejects(fence.handOver(request(fence)), /the ISR has replicated up to offset 9 of 10/)
  await clock.advance(11_000)
  await waiting
  deepEqual(cluster.commands, [])
})

test('while the high watermark is held back, a handover waits for the log of every in-sync broker', async () => {
  for (const action of ['promote', 'failover'] as const)
    for (const first of [1, 2]) {
      const { cluster, fence, behind, clock, logEnds } = fixture()
      behind(9)
      logEnds.set(first, 10)
      const handedOver = fence.handOver(request(fence, { action }))
      await clock.advance(5000)
      equal(cluster.commands.join(), '')
      logEnds.set(1, 10).set(2, 10)
      await clock.advance(1000)
      await handedOver
      ok(cluster.commands.includes('orders-0 to 1,2'))
    }
})

test('a release that fails anywhere is taken up by whoever comes next, and does nothing twice that matters', async () => {
  for (const side of ['before', 'after'] as const)
    for (let after = 0; ; after++) {
      const { cluster, fence } = fixture({ security: { allowsIfNoAcl: true }, minInSync: 1 })
      await fence.guard('orders')
      await fence.restore(orders)
      loseBroker2(cluster)
      const requested = request(fence)
      cluster.failure = { after, side }
      const failed = await fence.handOver(requested).then(
        () => false,
        () => true,
      )
      cluster.failure = undefined
      await fence.handOver(requested)
      deepEqual(cluster.configs.get('orders'), { 'retention.ms': '5000' }, `${side} ${after}`)
      deepEqual(cluster.acls, [], `${side} ${after}`)
      deepEqual(
        cluster.topics.get('orders')?.map(({ replicas, leader }) => [replicas, leader]),
        [
          [[1, 2], 1],
          [[2, 1], 1],
        ],
        `${side} ${after}`,
      )
      if (!failed) break
    }
})

test('a promote needs no more brokers than the topic has, whatever min.insync.replicas says', async () => {
  const { fence } = fixture({ minInSync: 3 })
  deepEqual(await fence.preview(orders, 'promote'), { blockers: new Map(), warnings: [] })
  deepEqual(await fence.handOver(request(fence)), [])
})

test('a failover leaves out a cordoned broker that the controller rejects, and reports it', async () => {
  const { cluster, fence } = fixture()
  cluster.brokers.set(2, { ...javaBroker(2), cordonedLogDirs: javaBroker(2).logDirs })
  cluster.rejectedBrokers.add(2)
  await rejects(fence.handOver(request(fence)), /cordoned/)
  match(textsOf(await fence.handOver(request(fence, { action: 'failover' }))).join(), /^broker 2 is cordoned/)
  deepEqual(
    cluster.topics.get('orders')?.map(({ replicas }) => replicas),
    [[1], [1]],
  )
})

test('a failover cancels an unfinished copy to a node before it reassigns the partition', async () => {
  const { cluster, fence } = fixture()
  Object.assign(cluster.topics.get('orders')?.[0] ?? {}, { leader: 1, isr: [1, 2], addingReplicas: [1001] })
  await fence.handOver(request(fence, { action: 'failover' }))
  deepEqual(cluster.commands.slice(0, 3), ['orders-0 to its former replicas', 'orders-0 to 1,2', 'orders-1 to 2,1'])
})

test('a failover cancels a pending addition of which only one broker has caught up', async () => {
  const { cluster, fence } = fixture()
  Object.assign(cluster.topics.get('orders')?.[0] ?? {}, { leader: 1, isr: [1, 2], addingReplicas: [2, 1001] })
  await fence.handOver(request(fence, { action: 'failover' }))
  const commands = cluster.commands.filter(command => command.startsWith('orders-0'))
  deepEqual(commands, ['orders-0 to its former replicas', 'orders-0 to 1', 'orders-0 to 1,2'])
})

for (const count of [1, 20])
  test(`fencing ${count} topics takes 3 controller requests, and releasing them takes 4`, async () => {
    const { cluster, fence } = fixture({ security: { allowsIfNoAcl: true } })
    const names = Array.from({ length: count }, (_, index) => `t${index}`)
    for (const name of names) cluster.addTopic(name, [[1001, 1, 2]])
    const topicIds = names.map(name => fakeId(name))
    await Promise.all(topicIds.map(topicId => fence.restore(topicId)))
    deepEqual([cluster.requests, cluster.acls.length], [3, 2 * count])
    await Promise.all(topicIds.map(topicId => fence.handOver(request(fence, { topicId, plan: fence.plan(topicId) }))))
    deepEqual([cluster.requests, cluster.acls.length], [3 + 4, 0])
    for (const name of names)
      deepEqual(
        [cluster.topics.get(name)?.[0]?.replicas, cluster.configs.get(name)],
        [[1, 2], { 'retention.ms': '5000' }],
      )
  })

for (const part of ['config', 'acl', 'topic'] as const)
  test(`a release waits for a broker whose ${part} is out of date`, async () => {
    const { fence, stale, clock } = fixture({ security: { allowsIfNoAcl: false } })
    await fence.restore(orders)
    stale.set(2, part)
    let warnings: readonly string[] | undefined
    void fence.handOver(request(fence)).then(result => {
      warnings = textsOf(result)
    })
    await clock.advance(4000)
    equal(warnings, undefined)
    stale.clear()
    await clock.advance(100)
    deepEqual(warnings, [])
  })

test('a leader that keeps the fence is named, and the release completes once the controller has fenced it', async () => {
  const { cluster, fence, stale, clock } = fixture()
  await fence.restore(orders)
  stale.set(2, 'config')
  const failover = request(fence, { action: 'failover' })
  const first = rejects(fence.handOver(failover), /broker 2 is behind on metadata/)
  await clock.advance(11_000)
  await first
  const second = fence.handOver(failover)
  await clock.advance(1000)
  cluster.brokers.set(2, javaBroker(2, { fenced: true }))
  await clock.advance(100)
  deepEqual(await second, [])
})

test('a broker that lags without leading, is silent or is down is named and does not block a release', async () => {
  const { cluster, fence, stale, clock } = fixture({ security: { allowsIfNoAcl: false } })
  cluster.brokers.set(3, javaBroker(3))
  await fence.restore(orders)
  stale.set(1, 'silent').set(2, 'down').set(3, 'acl')
  const handedOver = fence.handOver(request(fence))
  await clock.advance(11_000)
  match(
    textsOf(await handedOver).join('\n'),
    /^broker 1 .*no response.*\nbroker 2 .*refused.*\nbroker 3 is behind on metadata/,
  )
})

test('the dry run of a failover warns if no Kafka broker responds, and that of a promote is refused', async () => {
  const { fence, stale } = fixture()
  stale.set(1, 'down').set(2, 'down')
  match(
    textsOf((await fence.preview(orders, 'failover')).warnings).join(),
    /no Kafka broker responds to this node: .*refused/,
  )
  await rejects(fence.preview(orders, 'promote'), /refused/)
})

test('a handover keeps the nearest size limit that a policy accepts, but does not end with that of the fence', async () => {
  const { cluster, fence } = fixture()
  await fence.restore(orders)
  const configs = new Map([['max.message.bytes', '10485760']])
  cluster.refuses = key => key === 'max.message.bytes'
  equal((await fence.releases.check(orders, configs)).blocker?.kept, '78')
  await rejects(fence.handOver(request(fence, { configs })), /the write fence cannot be removed.*max.message.bytes=78/)

  cluster.refuses = (_, value) => Number(value) > 8_388_608
  equal((await fence.releases.check(orders, configs, 0)).blocker, undefined)
  match(textsOf(await fence.handOver(request(fence, { configs }))).join(), /--config max.message.bytes=10485760/)
  deepEqual(cluster.configs.get('orders'), { 'max.message.bytes': '8388608' })
})

test('a release keeps the configs of a topic that is already released, and deletes the ACLs that a crash left', async () => {
  const { cluster, fence } = fixture({ security: { allowsIfNoAcl: false } })
  await fence.restore(orders)
  await fence.handOver(request(fence, { keptAcls: ['deny'] }))
  cluster.configs.set('orders', { 'max.message.bytes': '5000000', 'retention.ms': '-1' })
  cluster.commands.length = 0
  await fence.handOver(request(fence))
  deepEqual(cluster.commands, ['delete DENY'])
})

// The mirror's record lacked the entry, so the kill switch deleted it, and locked out every client.
test("where the fence has no ALLOW, an operator's is reported for the record, and never deleted", async () => {
  const { cluster, fence } = fixture({ security: { allowsIfNoAcl: false } })
  await cluster.controller.acls.createAcls([allowAll('orders')])
  await fence.guard('orders')
  deepEqual([fence.forwarding.presentAcls('orders'), fence.forwarding.lacksAllow()], [['deny', 'allow'], true])
  await fence.unguard('orders', [])
  deepEqual(fence.forwarding.presentAcls('orders'), ['allow'])
})
