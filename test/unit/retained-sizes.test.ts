/** What the engine keeps in memory of a mirror whose topic is deleted. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { mirroring, round } from '../../src/link/fakes/groups-fixture.ts'
import { retainedSizes } from '../support/simulation/retained-sizes.ts'

test('the synced configs of a deleted mirror are forgotten without an external fence', async t => {
  const fixture = await mirroring()
  t.after(() => fixture.engine.stop())
  const followed = () => retainedSizes(fixture.engine).get('MirrorTopicConfigs.#followed')
  await round(fixture)
  const before = followed()
  fixture.cluster.deleteTopic('orders')
  await fixture.settle()
  deepEqual([before, followed()], [1, 0])
})
