/**
 * A producer has written to the old primary after a switchover, which fails its client-mode mirror. The restore once
 * refused such a mirror, so its deletion was the only remedy, and the acknowledged records were lost.
 */
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { exportOf, restore } from '../fakes/diverged-peers.ts'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { writeOffsets } from '../fakes/fake-groups.ts'
import { type PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'

function topicAt({ cluster }: PeerCluster) {
  const topic = cluster.topicNamed('orders')
  ok(topic)
  return topic
}

/** The east mirrors the west. Offsets 3 and 4 of its partition 0 are foreign. Partition 1 has five common records. */
async function damaged(t: TestContext, configs: Record<string, string> = {}, ofLink = {}): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  t.after(() => fixture.stop())
  const { east, west } = fixture
  east.cluster.canTruncate = false
  await fixture.start(ofLink)
  west.cluster.addTopic('orders', 2)
  west.cluster.alterConfigs(topicAt(west).topicId, new Map(Object.entries({ 'retention.ms': '-1', ...configs })))
  west.write('orders', batchAt(0, 3))
  west.write('orders', batchAt(0, 5), 1)
  await east.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  writeForeign(east, 0, 2)
  const [log] = topicAt(east).logs
  ok(log)
  log.refusal = { kind: 'fatal', reason: 'another client has written offsets 3 to 4', isForeignWrite: true }
  west.write('orders', batchAt(3, 2, { timeMs: 3000 }))
  west.write('orders', batchAt(5, 4, { timeMs: 3000 }))
  await fixture.pass(1000)
  equal(east.status('orders'), 'FAILED')
  return fixture
}

function writeForeign(side: PeerCluster, partition: number, count: number): void {
  topicAt(side).logs[partition]?.append(batchAt(side.end('orders', partition) ?? 0, count, { timeMs: 2000 }))
}

const FOREIGN = { partition: 0, kind: 'stranded', fromOffset: 3, toOffset: 5 }

test('a mirror with foreign records is replaced only after their export', async t => {
  const fixture = await damaged(t)
  const { east, west } = fixture
  const { topicId } = topicAt(east)
  equal((await restore(fixture))?.errorName, 'MIRROR_NEEDS_RECOPY')
  deepEqual((await restore(fixture, { recopy: true, validateOnly: true }))?.recopy?.ranges, [FOREIGN])
  match((await restore(fixture, { recopy: true }))?.errorMessage ?? '', /offsets 3 to 4 of partition 0.*not exported/)
  west.write('orders', batchAt(5, 2), 1)
  await fixture.pass(1000)
  equal(east.end('orders', 1), 7, 'a refusal leaves the other partition mirroring')

  const exported = exportOf(await restore(fixture, { recopy: true, awaitExport: true }))
  west.write('orders', batchAt(7, 1), 1)
  await fixture.pass(1000)
  deepEqual([east.status('orders'), topicAt(east).topicId, east.end('orders', 1)], ['FAILED', topicId, 7])
  equal((await restore(fixture, { recopy: true, exported }))?.errorMessage, null)
  await fixture.pass(2000)
  notEqual(topicAt(east).topicId, topicId)
  equal(east.status('orders'), 'ACTIVE')
  for (const partition of [0, 1]) deepEqual(east.contents('orders', partition), west.contents('orders', partition))
})

test('a foreign record that follows the export keeps the topic, whichever partition has it', async t => {
  const fixture = await damaged(t)
  const { east } = fixture
  const { topicId } = topicAt(east)
  const exported = exportOf(await restore(fixture, { recopy: true, awaitExport: true }))
  writeForeign(east, 1, 1)
  const row = await restore(fixture, { recopy: true, exported })
  match(row?.errorMessage ?? '', /offsets 5 to 5 of partition 1.*not exported/)
  deepEqual([east.status('orders'), topicAt(east).topicId], ['FAILED', topicId])
})

test('the whole log of a compacted partition is exported, because a foreign record may show no difference', async t => {
  const fixture = await damaged(t, { 'cleanup.policy': 'compact' })
  const row = await restore(fixture, { recopy: true, validateOnly: true })
  deepEqual(row?.recopy?.ranges, [{ partition: 0, kind: 'history', fromOffset: 0, toOffset: 3 }, FOREIGN])
})

test('the whole log is exported if the source has deleted all records that could show the foreign ones', async t => {
  const fixture = await damaged(t, { 'retention.ms': '1000' })
  Object.assign(topicAt(fixture.west).logs[0] ?? {}, { logStartOffset: 5 })
  await fixture.pass(10_000, 1000)
  const row = await restore(fixture, { recopy: true, validateOnly: true })
  deepEqual(row?.recopy?.ranges, [{ partition: 0, kind: 'history', fromOffset: 0, toOffset: 5 }])
})

test('a group that reads only the mirror keeps its offsets, although both sides of the link select it', async t => {
  const groupFilters = [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }]
  const fixture = await damaged(
    t,
    {},
    {
      'consumer.offset.sync.enable': 'true',
      'consumer.offset.group.filters': JSON.stringify({ groupFilters }),
    },
  )
  const { east, west } = fixture
  writeOffsets(east.cluster.groups, 'audit', [{ topic: 'orders', partition: 0, offset: 4, metadata: '' }])
  writeOffsets(west.cluster.groups, 'billing', [{ topic: 'orders', partition: 0, offset: 7, metadata: '' }])
  await fixture.pass(35_000, 5000)
  const exported = exportOf(await restore(fixture, { recopy: true, awaitExport: true }))
  equal((await restore(fixture, { recopy: true, exported }))?.errorMessage, null)
  // The periodic sync is 25 seconds away. Until then, a consumer of the synced group would skip to the end.
  await fixture.pass(1000)
  ok(east.cluster.groups.get('billing')?.offsets.has('orders/0'))
  await fixture.pass(70_000, 5000)
  deepEqual(
    ['audit', 'billing'].map(group => east.cluster.groups.get(group)?.offsets.get('orders/0')?.offset),
    [3, 7],
  )
})
