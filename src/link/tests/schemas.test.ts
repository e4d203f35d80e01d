/** Schema sync in the engine: which subjects are locked when, and what promotes, cutovers and failovers do. */

import { deepEqual, equal, match, ok, rejects, throws } from 'node:assert/strict'
import { test } from 'node:test'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { LinkConfigs, parseLinkConfigs } from '../config/link-configs.ts'
import { topicOfSubject } from '../config/schema-settings.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { syncingSchemas } from '../fakes/fake-registries.ts'
import { mirroring } from '../fakes/groups-fixture.ts'
import { TwoNodes } from '../fakes/two-nodes.ts'
import type { Side } from '../remote/status/primary-sides.ts'
import type { LinkStatus } from '../remote/status/status-records.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import { SubjectRules } from '../tasks/schemas/subject-rules.ts'

const ALL = ['com.acme.Address', 'orders-value', 'payments-value']
const withoutShared = JSON.stringify({
  subjectFilters: [{ name: '.*-value', patternType: 'REGEX', filterType: 'INCLUDE' }],
})

async function linked(configs: Record<string, string> = {}): Promise<EngineFixture> {
  const fixture = new EngineFixture()
  for (const subject of ALL) fixture.registries.source.set(subject, 1)
  await mirroring({ ...syncingSchemas, ...configs }, fixture)
  fixture.source.addTopic('payments', 1)
  const mirrorTopicName = `${configs['cluster.link.prefix'] ?? ''}payments`
  await fixture.engine.createMirror('west', { ...mirrorRequest('payments'), mirrorTopicName })
  await run(fixture, 1)
  return fixture
}

async function run(fixture: EngineFixture, seconds: number): Promise<void> {
  for (let tick = 0; tick < seconds * 2; tick++) {
    await fixture.clock.advance(500)
    await fixture.mirrorAll(1)
  }
}

async function round(fixture: EngineFixture, ms = 10_000): Promise<void> {
  await fixture.clock.advance(ms)
  await fixture.mirrorAll(1)
}

async function act(fixture: EngineFixture, action: MirrorAction, topic: string, validateOnly = false) {
  const [row] = await fixture.engine.alterMirrors('west', action, { selection: { names: [topic] }, validateOnly })
  equal(row?.errorMessage, null)
  await fixture.settle()
  return row
}

async function set(fixture: EngineFixture, name: string, value: string | null) {
  const change = { name, value, operation: value === null ? 'DELETE' : 'SET' } as const
  const report = await fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false })
  await fixture.settle()
  return report
}

const locked = ({ registries }: EngineFixture) => [...registries.locked].sort()
const states = ({ engine }: EngineFixture) => engine.listSubjects('west').map(({ state }) => state)
const mirror = ({ engine }: EngineFixture, topic = 'orders') => engine.describeMirror('west', topic)

test('a subject belongs to the topic that it is named after', () => {
  const topics = {
    'a-b.c-value': 'a-b.c',
    ':.west:orders-key': 'orders',
    'orders-com.acme.Order': 'orders',
    'com.acme.Order': undefined,
    'orders-common.proto': undefined,
    'orders-values': undefined,
  }
  for (const [subject, topic] of Object.entries(topics)) equal(topicOfSubject(subject), topic, subject)
})

test('properties that cannot work are refused, without quoting a password', () => {
  const parse = (configs: Record<string, string>) => () => parseLinkConfigs(linkRequest('west', configs).configs)
  const url = 'schema.sync.destination.url'
  throws(parse({ 'schema.sync.enable': 'true' }), /schema.sync.source.url.* is required/)
  throws(parse({ ...syncingSchemas, [url]: 'http://SOURCE:8081/' }), /must differ/)
  throws(parse({ ...syncingSchemas, [url]: 'http://me:hunter2@there' }), /^(?!.*hunter2).*must not contain credentials/)
  throws(parse({ ...syncingSchemas, [url]: 'file:///etc/passwd' }), /must be one http or https URL/)
  throws(parse({ ...syncingSchemas, 'link.mode': 'SOURCE' }), /belongs to the link at the destination/)
})

