/** A mirror is as durable as its source topic if the cluster allows that, and readiness and drills compare the two. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { CreateMirrorRequest } from '../api/engine-api.ts'
import { EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import type { FakeBrokers } from '../fakes/fake-brokers.ts'
import { PeerFixture } from '../fakes/peer-clusters.ts'
import { autoCreating, during, report, run, selection } from '../fakes/readiness-fixture.ts'
import { responded, runAction } from '../fakes/reversed-peers.ts'

const MIN_ISR = 'min.insync.replicas'

interface Case {
  readonly brokers?: Partial<Pick<FakeBrokers, 'count' | 'defaultFactor' | 'forbids' | 'hasController'>>
  readonly defaultMinIsr?: number
  /** The replicas and `min.insync.replicas` of the source topics. */
  readonly source?: readonly [number, number]
  readonly link?: Record<string, string>
  readonly request?: Partial<CreateMirrorRequest>
}

async function linked(
  t: TestContext,
  { brokers, defaultMinIsr = 1, source = [3, 2], link }: Case,
): Promise<EngineFixture> {
  const fixture = new EngineFixture()
  await fixture.start()
  t.after(() => fixture.engine.stop())
  Object.assign(fixture.cluster.brokers, brokers)
  fixture.cluster.defaultConfigs.set(MIN_ISR, String(defaultMinIsr))
  for (const name of ['orders', 'app-events']) {
    const topic = fixture.source.addTopic(name, 2)
    topic.replicas = source[0]
    topic.configs.set(MIN_ISR, { value: String(source[1]), overridden: false })
  }
  await fixture.engine.createLink(linkRequest('west', link), { validateOnly: false, validateLink: true })
  await fixture.settle()
  return fixture
}

async function mirrored(t: TestContext, given: Case): Promise<EngineFixture> {
  const fixture = await linked(t, given)
  await fixture.engine.createMirror('west', { ...mirrorRequest('orders'), ...given.request })
  await run(fixture, 1)
  return fixture
}

function durabilityOf({ cluster }: EngineFixture, name = 'orders'): unknown[] {
  const topic = cluster.topicNamed(name)
  return [topic?.replicas, topic?.configs.get(MIN_ISR)]
}

const CREATIONS: Readonly<Record<string, readonly [Case, replicas: number, override: string | undefined]>> = {
  "Kafka's defaults": [{}, 3, '2'],
  'defaults that suffice': [{ brokers: { defaultFactor: 3 }, defaultMinIsr: 2 }, 3, undefined],
  "defaults above the source's": [{ brokers: { defaultFactor: 3 }, defaultMinIsr: 2, source: [2, 1] }, 3, undefined],
  'two brokers': [{ brokers: { count: 2 } }, 2, undefined],
  'a source without a spare replica': [{ source: [2, 2] }, 2, '2'],
  'one broker': [{ brokers: { count: 1 } }, 1, undefined],
  'a source whose minimum exceeds its replicas': [{ brokers: { defaultFactor: 3 }, source: [1, 2] }, 3, undefined],
  'a policy against the config': [{ brokers: { forbids: ({ minIsr }) => minIsr !== undefined } }, 3, undefined],
  'a policy against three replicas': [{ brokers: { forbids: topic => topic.replicationFactor > 2 } }, 2, undefined],
  'a policy against every validation': [{ brokers: { count: 2, forbids: () => true } }, 2, undefined],
  "the link's factor": [{ link: { 'mirror.replication.factor': '2' } }, 2, undefined],
  "the request's factor": [{ request: { replicationFactor: 1 } }, 1, undefined],
  "the request's config": [{ request: { configs: new Map([[MIN_ISR, '1']]) } }, 3, '1'],
}

for (const [name, [given, ...expected]] of Object.entries(CREATIONS))
  test(`with ${name}, a new mirror has ${expected[0]} replicas and the override ${expected[1]}`, async t => {
    deepEqual(durabilityOf(await mirrored(t, given)), expected)
  })

test('an auto-created mirror is as durable as its source topic', async t => {
  deepEqual(durabilityOf(await linked(t, { link: autoCreating }), 'app-events'), [3, '2'])
})

test('no mirror is created while the controller cannot report what it accepts', async t => {
  const fixture = await linked(t, { brokers: { hasController: false } })
  await rejects(fixture.engine.createMirror('west', mirrorRequest('orders')), { code: 'TOPIC_CREATION_FAILED' })
  equal(fixture.cluster.topicNamed('orders'), undefined)
})

async function drillFindings(fixture: EngineFixture): Promise<string[]> {
  const { verifications } = fixture.engine
  const limits = { partitions: undefined, fromOffset: undefined, toOffset: undefined, maxBytesPerSecond: undefined }
  const { id } = verifications.begin('west', { selection, ...limits })
  await during(fixture, verifications.ended('west', id))
  const { findings } = verifications.describe('west', id)
  return findings.flatMap(({ code, status }) => (code === 'LESS_DURABLE' ? status : []))
}

test('an equally durable mirror has no finding', async t => {
  const fixture = await mirrored(t, {})
  deepEqual([(await report(fixture)).of('configs'), await drillFindings(fixture)], ['', []])
})

test('a less durable mirror fails a drill, and a cutover until it names the loss', async t => {
  const fixture = await mirrored(t, { request: { replicationFactor: 1 } })
  const refused = await report(fixture)
  equal(refused.ready, false)
  match(
    refused.of('configs'),
    /^FAILED orders: .*factor is 1 here and 3 .*to 3 brokers and set min.insync.replicas=2.*$/,
  )
  deepEqual(await drillFindings(fixture), ['FAILED'])
  ok((await report(fixture, { accept: ['LESS_DURABLE'] })).ready)
})

test('a restored original has no finding, although its former mirror has more replicas than it', async t => {
  const fixture = new PeerFixture()
  t.after(() => fixture.stop())
  const { east, west } = fixture
  await fixture.start()
  east.cluster.addTopic('orders', 1)
  await west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  await runAction(west, 'failover')
  await fixture.pass(500)
  equal((await responded(fixture, runAction(east, 'truncate-and-restore')))?.errorMessage, null)
  await fixture.pass(2000)
  const primary = west.asSource.topics.get('orders')
  ok(primary)
  primary.replicas = 3
  const row = await responded(fixture, runAction(east, 'failover', { validateOnly: true }))
  equal(row?.errorMessage, null)
  deepEqual(row?.warnings?.filter(({ code }) => code === 'LESS_DURABLE' || code === 'NOT_COMPARED') ?? [], [])
})

test('a lower min.insync.replicas fails by itself', async t => {
  const fixture = await mirrored(t, { defaultMinIsr: 2, request: { configs: new Map([[MIN_ISR, '1']]) } })
  match((await report(fixture)).of('configs'), /^FAILED orders: .*again, or set min.insync.replicas=2.*$/)
})

test('a difference that the cluster or the link imposes is a warning', async t => {
  for (const given of [
    { brokers: { count: 1 } },
    { brokers: { count: 2 } },
    { link: { 'mirror.replication.factor': '2' } },
  ]) {
    const fixture = await mirrored(t, given)
    const { ready, of } = await report(fixture)
    match(of('configs'), /^WARNING orders: .*allows no more\.$/)
    deepEqual([ready, await drillFindings(fixture)], [true, ['WARNING']])
  }
})
