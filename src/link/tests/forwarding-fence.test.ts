/** A mirror's write fence follows whether its link forwards, and the intended compression survives every change. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { FORWARDING_KEY } from '../config/forwarding-configs.ts'
import { EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import type { FenceAcl } from '../ports/index.ts'

const COMPRESSION = 'compression.type'
const FORWARDS = { [FORWARDING_KEY]: 'true' }

async function joined(): Promise<EngineFixture> {
  const fixture = new EngineFixture()
  fixture.cluster.fence.override(new Map([['max.message.bytes', '78']]))
  fixture.cluster.defaultConfigs.set(COMPRESSION, 'producer')
  await fixture.start()
  return fixture
}

async function mirrored(configs: Record<string, string>, intended?: string, acls: FenceAcl[] = []) {
  const fixture = await joined()
  fixture.cluster.fence.acls.set('orders', acls)
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  fixture.source.addTopic('orders', 1)
  await fixture.engine.createMirror('west', mirrorRequest('orders', intended ? { [COMPRESSION]: intended } : {}))
  await fixture.mirrorAll()
  const topic = fixture.cluster.topicNamed('orders')
  ok(topic)
  const forward = async (isOn: boolean) => {
    await fixture.engine.alterLinkConfigs(
      'west',
      [{ name: FORWARDING_KEY, operation: 'SET' as const, value: String(isOn) }],
      {
        validateOnly: false,
      },
    )
    await fixture.settle()
  }
  /** The kind of fence, the topic's compression, and the intended one while that is overridden. */
  const standing = () => {
    const { fences } = fixture.engine
    return [
      fences.kindOf(topic.topicId),
      topic.configs.get(COMPRESSION),
      fences.trueConfigs(topic.topicId)?.get(COMPRESSION),
    ]
  }
  return { fixture, forward, standing }
}

test('a new mirror of a link that forwards gets its fence, and a failover removes it', async () => {
  const { fixture, standing } = await mirrored(FORWARDS)
  deepEqual(standing(), ['forwarding', 'gzip', null])
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  await fixture.settle()
  deepEqual(standing(), ['standard', undefined, undefined])
  await fixture.engine.stop()
})

test('a new mirror of a link that forwards never has the standard fence, and its producers retry', async () => {
  const fixture = await joined()
  await fixture.engine.createLink(linkRequest('west', FORWARDS), { validateOnly: false, validateLink: true })
  fixture.source.addTopic('orders', 1)
  fixture.cluster.creationFailures.push('unknown')
  fixture.source.addTopic('late', 1)
  await rejects(fixture.engine.createMirror('west', mirrorRequest('late')), /keeps trying/)
  equal(fixture.engine.writeStatus('', 'late').kind, 'unknown')
  fixture.cluster.fence.failingChanges = 50
  await fixture.engine.createMirror('west', mirrorRequest('orders', { [COMPRESSION]: 'zstd' }))
  const topic = fixture.cluster.topicNamed('orders')
  ok(topic)
  const { topicId, configs } = topic
  const { fences } = fixture.engine
  deepEqual(
    [fences.kindOf(topicId), configs.get(COMPRESSION), fences.trueConfigs(topicId)?.get(COMPRESSION)],
    ['forwarding', 'gzip', 'zstd'],
  )
  await fixture.engine.stop()
})

test('a creation that a crash has interrupted ends with the fence that the link needs by then', async () => {
  for (const side of ['before', 'after'] as const)
    for (let at = 0, wasKilled = true; wasKilled; at++) {
      const { fixture, forward } = await mirrored(FORWARDS)
      fixture.source.addTopic('new', 1)
      fixture.process.planCrash({ at, side })
      await fixture.engine.createMirror('west', mirrorRequest('new', { [COMPRESSION]: 'zstd' })).catch(() => {})
      wasKilled = fixture.process.killed
      await fixture.start()
      await forward(false)
      const topic = fixture.cluster.topicNamed('new')
      if (topic) equal(topic.configs.get(COMPRESSION), 'zstd', `${side} ${at}`)
      ok(topic || wasKilled)
      await fixture.engine.stop()
    }
})

test('sweep: a change in either direction completes after a crash at any side effect', async () => {
  for (const isOn of [true, false])
    for (const side of ['before', 'after'] as const)
      for (let at = 0, wasKilled = true; wasKilled; at++) {
        const { fixture, forward, standing } = await mirrored(isOn ? {} : FORWARDS, 'zstd')
        fixture.process.planCrash({ at, side })
        await forward(isOn).catch(() => {})
        wasKilled = fixture.process.killed
        await fixture.start()
        await forward(isOn)
        deepEqual(standing(), isOn ? ['forwarding', 'gzip', 'zstd'] : ['standard', 'zstd', undefined], `${side} ${at}`)
        await fixture.engine.stop()
      }
})

test("an operator's DENY outlasts the fence's equal entry, until the operator deletes it", async () => {
  const { fixture, forward } = await mirrored({}, undefined, ['deny'])
  const { acls } = fixture.cluster.fence
  const afterEnabling = async () => {
    await forward(false)
    await forward(true)
    return acls.get('orders')
  }
  acls.set('orders', ['allow', 'deny'])
  deepEqual(await afterEnabling(), ['deny'], 'it existed before the mirror')
  acls.set('orders', [])
  deepEqual(await afterEnabling(), [])
  acls.set('orders', ['allow', 'deny'])
  deepEqual(await afterEnabling(), ['allow', 'deny'], 'they were added while the link forwarded')
  await fixture.engine.stop()
})

