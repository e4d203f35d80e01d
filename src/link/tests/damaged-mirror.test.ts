/**
 * A producer has written to the old primary after a switchover, which fails its client-mode mirror. The restore once
 * refused such a mirror, so its deletion was the only remedy, and the acknowledged records were lost.
 */
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { AlterMirrorRow } from '../api/engine-api.ts'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { type PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'
import { responded, runAction } from '../fakes/reversed-peers.ts'

function topicAt({ cluster }: PeerCluster) {
  const topic = cluster.topicNamed('orders')
  ok(topic)
  return topic
}

/** The east mirrors the west. Offsets 3 and 4 of its partition 0 are foreign. Partition 1 has five common records. */
async function damaged(t: TestContext, configs: Record<string, string> = {}): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  t.after(() => fixture.stop())
  const { east, west } = fixture
  east.cluster.canTruncate = false
  await fixture.start()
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

const restore = (fixture: PeerFixture, options: Parameters<typeof runAction>[2] = {}) =>
  responded(fixture, runAction(fixture.east, 'truncate-and-restore', options))

function exportOf(row: AlterMirrorRow | undefined) {
  ok(row?.recopy, row?.errorMessage ?? 'no recopy')
  const { topicId, ranges } = row.recopy
  return ranges.map(({ kind: _, ...range }) => ({ topicId, ...range }))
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
