/** SYNCED means that this cluster holds the source's commit now, and a failover syncs once more within a time limit. */

import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { sleep } from '../../core/async/clock.ts'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import { batchAt, EngineFixture, mirrorRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, here, mirroring, round } from '../fakes/groups-fixture.ts'
import { clampedOffset } from '../tasks/groups/plan-group.ts'

const refused = { failure: 'tcp', message: 'connection refused' } as const

/** Group `billing` has offset 5 of 10 at both clusters. */
async function synced(t: TestContext): Promise<EngineFixture> {
  const fixture = await mirroring()
  t.after(() => fixture.engine.stop())
  for (const log of fixture.cluster.topicNamed('orders')?.logs ?? []) log.flushedOffset = log.logEndOffset
  commitAtSource(fixture, 'billing', { 'orders/0': 5 })
  await round(fixture)
  deepEqual(states(fixture), ['SYNCED'])
  return fixture
}

const states = (fixture: EngineFixture) => fixture.engine.listGroupOffsets('west').map(({ state }) => state)
const metadataHere = (fixture: EngineFixture) =>
  fixture.cluster.groups.get('billing')?.offsets.get('orders/0')?.metadata
const commits = (fixture: EngineFixture) =>
  fixture.process.effects.filter(effect => effect === 'commit group offsets').length

async function alter(fixture: EngineFixture, action: MirrorAction, validateOnly = false) {
  const [row] = await fixture.engine.alterMirrors('west', action, { selection: { pattern: '.*' }, validateOnly })
  ok(row)
  equal(row.errorMessage, null)
  return row
}

test('a commit that changes only the metadata is synced', async t => {
  const fixture = await synced(t)
  fixture.source.groups.get('billing')?.set('orders/0', { offset: 5, metadata: 'checkpoint 2' })
  await round(fixture)
  deepEqual([metadataHere(fixture), states(fixture)], ['checkpoint 2', ['SYNCED']])
})

test('the same offset with the metadata of a local client is a conflict', async t => {
  const fixture = await synced(t)
  fixture.cluster.commit('billing', [{ topic: 'orders', partition: 0, offset: 7, metadata: 'local' }])
  commitAtSource(fixture, 'billing', { 'orders/0': 7 })
  await round(fixture)
  deepEqual([metadataHere(fixture), states(fixture)], ['local', ['CONFLICT']])
})

test('a group that is adopted while it has members returns to the offset that was synced before', async t => {
  const fixture = await synced(t)
  fixture.cluster.commit('billing', [{ topic: 'orders', partition: 0, offset: 8, metadata: '' }])
  const group = fixture.cluster.groups.get('billing')
  ok(group)
  group.hasMembers = true
  await fixture.engine.adoptGroup('west', 'billing')
  await round(fixture)
  group.hasMembers = false
  await round(fixture)
  deepEqual([states(fixture), here(fixture, 'billing')], [['SYNCED'], { 'orders/0': 5 }])
})

test("a client's commit that equals the commit at the source is shown as the synced one", async t => {
  const fixture = await synced(t)
  fixture.cluster.commit('billing', [{ topic: 'orders', partition: 0, offset: 8, metadata: '' }])
  fixture.source.groups.get('billing')?.set('orders/0', { offset: 8, metadata: '' })
  await round(fixture)
  const [row] = fixture.engine.listGroupOffsets('west')
  deepEqual([row?.state, row?.sourceOffset, row?.syncedOffset], ['SYNCED', 8, 8])
})

test('an offset that is deleted here is not SYNCED, even before the next round', async t => {
  const fixture = await synced(t)
  fixture.cluster.groups.delete('billing')
  await fixture.engine.checkGroupOffsets('west')
  deepEqual(states(fixture), ['STALE'])
})

const interruptions: Readonly<Record<string, (fixture: EngineFixture) => unknown>> = {
  'the mirror is paused': fixture => alter(fixture, 'pause'),
  'the link is paused': fixture =>
    fixture.engine.alterLinkConfigs('west', [{ name: 'cluster.link.paused', operation: 'SET', value: 'true' }], {
      validateOnly: false,
    }),
  'the source is down': fixture => Object.assign(fixture.source, { failure: refused }),
  'the source is down and the node has restarted': fixture => {
    fixture.source.failure = refused
    return fixture.start()
  },
  'the source topic is recreated': fixture => fixture.source.addTopic('orders', 2),
  'the partition has diverged': fixture => {
    fixture.source.topics.get('orders')?.partitions[0]?.truncateTo(0)
    return fixture.mirrorAll()
  },
}

