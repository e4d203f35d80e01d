/**
 * A request of a deposed link coordinator can still create or delete a part of a write fence. A reverse and a restore
 * wait for such requests before they fence a topic, and before they release it after a cancellation.
 */

import { deepEqual, equal } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { PeerFixture } from '../fakes/peer-clusters.ts'
import { mirroredPeers, openTransaction, runAction, states } from '../fakes/reversed-peers.ts'
import { Coordinatorship } from '../state/coordinatorship.ts'

async function fencedPeers(t: TestContext): Promise<PeerFixture> {
  const fixture = await mirroredPeers()
  t.after(() => fixture.stop())
  fixture.east.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  return fixture
}

const isFenced = ({ east }: PeerFixture): boolean =>
  east.cluster.topicNamed('orders')?.configs.get('max.message.bytes') === '78'

/** Starts an action while late requests can arrive. The time includes a periodic check of the fences. */
async function fencedDuringAndAfter(t: TestContext, fixture: PeerFixture, start: () => Promise<unknown>) {
  const { promise, resolve } = Promise.withResolvers<void>()
  t.mock.method(Coordinatorship.prototype, 'undisturbed', () => promise)
  const response = start()
  await fixture.pass(12_000, 1000)
  const during = isFenced(fixture)
  resolve()
  await fixture.pass(5000, 500)
  await response
  return [during, isFenced(fixture)]
}

test('a reverse fences its source only when no late request can remove the fence', async t => {
  const fixture = await fencedPeers(t)
  await runAction(fixture.west, 'reverse-and-start-mirror')
  deepEqual(await fencedDuringAndAfter(t, fixture, async () => {}), [false, true])
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
})

test('a restore fences its topic only when no late request can remove the fence', async t => {
  const fixture = await fencedPeers(t)
  await runAction(fixture.west, 'failover')
  await fixture.pass(500)
  const restore = () => runAction(fixture.east, 'truncate-and-restore')
  deepEqual(await fencedDuringAndAfter(t, fixture, restore), [false, true])
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
})

test('a cancelled reverse releases its source only when no late request can add to the fence', async t => {
  const fixture = await fencedPeers(t)
  openTransaction(fixture)
  await runAction(fixture.west, 'reverse-and-start-mirror')
  await fixture.pass(3000)
  deepEqual(await fencedDuringAndAfter(t, fixture, () => runAction(fixture.east, 'failover')), [true, false])
})

test('a cancelled restore releases its topic only when no late request can add to the fence', async t => {
  const fixture = await fencedPeers(t)
  const { east, west } = fixture
  await runAction(west, 'failover')
  await fixture.pass(500)
  east.cluster.fence.copying = 'a replica is behind'
  await runAction(east, 'truncate-and-restore')
  equal(east.status('orders'), 'PENDING_SETUP_FOR_RESTORE')
  // The fake takeover has failed before its fence.
  const topicId = east.cluster.topicNamed('orders')?.topicId
  if (topicId) east.cluster.fence.disturb(topicId, new Map([['max.message.bytes', '78']]))
  deepEqual(await fencedDuringAndAfter(t, fixture, () => runAction(east, 'failover')), [true, false])
})
