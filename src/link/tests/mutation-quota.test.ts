/** Mirror topics whose creation the destination's mutation quota delays. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

const autoCreate = {
  'auto.create.mirror.topics.enable': 'true',
  'auto.create.mirror.topics.filters': JSON.stringify({
    topicFilters: [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }],
  }),
}

async function throttled(waitMs: number, configs: Record<string, string> = {}, topics = ['orders']) {
  const fixture = new EngineFixture()
  await fixture.start()
  for (const topic of topics) fixture.source.addTopic(topic, 1)
  fixture.cluster.throttle = { message: 'the quota is used up', waitMs }
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  await fixture.settle()
  return fixture
}

async function pass(fixture: EngineFixture, seconds: number): Promise<void> {
  await fixture.settle()
  for (let second = 0; second < seconds; second++) {
    await fixture.clock.advance(1000)
    await fixture.settle()
  }
}

const mirrorCount = ({ engine }: EngineFixture): number =>
  engine.listMirrors({ link: 'west', status: undefined }).length

const reasonOf = ({ engine }: EngineFixture): string | undefined =>
  engine.describeLink('west').health.reasons.find(({ code }) => code === 'CREATION_THROTTLED')?.message

test('a request waits for a short throttle, which the link names meanwhile', async () => {
  const fixture = await throttled(3000)
  const creation = fixture.engine.createMirror('west', mirrorRequest('orders'))
  await pass(fixture, 2)
  equal(reasonOf(fixture), 'the creation of orders waits, because the quota is used up')
  fixture.cluster.throttle = undefined
  await pass(fixture, 1)
  await creation
  deepEqual([mirrorCount(fixture), reasonOf(fixture)], [1, undefined])
  await fixture.engine.stop()
})

test('requests return at once during a long throttle, and the creation continues once the quota is raised', async () => {
  const fixture = await throttled(600_000)
  const refused = () =>
    rejects(fixture.engine.createMirror('west', mirrorRequest('orders')), /quota is used up \(the node keeps trying\)/)
  await refused()
  await Promise.all([refused(), pass(fixture, 1)])
  fixture.cluster.throttle = undefined
  await pass(fixture, 30)
  equal(mirrorCount(fixture), 1)
  await fixture.engine.stop()
})

test('auto-creation records nothing while it waits, and retries a hundred topics at a time', async () => {
  const topics = Array.from({ length: 130 }, (_, index) => `topic-${index}`)
  const fixture = await throttled(500, autoCreate, topics)
  const records = fixture.cluster.stateRecords.length
  await pass(fixture, 3)
  match(reasonOf(fixture) ?? '', /and 120 more waits/)
  equal(fixture.cluster.stateRecords.length, records)
  fixture.cluster.throttle = undefined
  await pass(fixture, 1)
  equal(mirrorCount(fixture), 100)
  await pass(fixture, 1)
  equal(mirrorCount(fixture), 130)
  await fixture.engine.stop()
})

test('a throttle does not delay a stop of the node, and the next one completes the creation', async () => {
  const fixture = await throttled(600_000)
  await rejects(fixture.engine.createMirror('west', mirrorRequest('orders')), /keeps trying/)
  await fixture.engine.stop()
  fixture.cluster.throttle = undefined
  await fixture.start()
  equal(mirrorCount(fixture), 1)
  await fixture.engine.stop()
})

async function includeOnly(fixture: EngineFixture, name: string): Promise<void> {
  const value = JSON.stringify({ topicFilters: [{ name, patternType: 'LITERAL', filterType: 'INCLUDE' }] })
  const change = { name: 'auto.create.mirror.topics.filters', operation: 'SET', value } as const
  await Promise.all([fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false }), pass(fixture, 2)])
}

test('a narrower filter withdraws the throttled creations that it no longer selects', async () => {
  const fixture = await throttled(600_000, autoCreate, ['orders', 'clicks'])
  await includeOnly(fixture, 'orders')
  equal(reasonOf(fixture), 'the creation of orders waits, because the quota is used up')
  fixture.cluster.throttle = undefined
  await pass(fixture, 31)
  deepEqual([mirrorCount(fixture), fixture.cluster.topicNamed('clicks')], [1, undefined])
  await fixture.engine.stop()
})

test('the deletion of a link withdraws its throttled creations', async () => {
  const fixture = await throttled(600_000, autoCreate)
  await Promise.all([fixture.engine.deleteLink('west', { force: true, validateOnly: false }), pass(fixture, 1)])
  fixture.cluster.throttle = undefined
  await pass(fixture, 31)
  equal(fixture.cluster.topicNamed('orders'), undefined)
  await fixture.engine.stop()
})

test('after a restart, a narrower filter withdraws an automatic creation, and keeps a requested one', async () => {
  const fixture = await throttled(600_000, autoCreate, ['clicks'])
  fixture.source.addTopic('orders', 1)
  await rejects(fixture.engine.createMirror('west', mirrorRequest('orders')), /keeps trying/)
  await fixture.engine.stop()
  await fixture.start()
  await includeOnly(fixture, 'other')
  equal(reasonOf(fixture), 'the creation of orders waits, because the quota is used up')
  await fixture.engine.stop()
})

for (const isRestarted of [false, true])
  for (const [spec, lost] of [
    ['earliest', undefined],
    ['latest', 'offsets 10 to 19'],
  ] as const)
    test(`retention during ${isRestarted ? 'a restart' : 'a throttle'}: a mirror from "${spec}" reports ${lost ?? 'nothing'} as lost`, async () => {
      const fixture = await throttled(600_000, { 'mirror.start.offset.spec': spec }, [])
      const [partition] = fixture.source.addTopic('orders', 1).partitions
      ok(partition)
      partition.append(batchAt(0, 10))
      await rejects(fixture.engine.createMirror('west', mirrorRequest('orders')), /keeps trying/)
      if (isRestarted) await fixture.engine.stop()
      Object.assign(partition, { batches: [batchAt(20, 10)], logStartOffset: 20, highWatermark: 30 })
      fixture.cluster.throttle = undefined
      if (isRestarted) await fixture.start()
      await pass(fixture, 31)
      await fixture.mirrorAll()
      const { lags } = fixture.engine.describeMirror('west', 'orders')
      const loss = /overtook the mirror: (offsets \d+ to \d+)/.exec(
        JSON.stringify(fixture.engine.describeHistory('west', 'orders')),
      )
      deepEqual([lags[0]?.lag, loss?.[1]], [0, lost])
      await fixture.engine.stop()
    })

/** `clicks` has a mirror, and the creation of `orders` waits. */
async function partlyCreated(): Promise<EngineFixture> {
  const fixture = await throttled(600_000, autoCreate, [])
  const { throttle } = fixture.cluster
  for (const [topic, quota] of [
    ['clicks', undefined],
    ['orders', throttle],
  ] as const) {
    fixture.cluster.throttle = quota
    fixture.source.addTopic(topic, 1)
    fixture.engine.runTask('west', 'AutoCreateMirror')
    await fixture.mirrorAll()
  }
  return fixture
}