test('a link is not created if a registry fails its preflight', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.registries.outages.set('destination', 'refuses')
  const options = { validateOnly: false, validateLink: true }
  await rejects(fixture.engine.createLink(linkRequest('west', syncingSchemas), options), /destination registry is down/)
})

test("a topic's subjects are released with it and never synced again, and shared ones with the last mirror", async () => {
  const fixture = await linked()
  deepEqual(locked(fixture), ALL)
  fixture.registries.source.set('orders-value', 2)
  await act(fixture, 'promote', 'orders')
  await run(fixture, 1)
  deepEqual([mirror(fixture).status, states(fixture)], ['STOPPED', ['SYNCED', 'RELEASED', 'SYNCED']])
  fixture.registries.source.set('orders-value', 3)
  await fixture.start()
  await round(fixture)
  equal(fixture.registries.destination.get('orders-value'), 2)
  deepEqual(locked(fixture), ['com.acme.Address', 'payments-value'])
  await act(fixture, 'failover', 'payments')
  deepEqual([locked(fixture), fixture.engine.describeLink('west').schemas?.ageMs], [[], null])

  fixture.source.addTopic('later', 1)
  await fixture.engine.createMirror('west', mirrorRequest('later'))
  await fixture.settle()
  deepEqual(locked(fixture), ['com.acme.Address'])
})

test("the link's prefix renames the subjects of topics only", async () => {
  const fixture = await linked({ 'cluster.link.prefix': 'west.' })
  await act(fixture, 'failover', 'west.orders')
  deepEqual(locked(fixture), ['com.acme.Address', 'west.payments-value'])
})

test('a missing schema blocks the promote of its topic only, and a shared one blocks all', async () => {
  const fixture = await linked()
  fixture.registries.conflicts.add('orders-value')
  const preview = await act(fixture, 'promote', 'orders', true)
  match(textsOf(preview?.warnings).join(), /waits for schema sync: subject orders-value: id 7 is taken/)
  equal(preview?.partitions[0]?.waitingFor, 'schema sync')
  deepEqual([mirror(fixture).health.level, mirror(fixture, 'payments').health.level], ['DEGRADED', 'HEALTHY'])
  fixture.registries.conflicts.add('com.acme.Address')
  for (const topic of ['orders', 'payments']) await act(fixture, 'promote', topic)
  await run(fixture, 2)
  match(mirror(fixture, 'payments').stateTransitionErrors[0]?.message ?? '', /subject com.acme.Address/)
  fixture.registries.conflicts.delete('com.acme.Address')
  await run(fixture, 2)
  deepEqual([mirror(fixture).status, mirror(fixture, 'payments').status], ['PENDING_STOPPED', 'STOPPED'])
  await set(fixture, 'schema.sync.enable', 'false')
  await run(fixture, 1)
  deepEqual([mirror(fixture).status, locked(fixture)], ['STOPPED', []])
})

test('a record that arrives during the final sync makes the promote sync again', async () => {
  const fixture = await linked()
  const { registries, source } = fixture
  registries.afterRead = async () => {
    registries.afterRead = undefined
    registries.source.set('orders-value', 2)
    source.topics.get('orders')?.partitions[0]?.append(batchAt(10, 1))
    await fixture.mirrorAll()
  }
  await act(fixture, 'promote', 'orders')
  await run(fixture, 4)
  deepEqual([mirror(fixture).status, registries.destination.get('orders-value')], ['STOPPED', 2])
})

test('a cutover is not ready without the schemas, and rolls back if a registry dies later', async () => {
  const fixture = await linked()
  const { cutovers } = fixture.engine
  const request = { selection: { names: ['orders'] }, quietPeriodMs: 1000, timeoutMs: 5000 }
  fixture.registries.outages.set('source', 'refuses')
  await rejects(cutovers.begin('west', request), /Schema sync: the schemas are not confirmed: the source registry/)
  deepEqual(states(fixture), ['UNKNOWN', 'UNKNOWN', 'UNKNOWN'])
  fixture.registries.outages.clear()
  await cutovers.begin('west', request)
  await fixture.settle()
  fixture.registries.outages.set('source', 'refuses')
  await run(fixture, 7)
  match(cutovers.describe('west').rollbackReason ?? '', /timed out in PROMOTING.*source registry is down/)
  deepEqual([cutovers.describe('west').state, mirror(fixture).status, locked(fixture)], ['ROLLED_BACK', 'ACTIVE', ALL])
})

