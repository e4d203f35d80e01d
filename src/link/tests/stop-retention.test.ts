/**
 * A stop never applies a shorter retention than the source's unless the link asks for that, and dry runs show the bytes
 * at risk.
 */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { withoutWriteFence } from '../config/translate-topic-configs.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

const WEEK = '604800000'
const fence = new Map([
  ['max.message.bytes', '78'],
  ['retention.ms', '-1'],
])

async function mirroring(t: TestContext, { joined = false, link = {}, atSource = WEEK as string | null } = {}) {
  const fixture = new EngineFixture()
  if (joined) fixture.cluster.fence.override(fence)
  await fixture.start()
  t.after(() => fixture.engine.stop())
  await fixture.engine.createLink(linkRequest('west', link), { validateOnly: false, validateLink: true })
  const source = fixture.source.addTopic('orders', 1)
  const setAtSource = (value: string | null) => source.configs.set('retention.ms', { value, overridden: false })
  setAtSource(atSource)
  source.partitions[0]?.append(batchAt(0, 3))
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  const topic = fixture.cluster.topicNamed('orders')
  ok(topic)
  for (const log of topic.logs) log.bytesAtRisk = 1000
  const act = async (action: 'failover' | 'promote' | 'pause', validateOnly = false) => {
    const [row] = await fixture.engine.alterMirrors('west', action, { selection: { names: ['orders'] }, validateOnly })
    equal(row?.errorMessage, null)
    return row
  }
  return { fixture, setAtSource, act, override: () => topic.configs.get('retention.ms') }
}

for (const joined of [false, true]) {
  const mode = joined ? 'joined' : 'standalone'

  test(`${mode}: a failover applies the retention that the source got while the mirror was paused`, async t => {
    const { setAtSource, act, override } = await mirroring(t, { joined })
    await act('pause')
    equal((await act('failover', true))?.retentionBytesAtRisk, 1000)
    setAtSource('-1')
    equal((await act('failover', true))?.retentionBytesAtRisk, 0)
    await act('failover')
    equal(override(), '-1')
  })

  test(`${mode}: this cluster's default deletes nothing that the source keeps, also if the link does not sync retention`, async t => {
    const link = { 'topic.config.sync.include': 'delete.retention.ms' }
    const { act, override } = await mirroring(t, { joined, link, atSource: '-1' })
    equal((await act('failover'))?.retentionBytesAtRisk, 0)
    equal(override(), '-1')
  })

  test(`${mode}: the dry runs of a promote and of a link deletion show the bytes at risk`, async t => {
    const { fixture, act } = await mirroring(t, { joined })
    equal((await act('promote', true))?.retentionBytesAtRisk, 1000)
    const { warnings } = await fixture.engine.deleteLink('west', { force: true, validateOnly: true })
    match(textsOf(warnings).join(), /Retention deletes 1000 bytes/)
  })
}

test("a failover applies the source's retention to a fenced topic whose configs cannot be read", async t => {
  const { fixture, setAtSource, act, override } = await mirroring(t, { joined: true })
  fixture.cluster.unreadableConfigs.add('orders')
  setAtSource('9999999999')
  await act('failover')
  equal(override(), '9999999999')
})

for (const joined of [false, true])
  test(`a repeated failover keeps retention, although the first has recorded the handover (joined: ${joined})`, async t => {
    const { fixture, override } = await mirroring(t, { joined })
    const request = { selection: { names: ['orders'] }, validateOnly: false }
    fixture.process.failNext('hand over', new Error('no controller'))
    match((await fixture.engine.alterMirrors('west', 'failover', request))[0]?.errorMessage ?? '', /not finished/)
    await fixture.settle()
    fixture.process.failNext('hand over', undefined)
    const [row] = await fixture.engine.alterMirrors('west', 'failover', { ...request, keepRetention: true })
    deepEqual([row?.errorMessage, override()], [null, '-1'])
  })

test('a repeated failover warns that it is too late to keep the retention of a released topic', async t => {
  const { fixture, override } = await mirroring(t, { joined: true })
  const request = { selection: { names: ['orders'] }, validateOnly: false }
  fixture.process.failNext('hand over', new Error('no controller'))
  await fixture.engine.alterMirrors('west', 'failover', request)
  await fixture.settle()
  fixture.process.failNext('hand over', undefined)
  const topic = fixture.cluster.topicNamed('orders')
  ok(topic)
  // The first request has released the topic, so the fence leaves its configs alone from now on.
  Object.defineProperty(topic, 'configs', { get: () => new Map([['retention.ms', WEEK]]), set() {} })
  const [row] = await fixture.engine.alterMirrors('west', 'failover', { ...request, keepRetention: true })
  match(textsOf(row?.warnings).join(), /--keep-retention has not changed.*retention\.ms=-1/)
  deepEqual([row?.errorMessage, override()], [null, WEEK])
})

test('standalone: a default that was shortened while the source was down does not apply', async t => {
  const { fixture, act, override } = await mirroring(t)
  equal(override(), undefined)
  fixture.source.failure = { failure: 'tcp', message: 'refused' }
  fixture.cluster.defaultConfigs.set('retention.ms', '3600000')
  await fixture.start()
  await act('failover')
  equal(override(), WEEK)
})

test("joined: a retention that the source never reported becomes unlimited, not the brokers' default", async t => {
  const { act, override } = await mirroring(t, { joined: true, atSource: null })
  equal((await act('failover', true))?.retentionBytesAtRisk, 0)
  await act('failover')
  equal(override(), '-1')
})

test('the defaults that a node of the source publishes for its mirror are not trusted', () => {
  const override = (value: string) => ({ value, overridden: true })
  const inherited = (value: string) => ({ value, overridden: false })
  const atBroker = new Map([
    ['max.message.bytes', override('78')],
    ['retention.ms', override('-1')],
    ['delete.retention.ms', inherited('999')],
  ])
  const published = new Map([
    ['max.message.bytes', override('5000')],
    ['retention.ms', inherited(WEEK)],
    ['delete.retention.ms', inherited('86400000')],
  ])
  deepEqual(Object.fromEntries(withoutWriteFence(atBroker, published)), {
    'max.message.bytes': override('5000'),
    'delete.retention.ms': inherited('999'),
  })
})
