/** Restores that cannot truncate: a topic resumes at its end, or is replaced by a new mirror after an export. */

import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { ZERO_UUID } from '../../core/uuid.ts'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import { createAcls, hasAcl } from '../fakes/acl-notation.ts'
import { exportOf, failedOver, idOf, restore } from '../fakes/diverged-peers.ts'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { PeerFixture } from '../fakes/peer-clusters.ts'
import { responded, runAction } from '../fakes/reversed-peers.ts'

test('a topic that ends at the common offset resumes there, also with the option to recopy', async t => {
  const fixture = await failedOver(t, 0)
  const topicId = idOf(fixture)
  const row = await restore(fixture, { recopy: true })
  await fixture.pass(2000)
  deepEqual([row?.errorMessage, row?.recopy, idOf(fixture)], [null, undefined, topicId])
  deepEqual(fixture.east.contents('orders'), fixture.west.contents('orders'))
})

test('both clusters list a topic whose mirroring has ended, until one of them mirrors it again', async t => {
  const fixture = await failedOver(t, 0)
  const ended = async () => {
    const found = await Promise.all([fixture.east, fixture.west].map(({ engine }) => engine.topics.list('twin')))
    return found.map(topics => topics.find(topic => topic.sourceTopicName === 'orders')?.mirroringEnded)
  }
  await fixture.pass(30_000, 3000)
  deepEqual(await ended(), [true, true])
  await restore(fixture)
  await fixture.pass(30_000, 3000)
  deepEqual(await ended(), [undefined, undefined])
})

test('a diverged topic is refused without the option, without an export, and if it has grown since', async t => {
  const fixture = await failedOver(t)
  const { east } = fixture
  match((await restore(fixture))?.errorMessage ?? '', /ends at offset 7, but the clusters agree only below offset 3/)
  const preview = await restore(fixture, { recopy: true, validateOnly: true })
  deepEqual(preview?.recopy?.ranges, [
    { partition: 0, kind: 'stranded', fromOffset: 3, toOffset: 7 },
    { partition: 1, kind: 'stranded', fromOffset: 5, toOffset: 7 },
  ])
  ok(Number(preview?.recopy?.bytes) > 0)
  match(
    (await restore(fixture, { recopy: true }))?.errorMessage ?? '',
    /offsets 3 to 6 of partition 0, and they are not/,
  )
  const exported = exportOf(preview)
  const partial = await restore(fixture, { recopy: true, exported: exported.slice(0, 1) })
  match(partial?.errorMessage ?? '', /offsets 5 to 6 of partition 1, and they are not/)
  const ofOther = exported.map(range => ({
    ...range,
    topicId: fixture.west.cluster.topicNamed('orders')?.topicId ?? range.topicId,
  }))
  match((await restore(fixture, { recopy: true, exported: ofOther }))?.errorMessage ?? '', /not exported/)
  east.write('orders', batchAt(7, 1))
  match((await restore(fixture, { recopy: true, exported }))?.errorMessage ?? '', /offsets 3 to 7/)
  deepEqual([east.isWritable('orders'), east.end('orders'), idOf(fixture)], [true, 8, preview?.recopy?.topicId])
})

test('the new copy keeps the replicas of the replaced topic, although the new primary has only one', async t => {
  const fixture = await failedOver(t)
  const replaced = fixture.east.cluster.topicNamed('orders')
  ok(replaced)
  replaced.replicas = 3
  const exported = exportOf(await restore(fixture, { recopy: true, validateOnly: true }))
  equal((await restore(fixture, { recopy: true, exported }))?.errorMessage, null)
  await fixture.pass(2000)
  notEqual(idOf(fixture), replaced.topicId)
  equal(fixture.east.cluster.topicNamed('orders')?.replicas, 3)
})

