/** A mirror that is resumed follows the partitions that its source has added meanwhile. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { mirroring } from '../fakes/groups-fixture.ts'

test('a resume adds the missing partitions without waiting for the next partition sync', async t => {
  const fixture = await mirroring()
  t.after(() => fixture.engine.stop())
  const request = { selection: { names: ['orders'] }, validateOnly: false }
  await fixture.engine.alterMirrors('west', 'pause', request)
  fixture.source.growTopic('orders', 3)
  await fixture.engine.alterMirrors('west', 'resume', request)
  await fixture.settle()
  equal(fixture.engine.describeMirror('west', 'orders').numPartitions, 3)
})
