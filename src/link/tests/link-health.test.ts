/**
 * Link state and error: at the first trouble, told apart, healed by themselves; what a live change of settings does to
 * them.
 */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import type { SourceFailure } from '../ports/index.ts'

async function mirroring(configs: Record<string, string> = {}) {
  const fixture = new EngineFixture()
  await fixture.start()
  const source = fixture.source.addTopic('orders', 1).partitions[0]
  ok(source)
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  source.append(batchAt(0, 10))
  await fixture.mirrorAll()
  const link = () => fixture.engine.describeLink('west')
  const status = () => fixture.engine.describeMirror('west', 'orders').status
  return { fixture, source, link, status }
}

test('a connection that breaks asks for a probe at once, and its error is shown at the first that fails', async () => {
  const kinds: readonly (readonly [SourceFailure, string, string])[] = [
    ['dns', 'UNRESOLVABLE_BOOTSTRAP_ERROR', 'ACTIVE'],
    ['tcp', 'BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR', 'ACTIVE'],
    ['timeout', 'TIMEOUT_ERROR', 'ACTIVE'],
    ['tls', 'TLS_ERROR', 'ACTIVE'],
    ['advertised-listener', 'INVALID_BOOTSTRAP_INTERNAL_ENDPOINT_ERROR', 'ACTIVE'],
    ['login', 'AUTHENTICATION_ERROR', 'FAILED'],
    ['secret', 'AUTHENTICATION_ERROR', 'FAILED'],
    ['authorization', 'AUTHORIZATION_ERROR', 'FAILED'],
    ['cluster-id', 'CLUSTER_ID_MISMATCH', 'FAILED'],
  ]
  for (const [failure, error, state] of kinds) {
    const { fixture, link } = await mirroring()
    await fixture.clock.advance(2000)
    fixture.source.failure = { failure, message: `it is ${failure}` }
    await fixture.clock.advance(500)
    equal(link().error, 'NO_ERROR', 'nobody has noticed')
    fixture.source.onTransientError()
    await fixture.clock.advance(1)
    await fixture.settle()
    deepEqual([link().error, link().errorMessage, link().state], [error, `it is ${failure}`, state])
    ok(link().errorSinceMs)
    fixture.source.failure = undefined
    await fixture.clock.advance(10_000)
    await fixture.settle()
    deepEqual([link().error, link().errorMessage, link().state], ['NO_ERROR', null, 'ACTIVE'], failure)
    await fixture.engine.stop()
  }
})

test('troubles that come thick and fast cause one probe a second', async () => {
  const { fixture, link } = await mirroring()
  await fixture.clock.advance(2000)
  for (let error = 0; error < 50; error++) {
    fixture.source.onTransientError()
    await fixture.clock.advance(20)
  }
  equal(link().error, 'NO_ERROR')
  fixture.source.failure = { failure: 'tcp', message: 'refused' }
  fixture.source.onTransientError()
  await fixture.clock.advance(1000)
  await fixture.settle()
  equal(link().error, 'BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR')
  await fixture.engine.stop()
})

test('a source of which some brokers cannot be reached says so, and stays ACTIVE however long it lasts', async () => {
  const { fixture, link, status } = await mirroring({ 'availability.check.consecutive.failure.threshold': '1' })
  fixture.source.unreachable = { failure: 'advertised-listener', message: 'broker 2 is at internal:9092' }
  fixture.source.onTransientError()
  for (let minute = 0; minute < 5; minute++) {
    await fixture.clock.advance(60_000)
    await fixture.mirrorAll()
  }
  deepEqual(
    [link().state, link().error, link().errorMessage],
    ['ACTIVE', 'INVALID_BOOTSTRAP_INTERNAL_ENDPOINT_ERROR', 'broker 2 is at internal:9092'],
  )
  equal(status(), 'ACTIVE')
  fixture.source.unreachable = undefined
  await fixture.clock.advance(61_000)
  await fixture.settle()
  equal(link().error, 'NO_ERROR')
  await fixture.engine.stop()
})

test('a link that may describe none of its topics any more has an authorisation error, until it may again', async () => {
  const { fixture, source, link, status } = await mirroring()
  fixture.source.unreadable.add('orders')
  await fixture.clock.advance(61_000)
  await fixture.settle()
  deepEqual([link().state, link().error], ['FAILED', 'AUTHORIZATION_ERROR'])
  equal(status(), 'LINK_FAILED')
  fixture.source.unreadable.clear()
  await fixture.clock.advance(61_000)
  source.append(batchAt(10, 5))
  await fixture.mirrorAll()
  deepEqual([link().state, link().error, status()], ['ACTIVE', 'NO_ERROR', 'ACTIVE'])
  equal(fixture.cluster.topicNamed('orders')?.logs[0]?.logEndOffset, 15)
  await fixture.engine.stop()
})

for (const [failure, state] of [
  ['login', 'FAILED'],
  ['tcp', 'UNAVAILABLE'],
] as const)
  test(`a link that is ${state} recovers within 10 seconds, however long it has been so`, async () => {
    const { fixture, link } = await mirroring()
    for (const seconds of [600, 407, 421]) {
      fixture.source.failure = { failure, message: 'refused' }
      await fixture.clock.advance(seconds * 1000)
      equal(link().state, state)
      fixture.source.failure = undefined
      await fixture.clock.advance(10_000)
      equal(link().state, 'ACTIVE')
    }
    await fixture.engine.stop()
  })

test('credentials that are revoked and given again, and a source that has moved, heal by a change of the settings', async () => {
  const { fixture, source, link } = await mirroring()
  fixture.source.failure = { failure: 'login', message: 'invalid credentials' }
  fixture.source.onTransientError()
  await fixture.clock.advance(1000)
  await fixture.settle()
  equal(link().state, 'FAILED')
  source.append(batchAt(10, 5))
  fixture.source.failure = undefined
  const moved = { name: 'bootstrap.servers', operation: 'SET', value: 'elsewhere:9092' } as const
  await fixture.engine.alterLinkConfigs('west', [moved], { validateOnly: false })
  await fixture.mirrorAll()
  deepEqual([link().state, link().error], ['ACTIVE', 'NO_ERROR'])
  deepEqual(fixture.source.opened.at(-1)?.bootstrapServers, ['elsewhere:9092'])
  equal(fixture.cluster.topicNamed('orders')?.logs[0]?.logEndOffset, 15)
  equal(fixture.source.openConnections, 1)
  await fixture.engine.stop()
})

test('the throttle of a link is changed without a new connection, and lasts over new ones', async () => {
  const { fixture, link } = await mirroring({ 'mirror.max.bytes.per.second': '5000' })
  equal(fixture.source.rateLimit, 5000)
  const opened = fixture.source.opened.length
  const alter = (value: string | null, name = 'mirror.max.bytes.per.second') => {
    const change =
      value === null ? ({ name, operation: 'DELETE', value } as const) : ({ name, operation: 'SET', value } as const)
    return fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false })
  }
  await alter('9000')
  equal(fixture.source.rateLimit, 9000)
  equal(fixture.source.opened.length, opened)
  await alter('200', 'replica.fetch.wait.max.ms')
  equal(fixture.source.opened.length, opened + 1)
  equal(fixture.source.rateLimit, 9000)
  await alter(null)
  equal(fixture.source.rateLimit, undefined)
  equal(link().heldBackMs, 0)
  await fixture.engine.stop()
})
