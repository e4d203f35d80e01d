/** Bidirectional links and truncate-and-restore: a former source becomes the mirror of the cluster that took over. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { FakeMirrorLog } from '../fakes/fake-mirror-log.ts'
import { type PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'

const restore = (
  side: PeerCluster,
  names: string[],
  more: { validateOnly?: boolean; paused?: boolean; exportDivergent?: boolean; accept?: readonly string[] } = {},
) => side.engine.alterMirrors('twin', 'truncate-and-restore', { selection: { names }, validateOnly: false, ...more })

const failOver = (side: PeerCluster, ...names: string[]) =>
  side.engine.alterMirrors('twin', 'failover', { selection: { names }, validateOnly: false })

const SECOND_TRUNCATION = { partition: 1, offsetTruncatedTo: 2, messagesTruncated: 3 }

/** East has records, west mirrors them and is failed over; then each goes its own way. `tail` is of partition 0. */
async function diverged(tail = { east: 4, west: 7 }): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  await fixture.start()
  fixture.east.cluster.addTopic('orders', 2)
  fixture.east.write('orders', batchAt(0, 2), 1)
  fixture.east.write('orders', batchAt(0, 3))
  fixture.east.write('orders', batchAt(3, 5))
  await fixture.west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  equal(fixture.west.end('orders'), 8)
  await failOver(fixture.west, 'orders')
  await fixture.pass(500)
  fixture.east.write('orders', batchAt(2, 3, { producerId: 3n }), 1)
  if (tail.east > 0) fixture.east.write('orders', batchAt(8, tail.east, { producerId: 1n }))
  if (tail.west > 0) fixture.west.write('orders', batchAt(8, tail.west, { producerId: 2n }))
  return fixture
}

test('both sides of a bidirectional link have one id, and each finds the other', async () => {
  const fixture = new PeerFixture()
  await fixture.start()
  const [east, west] = [fixture.east, fixture.west].map(({ engine }) => engine.describeLink('twin'))
  equal(east?.linkId, west?.linkId)
  equal(east?.remoteClusterId, 'cluster-west')
  await fixture.pass(6000)
  for (const side of [fixture.east, fixture.west]) {
    const task = side.engine.describeLink('twin').tasks.find(({ name }) => name === 'PeerCheck')
    deepEqual([task?.state, task?.errors], ['ACTIVE', []])
  }
  await fixture.stop()
})

test("the primary's half reports the peer's mirrors that it could not read after a switch", async () => {
  const fixture = new PeerFixture()
  await fixture.start()
  for (const topic of ['orders', 'invoices', 'audit']) {
    fixture.east.cluster.addTopic(topic, 1)
    await fixture.west.engine.createMirror('twin', mirrorRequest(topic))
  }
  const reasonsAfterCheck = async () => {
    await fixture.pass(11_000)
    return fixture.east.engine.describeLink('twin').health.reasons.map(({ code, message }) => `${code} ${message}`)
  }
  deepEqual(await reasonsAfterCheck(), [])
  fixture.west.asSource.unreadable.add('orders')
  fixture.west.asSource.withoutRead.add('invoices')
  match((await reasonsAfterCheck()).join(), /^TASK_FAILING .*could not read invoices, orders\. At the standby, grant/)
  fixture.west.asSource.unreadable.clear()
  fixture.west.asSource.withoutRead.clear()
  deepEqual(await reasonsAfterCheck(), [])
  await fixture.stop()
})

test('a dry run reports records that were written after the failover, for an hour', async () => {
  const fixture = await diverged()
  const isWritten = async () => {
    const [row] = await restore(fixture.east, ['orders'], { validateOnly: true })
    return row?.warnings?.some(({ code }) => code === 'STILL_WRITTEN') ?? false
  }
  equal(await isWritten(), false)
  fixture.east.write('orders', batchAt(12, 1, { timeMs: fixture.clock.nowMs() }))
  equal(await isWritten(), true)
  fixture.clock.setWallClock(fixture.clock.nowMs() + 3_600_000)
  equal(await isWritten(), false)
  await fixture.stop()
})

