/** Changes of the own retention of a mirror whose write fence overrides retention. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

const KEY = 'retention.ms'

async function mirrored(t: TestContext, include: string) {
  const fixture = new EngineFixture()
  fixture.cluster.fence.override(new Map([[KEY, '-1']]))
  await fixture.start()
  t.after(() => fixture.engine.stop())
  const request = linkRequest('west', { 'topic.config.sync.include': include })
  await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
  fixture.source.addTopic('orders', 1)
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  const topic = fixture.cluster.topicNamed('orders')
  ok(topic)
  const alter = (value: string | null, validateOnly = false) =>
    fixture.engine.alterOwnRetention('orders', new Map([[KEY, value]]), { validateOnly })
  /** The value at the brokers, and the intended one. */
  const values = () => [topic.configs.get(KEY), fixture.engine.fences.trueConfigs(topic.topicId)?.get(KEY)]
  return { fixture, alter, values }
}

test('a changed retention leaves the fence alone, survives a restart, and applies after the stop', async t => {
  const { fixture, alter, values } = await mirrored(t, 'delete.retention.ms')
  await alter('5000')
  await alter('6000', true)
  deepEqual(values(), ['-1', '5000'])
  await alter(null)
  deepEqual(values(), ['-1', null])
  await alter('7000')
  await fixture.start()
  deepEqual(values(), ['-1', '7000'])
  equal(fixture.engine.describeHistory('west', 'orders')[0]?.reason, 'retention.ms=7000')
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  deepEqual([values(), fixture.engine.ownRetentionKeys('orders')], [['7000', undefined], []])
})

test('a value that is no limit is refused, and changes nothing', async t => {
  const { alter, values } = await mirrored(t, 'delete.retention.ms')
  await alter('5000')
  for (const value of ['', ' ', '7d', '1e3', '1.5', '-2', '9223372036854775808'])
    await rejects(alter(value), /must be a whole number, or -1/, value)
  deepEqual(values(), ['-1', '5000'])
})

test("a retention that the link syncs is not the mirror's own", async t => {
  const { alter } = await mirrored(t, KEY)
  await rejects(alter('5000'), { message: /link 'west' copies it/, hint: /topic\.config\.sync\.include/ })
})
