/** A promote warns of recent writes, and records that reach the old source afterwards are reported as stranded. */

import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { FORWARDING_KEY } from '../config/forwarding-configs.ts'
import { batchAt, type EngineFixture } from '../fakes/engine-fixture.ts'
import { mirroring, round } from '../fakes/groups-fixture.ts'
import { mirroredPeers, runAction } from '../fakes/reversed-peers.ts'

async function promote(fixture: EngineFixture, validateOnly: boolean) {
  const [row] = await fixture.engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly })
  return row
}

const write = (fixture: EngineFixture, partition: number, batch: Buffer) =>
  fixture.source.topics.get('orders')?.partitions[partition]?.append(batch)
const stranded = (fixture: EngineFixture) => fixture.engine.describeMirror('west', 'orders').stranded

test('a promote warns for a minute after a write, whatever the timestamps of the records', async () => {
  const fixture = await mirroring({})
  await round(fixture)
  deepEqual(textsOf((await promote(fixture, true))?.warnings), [])
  write(fixture, 0, batchAt(10, 1))
  match(textsOf((await promote(fixture, true))?.warnings).join(), /"orders" received writes in the last 1 s/)
  await fixture.mirrorAll()
  await round(fixture)
  equal((await promote(fixture, true))?.sourceLastWriteAgeMs, 30_000)
  await fixture.clock.advance(31_000)
  deepEqual(textsOf((await promote(fixture, true))?.warnings), [])
  await fixture.engine.stop()
})

test('stranded records are counted in old and new partitions, through a restart and an outage', async () => {
  const fixture = await mirroring({})
  equal(stranded(fixture), null)
  await promote(fixture, false)
  await round(fixture)
  equal(stranded(fixture)?.records, 0)
  write(fixture, 0, batchAt(10, 900))
  fixture.source.growTopic('orders', 3)
  write(fixture, 2, batchAt(0, 7))
  await fixture.start()
  await round(fixture)
  deepEqual(stranded(fixture)?.partitions, [
    { partition: 0, startOffset: 10, endOffset: 910 },
    { partition: 2, startOffset: 0, endOffset: 7 },
  ])
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await round(fixture)
  deepEqual([stranded(fixture)?.records, fixture.engine.describeLink('west').strandedMirrors], [907, 1])
  const { warnings } = await fixture.engine.deleteLink('west', { force: false, validateOnly: true })
  match(textsOf(warnings).join(), /Records of orders are stranded at the source/)
  await fixture.engine.stop()
})

test('the advice to copy stranded records names those that forwarded producers have retried', async () => {
  for (const forwards of [true, false]) {
    const fixture = await mirroring({ [FORWARDING_KEY]: String(forwards) })
    await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
    write(fixture, 0, batchAt(10, 1))
    await round(fixture)
    const [reason] = fixture.engine.describeMirror('west', 'orders').health.reasons
    deepEqual([reason?.code, /have retried them/.test(reason?.message ?? '')], ['STRANDED_RECORDS', forwards])
    await fixture.engine.stop()
  }
})

test('deleting the source topic clears the count, and a producer that recreates it strands every record', async () => {
  const fixture = await mirroring({})
  await promote(fixture, false)
  await round(fixture)
  write(fixture, 0, batchAt(10, 1))
  await round(fixture)
  equal(stranded(fixture)?.records, 1)
  fixture.source.topics.delete('orders')
  await round(fixture)
  equal(stranded(fixture)?.records, 0)
  fixture.source.addTopic('orders', 1)
  write(fixture, 0, batchAt(0, 3))
  await round(fixture)
  equal(stranded(fixture)?.records, 3)
  await fixture.engine.stop()
})

test('records that the old source mirrors back are not stranded, but its own later records are', async () => {
  const fixture = await mirroredPeers()
  const { east, west } = fixture
  const count = () => west.engine.describeMirror('twin', 'orders').stranded?.records
  await runAction(west, 'reverse-and-start-mirror')
  await fixture.pass(8000)
  west.write('orders', batchAt(3, 4))
  await fixture.pass(8000)
  equal(count(), 0)
  await runAction(east, 'failover')
  east.write('orders', batchAt(7, 2))
  await fixture.pass(8000)
  equal(count(), 2)
  // East is the primary, so the producers must not be sent to west.
  const [reason] = west.engine.describeMirror('twin', 'orders').health.reasons
  match(reason?.message ?? '', /that this cluster lacks\. Each cluster has been the primary/)
  await fixture.stop()
})