test('the dry runs of a cutover and a promote do not count on a mirror that waits for the quota', async () => {
  const fixture = await partlyCreated()
  const selection = { pattern: '.*' }
  const [{ ready, checks }, promote] = await Promise.all([
    fixture.engine.cutovers.check('west', { selection }),
    fixture.engine.alterMirrors('west', 'promote', { selection, validateOnly: true }),
    pass(fixture, 10),
  ])
  const topics = checks.find(({ name }) => name === 'topics')
  deepEqual([ready, topics?.status], [false, 'FAILED'])
  match(topics?.findings[0]?.message ?? '', /creation of its mirror waits, because the quota is used up/)
  match(JSON.stringify(promote), /stay behind: orders/)
  await fixture.engine.stop()
})

test('a topic that waits for the quota is explained by the quota, and is no error of auto-creation', async () => {
  const fixture = await throttled(600_000, autoCreate)
  fixture.engine.runTask('west', 'AutoCreateMirror')
  await pass(fixture, 1)
  const [topic] = await fixture.engine.topics.list('west')
  match(topic?.message ?? '', /is being created\. The creation waits, because the quota is used up/)
  deepEqual(
    fixture.engine.describeLink('west').health.reasons.map(({ code }) => code),
    ['CREATION_THROTTLED'],
  )
  await fixture.engine.stop()
})

