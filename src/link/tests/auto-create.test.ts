/** Mirrors that nobody creates by name: what appears by itself, what does not and why, and what comes back. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { LinkConfigs } from '../config/link-configs.ts'
import { isProgressTopic } from '../config/recovery-configs.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

const topicFilters = (...filters: readonly [name: string, patternType?: string, filterType?: string][]) => {
  const all = filters.map(([name, patternType = 'LITERAL', filterType = 'INCLUDE']) => ({
    name,
    patternType,
    filterType,
  }))
  return JSON.stringify({ topicFilters: all })
}

const everything = topicFilters(['*'])
const enabled = (filters = everything, more: Record<string, string> = {}) => ({
  'auto.create.mirror.topics.enable': 'true',
  'auto.create.mirror.topics.filters': filters,
  ...more,
})

/** A world whose link `west` has these properties. */
async function linked(topics: readonly string[], configs: Record<string, string>): Promise<EngineFixture> {
  const fixture = new EngineFixture()
  await fixture.start()
  for (const topic of topics) fixture.source.addTopic(topic, 2)
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  await fixture.settle()
  return fixture
}

const mirrors = ({ engine }: EngineFixture) =>
  engine
    .listMirrors({ link: 'west', status: undefined })
    .map(({ mirrorTopicName, status }) => `${mirrorTopicName} ${status}`)

const task = ({ engine }: EngineFixture) =>
  engine.describeLink('west').tasks.find(({ name }) => name === 'AutoCreateMirror')

async function alter(fixture: EngineFixture, configs: Record<string, string>) {
  const changes = Object.entries(configs).map(([name, value]) => ({ name, operation: 'SET' as const, value }))
  const report = await fixture.engine.alterLinkConfigs('west', changes, { validateOnly: false })
  await fixture.settle()
  return report
}

test('topics that a filter includes become mirrors by themselves, and what is never mirrored does not', async () => {
  const names = ['orders', 'orders-old', 'secret-1', '__consumer_offsets', '_schemas', '__consumer_timestamps']
  names.push('__amazon_msk_canary', '_redpanda.audit_log', '__strimzi_store_topic', '__CruiseControlMetrics')
  const filters = topicFilters(['*'], ['secret', 'PREFIXED', 'EXCLUDE'], ['orders-old', 'LITERAL', 'EXCLUDE'])
  const fixture = await linked(names, enabled(filters))
  deepEqual(mirrors(fixture), ['orders ACTIVE'])
  deepEqual([task(fixture)?.state, task(fixture)?.errors], ['ACTIVE', []])
  equal(typeof task(fixture)?.lastSuccessMs, 'number')
  fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(0, 3))
  await fixture.mirrorAll()
  equal(fixture.engine.describeMirror('west', 'orders').lags[0]?.logEndOffset, 3)
  await fixture.engine.stop()
})

test('a new topic appears with the next period, and at once when it is asked for or when filters change', async () => {
  const fixture = await linked(['orders'], enabled(topicFilters(['orders', 'PREFIXED'])))
  fixture.source.addTopic('orders-2', 1)
  await fixture.settle()
  deepEqual(mirrors(fixture), ['orders ACTIVE'])
  await fixture.clock.advance(300_000)
  await fixture.settle()
  deepEqual(mirrors(fixture), ['orders ACTIVE', 'orders-2 ACTIVE'])
  fixture.source.addTopic('orders-3', 1)
  fixture.engine.runTask('west', 'AutoCreateMirror')
  await fixture.settle()
  equal(mirrors(fixture).length, 3)
  fixture.source.addTopic('payments', 1)
  await alter(fixture, { 'auto.create.mirror.topics.filters': topicFilters(['payments']) })
  deepEqual(mirrors(fixture).at(-1), 'payments ACTIVE')
  equal(mirrors(fixture).length, 4, 'mirrors that no filter includes any more stay')
  await fixture.engine.stop()
})