for (const [name, interrupt] of Object.entries(interruptions))
  test(`while ${name}, offsets are STALE, renewed before they expire, and restored`, async t => {
    const fixture = await synced(t)
    await interrupt(fixture)
    commitAtSource(fixture, 'billing', { 'orders/0': 9 })
    await round(fixture)
    deepEqual(
      fixture.engine.listGroupOffsets('west').map(({ state, ageMs }) => [state, ageMs]),
      [['STALE', 30_000]],
    )
    const before = commits(fixture)
    for (let count = 0; count < 10; count++) await round(fixture)
    equal(commits(fixture), before + 1)
    fixture.cluster.groups.delete('billing')
    await round(fixture)
    deepEqual(
      [here(fixture, 'billing'), metadataHere(fixture), states(fixture)],
      [{ 'orders/0': 5 }, 'of billing', ['STALE']],
    )
  })

test('a group that is deleted at the source is not listed, and an outage does not bring it back', async t => {
  const fixture = await synced(t)
  fixture.source.groups.delete('billing')
  await round(fixture)
  deepEqual([states(fixture), here(fixture, 'billing')], [[], { 'orders/0': 5 }])
  fixture.cluster.groups.delete('billing')
  fixture.source.failure = refused
  await fixture.start()
  await round(fixture)
  deepEqual([states(fixture), here(fixture, 'billing')], [[], {}])
})

test('offsets that are deleted at the source are cleared, also across a restart, and a new commit is synced', async t => {
  const fixture = await synced(t)
  fixture.source.groups.delete('billing')
  await fixture.start()
  for (let count = 0; count < 2; count++) await round(fixture)
  deepEqual(here(fixture, 'billing'), {})
  equal(fixture.cluster.stateRecords.findLast(({ key }) => key.includes('billing'))?.value, null)
  commitAtSource(fixture, 'billing', { 'orders/0': 2 })
  await round(fixture)
  deepEqual([states(fixture), here(fixture, 'billing')], [['SYNCED'], { 'orders/0': 2 }])
})

test("a promote's final sync clears at once, and only the partitions that the source lacks", async t => {
  const fixture = await synced(t)
  commitAtSource(fixture, 'billing', { 'orders/1': 3 })
  await alter(fixture, 'promote')
  await fixture.clock.advance(2000)
  await fixture.settle()
  deepEqual(here(fixture, 'billing'), { 'orders/1': 3 })
})

test('a failover keeps an offset that the failing source has only just stopped reporting', async t => {
  const fixture = await synced(t)
  fixture.source.groups.delete('billing')
  await alter(fixture, 'failover')
  deepEqual(here(fixture, 'billing'), { 'orders/0': 5 })
})

const clearedWarning = async (fixture: EngineFixture, validateOnly = true) =>
  (await alter(fixture, 'failover', validateOnly)).warnings?.find(({ code }) => code === 'GROUP_OFFSETS_CLEARED')

async function cleared(t: TestContext): Promise<EngineFixture> {
  const fixture = await synced(t)
  commitAtSource(fixture, 'billing', { 'orders/0': 5, 'orders/1': 3 })
  await round(fixture)
  fixture.source.groups.delete('billing')
  for (let count = 0; count < 2; count++) await round(fixture)
  deepEqual(here(fixture, 'billing'), {})
  return fixture
}

test('a failover lists the cleared offsets that the source does not have again, also after a restart', async t => {
  const fixture = await cleared(t)
  commitAtSource(fixture, 'billing', { 'orders/0': 6 })
  await fixture.start()
  await round(fixture)
  match(
    (await clearedWarning(fixture, false))?.message ?? '',
    /kafka-consumer-groups .*: "billing" to 3 in partition 1\.$/,
  )
})

test('cleared offsets are kept for a week', async t => {
  const fixture = await cleared(t)
  const afterDays = async (days: number) => {
    fixture.clock.skip(days * 86_400_000)
    await round(fixture)
    return (await clearedWarning(fixture))?.code
  }
  deepEqual([await afterDays(6), await afterDays(1)], ['GROUP_OFFSETS_CLEARED', undefined])
})

