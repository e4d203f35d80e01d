/** A cluster can have its write fence before it has published that. Its peer must not copy the fence. */

import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { aclsOf, parse } from '../fakes/acl-notation.ts'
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

test("ACL sync does not copy the peer's fence to a new topic that the node has not polled yet", async t => {
  const fixture = new PeerFixture()
  t.after(() => fixture.stop())
  const { east, west } = fixture
  for (const side of [east, west]) side.showsAcls = true
  await fixture.start({ 'acl.sync.enable': 'true', 'acl.filters': '{"aclFilters":[{"resourceFilter":{}}]}' })
  await fixture.pass(6000, 1000)
  east.cluster.addTopic('orders', 1)
  east.cluster.unpolledTopics.add('orders')
  const ofOperator = parse('DENY * WRITE TOPIC only-at-west')
  west.cluster.changeAcls(() => [parse('DENY * WRITE TOPIC orders'), ofOperator])
  await fixture.pass(6000, 1000)
  deepEqual(aclsOf(east.cluster), [ofOperator])
})
