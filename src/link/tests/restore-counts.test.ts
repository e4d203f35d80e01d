/** What a restore counts and forgets: records on their way when it began, markers, and the ends of an earlier time. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import { batchAt } from '../fakes/engine-fixture.ts'
import { mirroredPeers, responded, runAction } from '../fakes/reversed-peers.ts'

test('what was let in right before nobody could write any more is counted and cut, markers are cut and not counted', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  await responded(fixture, runAction(west, 'failover'))
  east.write('orders', batchAt(3, 2, { producerId: 7n, transactional: true }))
  const log = east.cluster.topicNamed('orders')?.logs[0]
  const of = { producerId: 7n, producerEpoch: 0, coordinatorEpoch: 0, timestamp: 0n, leaderEpoch: 0 }
  log?.append(buildEndMarker({ type: 'commit', ...of, offset: 5 }))
  await fixture.pass(500)
  // Changes of a log run one after the other, so the first one of the restore comes behind what was on its way.
  east.process.onEffect = name => {
    if (name !== 'raise log start' || east.status('orders') !== 'PENDING_SETUP_FOR_RESTORE') return
    east.process.onEffect = undefined
    log?.append(batchAt(6, 3, { producerId: 8n }))
  }
  const row = await responded(fixture, runAction(east, 'truncate-and-restore', { exportDivergent: true }))
  deepEqual(row?.truncation, [
    { partition: 0, offsetTruncatedTo: 3, messagesTruncated: 5 },
    { partition: 1, offsetTruncatedTo: -1, messagesTruncated: 0 },
  ])
  await fixture.pass(2000)
  deepEqual(east.contents('orders'), west.contents('orders'))
  equal(east.engine.incidentCounts().get('fork'), 1)
  await fixture.stop()
})

test('a mirror again, a topic has no stop points any more: they would tell where an earlier time ended', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  await responded(fixture, runAction(west, 'failover'))
  await responded(fixture, runAction(east, 'truncate-and-restore'))
  await fixture.pass(2000)
  await responded(fixture, runAction(east, 'failover'))
  deepEqual(
    [east, west].map(({ engine }) => engine.describeMirror('twin', 'orders').stopPoints.length),
    [2, 2],
  )
  await responded(fixture, runAction(west, 'truncate-and-restore'))
  await fixture.pass(2000)
  equal(west.status('orders'), 'ACTIVE')
  deepEqual(west.engine.describeMirror('twin', 'orders').stopPoints, [])
  await fixture.stop()
})