const reasonsToKeep: Readonly<Record<string, (fixture: EngineFixture) => unknown>> = {
  'has members here': ({ cluster }) => Object.assign(cluster.groups.get('billing') ?? {}, { hasMembers: true }),
  'has committed here': ({ cluster }) =>
    cluster.commit('billing', [{ topic: 'orders', partition: 1, offset: 2, metadata: '' }]),
  'has an offline coordinator': ({ source }) => source.offlineGroups.add('billing'),
  'has a pending commit there': ({ source }) =>
    Object.assign(source, { pendingCommits: new Map([['billing', ['orders/0']]]) }),
  'has lost its source topic': ({ source }) => source.topics.delete('orders'),
}

for (const [reason, cause] of Object.entries(reasonsToKeep))
  test(`a group that is missing at the source keeps its offsets if it ${reason}`, async t => {
    const fixture = await synced(t)
    fixture.source.groups.delete('billing')
    await round(fixture)
    cause(fixture)
    for (let count = 0; count < 3; count++) await round(fixture)
    equal(here(fixture, 'billing')['orders/0'], 5)
  })

test('the record of a group that has moved here lasts until its offsets expire', async t => {
  const fixture = await synced(t)
  const lastRecordAfterAnHour = async () => {
    fixture.clock.skip(3_600_000)
    await round(fixture)
    return fixture.cluster.stateRecords.findLast(({ key }) => key.includes('billing'))?.value
  }
  reasonsToKeep['has members here']?.(fixture)
  fixture.source.groups.delete('billing')
  await round(fixture)
  ok(await lastRecordAfterAnHour())
  fixture.cluster.groups.delete('billing')
  equal(await lastRecordAfterAnHour(), null)
})

test('commits for a deleted mirror are not applied to a new mirror of the same name', async t => {
  const fixture = await synced(t)
  await fixture.clock.advance(1)
  fixture.cluster.deleteTopic('orders')
  fixture.cluster.groups.clear()
  await fixture.settle()
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  fixture.source.failure = refused
  await round(fixture)
  deepEqual([states(fixture), here(fixture, 'billing')], [[], {}])
})

for (const isPaused of [false, true])
  test(`a failover of ${isPaused ? 'a paused' : 'an active'} mirror syncs once more, and its dry run does not`, async t => {
    const fixture = await synced(t)
    if (isPaused) await alter(fixture, 'pause')
    commitAtSource(fixture, 'billing', { 'orders/0': 10 })
    commitAtSource(fixture, 'new', { 'orders/1': 2 })
    await fixture.clock.advance(7000)
    const ages = async (validateOnly: boolean) =>
      (await alter(fixture, 'failover', validateOnly)).groupOffsets?.map(
        row => `${row.group} ${row.state} ${row.ageMs}`,
      )
    deepEqual(await ages(true), ['billing STALE 7000', 'new STALE null'])
    deepEqual(here(fixture, 'billing'), { 'orders/0': 5 })
    deepEqual(await ages(false), ['billing SYNCED 0', 'new SYNCED 0'])
    deepEqual([here(fixture, 'billing'), here(fixture, 'new')], [{ 'orders/0': 10 }, { 'orders/1': 2 }])
  })

test('a forced link deletion syncs once more', async t => {
  const fixture = await synced(t)
  commitAtSource(fixture, 'billing', { 'orders/0': 10 })
  await fixture.engine.deleteLink('west', { force: true, validateOnly: false })
  deepEqual(here(fixture, 'billing'), { 'orders/0': 10 })
})

test('a failover warns of groups that it could not sync', async t => {
  const fixture = await synced(t)
  commitAtSource(fixture, 'billing', { 'orders/0': 15 })
  commitAtSource(fixture, 'live', { 'orders/0': 1 })
  fixture.cluster.groups.set('live', { offsets: new Map(), hasMembers: true })
  match(textsOf((await alter(fixture, 'failover')).warnings).join(), /billing \(CLAMPED\), live \(IN_USE\)/)
})

