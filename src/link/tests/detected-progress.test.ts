/** The offsets topic of Kafka Connect is a progress topic without an entry in the link's properties. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { SETS_KEY } from '../config/consistency-configs.ts'
import { LinkConfigs } from '../config/link-configs.ts'
import { isProgressTopic } from '../config/recovery-configs.ts'
import { mirrorRequest } from '../fakes/engine-fixture.ts'
import { RecoveryFixture } from '../fakes/recovery-fixture.ts'

for (const syncs of ['true', 'false'])
  test(`an offsets topic that appears later waits for its data, with consumer.offset.sync.enable=${syncs}`, async t => {
    const fixture = await RecoveryFixture.start({ 'consumer.offset.sync.enable': syncs })
    t.after(() => fixture.engine.stop())
    fixture.source.addTopic('connect-offsets', 2)
    await fixture.engine.createMirror('west', mirrorRequest('connect-offsets'))
    fixture.write('connect-offsets', 1)
    await fixture.pass(4)
    deepEqual(fixture.boundsOf('connect-offsets'), [0, 1])
    fixture.source.stalled.add('invoices')
    fixture.write('invoices', 5)
    fixture.write('connect-offsets', 1)
    await fixture.pass(10)
    deepEqual(fixture.boundsOf('connect-offsets'), [0, 1])
    fixture.source.stalled.clear()
    await fixture.pass(6)
    deepEqual(fixture.boundsOf('connect-offsets'), [0, 2])
  })

test('the link detects only unambiguous names outside its sets', () => {
  const certain = ['connect-offsets', 'my_connect_offsets', 'dbz.offsets', 'mm2-offsets.west.internal']
  const names = [...certain, 'resource-offsets', 'connection-offsets', 'connect-configs']
  const detected = (configs: Record<string, string>): string[] =>
    names.filter(name => isProgressTopic(new LinkConfigs(new Map(Object.entries(configs))), name))
  deepEqual(detected({}), certain)
  deepEqual(detected({ [SETS_KEY]: '{"sets":[{"name":"cdc","topics":["connect-*"]}]}' }), certain.slice(1))
  deepEqual(detected({ 'mirror.progress.topics.detect.enable': 'false' }), [])
})