test('a failover releases its subjects while the source registry hangs', async () => {
  const fixture = await linked()
  fixture.registries.outages.set('source', 'hangs')
  await round(fixture)
  equal((await act(fixture, 'failover', 'orders'))?.schemaSyncAgeMs, 11_000)
  deepEqual(locked(fixture), ['com.acme.Address', 'payments-value'])
})

test('after a restart without registries, a failover reports the age, and the release follows later', async () => {
  const fixture = await linked()
  fixture.registries.outages.set('source', 'refuses').set('destination', 'refuses')
  await round(fixture, 99_000)
  await fixture.start()
  const row = await act(fixture, 'failover', 'orders')
  match(textsOf(row?.warnings).join(), /last complete schema sync began 100 s ago/)
  deepEqual([mirror(fixture).status, states(fixture)], ['STOPPED', ['UNKNOWN', 'PENDING_RELEASE', 'UNKNOWN']])
  fixture.registries.outages.delete('destination')
  await round(fixture)
  deepEqual(states(fixture), ['UNKNOWN', 'RELEASED', 'UNKNOWN'])
})

test('a new coordinator knows its age and locks but claims no subject', async () => {
  const nodes = new TwoNodes()
  await nodes.start()
  const { engines, registries } = nodes
  registries.source.set('orders-value', 1)
  await engines[1].createLink(linkRequest('west', syncingSchemas), { validateOnly: false, validateLink: true })
  await nodes.advance(3000)
  registries.outages.set('source', 'hangs')
  nodes.changeCoordinator()
  await nodes.advance(1000)
  equal(engines[2].describeLink('west').schemas?.ageMs, 4000)
  equal(engines[2].listSubjects('west')[0]?.state, 'UNKNOWN')
  await engines[2].deleteLink('west', { force: false, validateOnly: false })
  deepEqual([...registries.locked], [])
  await nodes.stop()
})

test('a paused link copies nothing and claims nothing, but releases', async () => {
  const fixture = await linked()
  await set(fixture, 'cluster.link.paused', 'true')
  fixture.registries.source.set('payments-value', 2)
  await act(fixture, 'failover', 'orders')
  await round(fixture)
  deepEqual(states(fixture), ['UNKNOWN', 'RELEASED', 'UNKNOWN'])
  equal(fixture.registries.destination.get('payments-value'), 1)
})

test('an excluded subject is released, and the context cannot change under locked ones', async () => {
  const fixture = await linked()
  await set(fixture, 'schema.sync.subject.filters', withoutShared)
  deepEqual([locked(fixture), states(fixture).length], [['orders-value', 'payments-value'], 2])
  await rejects(set(fixture, 'schema.sync.destination.context', 'west'), /has locked 2 subject/)
  fixture.registries.outages.set('destination', 'hangs')
  match(
    textsOf((await set(fixture, 'schema.sync.destination.url', 'http://other')).warnings).join(),
    /stay in IMPORT mode/,
  )
  deepEqual(states(fixture), ['UNKNOWN', 'UNKNOWN'])
})

test('a failed subject delays the release of an excluded one only while its references are unknown', async () => {
  const fixture = await linked()
  fixture.registries.conflicts.add('orders-value')
  fixture.registries.unreadable.add('payments-value')
  await set(fixture, 'schema.sync.subject.filters', withoutShared)
  deepEqual(locked(fixture), ALL)
  fixture.registries.unreadable.clear()
  await round(fixture)
  deepEqual(locked(fixture), ['orders-value', 'payments-value'])
})

