/** The source of a reverse can have its write fence before it has published that. Its mirror must not copy the fence. */

import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { mirrorRequest } from '../fakes/engine-fixture.ts'
import { PeerFixture } from '../fakes/peer-clusters.ts'
import { responded, runAction } from '../fakes/reversed-peers.ts'

test("neither config sync nor a failover copies the retention of the source's fence", async t => {
  const fixture = new PeerFixture()
  t.after(() => fixture.stop())
  const { east, west } = fixture
  for (const { cluster } of [east, west]) cluster.defaultConfigs.set('retention.ms', '604800000')
  east.cluster.fence.override(new Map([['retention.ms', '-1']]))
  await fixture.start()
  east.cluster.addTopic('orders', 1, new Map([['retention.ms', '5000']]))
  await west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  const retentionAt = ({ cluster }: typeof east) => cluster.topicNamed('orders')?.configs.get('retention.ms')
  east.process.failNext('append status', new Error('the status topic has no leader'))
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(12_000, 1000)
  equal(retentionAt(east), '-1')
  equal(retentionAt(west), '5000')
  await responded(fixture, runAction(west, 'failover'))
  equal(west.status('orders'), 'STOPPED')
  equal(retentionAt(west), '5000')
})
