/** The source deletes records ahead of an empty mirror log of a consistency set, as Kafka Streams does when it purges. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { ORDERS, SetFixture } from '../fakes/set-fixture.ts'

/** The cut stays at offset 10, where the mirror of the orders is empty. The source's batches end at 15 and 20. */
async function purgedTo(offset: number): Promise<SetFixture> {
  const fixture = await SetFixture.start()
  fixture.writer.log(ORDERS).logStartOffset = 10
  await fixture.pass(20)
  equal(fixture.ends('logStartOffset')[0], 10)
  fixture.source.stalled.add('invoices')
  fixture.work(5)
  fixture.work(5)
  fixture.writer.log(ORDERS).logStartOffset = offset
  await fixture.pass(10)
  deepEqual([fixture.set.state, fixture.ends('visibleEnd')[0], fixture.ends('logEndOffset')[0]], ['CONSISTENT', 10, 20])
  return fixture
}

async function assertEndsAtCut(fixture: SetFixture): Promise<void> {
  const rows = await fixture.failOver()
  deepEqual(
    rows.map(row => row.consistency?.reason),
    [null, null],
  )
  deepEqual([fixture.ends('logEndOffset')[0], fixture.offsetOf()], [10, 10])
  await fixture.engine.stop()
}

for (const offset of [12, 15, 17, 20]) {
  test(`a failover ends at the cut after a purge up to offset ${offset}`, async () => {
    await assertEndsAtCut(await purgedTo(offset))
  })

  test(`the cut and the log start offset pass a purge up to offset ${offset}`, async () => {
    const fixture = await purgedTo(offset)
    fixture.source.stalled.clear()
    await fixture.pass(20)
    deepEqual([fixture.ends('logStartOffset')[0], fixture.ends('visibleEnd')[0]], [offset, 20])
    await fixture.engine.stop()
  })
}

test('a partition that is newer than the cut stays empty in it, although its source begins at a later offset', async () => {
  const fixture = await SetFixture.start({ 'metadata.max.age.ms': '5000' })
  const added = { topic: 'orders', partition: 2 }
  fixture.source.stalled.add('invoices')
  fixture.work(5)
  fixture.source.growTopic('orders', 3)
  Object.assign(fixture.writer.log(added), { logStartOffset: 50, highWatermark: 50 })
  fixture.writer.write(added, 3)
  await fixture.pass(20)
  const log = fixture.cluster.topicNamed('orders')?.logs[2]
  deepEqual([fixture.set.state, log?.visibleEnd, log?.logEndOffset], ['CONSISTENT', 0, 53])
  await assertEndsAtCut(fixture)
})