test('history that the new primary lacks must be exported too', async t => {
  const fixture = await failedOver(t)
  const log = fixture.west.cluster.topicNamed('orders')?.logs[0]
  ok(log)
  log.logStartOffset = 2
  const exported = exportOf(await restore(fixture, { recopy: true, validateOnly: true }))
  deepEqual(
    exported.map(range => [range.fromOffset, range.toOffset]),
    [
      [0, 2],
      [3, 7],
      [5, 7],
    ],
  )
  const refused = await restore(fixture, { recopy: true, exported: exported.slice(1) })
  match(refused?.errorMessage ?? '', /offsets 0 to 1 .*--export-history/)
  equal((await restore(fixture, { recopy: true, exported }))?.errorMessage, null)
  await fixture.pass(2000)
  deepEqual(
    fixture.east.cluster.topicNamed('orders')?.logs.map(each => [each.logStartOffset, each.logEndOffset]),
    [
      [2, 5],
      [0, 5],
    ],
  )
})

test("the stranded range begins with a transaction that the peer's failover has aborted, however long ago", async t => {
  const fixture = new PeerFixture()
  t.after(() => fixture.stop())
  const { east, west } = fixture
  const open = east.cluster.destination.bind(east.cluster)
  east.cluster.destination = process => {
    const destination = open(process)
    return { ...destination, appender: { ...destination.appender, comparison: 'record', truncate: undefined } }
  }
  await fixture.start()
  east.cluster.addTopic('orders', 1)
  east.write('orders', batchAt(0, 3))
  east.write('orders', batchAt(3, 2, { producerId: 7n, transactional: true }))
  east.write('orders', batchAt(5, 10_100))
  await west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  await runAction(west, 'failover')
  await fixture.pass(500)
  const marker = { type: 'commit', offset: 10_105, producerId: 7n, producerEpoch: 0, coordinatorEpoch: 0 } as const
  east.write('orders', buildEndMarker({ ...marker, leaderEpoch: 0, timestamp: 1n }))
  const row = await restore(fixture, { recopy: true, validateOnly: true })
  deepEqual(row?.recopy?.ranges, [{ partition: 0, kind: 'stranded', fromOffset: 3, toOffset: 10_106 }])
})

test('a stranded marker needs a new copy, but no export', async t => {
  const fixture = await failedOver(t, 0)
  const marker = { type: 'abort', offset: 3, producerId: 7n, producerEpoch: 0, coordinatorEpoch: 0 } as const
  fixture.east.write('orders', buildEndMarker({ ...marker, leaderEpoch: 0, timestamp: 1n }))
  equal((await restore(fixture))?.errorName, 'MIRROR_NEEDS_RECOPY')
  deepEqual((await restore(fixture, { recopy: true }))?.recopy?.ranges, [])
})

test('a topic stays read-only for its export, until it is replaced or failed over', async t => {
  const fixture = await failedOver(t)
  const { east, west } = fixture
  const topicId = idOf(fixture)
  for (const isCancelled of [true, false]) {
    east.write('orders', batchAt(east.end('orders') ?? 0, 1))
    const exported = exportOf(await restore(fixture, { recopy: true, awaitExport: true }))
    await east.start()
    await fixture.pass(60_000, 10_000)
    deepEqual([east.isWritable('orders'), idOf(fixture)], [false, topicId])
    const row = await (isCancelled
      ? responded(fixture, runAction(east, 'failover'))
      : restore(fixture, { recopy: true, exported }))
    equal(/lacks the records/.test(String(textsOf(row?.warnings ?? []))), isCancelled)
  }
  await fixture.pass(2000)
  deepEqual(east.contents('orders'), west.contents('orders'))
})

for (const records of [0, 2])
  test(`a topic that a client creates again with ${records} records is replaced, and loses none`, async t => {
    const fixture = await failedOver(t)
    const { east, west } = fixture
    const recopy = async () => {
      const exported = exportOf(await restore(fixture, { recopy: true, validateOnly: true }))
      await restore(fixture, { recopy: true, exported })
      await fixture.pass(10_000, 1000)
      return exported.map(({ partition, fromOffset, toOffset }) => [partition, fromOffset, toOffset])
    }
    east.cluster.beforeCreation = async () => {
      const { logs } = east.cluster.addTopic('orders', 3)
      if (records > 0) logs[2]?.append(batchAt(0, records))
    }
    await recopy()
    if (records > 0) deepEqual(await recopy(), [[2, 0, records]])
    deepEqual(
      [east.status('orders'), east.contents('orders', 1), east.end('orders', 2)],
      ['ACTIVE', west.contents('orders', 1), undefined],
    )
  })

