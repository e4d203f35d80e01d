/** The other cluster copied the unlimited retention of a hold. After a switch back, neither had the limit any more. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { syncing } from '../fakes/groups-fixture.ts'
import { type PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'
import { responded, runAction, states } from '../fakes/reversed-peers.ts'

const DAY_MS = 86_400_000
const LIMIT = String(6 * DAY_MS)
const REVERSE = 'reverse-and-start-mirror'

/** West mirrors ten expired records of east, of which `billing` has read four. */
async function mirroring(t: TestContext, isFenced = false, ofWest: Record<string, string> = {}) {
  const fixture = new PeerFixture()
  const { east, west, clock } = fixture
  clock.skip(30 * DAY_MS)
  const fence = { 'max.message.bytes': '78', 'retention.ms': '-1', 'retention.bytes': '-1' }
  if (isFenced) for (const { cluster } of [east, west]) cluster.fence.override(new Map(Object.entries(fence)))
  const configs = { ...syncing, 'consumer.offset.sync.ms': '2000' }
  for (const side of [east, west]) await side.start()
  await east.link('twin', configs)
  await fixture.pass(200)
  await west.link('twin', { ...configs, ...ofWest })
  t.after(() => fixture.stop())
  east.cluster.addTopic('orders', 1)
  east.cluster.alterConfigs(topicOf(east).topicId, new Map([['retention.ms', LIMIT]]))
  east.write('orders', batchAt(0, 10, { timeMs: clock.nowMs() - 8 * DAY_MS }))
  await west.engine.createMirror('twin', mirrorRequest('orders'))
  const reads = async ({ cluster }: PeerCluster, offset: number): Promise<void> => {
    cluster.commit('billing', [{ topic: 'orders', partition: 0, offset, metadata: '' }])
    await fixture.pass(25_000)
  }
  await reads(east, 4)
  const act = async (...of: Parameters<typeof runAction>) => {
    const row = await responded(fixture, runAction(...of))
    equal(row?.errorMessage, null)
    await fixture.pass(15_000)
    return row
  }
  return { fixture, east, west, reads, act }
}

function topicOf({ cluster }: PeerCluster) {
  const topic = cluster.topicNamed('orders')
  ok(topic)
  return topic
}

function limitOf(side: PeerCluster): string | null | undefined {
  const { topicId, configs } = topicOf(side)
  return side.engine.fences.trueConfigs(topicId)?.get('retention.ms') ?? configs.get('retention.ms')
}

for (const isFenced of [false, true])
  for (const action of [REVERSE, 'failover'] as const)
    test(`a hold moves to the old primary in a ${action}, which returns the limit (fence: ${isFenced})`, async t => {
      const { fixture, east, west, reads, act } = await mirroring(t, isFenced)
      await act(west, 'failover')
      await act(east, 'truncate-and-restore')
      deepEqual([states(fixture), limitOf(west)], [['STOPPED', 'ACTIVE'], '-1'])
      match(textsOf((await act(east, action, { validateOnly: true }))?.warnings).join(), /have not read: billing/)
      await act(east, action)
      deepEqual([east.status('orders'), limitOf(east)], ['STOPPED', '-1'])
      await reads(east, 10)
      equal(limitOf(east), LIMIT)
      if (action === REVERSE) equal(limitOf(west), LIMIT)
    })

test('a reverse begins no hold if its source has applied the same limit', async t => {
  const { west, act } = await mirroring(t)
  await act(west, REVERSE)
  deepEqual([west.status('orders'), limitOf(west)], ['STOPPED', LIMIT])
})

test("a hold does not hide the new primary's shorter retention from a restore", async t => {
  const { fixture, east, west, reads, act } = await mirroring(t, false, { 'topic.config.sync.include': 'segment.ms' })
  await west.engine.alterOwnRetention('orders', new Map([['retention.ms', '60000']]), { validateOnly: false })
  const log = topicOf(west).logs[0]
  ok(log)
  log.logStartOffset = 4
  await reads(east, 4)
  await act(west, 'failover')
  equal(limitOf(west), '-1')
  const row = await responded(fixture, runAction(east, 'truncate-and-restore'))
  match(row?.errorMessage ?? '', /retention\.ms=60000 instead of .*--accept RECORDS_DELETED/)
})
