/** What a recovery point holds back in the mirrors: the deletion of records, and the records of progress topics. */

import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { mirrorRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource } from '../fakes/groups-fixture.ts'
import { RecoveryFixture } from '../fakes/recovery-fixture.ts'
import { ProgressGate } from '../mirror/partition/progress-gate.ts'

/** The job deletes its input once it has committed it, as Kafka Streams does with a repartition topic. */
function purge(fixture: RecoveryFixture): void {
  const orders = fixture.partition('orders')
  orders.logStartOffset = orders.highWatermark
  orders.batches = []
}

async function purgedWhileLagging(configs?: Record<string, string>): Promise<RecoveryFixture> {
  const fixture = await RecoveryFixture.start(configs)
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  await fixture.mirrorAll()
  purge(fixture)
  await fixture.pass(65)
  return fixture
}

test('a mirror keeps the purged records that a rewound group needs, and no others', async () => {
  const fixture = await purgedWhileLagging()
  deepEqual(fixture.boundsOf('orders'), [100, 400])
  await fixture.failOver()
  deepEqual([fixture.offsetOf(), fixture.boundsOf('orders')], [100, [100, 400]])
})

test('a mirror keeps the purged records that the slowest of its groups needs', async () => {
  const fixture = await RecoveryFixture.start()
  commitAtSource(fixture, 'slow', { 'orders/1': 40 })
  commitAtSource(fixture, 'steady', { 'orders/1': 70 })
  await fixture.pass(35)
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  await fixture.mirrorAll()
  purge(fixture)
  await fixture.pass(65)
  deepEqual(fixture.boundsOf('orders'), [40, 400])
})

test('the log start offset follows once the recovery point has advanced, or the limit has passed', async () => {
  const advanced = await purgedWhileLagging()
  advanced.source.stalled.clear()
  await advanced.pass(10)
  deepEqual(advanced.boundsOf('orders'), [400, 400])
  const limited = await purgedWhileLagging({ 'consumer.offset.rewind.max.ms': '100000' })
  deepEqual(limited.boundsOf('orders'), [100, 400])
  await limited.pass(40)
  deepEqual(limited.boundsOf('orders'), [400, 400])
})

test('a failover warns if the records of its recovery point were deleted after the limit', async () => {
  const fixture = await purgedWhileLagging({ 'consumer.offset.rewind.max.ms': '100000' })
  await fixture.pass(40)
  for (const validateOnly of [true, false]) {
    const { warnings = [] } = await fixture.failOver({ validateOnly, useRecoveryPoint: true })
    match(
      textsOf(warnings).join('\n'),
      /^These groups cannot return to the recovery point, .*: billing\. Output .* again\.$/,
    )
  }
})

test('the restored retention does not delete the kept records', async () => {
  const fixture = await purgedWhileLagging()
  fixture.clock.skip(7 * 86_400_000)
  const { warnings = [] } = await fixture.failOver({ useRecoveryPoint: true })
  match(textsOf(warnings).join(), /records of "orders" that these groups have not read: .*billing/)
  equal(fixture.cluster.topicNamed('orders')?.configs.get('retention.ms'), '-1')
})

test('an abandoned group delays a deletion by one round', async () => {
  const fixture = await RecoveryFixture.start()
  commitAtSource(fixture, 'abandoned', { 'orders/1': 5 })
  await fixture.pass(60)
  purge(fixture)
  await fixture.pass(35)
  deepEqual(fixture.boundsOf('orders'), [100, 100])
})

test('a promoted topic starts where its source does', async () => {
  const fixture = await purgedWhileLagging()
  await fixture.engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly: false })
  await fixture.pass(5, 1)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  deepEqual([fixture.offsetOf(), fixture.boundsOf('orders')], [400, [400, 400]])
})

test('a mirror that a purge overtakes keeps the records of the recovery point', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.write('orders', 20)
  await fixture.pass(30)
  fixture.source.stalled.add('invoices')
  fixture.work(280)
  purge(fixture)
  fixture.write('orders', 1)
  await fixture.pass(30)
  await fixture.failOver()
  deepEqual([fixture.offsetOf(), fixture.boundsOf('orders')], [100, [100, 401]])
})

test('a round whose input was purged before it was mirrored is no recovery point', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.stalled.add('orders')
  fixture.write('orders', 50)
  await fixture.pass(30)
  const { timeMs } = fixture.engine.describeLink('west').recoveryPoint ?? {}
  purge(fixture)
  fixture.write('orders', 1)
  fixture.source.stalled.clear()
  await fixture.pass(10)
  deepEqual([fixture.boundsOf('orders')?.[1], fixture.engine.describeLink('west').recoveryPoint?.timeMs], [151, timeMs])
  await fixture.pass(30)
  deepEqual(fixture.engine.describeLink('west').recoveryPoint?.heldBackBy, [])
})

const PROGRESS = { 'mirror.progress.topics': 'connect-offsets' }

/** A source connector writes rows, and then its position. */
function poll(fixture: RecoveryFixture): void {
  fixture.write('invoices', 10)
  fixture.write('connect-offsets', 1)
}

test('a progress topic never runs ahead of the data, with or without the offset sync', async () => {
  for (const syncs of ['true', 'false']) {
    const configs = { ...PROGRESS, 'consumer.offset.sync.enable': syncs }
    const fixture = await RecoveryFixture.start(configs, ['connect-offsets'])
    poll(fixture)
    await fixture.pass(3, 1)
    deepEqual(fixture.boundsOf('connect-offsets'), [0, 1])
    fixture.source.stalled.add('invoices')
    poll(fixture)
    await fixture.pass(20, 1)
    deepEqual(fixture.boundsOf('connect-offsets'), [0, 1])
    const { health, lagTotal } = fixture.engine.describeMirror('west', 'connect-offsets')
    match(`${lagTotal} ${health.reasons[0]?.message}`, /^1 this progress topic must not run ahead of invoices\./)
    await fixture.start()
    await fixture.pass(5, 1)
    equal((fixture.boundsOf('connect-offsets')?.[1] ?? 2) <= 1, true)
    fixture.source.stalled.clear()
    await fixture.pass(5, 1)
    deepEqual(fixture.boundsOf('connect-offsets'), [0, 2])
    equal(fixture.engine.describeMirror('west', 'connect-offsets').health.level, 'HEALTHY')
  }
})