test('a feature that is switched on later begins at once, and switching it off clears its filters and says so', async () => {
  const fixture = await linked(['orders'], {})
  equal(task(fixture)?.state, 'NOT_CONFIGURED')
  await alter(fixture, enabled())
  deepEqual(mirrors(fixture), ['orders ACTIVE'])
  const acl = '{"aclFilters":[{"resourceFilter":{},"accessFilter":{}}]}'
  const groups = '{"groupFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}'
  await alter(fixture, { 'acl.sync.enable': 'true', 'acl.sync.scope': 'ALL', 'acl.filters': acl })
  await alter(fixture, { 'consumer.offset.sync.enable': 'true', 'consumer.offset.group.filters': groups })
  for (const [feature, filters] of [
    ['auto.create.mirror.topics.enable', 'auto.create.mirror.topics.filters'],
    ['acl.sync.enable', 'acl.filters'],
    ['consumer.offset.sync.enable', 'consumer.offset.group.filters'],
  ] as const) {
    deepEqual((await alter(fixture, { [feature]: 'false' })).cleared, [filters])
    const value = fixture.engine.describeLinkConfigs('west').find(({ name }) => name === filters)?.value
    equal(value, '')
  }
  fixture.source.addTopic('payments', 1)
  await fixture.clock.advance(600_000)
  await fixture.settle()
  deepEqual(mirrors(fixture), ['orders ACTIVE'])
  await fixture.engine.stop()
})

test('without an INCLUDE filter the task says MISCONFIGURATION_ERROR', async () => {
  const fixture = await linked(['orders'], { 'auto.create.mirror.topics.enable': 'true' })
  deepEqual([task(fixture)?.state, task(fixture)?.errors[0]?.code], ['IN_ERROR', 'MISCONFIGURATION_ERROR'])
  await alter(fixture, { 'auto.create.mirror.topics.filters': topicFilters(['x', 'LITERAL', 'EXCLUDE']) })
  equal(task(fixture)?.errors[0]?.code, 'MISCONFIGURATION_ERROR')
  await alter(fixture, { 'auto.create.mirror.topics.filters': everything })
  deepEqual([task(fixture)?.state, mirrors(fixture)], ['ACTIVE', ['orders ACTIVE']])
  await fixture.engine.stop()
})

test('a topic deleted here comes back with the next round, one that is promoted stays as it is', async () => {
  const fixture = await linked(['orders', 'payments'], enabled())
  const first = fixture.cluster.topicNamed('orders')?.topicId
  fixture.cluster.deleteTopic('orders')
  await fixture.settle()
  deepEqual(mirrors(fixture), ['payments ACTIVE'])
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['payments'] }, validateOnly: false })
  await fixture.clock.advance(300_000)
  await fixture.settle()
  deepEqual(mirrors(fixture), ['orders ACTIVE', 'payments STOPPED'])
  equal(fixture.cluster.topicNamed('orders')?.topicId === first, false)
  deepEqual(task(fixture)?.errors, [])
  await fixture.engine.stop()
})

test('a topic of the name that is here already is listed with its reason and left alone', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  for (const name of ['mine', 'orders']) fixture.source.addTopic(name, 1)
  const own = fixture.cluster.addTopic('mine', 1)
  await fixture.engine.createLink(linkRequest('west', enabled()), { validateOnly: false, validateLink: true })
  await fixture.settle()
  deepEqual(mirrors(fixture), ['orders ACTIVE'])
  const [error] = task(fixture)?.errors ?? []
  equal(error?.code, 'TOPIC_EXISTS_ERROR')
  match(error?.message ?? '', /^mine: Topic 'mine' already exists/)
  equal(fixture.engine.writeStatus(own.topicId, 'mine').kind, 'writable')
  fixture.cluster.deleteTopic('mine')
  await fixture.clock.advance(300_000)
  await fixture.settle()
  deepEqual(mirrors(fixture), ['mine ACTIVE', 'orders ACTIVE'])
  deepEqual(task(fixture)?.errors, [])
  await fixture.engine.stop()
})

