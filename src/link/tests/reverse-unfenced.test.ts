/**
 * The write fence of a client-mode source does not stop every producer. A reverse once took a pause of five seconds for
 * the end of a slow producer, whose next records then missed the new primary.
 */
import { deepEqual, equal, match } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { batchAt } from '../fakes/engine-fixture.ts'
import type { PeerFixture } from '../fakes/peer-clusters.ts'
import { mirroredPeers, responded, runAction, states } from '../fakes/reversed-peers.ts'

const INTERVAL_MS = 12_000

/** No fence applies to this write. */
function produce({ east, clock }: PeerFixture, topic: string): void {
  east.cluster.topicNamed(topic)?.logs[1]?.append(batchAt(east.end(topic, 1) ?? 0, 1, { timeMs: clock.nowMs() }))
}

/** The east is in client mode. A producer has just written its third record to `orders`. */
async function slowlyWritten(t: TestContext, weakness: string | undefined, ofCluster?: string): Promise<PeerFixture> {
  const fixture = await mirroredPeers(['orders', 'payments'])
  t.after(() => fixture.stop())
  const { cluster } = fixture.east
  cluster.fence.override(new Map([['retention.ms', '-1']]))
  cluster.openProducers = new Set()
  const { of } = cluster.fence
  cluster.fence.of = process => Object.assign(of.call(cluster.fence, process), { weakness: () => weakness })
  const { destination } = cluster
  cluster.destination = process =>
    Object.assign(destination.call(cluster, process), { reverseLimits: () => ({ weakness: ofCluster }) })
  await fixture.east.start()
  for (let count = 0; count < 3; count++) {
    await fixture.pass(INTERVAL_MS, 1000)
    produce(fixture, 'orders')
  }
  return fixture
}

async function reverse(fixture: PeerFixture): Promise<void> {
  const request = { selection: { names: ['orders', 'payments'] }, together: true }
  equal((await responded(fixture, runAction(fixture.west, 'reverse-and-start-mirror', request)))?.errorMessage, null)
}

test('a reverse waits, with the reason, until a slow producer that no fence stops has ended', async t => {
  const fixture = await slowlyWritten(t, 'the cluster has no authorizer')
  const { west } = fixture
  await reverse(fixture)
  for (let count = 0; count < 3; count++) {
    await fixture.pass(INTERVAL_MS)
    deepEqual([west.isWritable('orders'), west.isWritable('payments')], [false, false])
    produce(fixture, 'orders')
  }
  match(west.engine.describeMirror('twin', 'orders').reason ?? '', /^stop the producers.*intervals of up to 1\d s/)
  await fixture.pass(30_000)
  deepEqual([...states(fixture), west.end('orders', 1)], ['STOPPED', 'ACTIVE', 11])
})

test('a reverse also waits if only the remote cluster, and not its topic, is published as unfenced', async t => {
  const fixture = await slowlyWritten(t, undefined, 'the cluster has no authorizer')
  await reverse(fixture)
  await fixture.pass(INTERVAL_MS)
  equal(fixture.west.isWritable('orders'), false)
  await fixture.pass(30_000)
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
})

test('a reverse does not wait for the producers that a fence stops', async t => {
  const fixture = await slowlyWritten(t, undefined)
  await reverse(fixture)
  await fixture.pass(5000)
  deepEqual(states(fixture), ['STOPPED', 'ACTIVE'])
})

test('a super user that writes to a sealed source holds up a mirror that has already caught up', async t => {
  const fixture = await slowlyWritten(t, undefined)
  const { west } = fixture
  const [behind] = west.cluster.topicNamed('payments')?.logs ?? []
  if (behind) behind.refusal = { kind: 'retry', reason: 'the disk is slow', retryWithinMs: 500 }
  fixture.east.write('payments', batchAt(3, 2))
  await reverse(fixture)
  await fixture.pass(INTERVAL_MS)
  equal(west.status('orders'), 'PENDING_STOPPED')
  produce(fixture, 'orders')
  if (behind) behind.refusal = undefined
  await fixture.pass(INTERVAL_MS)
  equal(west.isWritable('orders'), false)
  await fixture.pass(20_000)
  deepEqual([...states(fixture), west.end('orders', 1)], ['STOPPED', 'ACTIVE', 9])
})