test("history that the topic's retention has expired needs no export, but stranded records do", async t => {
  const fixture = await failedOver(t)
  for (const log of fixture.west.cluster.topicNamed('orders')?.logs ?? []) log.logStartOffset = 2
  const kindsWith = async (policy: string, retentionMs: number) => {
    const configs = new Map([
      ['cleanup.policy', policy],
      ['retention.ms', String(retentionMs)],
    ])
    fixture.east.cluster.alterConfigs(idOf(fixture) ?? ZERO_UUID, configs)
    return (await restore(fixture, { recopy: true, validateOnly: true }))?.recopy?.ranges.map(({ kind }) => kind).join()
  }
  equal(await kindsWith('delete', 1000), 'stranded,stranded')
  for (const [policy, retentionMs] of [
    ['compact', 1000],
    ['delete', -1],
    ['delete', 2e12],
  ] as const)
    equal(await kindsWith(policy, retentionMs), 'history,stranded,history,stranded')
})

test('history has expired by size only where the new primary is known to fill the limit', async t => {
  const fixture = await failedOver(t)
  const { east, west } = fixture
  west.write('orders', batchAt(5, 1000), 1)
  for (const log of west.cluster.topicNamed('orders')?.logs ?? []) log.logStartOffset = 2
  east.cluster.alterConfigs(
    idOf(fixture) ?? ZERO_UUID,
    new Map([
      ['cleanup.policy', 'delete'],
      ['retention.bytes', '2000'],
    ]),
  )
  const withHistory = async () => {
    const row = await restore(fixture, { recopy: true, validateOnly: true })
    return row?.recopy?.ranges.flatMap(({ kind, partition }) => (kind === 'history' ? partition : []))
  }
  deepEqual(await withHistory(), [0])
  t.mock.method(west.asSource.admin, 'partitionSize', () => Promise.reject(new Error('denied')))
  deepEqual(await withHistory(), [0, 1])
})

for (const isOnBoth of [false, true])
  test(`a restore ${isOnBoth ? 'keeps a DENY WRITE of both clusters' : "replaces the old primary's DENY WRITE"}`, async t => {
    const fixture = await failedOver(t, 0)
    const { east, west } = fixture
    const deny = 'DENY * WRITE TOPIC orders'
    west.showsAcls = true
    for (const side of isOnBoth ? [east, west] : [east]) createAcls(side, deny)
    await restore(fixture)
    await fixture.pass(2000)
    deepEqual([east.status('orders'), hasAcl(east, deny)], ['ACTIVE', isOnBoth])
  })

test('a reverse after a second recopy does not take the finished reverse of the replaced topic for its own', async t => {
  const fixture = await failedOver(t)
  const { east, west } = fixture
  for (const isLast of [false, true]) {
    const exported = exportOf(await restore(fixture, { recopy: true, validateOnly: true }))
    await restore(fixture, { recopy: true, exported })
    await fixture.pass(10_000, 1000)
    await responded(fixture, runAction(east, 'reverse-and-start-mirror'))
    await fixture.pass(20_000, 1000)
    deepEqual([east.isWritable('orders'), west.status('orders')], [true, 'ACTIVE'])
    if (isLast) return
    await responded(fixture, runAction(west, 'failover'))
    await fixture.pass(2000)
    east.write('orders', batchAt(east.end('orders') ?? 0, 1))
  }
})