test('a topic that cannot be created is listed with its reason and tried again soon, while the others are created', async () => {
  const fixture = await linked(['orders', 'payments'], {})
  fixture.source.unreadable.add('payments')
  await alter(fixture, enabled())
  deepEqual(mirrors(fixture), ['orders ACTIVE'])
  fixture.process.failNext('create topic', new Error('the disk is full'))
  fixture.source.unreadable.clear()
  fixture.engine.runTask('west', 'AutoCreateMirror')
  await fixture.settle()
  deepEqual(
    task(fixture)?.errors.map(({ code, message }) => `${code} ${message}`),
    ['INTERNAL_ERROR payments: the disk is full'],
  )
  const explained = await fixture.engine.topics.explain('west', { sourceTopic: 'payments' })
  match(explained.conclusion, /the disk is full/)
  fixture.process.failNext('create topic', undefined)
  await fixture.clock.advance(5000)
  await fixture.settle()
  deepEqual(mirrors(fixture), ['orders ACTIVE', 'payments ACTIVE'])
  await fixture.engine.stop()
})

test('nothing is created while the link is paused or its source is away, and all of it at once afterwards', async () => {
  const fixture = await linked([], enabled())
  await alter(fixture, { 'cluster.link.paused': 'true' })
  fixture.source.addTopic('orders', 1)
  fixture.engine.runTask('west', 'AutoCreateMirror')
  await fixture.settle()
  deepEqual([mirrors(fixture), task(fixture)?.state], [[], 'LINK_PAUSED'])
  await alter(fixture, { 'cluster.link.paused': 'false' })
  deepEqual(mirrors(fixture), ['orders ACTIVE'])
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await fixture.clock.advance(300_000)
  await fixture.settle()
  equal(task(fixture)?.errors.length, 1)
  fixture.source.addTopic('payments', 1)
  fixture.source.failure = undefined
  for (let round = 0; round < 4; round++) {
    await fixture.clock.advance(30_000)
    await fixture.settle()
  }
  deepEqual(mirrors(fixture), ['orders ACTIVE', 'payments ACTIVE'])
  await fixture.engine.stop()
})

test('automatic mirrors obey the prefix and the start offsets of the link', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 1).partitions[0]?.append(batchAt(0, 5))
  const configs = enabled(everything, { 'cluster.link.prefix': 'west-', 'mirror.start.offset.spec': 'latest' })
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  await fixture.mirrorAll()
  deepEqual(mirrors(fixture), ['west-orders ACTIVE'])
  equal(fixture.engine.describeMirror('west', 'west-orders').lags[0]?.logStartOffset, 5)
  await fixture.engine.stop()
})

test('250 topics appear in one round', async () => {
  const names = Array.from({ length: 250 }, (_, index) => `topic-${String(index).padStart(3, '0')}`)
  const fixture = await linked(names, enabled())
  for (let turn = 0; turn < 100 && mirrors(fixture).length < names.length; turn++) await fixture.settle()
  deepEqual(
    mirrors(fixture),
    names.map(name => `${name} ACTIVE`),
  )
  await fixture.engine.stop()
})

test('a mirror that somebody created by hand is no error of the task', async () => {
  const fixture = await linked(['orders'], {})
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await alter(fixture, enabled())
  deepEqual([task(fixture)?.state, task(fixture)?.errors], ['ACTIVE', []])
  await fixture.engine.stop()
})

// The task waited for the name, whoever had the name for the reconciler, and the reconciler for the task.
test('a link connects anew while a mirror is created by hand and by itself at the same time', async () => {
  const fixture = await linked(['orders'], {})
  const silence = Promise.withResolvers<void>()
  fixture.source.silence = silence.promise
  const byHand = fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.settle()
  await alter(fixture, enabled())
  const change = { name: 'request.timeout.ms', operation: 'SET' as const, value: '29000' }
  const altered = fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false })
  await fixture.settle()
  silence.resolve()
  let isDone = false
  void Promise.all([byHand, altered]).then(() => {
    isDone = true
  })
  await fixture.settle()
  equal(isDone, true)
  deepEqual(mirrors(fixture), ['orders ACTIVE'])
  await fixture.engine.stop()
})