test('a refused release of an excluded subject is reported and retried', async () => {
  const fixture = await linked()
  const errors = () => fixture.engine.describeLink('west').tasks.find(({ name }) => name === 'SchemaSync')?.errors
  fixture.registries.unreleasable.add('com.acme.Address')
  await set(fixture, 'schema.sync.subject.filters', withoutShared)
  deepEqual(states(fixture), ['PENDING_RELEASE', 'SYNCED', 'SYNCED'])
  equal(errors()?.[0]?.message, 'subject com.acme.Address: HTTP 403')
  fixture.registries.unreleasable.clear()
  await round(fixture)
  deepEqual([locked(fixture), errors()], [['orders-value', 'payments-value'], []])
})

test('failed subjects of topics without a mirror lower the health of the link, and of no mirror', async () => {
  const fixture = await linked()
  for (let index = 0; index < 120; index++) {
    fixture.registries.source.set(`other${index}-value`, 1)
    fixture.registries.conflicts.add(`other${index}-value`)
  }
  await round(fixture)
  deepEqual([fixture.engine.describeLink('west').health.level, mirror(fixture).health.level], ['DEGRADED', 'HEALTHY'])
  fixture.registries.outages.set('source', 'refuses')
  await round(fixture)
  match(mirror(fixture).health.reasons[0]?.message ?? '', /SchemaSync is failing.*source registry is down/)
})

test('a link with locked subjects is deleted only with force while its registry is down', async () => {
  const fixture = await linked()
  fixture.registries.outages.set('destination', 'refuses')
  for (const topic of ['orders', 'payments']) await act(fixture, 'failover', topic)
  await rejects(fixture.engine.deleteLink('west', { force: false, validateOnly: false }), /could not release/)
  const { warnings } = await fixture.engine.deleteLink('west', { force: true, validateOnly: false })
  match(textsOf(warnings).join(), /com.acme.Address.* stay in IMPORT mode/)
})

test('recording the time of a sync starts no other task', async () => {
  const fixture = await linked({ 'topic.config.sync.ms': '600000' })
  const lastRun = () => fixture.engine.describeLink('west').tasks.find(({ name }) => name === 'TopicConfigsSync')
  const [before, effects] = [lastRun()?.lastSuccessMs, fixture.process.effects.length]
  for (let rounds = 0; rounds < 7; rounds++) await round(fixture)
  ok(fixture.process.effects.slice(effects).includes('append state'))
  equal(lastRun()?.lastSuccessMs, before)
})

test('a bidirectional link follows the direction of each topic', () => {
  const configs = new LinkConfigs(new Map(Object.entries({ ...syncingSchemas, 'link.mode': 'BIDIRECTIONAL' })))
  const syncedIn = (state: MirrorRecord['state']) => {
    const rules = new SubjectRules(configs, [{ sourceTopic: 'orders', state } as MirrorRecord], { isEnding: false })
    return ALL.filter(subject => rules.isSelected(subject) && !rules.isReleased(subject))
  }
  for (const state of ['STOPPED', 'PENDING_MIRROR', 'PENDING_SETUP_FOR_RESTORE'] as const)
    deepEqual(syncedIn(state), [])
  for (const state of ['ACTIVE', 'PAUSED', 'PENDING_RESTORE'] as const) deepEqual(syncedIn(state), ['orders-value'])
})

test('a subject without a topic flows only from the primary of a bidirectional link', () => {
  const filters = JSON.stringify({ subjectFilters: [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }] })
  const properties = { ...syncingSchemas, 'link.mode': 'BIDIRECTIONAL', 'schema.sync.subject.filters': filters }
  const isSynced = (ofLink: Side, peer?: LinkStatus) => {
    const facts = { isEnding: false, sides: () => ({ ofLink, peer }) }
    const rules = new SubjectRules(new LinkConfigs(new Map(Object.entries(properties))), [], facts)
    return rules.isSelected('com.example.Order') && !rules.isReleased('com.example.Order')
  }
  const peer = {} as LinkStatus
  deepEqual([isSynced('remote', peer), isSynced('local', peer), isSynced('none')], [true, false, false])
})