test('the records that an unclean election puts below the limit of a progress topic wait for their data', async () => {
  const fixture = await RecoveryFixture.start(PROGRESS, ['connect-offsets'])
  fixture.source.stalled.add('connect-offsets')
  poll(fixture)
  await fixture.pass(3, 1)
  fixture.partition('connect-offsets').truncateTo(0)
  fixture.source.stalled.clear()
  fixture.source.stalled.add('invoices')
  poll(fixture)
  await fixture.pass(5, 1)
  deepEqual(fixture.boundsOf('connect-offsets'), [0, 0])
  fixture.source.stalled.clear()
  await fixture.pass(5, 1)
  deepEqual(fixture.boundsOf('connect-offsets'), [0, 1])
})

test('a response without records does not end the wait of a progress topic', () => {
  const gate = new ProgressGate(() => ({ offset: 5, leaderEpoch: 0, waitsFor: () => ['invoices'] }))
  const bounds = { highWatermark: 6, lastStableOffset: 6, logStartOffset: 0, leaderEpoch: 0, sentMs: 0, receivedMs: 0 }
  const empty = { ...bounds, replica: 1, isFromLeader: true, fetchOffset: 5, records: Buffer.alloc(0) }
  equal(gate.admitted(empty), undefined)
  equal(gate.admitted({ ...empty, highWatermark: 5 }), empty.records)
})

test('a progress topic names the only other mirror if its source topic was recreated', async () => {
  const fixture = await RecoveryFixture.start({ 'mirror.progress.topics': 'orders' })
  fixture.source.addTopic('invoices', 1)
  fixture.write('orders', 1)
  await fixture.pass(20, 1)
  match(fixture.engine.describeMirror('west', 'orders').health.reasons[0]?.message ?? '', /run ahead of invoices\./)
})

test('a progress topic waits for a new source topic that the link mirrors automatically', async () => {
  const topicFilters = [{ name: 'table-', patternType: 'PREFIXED', filterType: 'INCLUDE' }]
  const creating = {
    'auto.create.mirror.topics.enable': 'true',
    'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters }),
  }
  const fixture = await RecoveryFixture.start({ ...PROGRESS, ...creating }, ['connect-offsets'])
  fixture.source.addTopic('table-2', 1)
  fixture.source.stalled.add('table-2')
  fixture.write('table-2', 300)
  poll(fixture)
  await fixture.pass(5, 1)
  deepEqual(fixture.boundsOf('connect-offsets'), [0, 0])
  fixture.source.stalled.clear()
  await fixture.pass(5, 1)
  deepEqual([fixture.boundsOf('table-2')?.[1], fixture.boundsOf('connect-offsets')?.[1]], [300, 1])
})

test('a progress topic does not pass a topic that was just failed over', async () => {
  const fixture = await RecoveryFixture.start(PROGRESS, ['connect-offsets'])
  fixture.source.stalled.add('invoices')
  poll(fixture)
  await fixture.failOver()
  await fixture.pass(20, 1)
  deepEqual(fixture.boundsOf('connect-offsets'), [0, 0])
})

test('a dry run warns of a progress topic that it would leave waiting', async () => {
  const fixture = await RecoveryFixture.start(PROGRESS, ['connect-offsets'])
  const warningsOf = async (...names: string[]) =>
    textsOf((await fixture.failOver({ validateOnly: true }, names)).warnings).join()
  match((await warningsOf('orders')) ?? '', /these progress topics wait for .*: connect-offsets\./)
  equal(await warningsOf('orders', 'invoices', 'connect-offsets'), '')
})

test('a progress topic is promoted together with its data', async () => {
  const fixture = await RecoveryFixture.start(PROGRESS, ['connect-offsets'])
  poll(fixture)
  const request = { selection: { pattern: '.*' }, validateOnly: false, together: true, accept: ['SOURCE_WRITES'] }
  await fixture.engine.alterMirrors('west', 'promote', request)
  await fixture.pass(5, 1)
  equal(fixture.engine.describeMirror('west', 'connect-offsets').status, 'STOPPED')
  deepEqual(fixture.boundsOf('connect-offsets'), [0, 1])
})

test('the property is suggested for a topic that only may be the offsets topic of Connect', async () => {
  const fixture = await RecoveryFixture.start({ 'mirror.progress.topics': 'dbz_offsets,misspelled' })
  const suggested: string[] = []
  for (const topic of ['connect-offsets', 'my_connect_offsets', 'source-offsets', 'dbz_offsets', 'carbon-offsets']) {
    fixture.source.addTopic(topic, 1)
    const { warnings } = await fixture.engine.createMirror('west', mirrorRequest(topic))
    if (textsOf(warnings).some(text => text.includes('mirror.progress.topics'))) suggested.push(topic)
  }
  deepEqual(suggested, ['source-offsets'])
  const request = { selection: { names: ['source-offsets'] }, validateOnly: true }
  const [row] = await fixture.engine.alterMirrors('west', 'failover', request)
  match(textsOf(row?.warnings).join(), /Add it to the link property mirror\.progress\.topics/)
  match(textsOf(row?.warnings).join(), /does not mirror: misspelled\./)
})