test("an operator's ALLOW from before the mirror outlasts a failover, and the deletion of the topic", async () => {
  const stopped = await mirrored({}, undefined, ['allow'])
  await stopped.fixture.engine.alterMirrors('west', 'failover', {
    selection: { names: ['orders'] },
    validateOnly: false,
  })
  equal(stopped.fixture.cluster.fence.keptAllows.size, 1)
  await stopped.fixture.engine.stop()

  const { fixture } = await mirrored({}, undefined, ['allow'])
  fixture.cluster.fence.acls.set('orders', ['allow', 'deny'])
  fixture.cluster.deleteTopic('orders')
  await fixture.settle()
  deepEqual(fixture.cluster.fence.acls.get('orders'), ['allow'])
  await fixture.engine.stop()
})

for (const action of ['promote', 'failover'] as const)
  test(`a ${action} keeps an operator's DENY, and says so like its dry run`, async () => {
    for (const acls of [['deny'], []] as FenceAcl[][]) {
      const { fixture } = await mirrored({}, undefined, acls)
      fixture.cluster.fence.acls.set('orders', ['deny'])
      const act = (validateOnly: boolean) =>
        fixture.engine.alterMirrors('west', action, { selection: { names: ['orders'] }, validateOnly })
      const previewed = JSON.stringify(await act(true))
      await act(false)
      await fixture.settle()
      const { status, reason } = fixture.engine.describeMirror('west', 'orders')
      deepEqual([status, fixture.cluster.fence.acls.get('orders')], ['STOPPED', acls])
      for (const text of [previewed, String(reason)]) equal(/has a DENY WRITE/.test(text), acls.length > 0, text)
      await fixture.engine.stop()
    }
  })

test('a change that fails is retried with a backoff, and no rates invite producers meanwhile', async () => {
  const { fixture, forward } = await mirrored({})
  const rateAfter = async (ms: number) => {
    await fixture.clock.advance(ms)
    await fixture.settle()
    await fixture.source.deliver()
    return fixture.engine.describeMirror('west', 'orders').traffic?.forwardedRecordsPerSecond
  }
  fixture.cluster.fence.failingChanges = 50
  await forward(true)
  equal(await rateAfter(12_000), null)
  fixture.cluster.fence.failingChanges = 0
  equal(await rateAfter(12_000), 0)
  await fixture.engine.stop()
})

test("ACL sync brings a producer's WRITE grant while the link forwards", async () => {
  const filters = '{"aclFilters":[{"resourceFilter":{"resourceType":"topic"}}]}'
  const { fixture } = await mirrored({
    ...FORWARDS,
    'acl.sync.enable': 'true',
    'acl.sync.scope': 'ALL',
    'acl.filters': filters,
  })
  const topic = { resourceType: 2, resourceName: 'orders', patternType: 3 }
  const grant = { ...topic, principal: 'User:app', host: '*', operation: 4, permissionType: 3 }
  fixture.source.acls = { kind: 'acls', acls: [grant] }
  await fixture.clock.advance(5000)
  await fixture.settle()
  deepEqual(fixture.cluster.acls.kind === 'acls' && fixture.cluster.acls.acls, [grant])
  await fixture.engine.stop()
})

test('the preflight and a change of the link warn of what would interrupt forwarded producers', async () => {
  const fixture = await joined()
  fixture.cluster.fence.forwardingRisks = ['There is no standby.']
  const readsOnly = {
    'acl.sync.enable': 'true',
    'acl.sync.scope': 'ALL',
    'acl.filters': '{"aclFilters":[{"accessFilter":{"operation":"read"}}]}',
  }
  const properties = async (configs: Record<string, string>) =>
    (await fixture.engine.preflightLink(linkRequest('west', configs))).find(({ subject }) => subject === 'PROPERTIES')
  equal((await properties(readsOnly))?.status, 'PASSED')
  equal((await properties(FORWARDS))?.message, 'There is no standby.')
  match(String((await properties({ ...FORWARDS, ...readsOnly }))?.message), /selects no WRITE grant/)
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  const enable = [{ name: FORWARDING_KEY, operation: 'SET' as const, value: 'true' }]
  deepEqual(textsOf((await fixture.engine.alterLinkConfigs('west', enable, { validateOnly: true })).warnings), [
    'There is no standby.',
  ])
  await fixture.engine.stop()
})

test("the link's health shows a risk to forwarded producers for as long as it lasts", async () => {
  const { fixture, forward } = await mirrored({})
  const risk = () =>
    fixture.engine.describeLink('west').health.reasons.find(({ code }) => code === 'FORWARDING_AT_RISK')?.message
  fixture.cluster.fence.forwardingRisks = ['No standby.']
  equal(risk(), undefined)
  await forward(true)
  equal(risk(), 'No standby.')
  fixture.cluster.fence.forwardingRisks = []
  equal(risk(), undefined)
  await fixture.engine.stop()
})

test("an ALLOW that appears on a mirror whose fence has none is recorded as the operator's", async () => {
  const { fixture } = await mirrored({})
  const { fence } = fixture.cluster
  fence.lacksAllow = true
  fence.acls.set('orders', ['allow', 'deny'])
  await fixture.clock.advance(15_000)
  await fixture.settle()
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  deepEqual(fence.acls.get('orders'), ['allow'])
  await fixture.engine.stop()
})
