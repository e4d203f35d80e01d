/** A cluster can have its write fence before it has published that. Its peer must not copy the fence. */

import { deepEqual, equal } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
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

const FENCE = parse('DENY * WRITE TOPIC orders')

/** East has the new topic `orders`, which its node has not polled yet. West has fenced a mirror of it. */
async function fencedAtWest(t: TestContext, mode = 'BIDIRECTIONAL'): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  t.after(() => fixture.stop())
  const { east, west } = fixture
  for (const side of [east, west]) side.showsAcls = true
  const filters = '{"aclFilters":[{"resourceFilter":{}}]}'
  await fixture.start({ 'link.mode': mode, 'acl.sync.enable': 'true', 'acl.sync.scope': 'ALL', 'acl.filters': filters })
  await fixture.pass(6000, 1000)
  east.cluster.addTopic('orders', 1)
  east.cluster.unpolledTopics.add('orders')
  west.cluster.changeAcls(() => [FENCE])
  return fixture
}

for (const mode of ['BIDIRECTIONAL', 'DESTINATION'])
  test(`ACL sync between two ${mode} links does not copy a fence to a topic that the node has not polled`, async t => {
    const fixture = await fencedAtWest(t, mode)
    const ofOperator = parse('DENY * WRITE TOPIC only-at-west')
    fixture.west.cluster.changeAcls(acls => [...acls, ofOperator])
    await fixture.pass(16_000, 1000)
    deepEqual(aclsOf(fixture.east.cluster), [ofOperator])
  })

for (const [topicRefresh, ms] of [
  ['fails', 30_000],
  ['lags', 5000],
] as const)
  test(`ACL sync does not copy a fence while the listing of the topics ${topicRefresh}`, async t => {
    const fixture = await fencedAtWest(t)
    const { cluster } = fixture.east
    cluster.topicRefresh = topicRefresh
    await fixture.pass(ms, 1000)
    cluster.topicRefresh = 'works'
    await fixture.pass(16_000, 1000)
    deepEqual(aclsOf(cluster), [])
  })