test('a clamped offset reaches the known commit at a failover without the source', async t => {
  const fixture = await synced(t)
  fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(10, 10))
  commitAtSource(fixture, 'billing', { 'orders/0': 15 })
  await round(fixture)
  deepEqual([here(fixture, 'billing'), states(fixture)], [{ 'orders/0': 10 }, ['CLAMPED']])
  await fixture.mirrorAll()
  fixture.source.failure = refused
  await alter(fixture, 'failover')
  deepEqual([here(fixture, 'billing'), metadataHere(fixture)], [{ 'orders/0': 15 }, 'of billing'])
})

test('a silent source delays the failover of 20 topics by 800 ms in total [failover-sync: standalone, joined, client]', async t => {
  const fixture = await synced(t)
  for (let index = 1; index < 20; index++) {
    fixture.source.addTopic(`topic-${index}`, 1)
    await fixture.engine.createMirror('west', mirrorRequest(`topic-${index}`))
  }
  const silence = Promise.withResolvers<void>()
  fixture.source.metadataSilence = silence.promise
  commitAtSource(fixture, 'billing', { 'orders/0': 9 })
  // A periodic round is stuck too, and gets its response only after the failover.
  fixture.engine.runTask('west', 'ConsumerOffsetSync')
  const failover = alter(fixture, 'failover')
  await fixture.settle()
  await fixture.clock.advance(800)
  const { groupOffsets, warnings } = await failover
  silence.resolve()
  await fixture.settle()
  equal(fixture.engine.listMirrors({ link: 'west', status: 'STOPPED' }).length, 20)
  deepEqual(
    groupOffsets?.map(({ state, ageMs }) => [state, ageMs]),
    [['STALE', 800]],
  )
  match(textsOf(warnings).join(), /final offset sync failed \(no response within 800 ms\)/)
  deepEqual(here(fixture, 'billing'), { 'orders/0': 5 })
})

test('a link can let its failover wait for a slow source', async t => {
  const fixture = await synced(t)
  const change = { name: 'mirror.failover.source.timeout.ms', operation: 'SET', value: '5000' } as const
  await fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false })
  await fixture.settle()
  const silence = Promise.withResolvers<void>()
  fixture.source.metadataSilence = silence.promise
  commitAtSource(fixture, 'billing', { 'orders/0': 9 })
  const failover = alter(fixture, 'failover')
  await fixture.settle()
  await fixture.clock.advance(4000)
  silence.resolve()
  doesNotMatch(textsOf((await failover).warnings).join(), /sync failed|does not respond/)
  deepEqual(here(fixture, 'billing'), { 'orders/0': 9 })
})

test('below min.insync.replicas, an offset is clamped to what a failover keeps', () => {
  const log = { logStartOffset: 0, highWatermark: 3, underMinIsr: { inSync: 2, required: 3, replicatedEnd: 8 } }
  const clamp = (offset: number) => clampedOffset({ topic: 'orders', partition: 0, offset, metadata: '' }, log).offset
  deepEqual([clamp(7), clamp(9)], [7, 8])
})

test("a drill's dry run waits for a slow source, and first clears the offsets that the source has deleted", async t => {
  const fixture = new EngineFixture()
  const slow = { delayMs: 0 }
  const open = fixture.source.open.bind(fixture.source)
  t.mock.method(fixture.source, 'open', (...settings: Parameters<typeof open>) => {
    const source = open(...settings)
    const describeTopics: typeof source.describeTopics = async (...query) => {
      if (slow.delayMs > 0) await sleep(fixture.clock, slow.delayMs)
      return await source.describeTopics(...query)
    }
    return { ...source, describeTopics }
  })
  await mirroring(undefined, fixture)
  t.after(() => fixture.engine.stop())
  commitAtSource(fixture, 'billing', { 'orders/0': 5 })
  await round(fixture)
  fixture.source.groups.delete('billing')
  slow.delayMs = 1000
  const codes = async (isDrill: boolean) => {
    const rows = fixture.engine.alterMirrors('west', 'failover', {
      selection: { names: ['orders'] },
      validateOnly: true,
      isDrill,
    })
    for (let second = 0; second < 12; second++) await fixture.settle().then(() => fixture.clock.advance(1000))
    return (await rows)[0]?.warnings?.map(({ code }) => code)
  }
  ok((await codes(false))?.includes('LAG_OUTDATED'))
  deepEqual([await codes(true), here(fixture, 'billing')], [['GROUP_OFFSETS_CLEARED'], {}])
})
