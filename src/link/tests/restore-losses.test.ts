/** A restore loses no record unless its request names that loss, and a topic that it cannot delete stays usable. */

import { deepEqual, equal, match, notEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { SourceError } from '../../core/vocabulary/source-error.ts'
import { exportOf, failedOver, idOf, restore } from '../fakes/diverged-peers.ts'
import { batchAt } from '../fakes/engine-fixture.ts'
import type { PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'
import { mirroredPeers, responded, runAction, writable } from '../fakes/reversed-peers.ts'
import { MirrorChanges } from '../state/mirror-changes.ts'

const fenceAndExport = async (fixture: PeerFixture) => ({
  recopy: true,
  exported: exportOf(await restore(fixture, { recopy: true, awaitExport: true })),
})

const loseWest = ({ west }: PeerFixture): void => {
  west.asSource.failure = new SourceError('timeout', 'west is lost')
}

async function useExternalFence({ east }: PeerFixture): Promise<void> {
  east.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  await east.start()
}

const stateOf = (fixture: PeerFixture) => [
  idOf(fixture),
  fixture.east.end('orders'),
  fixture.east.isWritable('orders'),
  fixture.east.cluster.topicNamed('orders')?.configs.get('max.message.bytes'),
]

test('the side that has taken over last is restored only on purpose, and either side exports unasked', async t => {
  const fixture = await mirroredPeers()
  t.after(() => fixture.stop())
  const { east, west } = fixture
  // The second and third round find stop points on both clusters.
  for (const [primary, standby, isTest] of [
    [west, east, false],
    [east, west, false],
    [west, east, true],
  ] as const) {
    await responded(fixture, runAction(primary, 'failover'))
    await fixture.pass(2000)
    for (const side of [east, west]) side.write('orders', batchAt(side.end('orders') ?? 0, side === east ? 2 : 4))
    for (const validateOnly of [true, false]) {
      const refused = await responded(fixture, runAction(primary, 'truncate-and-restore', { validateOnly }))
      deepEqual([refused?.lossCode, writable(fixture)], ['PRIMARY_RESTORED', [true, true]])
    }
    const restored = isTest ? primary : standby
    const tail = restored.cluster.topicNamed('orders')?.logs[0]?.batches.at(-1)?.bytes
    await responded(
      fixture,
      runAction(restored, 'truncate-and-restore', { accept: isTest ? ['PRIMARY_RESTORED'] : [] }),
    )
    await fixture.pass(2000)
    deepEqual([restored.status('orders'), restored.exports.at(-1)?.bytes], ['ACTIVE', tail])
  }
})

test('a clock that is behind does not hide which side has taken over last', async t => {
  const fixture = await mirroredPeers()
  t.after(() => fixture.stop())
  const { east, west, clock } = fixture
  const nowMs = clock.nowMs.bind(clock)
  const ahead = t.mock.method(clock, 'nowMs', () => nowMs() + 600_000)
  await responded(fixture, runAction(west, 'failover'))
  ahead.mock.restore()
  await fixture.pass(2000)
  await responded(fixture, runAction(east, 'truncate-and-restore'))
  await fixture.pass(2000)
  loseWest(fixture)
  await fixture.pass(20_000, 5000)
  await responded(fixture, runAction(east, 'failover'))
  west.asSource.failure = undefined
  await fixture.pass(20_000, 5000)
  const lossAt = async (side: PeerCluster) =>
    (await responded(fixture, runAction(side, 'truncate-and-restore', { validateOnly: true })))?.lossCode
  deepEqual([await lossAt(east), await lossAt(west)], ['PRIMARY_RESTORED', undefined])
})

test('a node that cannot export truncates only if the request names the loss', async t => {
  const fixture = await failedOver(t)
  const { east } = fixture
  east.cluster.canTruncate = true
  east.exportProblem = 'EROFS: read-only file system'
  await east.start()
  const refused = await restore(fixture)
  deepEqual([refused?.lossCode, east.isWritable('orders')], ['RECORDS_NOT_EXPORTED', true])
  match(refused?.errorMessage ?? '', /EROFS.*lockstep.export.directory/)
  await restore(fixture, { accept: ['RECORDS_NOT_EXPORTED'] })
  await fixture.pass(2000)
  deepEqual([east.status('orders'), east.exports], ['ACTIVE', []])
})

test('a recopy without an export must name its loss', async t => {
  const fixture = await failedOver(t)
  equal((await restore(fixture, { recopy: true }))?.lossCode, 'RECORDS_NOT_EXPORTED')
  await restore(fixture, { recopy: true, accept: ['RECORDS_NOT_EXPORTED'] })
  await fixture.pass(2000)
  deepEqual(fixture.east.contents('orders'), fixture.west.contents('orders'))
})

test('a cluster that deletes no topics refuses a recopy before the fence', async t => {
  const fixture = await failedOver(t)
  const { cluster } = fixture.east
  cluster.deletions = 'disabled'
  const records = cluster.stateRecords.length
  for (const options of [{ validateOnly: true }, { awaitExport: true }])
    match((await restore(fixture, { recopy: true, ...options }))?.errorMessage ?? '', /delete.topic.enable is false/)
  deepEqual([cluster.stateRecords.length, fixture.east.isWritable('orders')], [records, true])
})

test('a refused deletion is the result of the request, frees the topic, and is never repeated', async t => {
  const fixture = await failedOver(t)
  const before = stateOf(fixture)
  fixture.east.cluster.deletions = 'forbidden'
  const row = await restore(fixture, await fenceAndExport(fixture))
  match(row?.errorMessage ?? '', /refuses to delete it: deletions are forbidden/)
  deepEqual(stateOf(fixture), before)
  fixture.east.cluster.deletions = 'allowed'
  await fixture.pass(60_000, 10_000)
  deepEqual(stateOf(fixture), before)
})

for (const [fault, cause] of Object.entries({
  'is lost': loseWest,
  'has recreated the topic': ({ west }: PeerFixture) => {
    west.cluster.deleteTopic('orders')
    west.cluster.addTopic('orders', 2)
  },
}))
  test(`a topic is not deleted if its source ${fault} while the intent is written`, async t => {
    const fixture = await failedOver(t)
    const { east } = fixture
    const before = stateOf(fixture)
    const request = await fenceAndExport(fixture)
    const { accept } = MirrorChanges.prototype
    t.mock.method(
      MirrorChanges.prototype,
      'accept',
      function (this: MirrorChanges, ...given: Parameters<typeof accept>) {
        cause(fixture)
        return accept.apply(this, given)
      },
    )
    notEqual((await restore(fixture, request))?.errorCode, null)
    if (!east.isWritable('orders')) equal((await responded(fixture, runAction(east, 'failover')))?.errorMessage, null)
    deepEqual(stateOf(fixture), before)
  })

for (const isExternal of [false, true])
  for (const way of ['failover', 'link deletion', 'reconciler'] as const)
    test(`after a deletion without a response, the ${way} lifts the ${isExternal ? 'external' : 'internal'} fence`, async t => {
      const fixture = await failedOver(t)
      const { east } = fixture
      if (isExternal) await useExternalFence(fixture)
      const before = stateOf(fixture)
      const request = await fenceAndExport(fixture)
      const deletion = t.mock.method(east.cluster, 'deleteTopic', () => {
        throw new Error('the controller does not respond')
      })
      equal((await restore(fixture, request))?.errorName, 'MIRROR_BUSY')
      deletion.mock.restore()
      loseWest(fixture)
      match((await responded(fixture, runAction(east, 'failover')))?.errorMessage ?? '', /may still apply it/)
      equal(east.isWritable('orders'), false)
      // The reconciler's next attempt fails, so that the request finds the intent.
      east.cluster.topicRefresh = way === 'reconciler' ? 'works' : 'fails'
      await fixture.pass(45_000, 5000)
      east.cluster.topicRefresh = 'works'
      if (way === 'failover') equal((await responded(fixture, runAction(east, 'failover')))?.errorMessage, null)
      if (way === 'link deletion') {
        const deleted = east.engine.deleteLink('twin', { force: true, validateOnly: false })
        await responded(
          fixture,
          deleted.then(() => []),
        )
      }
      deepEqual(stateOf(fixture), before)
    })

test('a deletion that arrives late still leads to the new mirror', async t => {
  const fixture = await failedOver(t)
  const { east, west } = fixture
  const request = await fenceAndExport(fixture)
  const deletion = t.mock.method(east.cluster, 'deleteTopic', () => {
    throw new Error('the controller does not respond')
  })
  await restore(fixture, request)
  deletion.mock.restore()
  await fixture.pass(20_000, 5000)
  east.cluster.deleteTopic('orders')
  await fixture.pass(2000)
  deepEqual([east.status('orders'), east.contents('orders')], ['ACTIVE', west.contents('orders')])
})

test('a node that starts with an intent deletes nothing, because the kill switch may have released the topic', async t => {
  const fixture = await failedOver(t)
  const { east } = fixture
  await useExternalFence(fixture)
  const before = stateOf(fixture)
  const request = await fenceAndExport(fixture)
  east.process.planCrashAt('delete topic', 'before')
  await restore(fixture, request).catch(() => {})
  await east.start()
  await fixture.pass(2000)
  deepEqual(stateOf(fixture), before)
})
