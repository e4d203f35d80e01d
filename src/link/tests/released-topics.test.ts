/** A topic that the kill switch has released belongs to its users. The nodes change neither its configs nor its ACLs. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { FORWARDING_KEY } from '../config/forwarding-configs.ts'
import { EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

const USERS_CONFIGS = { 'max.message.bytes': '5000000', 'retention.ms': '-1', 'cleanup.policy': 'compact' }

/** A node has started after the kill switch. Meanwhile, the operator has changed configs and added a DENY. */
async function released(t: TestContext, beforeKill?: (fixture: EngineFixture) => Promise<unknown>) {
  const fixture = new EngineFixture()
  const { fence } = fixture.cluster
  fence.override(new Map(Object.entries({ 'max.message.bytes': '78', 'retention.ms': '-1' })))
  await fixture.start()
  t.after(() => fixture.engine.stop())
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  fixture.source.addTopic('orders', 1).configs.set('retention.ms', { value: '1000', overridden: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  await beforeKill?.(fixture)
  const topic = fixture.cluster.topicNamed('orders')
  ok(topic)
  fixture.process.kill()
  fence.takenAway.add(`${topic.topicId}/0`)
  topic.configs = new Map(Object.entries(USERS_CONFIGS))
  fence.acls.set('orders', ['deny'])
  await fixture.start()
  const assertUnchanged = async (): Promise<void> => {
    await fixture.clock.advance(12_000)
    await fixture.settle()
    deepEqual([Object.fromEntries(topic.configs), fence.acls.get('orders')], [USERS_CONFIGS, ['deny']])
  }
  return { fixture, topic, assertUnchanged }
}

const failOver = ({ engine }: EngineFixture, validateOnly = false) =>
  engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly })

test('a failover changes nothing, and reports the DENY like its dry run', async t => {
  const { fixture, topic, assertUnchanged } = await released(t)
  equal(fixture.engine.fences.trueConfigs(topic.topicId), undefined)
  for (const log of topic.logs) log.bytesAtRisk = 1000
  for (const validateOnly of [true, false]) {
    const [row] = await failOver(fixture, validateOnly)
    match(String(textsOf(row?.warnings)), /configs and ACLs are left unchanged.*has a DENY WRITE/)
    equal(row?.retentionBytesAtRisk, 0)
  }
  await assertUnchanged()
})

test('sweep: a failover changes nothing after a crash at any side effect', async t => {
  for (const side of ['before', 'after'] as const)
    for (let at = 0, wasKilled = true; wasKilled; at++) {
      const { fixture, assertUnchanged } = await released(t)
      fixture.process.planCrash({ at, side })
      await failOver(fixture).catch(() => {})
      wasKilled = fixture.process.killed
      await fixture.start()
      await failOver(fixture)
      await assertUnchanged()
    }
})

test('a stop that was accepted before the kill switch changes nothing', async t => {
  const { fixture, assertUnchanged } = await released(t, async before => {
    before.process.planCrash({ at: 0, side: 'after' })
    await failOver(before).catch(() => {})
  })
  await assertUnchanged()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
})

test('the deletion of the link changes nothing', async t => {
  const { fixture, assertUnchanged } = await released(t)
  await fixture.engine.deleteLink('west', { force: true, validateOnly: false })
  await assertUnchanged()
})

test('a link that begins to forward does not change the fence', async t => {
  const { fixture, assertUnchanged } = await released(t)
  const change = { name: FORWARDING_KEY, operation: 'SET', value: 'true' } as const
  await fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false })
  await assertUnchanged()
})

test("the operator's DENY outlasts the deletion of the topic", async t => {
  const { fixture } = await released(t)
  await fixture.settle()
  fixture.cluster.deleteTopic('orders')
  await fixture.settle()
  deepEqual(fixture.cluster.fence.acls.get('orders'), ['deny'])
})
