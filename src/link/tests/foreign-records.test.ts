/** Resume, truncate-and-restore and failover of a mirror with foreign records, on a one-way link with a prefix. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { batchAt, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { writeOffsets } from '../fakes/fake-groups.ts'
import { PeerFixture } from '../fakes/peer-clusters.ts'

const topic = 'east.orders'

/** Partition 1 has mirrored offsets 0 to 8 and foreign records at 9 and 10. The source has moved on. */
async function setUp(configs: Record<string, string> = {}) {
  const fixture = new PeerFixture()
  const { east, west } = fixture
  west.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  for (const side of [east, west]) await side.start()
  await fixture.settle()
  await west.engine.createLink(linkRequest('twin', { 'cluster.link.prefix': 'east.', ...configs }), {
    validateOnly: false,
    validateLink: true,
  })
  east.cluster.addTopic('orders', 2, new Map())
  for (const partition of [0, 1]) for (const offset of [0, 3, 6]) east.write('orders', batchAt(offset, 3), partition)
  await west.engine.createMirror('twin', { ...mirrorRequest('orders'), mirrorTopicName: topic })
  await fixture.pass(1000)
  const mirror = west.cluster.topicNamed(topic)
  const log = mirror?.logs[1]
  ok(mirror && log)
  log.leaderEpoch++
  for (const offset of [9, 10]) log.append(batchAt(offset, 1))
  log.flushedOffset = log.logEndOffset
  log.leaderEpoch++
  await west.engine.fences.writtenByOthers(mirror.topicId, { partition: 1, reason: 'foreign records' })
  await fixture.settle()
  for (const partition of [0, 1]) east.write('orders', batchAt(9, 4), partition)
  await fixture.pass(1000)
  const runAction = async (action: MirrorAction, validateOnly = false) =>
    (await west.engine.alterMirrors('twin', action, { selection: { names: [topic] }, validateOnly }))[0]
  return { fixture, east, west, runAction, topicId: mirror.topicId }
}

function assertRepaired({ east, west }: PeerFixture): void {
  equal(west.status(topic), 'ACTIVE')
  for (const partition of [0, 1]) deepEqual(west.contents(topic, partition), east.contents('orders', partition))
  const exported = [...west.exported].map(([path, bytes]) => [
    path,
    [...batchesIn(bytes)].map(batch => batch.baseOffset),
  ])
  deepEqual(exported, [[`${topic}/1/9`, [9, 10]]])
}

test('resume is rejected with the cause and the remedy, also after a reassignment', async () => {
  const { fixture, west, runAction, topicId } = await setUp()
  const row = await runAction('resume')
  equal(row?.errorCode, 400)
  match(row.errorMessage ?? '', /partition 1 has foreign records from offset 9 on\. Run truncate-and-restore/)
  west.cluster.fence.takenAway.add(`${topicId}/1`)
  match((await runAction('resume'))?.errorMessage ?? '', /no replica on a Lockstep node\. Run truncate-and-restore/)
  await fixture.stop()
})

test('truncate-and-restore exports and removes only the foreign records', async () => {
  const { fixture, west, runAction } = await setUp()
  ok(west.engine.describeMirror('twin', topic).allowedActions.includes('truncate-and-restore'))
  for (const validateOnly of [true, false]) {
    deepEqual([west.status(topic), west.end(topic, 1)], ['FAILED', 11])
    const row = await runAction('truncate-and-restore', validateOnly)
    deepEqual(row?.truncation, [{ partition: 1, offsetTruncatedTo: 9, messagesTruncated: 2 }])
  }
  await fixture.pass(2000)
  assertRepaired(fixture)
  await fixture.stop()
})

test('after a repair, the link syncs a prefixed group that had committed an offset in the foreign records', async () => {
  const { fixture, east, west, runAction } = await setUp({
    'consumer.offset.sync.enable': 'true',
    'consumer.offset.sync.ms': '1000',
    'consumer.group.prefix.enable': 'true',
    'consumer.offset.group.filters':
      '{"groupFilters":[{"name":"billing","patternType":"LITERAL","filterType":"INCLUDE"}]}',
  })
  const groups = ['east.billing', 'billing']
  for (const group of groups)
    writeOffsets(west.cluster.groups, group, [{ topic, partition: 1, offset: 11, metadata: '' }])
  await runAction('truncate-and-restore')
  await fixture.pass(2000)
  writeOffsets(east.cluster.groups, 'billing', [{ topic: 'orders', partition: 1, offset: 4, metadata: '' }])
  await fixture.pass(5000)
  deepEqual(
    groups.map(group => west.cluster.groups.get(group)?.offsets.get(`${topic}/1`)?.offset),
    [4, 9],
  )
  await fixture.stop()
})

test('a repair removes the members that may have read foreign records, and is refused for any other', async () => {
  const { fixture, west, runAction } = await setUp()
  writeOffsets(west.cluster.groups, 'audit', [{ topic, partition: 1, offset: 4, metadata: '' }])
  const audit = Object.assign(west.cluster.groups.get('audit') ?? {}, { hasMembers: true })
  equal((await runAction('truncate-and-restore'))?.lossCode, 'GROUP_OFFSETS_DELETED')
  Object.assign(audit, { members: [{ memberId: 'pod', clientId: 'audit', clientHost: '/10.0.0.1', instanceId: null }] })
  await runAction('truncate-and-restore')
  await fixture.pass(2000)
  assertRepaired(fixture)
  equal(audit.hasMembers, false)
  await fixture.stop()
})

test('sweep: a repair continues after a crash at any step, and the topic stays read-only', async () => {
  for (const step of ['take over', 'export', 'truncate'])
    for (const side of ['before', 'after'] as const) {
      const { fixture, west, runAction } = await setUp()
      west.process.planCrashAt(step, side)
      await runAction('truncate-and-restore')
      await fixture.settle()
      ok(west.process.killed, `${side} ${step}`)
      equal(west.isWritable(topic), false)
      await west.start()
      await fixture.pass(2000)
      assertRepaired(fixture)
      await fixture.stop()
    }
})

test('nothing is truncated while the export fails', async () => {
  const { fixture, west, runAction } = await setUp()
  west.process.failNext('export', new Error('no space left'))
  await runAction('truncate-and-restore')
  await fixture.pass(1000)
  deepEqual([west.engine.describeMirror('twin', topic).reason, west.end(topic, 1)], ['no space left', 11])
  await fixture.stop()
})

test('a failover keeps the foreign records and records the stop offset before them', async () => {
  const { fixture, runAction } = await setUp()
  const partition = (await runAction('failover'))?.partitions[1]
  deepEqual([partition?.stopOffset, partition?.endOffset], [9, 11])
  await fixture.stop()
})