test('a recopy deletes nothing if the cluster refuses the replication factor of the new topic', async t => {
  const fixture = await failedOver(t)
  const topicId = idOf(fixture)
  const exported = exportOf(await restore(fixture, { recopy: true, validateOnly: true }))
  fixture.east.cluster.refusalOfAll = 'The target replication factor of 4 cannot be reached'
  match(
    (await restore(fixture, { recopy: true, exported }))?.errorMessage ?? '',
    /factor of 4.*mirror.replication.factor/,
  )
  await fixture.pass(5000)
  equal(idOf(fixture), topicId)
})

test('a recopy deletes nothing if the node may not create the new topic, whatever the refusal says', async t => {
  const fixture = await failedOver(t)
  const topicId = idOf(fixture)
  const exported = exportOf(await restore(fixture, { recopy: true, validateOnly: true }))
  fixture.east.cluster.deniedTopics.add('orders')
  match((await restore(fixture, { recopy: true, exported }))?.errorMessage ?? '', /new copy, because it is denied/)
  await fixture.pass(5000)
  equal(idOf(fixture), topicId)
})

test('sweep: a recopy that is killed anywhere is finished, or leaves the topic whole and writable', async () => {
  const reached: string[] = []
  for (const side of ['before', 'after'] as const)
    for (let at = 0; ; at++) {
      const fixture = await failedOver()
      const { east, west } = fixture
      const topicId = idOf(fixture)
      east.cluster.commit('billing', [{ topic: 'orders', partition: 0, offset: 6, metadata: '' }])
      const exported = exportOf(await restore(fixture, { recopy: true, validateOnly: true }))
      east.process.planCrash({ at, side })
      const response = runAction(east, 'truncate-and-restore', { recopy: true, exported }).catch(() => {})
      await fixture.pass(2000)
      await response
      const { killed, effects } = east.process
      const killedAt = `${side} ${at}: ${effects.at(-1)}`
      await east.start()
      await fixture.pass(16_000, 4000)
      const offset = east.cluster.groups.get('billing')?.offsets.get('orders/0')?.offset
      equal(offset, idOf(fixture) === topicId ? 6 : 3, killedAt)
      if (idOf(fixture) === topicId) deepEqual([east.isWritable('orders'), east.end('orders')], [true, 7], killedAt)
      else {
        deepEqual([east.status('orders'), east.contents('orders')], ['ACTIVE', west.contents('orders')], killedAt)
        equal(east.cluster.topicNamed('orders')?.configs.get('min.insync.replicas'), '2', killedAt)
      }
      await fixture.stop()
      if (!killed) break
      reached.push(`${side}: ${effects.at(-1)}`)
    }
  for (const effect of ['append state', 'take over', 'delete topic', 'create topic', 'commit group offsets'])
    for (const side of ['before', 'after']) ok(reached.includes(`${side}: ${effect}`), `${side}: ${effect}`)
})

test('a recopy exports the records that it can truncate instead', async t => {
  const fixture = await failedOver(t)
  fixture.east.cluster.canTruncate = true
  await fixture.east.start()
  await restore(fixture, { recopy: true })
  await fixture.pass(2000)
  deepEqual([fixture.east.status('orders'), fixture.east.exports.length], ['ACTIVE', 2])
})

test('a recopy waits for a transaction that a coordinator knows, and replaces an equal log in which one hangs', async t => {
  const fixture = await failedOver(t, 0)
  const { cluster } = fixture.east
  const topicId = idOf(fixture)
  const fence = () => restore(fixture, { recopy: true, awaitExport: true })
  cluster.openProducers = new Set([7n])
  cluster.coordinator = () => ({ aborted: 0, ending: 1 })
  match((await fence())?.errorMessage ?? '', /open transactions of the producer ids 7/)
  cluster.coordinator = () => ({ aborted: 0, ending: 0 })
  const row = await restore(fixture, { recopy: true, exported: exportOf(await fence()) })
  await fixture.pass(2000)
  equal(row?.errorMessage, null)
  notEqual(idOf(fixture), topicId)
  deepEqual(fixture.east.contents('orders'), fixture.west.contents('orders'))
})