test('a restored topic is cut to what both have, and follows', async () => {
  const fixture = await diverged()
  const [dry] = await restore(fixture.east, ['orders'], { validateOnly: true })
  const [row] = await restore(fixture.east, ['orders'])
  deepEqual([row?.errorCode, row?.errorMessage], [null, null])
  deepEqual(
    [row?.messagesTruncated, row?.truncation],
    [7, [{ partition: 0, offsetTruncatedTo: 8, messagesTruncated: 4 }, SECOND_TRUNCATION]],
  )
  deepEqual([dry?.messagesTruncated, dry?.truncation], [row?.messagesTruncated, row?.truncation])
  equal(fixture.east.isWritable('orders'), false)
  await fixture.pass(2000)
  equal(fixture.east.status('orders'), 'ACTIVE')
  deepEqual(fixture.east.contents('orders'), fixture.west.contents('orders'))
  fixture.west.write('orders', batchAt(15, 2))
  await fixture.pass(2000)
  equal(fixture.east.end('orders'), 17)
  await fixture.stop()
})

test('a pattern also finds former sources of which nothing is recorded here', async () => {
  const fixture = await diverged()
  await fixture.pass(6000)
  const selection = { pattern: 'ord.*' }
  const rows = await fixture.east.engine.alterMirrors('twin', 'truncate-and-restore', { selection, validateOnly: true })
  deepEqual(
    rows.map(({ mirrorTopicName, messagesTruncated }) => [mirrorTopicName, messagesTruncated]),
    [['orders', 7]],
  )
  await fixture.stop()
})

// An empty read once ended the export silently, and the truncation then removed records that were in no file.
test('nothing is truncated after an incomplete export, and the restore continues when the log can be read', async t => {
  const fixture = await diverged()
  const { east } = fixture
  east.write('orders', batchAt(12, 2, { producerId: 4n }))
  const tail = east.cluster.topicNamed('orders')?.logs[0]?.batches.slice(-2) ?? []
  const { readBatches } = FakeMirrorLog.prototype
  const reads = t.mock.method(
    FakeMirrorLog.prototype,
    'readBatches',
    async function (this: FakeMirrorLog, { offset }: { offset: number }) {
      const isWithheld = offset >= 12 && east.status('orders') === 'PENDING_RESTORE'
      return isWithheld ? Buffer.alloc(0) : await readBatches.call(this, { offset, maxBytes: 1 })
    },
  )
  await restore(east, ['orders'], { exportDivergent: true, paused: true })
  await fixture.pass(2000)
  deepEqual(
    [east.status('orders'), east.end('orders'), east.exported.has('orders/0/8')],
    ['PENDING_RESTORE', 14, false],
  )
  match(east.engine.describeMirror('twin', 'orders').reason ?? '', /offsets 12 to 13 cannot be read/)
  reads.mock.restore()
  await fixture.pass(16_000, 4000)
  deepEqual([east.status('orders'), east.end('orders')], ['PAUSED', 8])
  deepEqual(east.exported.get('orders/0/8'), Buffer.concat(tail.map(({ bytes }) => bytes)))
  await fixture.stop()
})

test('a log whose last offsets compaction has removed is exported and restored', async () => {
  const fixture = await diverged()
  const { east, west } = fixture
  const log = east.cluster.topicNamed('orders')?.logs[0]
  ok(log)
  const kept = Buffer.concat(log.batches.map(({ bytes }) => bytes))
  east.write('orders', batchAt(12, 2, { producerId: 4n }))
  log.batches.pop()
  log.cleanedOffset = 14
  await restore(east, ['orders'], { exportDivergent: true })
  await fixture.pass(2000)
  equal(east.status('orders'), 'ACTIVE')
  deepEqual(east.exported.get('orders/0/0'), kept)
  deepEqual(east.contents('orders'), west.contents('orders'))
  await fixture.stop()
})

