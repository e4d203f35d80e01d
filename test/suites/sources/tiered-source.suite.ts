/** A source above its remote fetch quota returns no records and no error for offsets in tiered storage. */
import { strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { eventually } from '../../support/eventually.ts'
import { sourceVersion } from '../../support/kafka/jars.ts'
import { openTieredStorage } from '../../support/kafka/tiered-storage.ts'
import { skipWithout } from '../../support/requirements.ts'
import { startMirrorFixture } from '../../support/scenarios/mirror-fixture.ts'
import { verifyMirrors } from '../../support/scenarios/verification.ts'

const quota = {
  // Every remote read exceeds the quota for about three seconds.
  'remote.log.manager.fetch.max.bytes.per.second': '1',
  'remote.log.manager.fetch.quota.window.num': '3',
}

test('verify finds a mirror equal to a tiered source that is above its quota', {
  skip: skipWithout('java'),
}, async t => {
  const { plugins, properties, close } = await openTieredStorage(sourceVersion())
  const fixture = await startMirrorFixture(sourceVersion(), { plugins, properties: { ...properties, ...quota } })
  t.after(() => fixture.close().then(close))
  const { source } = fixture.sides
  const configs = { 'remote.storage.enable': 'true', 'local.retention.bytes': '1', 'segment.ms': '60000' }
  await source.createTopic('orders', { configs })
  for (const hoursAgo of [3, 2, 1])
    await source.produce('orders', { generate: { count: 10, timestamp: Date.now() - hoursAgo * 3_600_000 } })
  await eventually(async () => strictEqual((await source.files('orders', 0, ['.log'])).length, 1))

  await fixture.link.mirror('orders')
  await eventually(async () => strictEqual((await fixture.link.describe('orders')).mirror_lags[0]?.log_end_offset, 30))
  const { outcome, topics } = await verifyMirrors(fixture.node, fixture.link.name, ['orders'])
  strictEqual(outcome, 'EQUAL', JSON.stringify(topics))
})
