/** The link's side of produce forwarding: its property, the route of each mirror state, and the source's refusals. */

import { deepEqual, equal, match, ok, rejects, throws } from 'node:assert/strict'
import { test } from 'node:test'
import type { ForwardResult } from '../../core/vocabulary/produce-forwarding.ts'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { FORWARDING_KEY } from '../config/forwarding-configs.ts'
import { LinkConfigs } from '../config/link-configs.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'
import { assertSupported } from '../state/abilities.ts'

const ON = { [FORWARDING_KEY]: 'true' }
const denial: ForwardResult = {
  kind: 'rejected',
  errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  message: 'denied',
  recordErrors: [],
}

async function mirroring(configs: Record<string, string> = ON) {
  const fixture = new EngineFixture()
  const engine = await fixture.start()
  fixture.source.addTopic('orders', 1)
  await engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  await engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  const topicId = fixture.cluster.destination(fixture.process).topic('orders')?.topicId
  ok(topicId)
  const route = () => engine.forwarding.route(topicId)
  const send = () => {
    const open = route()
    ok(open?.kind === 'open')
    const batch = { partition: 0, records: batchAt(0, 1), timeoutMs: 1000, sendWithinMs: 1000, sender: 0 }
    return { result: open.send(batch), interrupted: open.interrupted }
  }
  const act = (action: 'pause' | 'resume' | 'promote' | 'failover') =>
    engine.alterMirrors('west', action, { selection: { names: ['orders'] }, validateOnly: false })
  return { fixture, engine, topicId, route, send, act }
}

test('a mirror is routed only while its link forwards, and a paused one is unavailable', async () => {
  const { fixture, engine, route, send, act } = await mirroring({})
  equal(route(), undefined)
  fixture.source.unwritable.add('orders')
  const change = { name: FORWARDING_KEY, value: 'TRUE', operation: 'SET' } as const
  const { warnings } = await engine.alterLinkConfigs('west', [change], { validateOnly: false })
  match(textsOf(warnings).join(), /lacks WRITE on them: orders/)
  const { interrupted } = send()
  await act('pause')
  deepEqual([route()?.kind, interrupted.aborted], ['unavailable', true])
  await act('resume')
  equal(route()?.kind, 'open')
  await act('failover')
  equal(route(), undefined)
  await engine.stop()
})

test("the source's denial names the link's principal, and is retriable during a promote", async () => {
  const { fixture, engine, send, act } = await mirroring()
  fixture.source.produce = async () => denial
  const refused = await send().result
  ok(refused.kind === 'rejected' && refused.errorCode === ErrorCode.POLICY_VIOLATION)
  match(refused.message, /link's principal may not write to source topic 'orders'/)
  const response = Promise.withResolvers<ForwardResult>()
  fixture.source.produce = () => response.promise
  const { result } = send()
  const promoted = act('promote')
  await fixture.settle()
  response.resolve(denial)
  equal((await result).kind, 'unsent')
  await promoted
  await engine.stop()
})

test('a node that is behind with the state lets the producer retry a denial, which may be that of a cutover', async t => {
  const nodes = new TwoNodes()
  await nodes.start()
  t.after(() => nodes.stop())
  await nodes.engines[1].createLink(linkRequest('west', ON), { validateOnly: false, validateLink: false })
  nodes.source.addTopic('orders', 2)
  await nodes.engines[1].createMirror('west', mirrorRequest('orders'))
  await nodes.mirrorAll()
  nodes.source.produce = async () => denial
  const send = async () => {
    const route = nodes.engines[2].forwarding.route(nodes.cluster.topicNamed('orders')?.topicId ?? '')
    ok(route?.kind === 'open')
    const sent = route.send({ partition: 1, records: batchAt(0, 1), timeoutMs: 1000, sendWithinMs: 1000, sender: 0 })
    await nodes.advance(8000)
    return (await sent).kind
  }
  nodes.behind.add(2)
  await nodes.engines[1].createLink(linkRequest('east'), { validateOnly: false, validateLink: false })
  equal(await send(), 'unsent')
  nodes.catchUp(2)
  equal(await send(), 'rejected')
})

test("the source's denial makes the mirror unhealthy until a batch is accepted, or for five minutes", async () => {
  const { fixture, engine, send } = await mirroring()
  const reasons = () => engine.describeMirror('west', 'orders').health.reasons
  const sendWith = async (result: ForwardResult) => {
    fixture.source.produce = async () => result
    await send().result
    return reasons().map(({ level, code }) => `${level} ${code}`)
  }
  deepEqual(await sendWith({ ...denial, errorCode: ErrorCode.MESSAGE_TOO_LARGE }), [])
  deepEqual(await sendWith(denial), ['UNHEALTHY FORWARDING_REFUSED'])
  match(
    reasons()[0]?.message ?? '',
    /^forwarded records fail, .*Grant it WRITE at the source, or remove a DENY ACL.*grant$/,
  )
  deepEqual(await sendWith({ kind: 'written', baseOffset: 0, logAppendTimeMs: -1n, logStartOffset: -1 }), [])
  await sendWith(denial)
  const isRefused = () => reasons().some(({ code }) => code === 'FORWARDING_REFUSED')
  await fixture.clock.advance(299_000)
  ok(isRefused())
  await fixture.clock.advance(1000)
  ok(!isRefused())
  await engine.stop()
})

test('a drain waits for the batches in flight, but not forever', async () => {
  const { fixture, engine, topicId, send } = await mirroring()
  const response = Promise.withResolvers<ForwardResult>()
  fixture.source.produce = () => response.promise
  send()
  const late = rejects(engine.forwarding.drain(topicId), /has not responded to 1 forwarded batch/)
  await fixture.clock.advance(10_000)
  await late
  response.resolve({ kind: 'written', baseOffset: 0, logAppendTimeMs: -1n, logStartOffset: -1 })
  await engine.forwarding.drain(topicId)
  await engine.stop()
})

test('the preflight names the topics that the link may not write', async () => {
  const { fixture, engine } = await mirroring()
  const check = async () =>
    (await engine.preflightLink(linkRequest('east', ON))).find(({ subject }) => subject === 'WRITE_TOPICS')
  equal((await check())?.status, 'PASSED')
  fixture.source.unwritable.add('orders')
  match((await check())?.message ?? '', /lacks WRITE on them: orders/)
  await engine.stop()
})

test('the property is refused in client mode', () => {
  const fixture = new EngineFixture()
  const properties = new Map(Object.entries(ON))
  const appender = { ...fixture.cluster.destination(fixture.process).appender, receivesProduce: false }
  throws(() => assertSupported({ appender }, new LinkConfigs(properties)), /producers do not connect to the nodes/)
})