test('what is cut off is exported first where that is asked for, and the mirror may begin as PAUSED', async () => {
  const fixture = await diverged()
  const tails = fixture.east.cluster.topicNamed('orders')?.logs.map(log => log.batches.at(-1)?.bytes)
  const [row] = await restore(fixture.east, ['orders'], { exportDivergent: true, paused: true })
  equal(row?.errorCode, null)
  match(
    textsOf(row?.warnings).join(),
    /exports the records to orders\/0\/8,The link coordinator exports the records to orders\/1\/2$/,
  )
  await fixture.pass(2000)
  equal(fixture.east.status('orders'), 'PAUSED')
  equal(fixture.east.end('orders'), 8)
  deepEqual(Object.fromEntries(fixture.east.exported), { 'orders/0/8': tails?.[0], 'orders/1/2': tails?.[1] })
  const [newest] = fixture.east.engine.describeHistory('twin', 'orders')
  equal(
    newest?.reason,
    'restored, truncated 4 record(s) of partition 0 from offset 8, 3 record(s) of partition 1 from offset 2; exported to orders/0/8, orders/1/2',
  )
  equal(fixture.east.engine.incidentCounts().get('fork'), 1)
  await fixture.stop()
})

test('nothing is cut where the other cluster still mirrors, where there is no counterpart, or where nothing is in common', async () => {
  const fixture = new PeerFixture()
  await fixture.start()
  fixture.east.cluster.addTopic('orders', 1)
  fixture.east.write('orders', batchAt(0, 3))
  const refusal = async () => (await restore(fixture.east, ['orders']))[0]?.errorMessage ?? ''
  match(await refusal(), /^Topic 'orders' does not exist on the remote cluster/)
  await fixture.west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  match(await refusal(), /the remote cluster mirrors it \(ACTIVE\): promote it or fail it over there first/)
  await failOver(fixture.west, 'orders')
  await fixture.pass(500)
  fixture.west.cluster.deleteTopic('orders')
  fixture.west.cluster.addTopic('orders', 1)
  await fixture.pass(500)
  match(await refusal(), /the last common offset of partition 0 cannot be determined/)
  equal(fixture.east.isWritable('orders'), true)
  equal(fixture.east.end('orders'), 3)
  await fixture.stop()
})

test('no partition is truncated if the destination refuses to truncate one of them', async () => {
  const fixture = await diverged()
  const { east } = fixture
  const open = east.cluster.destination.bind(east.cluster)
  east.cluster.destination = process => {
    const adapter = open(process)
    adapter.appender.truncationRefusal = async (_, partition) => (partition === 1 ? 'it is tiered' : undefined)
    return adapter
  }
  await east.start()
  await fixture.pass(1000)
  match((await restore(east, ['orders']))[0]?.errorMessage ?? '', /it is tiered/)
  deepEqual([east.end('orders'), east.end('orders', 1), east.isWritable('orders')], [12, 5, true])
  await fixture.stop()
})

test('logs of which no batch is the same share nothing, whatever was recorded', async () => {
  const fixture = await diverged()
  const log = fixture.east.cluster.topicNamed('orders')?.logs[0]
  if (log) log.batches = []
  if (log) log.logEndOffset = 0
  fixture.east.write('orders', batchAt(0, 2, { producerId: 8n }))
  fixture.east.write('orders', batchAt(2, 9, { producerId: 8n }))
  const [row] = await restore(fixture.east, ['orders'])
  match(row?.errorMessage ?? '', /no batch below offset 8 matches on both clusters/)
  equal(fixture.east.isWritable('orders'), true)
  equal(fixture.east.status('orders'), undefined)
  await fixture.stop()
})

test('a former source that lost records, and has others in their place, is cut to where they begin', async () => {
  const fixture = await diverged({ east: 0, west: 7 })
  const log = fixture.east.cluster.topicNamed('orders')?.logs[0]
  log?.batches.pop()
  if (log) log.logEndOffset = 3
  for (let offset = 3; offset < 40; offset += 2) fixture.east.write('orders', batchAt(offset, 2, { producerId: 8n }))
  const [row] = await restore(fixture.east, ['orders'])
  deepEqual(row?.truncation, [{ partition: 0, offsetTruncatedTo: 3, messagesTruncated: 38 }, SECOND_TRUNCATION])
  await fixture.pass(2000)
  deepEqual(fixture.east.contents('orders'), fixture.west.contents('orders'))
  await fixture.stop()
})

