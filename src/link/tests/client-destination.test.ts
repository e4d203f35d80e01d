/** The engine's use of what only client mode offers: previews, refused stops, and a fence that follows the source. */

import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ZERO_UUID } from '../../core/uuid.ts'
import { condition } from '../../core/vocabulary/health-reasons.ts'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import { coded, textsOf } from '../../core/vocabulary/warnings.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import type { DestinationTopic, PlannedMirror } from '../ports/index.ts'
import { decodeStatusRecord } from '../remote/status/status-codec.ts'

async function linked(t: TestContext) {
  const fixture = new EngineFixture()
  const adapter: { refusal?: string | undefined; policy?: string | undefined; denied?: string[]; fillers?: string } = {}
  /** Deleted topics that the destination's cache still has. */
  const outdated = new Map<string, DestinationTopic>()
  fixture.cluster.fence.override(new Map([['cleanup.policy', 'compact,delete']]))
  const open = fixture.cluster.destination.bind(fixture.cluster)
  fixture.cluster.destination = process => {
    const destination = open(process)
    const follow = async (_topicId: string, intended: ReadonlyMap<string, string>): Promise<void> => {
      adapter.policy = intended.get('cleanup.policy')
    }
    return {
      ...destination,
      needsOverride: () => true,
      topic: name => outdated.get(name) ?? destination.topic(name),
      refreshTopics: async () => {
        outdated.clear()
        return true
      },
      fence: destination.fence && { ...destination.fence, follow, deniedWriters: () => adapter.denied ?? [] },
      conditions: (mirror?: unknown) => condition('VISIBLE_FILLERS', mirror !== undefined && adapter.fillers),
      fillers: { needConsent: false, accept: async () => {} },
      handOver: { ...destination.handOver, refusal: async () => adapter.refusal },
      previewMirror: async ({ topic, source }: PlannedMirror) =>
        coded(
          'MIRROR_PREVIEW',
          source ? `${topic} ends at ${(await source.endOffsets()).get(0)}` : `${topic} is not read`,
        ),
    }
  }
  const engine = await fixture.start()
  t.after(() => engine.stop())
  await engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: false })
  const topic = fixture.source.addTopic('orders', 1)
  topic.partitions[0]?.append(batchAt(0, 3))
  const act = async (action: MirrorAction, validateOnly: boolean) =>
    (await engine.alterMirrors('west', action, { selection: { names: ['orders'] }, validateOnly }))[0]
  return { fixture, engine, topic, adapter, act, outdated }
}

test('only a dry run lets the destination read the source for its preview', async t => {
  const { engine } = await linked(t)
  const create = (validateOnly: boolean) => engine.createMirror('west', mirrorRequest('orders'), { validateOnly })
  const definition = { ...linkRequest('west'), newMirrors: [mirrorRequest('orders')], deletedTopics: new Set<string>() }
  deepEqual(textsOf((await engine.checkDefinition(definition)).mirrorPreviews), ['orders ends at 3'])
  deepEqual(textsOf((await create(true)).warnings), ['orders ends at 3'])
  deepEqual(textsOf((await create(false)).warnings), ['orders is not read'])
})