test('what this cluster refuses to create is tried again without a record of every attempt', async () => {
  const fixture = await linked(['orders'], {})
  fixture.cluster.refusedTopics.add('orders')
  await alter(fixture, enabled())
  equal(task(fixture)?.errors[0]?.code, 'POLICY_VIOLATION_ERROR')
  const records = fixture.cluster.stateRecords.length
  for (let round = 0; round < 5; round++) {
    fixture.engine.runTask('west', 'AutoCreateMirror')
    await fixture.settle()
  }
  equal(fixture.cluster.stateRecords.length, records)
  fixture.cluster.refusedTopics.clear()
  fixture.engine.runTask('west', 'AutoCreateMirror')
  await fixture.settle()
  deepEqual(mirrors(fixture), ['orders ACTIVE'])
  await fixture.engine.stop()
})

test('what goes on failing is tried ever more seldom', async () => {
  const fixture = await linked(['orders'], {})
  fixture.process.failNext('create topic', new Error('the disk is full'))
  let rounds = 0
  fixture.source.afterListOffsets = () => rounds++
  await alter(fixture, enabled())
  for (let minute = 0; minute < 4; minute++) {
    await fixture.clock.advance(60_000)
    await fixture.settle()
  }
  ok(rounds >= 6 && rounds <= 12, `${rounds} rounds in four minutes`)
  await fixture.engine.stop()
})

test("a mirror without a replication factor of its own gets the link's", async () => {
  const fixture = await linked(['auto', 'named'], enabled(topicFilters(['auto']), { 'mirror.replication.factor': '2' }))
  await fixture.engine.createMirror('west', { ...mirrorRequest('named'), replicationFactor: 3 })
  deepEqual(Object.fromEntries(fixture.cluster.requestedFactors), { auto: 2, named: 3 })
  await rejects(alter(fixture, { 'mirror.replication.factor': '0' }), /must be at least 1/)
  await fixture.engine.stop()
})

test('the check of a definition and the health name an existing topic that blocks a mirror', async () => {
  const fixture = await linked([], {})
  for (const topic of ['taken', 'unselected']) fixture.cluster.addTopic(topic, 1)
  for (const topic of ['free', 'taken', 'unselected']) fixture.source.addTopic(topic, 1)
  const configs = enabled(topicFilters(['free'], ['taken']))
  const conflicts = async (name: string, ...deleted: string[]) => {
    const request = { ...linkRequest(name, configs), newMirrors: [], deletedTopics: new Set(deleted) }
    return (await fixture.engine.checkDefinition(request)).conflictingTopics
  }
  deepEqual(
    [await conflicts('new'), await conflicts('west'), await conflicts('west', 'taken')],
    [['taken'], ['taken'], []],
  )
  await alter(fixture, configs)
  match(JSON.stringify(fixture.engine.describeLink('west').health.reasons), /TASK_FAILING.*taken/)
  fixture.cluster.deleteTopic('taken')
  deepEqual(await conflicts('west'), [])
  await fixture.engine.stop()
})

test("MSK Connect's offsets are mirrored as a progress topic, and a vendor's other topics if a filter names them", async () => {
  const [offsets, canary] = ['__amazon_msk_connect_offsets_cdc_1', '__amazon_msk_canary']
  const fixture = await linked([offsets, canary, '__amazon_msk_canary_state'], enabled(topicFilters(['*'], [canary])))
  deepEqual(mirrors(fixture), [`${canary} ACTIVE`, `${offsets} ACTIVE`])
  ok(isProgressTopic(new LinkConfigs(new Map([['recovery.point.objective.ms', '60000']])), offsets))
  await fixture.engine.stop()
})

test('a standby without mirrors notices its first topic within one sync interval', async () => {
  const fixture = await linked([], enabled(everything, { 'recovery.point.objective.ms': '60000' }))
  fixture.source.addTopic('first', 1)
  await fixture.clock.advance(30_000)
  await fixture.settle()
  deepEqual(mirrors(fixture), ['first ACTIVE'])
  await fixture.engine.stop()
})