test('partitions that both sides added for themselves since the mirror stopped are cut off as a whole', async () => {
  const fixture = await diverged()
  for (const [producerId, { cluster }] of [fixture.east, fixture.west].entries()) {
    const topicId = cluster.topicNamed('orders')?.topicId
    if (topicId) cluster.growTopic(topicId, 3)
    const side = producerId === 0 ? fixture.east : fixture.west
    side.write('orders', batchAt(0, 2 + producerId, { producerId: BigInt(producerId) }), 2)
  }
  const [row] = await restore(fixture.east, ['orders'])
  deepEqual(row?.truncation, [
    { partition: 0, offsetTruncatedTo: 8, messagesTruncated: 4 },
    SECOND_TRUNCATION,
    { partition: 2, offsetTruncatedTo: 0, messagesTruncated: 2 },
  ])
  await fixture.pass(2000)
  for (const partition of [0, 1, 2])
    deepEqual(fixture.east.contents('orders', partition), fixture.west.contents('orders', partition))
  await fixture.stop()
})

test('a restore that is given up before anything was cut leaves a writable topic', async () => {
  const fixture = await diverged()
  fixture.east.process.failNext('take over', new Error('not now'))
  const [row] = await restore(fixture.east, ['orders'])
  match(row?.errorMessage ?? '', /was accepted but has not finished/)
  equal(fixture.east.status('orders'), 'PENDING_SETUP_FOR_RESTORE')
  equal(fixture.east.isWritable('orders'), false)
  // A transaction that was open goes on to its end: the topic may be given back.
  const topicId = fixture.east.cluster.topicNamed('orders')?.topicId ?? ''
  const fence = fixture.east.engine.writeStatus(topicId, 'orders')
  equal(fence.kind === 'mirror' && fence.takesMarkers, true)
  await failOver(fixture.east, 'orders')
  equal(fixture.east.isWritable('orders'), true)
  equal(fixture.east.status('orders'), undefined)
  equal(fixture.east.end('orders'), 12)
  await fixture.stop()
})

test('a restore that loses sight of the other cluster goes on when it is back, and gives nothing up', async () => {
  const fixture = await diverged()
  fixture.east.process.failNext('take over', new Error('not now'))
  await restore(fixture.east, ['orders'])
  fixture.east.process.failNext('take over', undefined)
  fixture.west.asSource.requestFailure = { failure: 'tcp', message: 'unplugged' }
  await fixture.pass(30_000, 2000)
  equal(fixture.east.status('orders'), 'PENDING_SETUP_FOR_RESTORE')
  fixture.west.asSource.requestFailure = undefined
  await fixture.pass(30_000, 2000)
  equal(fixture.east.status('orders'), 'ACTIVE')
  deepEqual(fixture.east.contents('orders'), fixture.west.contents('orders'))
  await fixture.stop()
})

test('when both sides want to be the mirror at the same time, one of them stays writable', async () => {
  const fixture = await diverged()
  const both = Promise.all([restore(fixture.east, ['orders']), restore(fixture.west, ['orders'])])
  await fixture.pass(5000)
  await both
  const writable = [fixture.east, fixture.west].filter(side => side.isWritable('orders'))
  equal(writable.length >= 1, true)
  await fixture.stop()
})

test('a restore truncates nothing before it is published, or both sides could become mirrors', async () => {
  const fixture = await diverged()
  const sides = [fixture.east, fixture.west]
  for (const { process } of sides) process.failNext('append status', new Error('not now'))
  const both = Promise.all(sides.map(side => restore(side, ['orders'])))
  await fixture.pass(3000)
  deepEqual([fixture.east.end('orders'), fixture.west.end('orders')], [12, 15])
  for (const { process } of sides) process.failNext('append status', undefined)
  await fixture.pass(20_000, 1000)
  await both
  equal(
    sides.some(side => side.isWritable('orders')),
    true,
  )
  await fixture.stop()
})