test('the dry runs of a link preview each mirror that auto-creation would add', async t => {
  const { fixture, engine } = await linked(t)
  for (const name of ['other', '__lockstep_client_state', 'excluded']) fixture.source.addTopic(name, 1)
  const topicFilters = [
    { name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' },
    { name: 'excluded', patternType: 'LITERAL', filterType: 'EXCLUDE' },
  ]
  const automatic = new Map([
    ['auto.create.mirror.topics.enable', 'true'],
    ['auto.create.mirror.topics.filters', JSON.stringify({ topicFilters })],
  ])
  const expected = ['orders ends at 3', 'other ends at 0']
  const changes = [...automatic].map(([name, value]) => ({ name, value, operation: 'SET' as const }))
  deepEqual(textsOf((await engine.alterLinkConfigs('west', changes, { validateOnly: true })).warnings), expected)
  await engine.deleteLink('west', { force: false, validateOnly: false })
  const request = { ...linkRequest('west'), configs: new Map([...linkRequest('west').configs, ...automatic]) }
  const { warnings } = await engine.createLink(request, { validateOnly: true, validateLink: true })
  deepEqual(textsOf(warnings).slice(-2), expected)
  deepEqual(engine.listLinks(), [])
})

test('visible fillers degrade the health, and the principals of the fence are published as they change', async t => {
  const { fixture, engine, adapter } = await linked(t)
  await engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  Object.assign(adapter, { denied: ['User:app'], fillers: 'it has fillers' })
  await fixture.clock.advance(11_000)
  await fixture.settle()
  const { level, reasons } = engine.describeMirror('west', 'orders').health
  deepEqual([level, reasons.map(({ code }) => code)], ['DEGRADED', ['VISIBLE_FILLERS']])
  const last = fixture.cluster.statusRecords.map(decodeStatusRecord).findLast(change => change.kind === 'mirror')
  deepEqual(last?.record.deniedWriters, ['User:app'])
})

test('a stop that the destination refuses is not recorded, also through the deletion of the link', async t => {
  const { fixture, engine, adapter, act } = await linked(t)
  await engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  adapter.refusal = 'it has fillers'
  for (const validateOnly of [true, false]) {
    match((await act('failover', validateOnly))?.errorMessage ?? '', /cannot be stopped: it has fillers/)
    await rejects(engine.deleteLink('west', { force: true, validateOnly }), /it has fillers/)
  }
  adapter.refusal = undefined
  await fixture.mirrorAll()
  equal(engine.describeMirror('west', 'orders').status, 'ACTIVE')
  equal((await act('failover', false))?.errorMessage, null)
})

test('a failover that accepts the fillers overrides the refusal, and the link can then be deleted', async t => {
  const { fixture, engine, adapter, act } = await linked(t)
  await engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  adapter.refusal = 'it has fillers'
  match((await act('failover', true))?.errorMessage ?? '', /--accept-fillers/)
  for (const validateOnly of [true, false]) {
    const request = { selection: { names: ['orders'] }, validateOnly, acceptFillers: true }
    equal((await engine.alterMirrors('west', 'failover', request))[0]?.errorMessage, null)
  }
  equal(engine.describeMirror('west', 'orders').status, 'STOPPED')
  await engine.deleteLink('west', { force: false, validateOnly: false })
})

test('the fence learns of a synced config at once, and retention spares a compacted topic', async t => {
  const { fixture, engine, topic, adapter, act } = await linked(t)
  topic.configs.set('cleanup.policy', { value: 'delete', overridden: true })
  topic.configs.set('retention.bytes', { value: '1', overridden: true })
  await engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  for (const log of fixture.cluster.topicNamed('orders')?.logs ?? []) log.bytesAtRisk = 5
  const atRisk = async () => (await act('failover', true))?.retentionBytesAtRisk
  equal(await atRisk(), 5)
  topic.configs.set('cleanup.policy', { value: 'compact', overridden: true })
  await engine.runTask('west', 'TopicConfigsSync')
  await fixture.settle()
  deepEqual([adapter.policy, await atRisk()], ['compact', 0])
})

test('a name is free as soon as its topic is deleted, for a definition, a request and auto-creation', async t => {
  const { fixture, engine, outdated } = await linked(t)
  const deleted = (name: string) => outdated.set(name, { name, topicId: ZERO_UUID, partitions: 1 })
  deleted('orders')
  const definition = { ...linkRequest('west'), newMirrors: [mirrorRequest('orders')], deletedTopics: new Set<string>() }
  deepEqual((await engine.checkDefinition(definition)).mirrorErrors, [null])
  deleted('orders')
  await engine.createMirror('west', mirrorRequest('orders'))
  const topicFilters = [{ name: '*', patternType: 'LITERAL', filterType: 'INCLUDE' }]
  const configs = {
    'auto.create.mirror.topics.enable': 'true',
    'auto.create.mirror.topics.filters': JSON.stringify({ topicFilters }),
  }
  await engine.alterLinkConfigs(
    'west',
    Object.entries(configs).map(([name, value]) => ({ name, value, operation: 'SET' })),
    { validateOnly: false },
  )
  await fixture.settle()
  fixture.source.addTopic('clicks', 1)
  deleted('clicks')
  engine.runTask('west', 'AutoCreateMirror')
  await fixture.settle()
  equal(engine.describeMirror('west', 'clicks').status, 'ACTIVE')
})