test('a request that the deletion of its link ends does not blame the quota', async () => {
  const fixture = await throttled(30_000)
  const creation = rejects(
    fixture.engine.createMirror('west', mirrorRequest('orders')),
    /waited for a quota, and the link/,
  )
  await pass(fixture, 1)
  await Promise.all([
    fixture.engine.deleteLink('west', { force: true, validateOnly: false }),
    pass(fixture, 1),
    creation,
  ])
  await fixture.engine.stop()
})

async function failOver(
  fixture: EngineFixture,
  request: Partial<Parameters<EngineFixture['engine']['alterMirrors']>[2]>,
) {
  const response = fixture.engine.alterMirrors('west', 'failover', {
    selection: { pattern: '.*' },
    validateOnly: false,
    ...request,
  })
  await pass(fixture, 10)
  return await response
}

test('a failover without its source cancels the creations that wait, and its result and report name them', async () => {
  const fixture = await partlyCreated()
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  const [, preview] = await failOver(fixture, { validateOnly: true })
  match(preview?.errorMessage ?? '', /'orders' cannot be failed over.* A failover cancels its creation/)
  ok(reasonOf(fixture))
  const [clicks, orders] = await failOver(fixture, { together: true })
  deepEqual([clicks?.errorCode, orders?.errorName], [null, 'MIRROR_NOT_CREATED'])
  match(orders?.errorMessage ?? '', /has cancelled its creation.*auto-creation/)
  match(JSON.stringify(fixture.engine.describeFailover('west')), /TOPICS_LEFT_BEHIND[^}]*had no mirror yet: orders/)
  fixture.cluster.throttle = undefined
  await fixture.engine.stop()
  await fixture.start()
  await pass(fixture, 31)
  deepEqual([fixture.cluster.topicNamed('orders'), reasonOf(fixture)], [undefined, undefined])
  await fixture.engine.stop()
})

test('a failover cancels only the creations that it selects, also if the link has no mirror yet', async () => {
  const fixture = await throttled(600_000, {}, ['orders', 'clicks', 'audit'])
  for (const topic of ['orders', 'clicks', 'audit'])
    await rejects(fixture.engine.createMirror('west', mirrorRequest(topic)), /keeps trying/)
  await failOver(fixture, { selection: { names: ['audit'] }, together: true })
  for (const selection of [{ pattern: 'ord.*' }, { names: ['clicks'] }]) {
    const rows = await failOver(fixture, { selection })
    deepEqual(
      rows.map(({ errorCode }) => errorCode),
      [40403],
    )
    match(rows[0]?.errorMessage ?? '', /has cancelled its creation/)
  }
  equal(reasonOf(fixture), 'the creation of audit waits, because the quota is used up')
  await rejects(fixture.engine.createMirror('west', mirrorRequest('orders')), /keeps trying/)
  fixture.cluster.throttle = undefined
  await pass(fixture, 31)
  deepEqual([mirrorCount(fixture), fixture.cluster.topicNamed('clicks')], [2, undefined])
  await fixture.engine.stop()
})

test('a failover names a creation that it cannot cancel', async () => {
  const fixture = await throttled(500)
  const controller = Promise.withResolvers<void>()
  fixture.cluster.throttle = undefined
  fixture.cluster.beforeCreation = () => controller.promise
  const creation = fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.settle()
  match((await failOver(fixture, {}))[0]?.errorMessage ?? '', /Its creation continues/)
  controller.resolve()
  await creation
  equal((await failOver(fixture, {}))[0]?.errorCode, null)
  await fixture.engine.stop()
})