test('roles change again and again, and nothing that was acknowledged since the last cut is lost', async () => {
  const fixture = await diverged()
  await restore(fixture.east, ['orders'])
  await fixture.pass(2000)
  await failOver(fixture.east, 'orders')
  await fixture.pass(500)
  fixture.east.write('orders', batchAt(15, 3, { producerId: 1n }))
  fixture.west.write('orders', batchAt(15, 2, { producerId: 2n }))
  const [row] = await restore(fixture.west, ['orders'])
  deepEqual(row?.truncation, [
    { partition: 0, offsetTruncatedTo: 15, messagesTruncated: 2 },
    { partition: 1, offsetTruncatedTo: -1, messagesTruncated: 0 },
  ])
  await fixture.pass(2000)
  deepEqual(fixture.west.contents('orders'), fixture.east.contents('orders'))
  fixture.east.write('orders', batchAt(18, 1))
  await fixture.pass(1000)
  await failOver(fixture.west, 'orders')
  await fixture.pass(500)
  const [again] = await restore(fixture.west, ['orders'], { accept: ['PRIMARY_RESTORED'] })
  equal(again?.messagesTruncated, 0)
  await fixture.pass(2000)
  equal(fixture.west.status('orders'), 'ACTIVE')
  equal(fixture.west.end('orders'), 19)
  await fixture.stop()
})

test('offsets of groups beyond the cut are clamped, and the link may overwrite them from then on', async () => {
  const fixture = await diverged()
  const at = (offset: number) => [{ topic: 'orders', partition: 0, offset, metadata: 'm' }]
  fixture.east.cluster.commit('beyond', at(12))
  fixture.east.cluster.commit('below', at(5))
  await fixture.east.engine.alterLinkConfigs(
    'twin',
    [
      { name: 'consumer.offset.sync.enable', operation: 'SET', value: 'true' },
      {
        name: 'consumer.offset.group.filters',
        operation: 'SET',
        value: JSON.stringify({ groupFilters: [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }] }),
      },
    ],
    { validateOnly: false },
  )
  fixture.west.cluster.commit('beyond', at(10))
  await restore(fixture.east, ['orders'], { paused: true })
  await fixture.pass(1000)
  const offsetOf = (group: string) => fixture.east.cluster.groups.get(group)?.offsets.get('orders/0')
  deepEqual(
    [offsetOf('beyond'), offsetOf('below')].map(offset => Number(offset?.offset ?? offset)),
    [8, 5],
  )
  await fixture.east.engine.alterMirrors('twin', 'resume', { selection: { names: ['orders'] }, validateOnly: false })
  await fixture.pass(40_000)
  equal(Number(offsetOf('beyond')?.offset ?? offsetOf('beyond')), 10)
  await fixture.stop()
})

test('a coordinator of groups that fails for a moment is asked again', async () => {
  const fixture = await diverged()
  const { east } = fixture
  east.cluster.commit('billing', [{ topic: 'orders', partition: 0, offset: 12, metadata: 'm' }])
  east.process.failNext('commit group offsets', new Error('it loads'))
  const [row] = await restore(east, ['orders'])
  equal(row?.errorMessage, null)
  await fixture.pass(1000)
  equal(east.status('orders'), 'PENDING_RESTORE')
  east.process.failNext('commit group offsets', undefined)
  await fixture.pass(3000)
  equal(east.status('orders'), 'ACTIVE')
  equal(east.cluster.groups.get('billing')?.offsets.get('orders/0')?.offset, 8)
  await fixture.stop()
})

test('start offsets of share groups beyond the cut are clamped, too', async () => {
  const fixture = await diverged()
  const { shareGroups } = fixture.east.cluster
  const at = (offset: number) => new Map([['orders/0', { topic: 'orders', partition: 0, offset, metadata: '' }]])
  shareGroups.set('beyond', { offsets: at(12), hasMembers: false })
  shareGroups.set('below', { offsets: at(5), hasMembers: false })
  shareGroups.set('working', { offsets: at(12), hasMembers: true })
  await restore(fixture.east, ['orders'], { paused: true, accept: ['GROUP_OFFSETS_DELETED'] })
  await fixture.pass(1000)
  equal(fixture.east.status('orders'), 'PAUSED')
  const starts = ['beyond', 'below', 'working'].map(group => shareGroups.get(group)?.offsets.get('orders/0')?.offset)
  deepEqual(starts, [8, 5, 12])
  // Whoever has members cannot be set: that is told.
  const [{ reason } = { reason: '' }] = fixture.east.engine.describeHistory('twin', 'orders')
  match(reason, /^restored, truncated .*; offsets of 1 group\(s\) may be beyond the log end: working \(.+\)$/)
  equal(fixture.east.engine.incidentCounts().get('group_beyond_end'), 1)
  await fixture.stop()
})
