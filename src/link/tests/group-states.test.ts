/** SYNCED means that this cluster holds the source's commit now, and a failover syncs once more within a time limit. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { MirrorVerb } from '../api/engine-api.ts'
import { batchAt, type EngineWorld, mirrorRequest } from '../fakes/engine-world.ts'
import { commitAtSource, here, mirroring, round } from '../fakes/groups-world.ts'
import { clampedOffset } from '../tasks/groups/plan-group.ts'

const refused = { failure: 'tcp', message: 'connection refused' } as const

/** Group `billing` has offset 5 of 10 at both clusters. */
async function synced(t: TestContext): Promise<EngineWorld> {
  const world = await mirroring()
  t.after(() => world.engine.stop())
  for (const log of world.cluster.topicNamed('orders')?.logs ?? []) log.flushedOffset = log.logEndOffset
  commitAtSource(world, 'billing', { 'orders/0': 5 })
  await round(world)
  deepEqual(states(world), ['SYNCED'])
  return world
}

const states = (world: EngineWorld) => world.engine.listGroupOffsets('west').map(({ state }) => state)
const metadataHere = (world: EngineWorld) => world.cluster.groups.get('billing')?.offsets.get('orders/0')?.metadata
const commits = (world: EngineWorld) => world.process.effects.filter(effect => effect === 'commit group offsets').length

async function alter(world: EngineWorld, verb: MirrorVerb, validateOnly = false) {
  const [row] = await world.engine.alterMirrors('west', verb, { selection: { pattern: '.*' }, validateOnly })
  ok(row)
  equal(row.errorMessage, null)
  return row
}

test('a commit that changes only the metadata is synced', async t => {
  const world = await synced(t)
  world.source.groups.get('billing')?.set('orders/0', { offset: 5, metadata: 'checkpoint 2' })
  await round(world)
  deepEqual([metadataHere(world), states(world)], ['checkpoint 2', ['SYNCED']])
})

test('the same offset with the metadata of a local client is a conflict', async t => {
  const world = await synced(t)
  world.cluster.commit('billing', [{ topic: 'orders', partition: 0, offset: 7, metadata: 'local' }])
  commitAtSource(world, 'billing', { 'orders/0': 7 })
  await round(world)
  deepEqual([metadataHere(world), states(world)], ['local', ['CONFLICT']])
})

test('an offset that is deleted here is not SYNCED, even before the next round', async t => {
  const world = await synced(t)
  world.cluster.groups.delete('billing')
  await world.engine.checkGroupOffsets('west')
  deepEqual(states(world), ['STALE'])
})

const interruptions: Readonly<Record<string, (world: EngineWorld) => unknown>> = {
  'the mirror is paused': world => alter(world, 'pause'),
  'the link is paused': world =>
    world.engine.alterLinkConfigs('west', [{ name: 'cluster.link.paused', operation: 'SET', value: 'true' }], {
      validateOnly: false,
    }),
  'the source is down': world => Object.assign(world.source, { failure: refused }),
  'the source is down and the node has restarted': world => {
    world.source.failure = refused
    return world.start()
  },
  'the source topic is recreated': world => world.source.addTopic('orders', 2),
  'the partition has diverged': world => {
    world.source.topics.get('orders')?.partitions[0]?.truncateTo(0)
    return world.mirrorAll()
  },
}

for (const [name, interrupt] of Object.entries(interruptions))
  test(`while ${name}, offsets are STALE, renewed before they expire, and restored`, async t => {
    const world = await synced(t)
    await interrupt(world)
    commitAtSource(world, 'billing', { 'orders/0': 9 })
    await round(world)
    deepEqual(
      world.engine.listGroupOffsets('west').map(({ state, ageMs }) => [state, ageMs]),
      [['STALE', 30_000]],
    )
    const before = commits(world)
    for (let count = 0; count < 10; count++) await round(world)
    equal(commits(world), before + 1)
    world.cluster.groups.delete('billing')
    await round(world)
    deepEqual(
      [here(world, 'billing'), metadataHere(world), states(world)],
      [{ 'orders/0': 5 }, 'of billing', ['STALE']],
    )
  })

test('a group that is deleted at the source is not listed, and an outage does not bring it back', async t => {
  const world = await synced(t)
  world.source.groups.delete('billing')
  await round(world)
  deepEqual([states(world), here(world, 'billing')], [[], { 'orders/0': 5 }])
  world.cluster.groups.delete('billing')
  world.source.failure = refused
  await world.start()
  await round(world)
  deepEqual([states(world), here(world, 'billing')], [[], {}])
})

test('commits for a deleted mirror are not applied to a new mirror of the same name', async t => {
  const world = await synced(t)
  await world.clock.advance(1)
  world.cluster.deleteTopic('orders')
  world.cluster.groups.clear()
  await world.settle()
  await world.engine.createMirror('west', mirrorRequest('orders'))
  await world.mirrorAll()
  world.source.failure = refused
  await round(world)
  deepEqual([states(world), here(world, 'billing')], [[], {}])
})

for (const isPaused of [false, true])
  test(`a failover of ${isPaused ? 'a paused' : 'an active'} mirror syncs once more, and its dry run does not`, async t => {
    const world = await synced(t)
    if (isPaused) await alter(world, 'pause')
    commitAtSource(world, 'billing', { 'orders/0': 10 })
    commitAtSource(world, 'new', { 'orders/1': 2 })
    await world.clock.advance(7000)
    const ages = async (validateOnly: boolean) =>
      (await alter(world, 'failover', validateOnly)).groupOffsets?.map(row => `${row.group} ${row.state} ${row.ageMs}`)
    deepEqual(await ages(true), ['billing STALE 7000', 'new STALE null'])
    deepEqual(here(world, 'billing'), { 'orders/0': 5 })
    deepEqual(await ages(false), ['billing SYNCED 0', 'new SYNCED 0'])
    deepEqual([here(world, 'billing'), here(world, 'new')], [{ 'orders/0': 10 }, { 'orders/1': 2 }])
  })

test('a forced link deletion syncs once more', async t => {
  const world = await synced(t)
  commitAtSource(world, 'billing', { 'orders/0': 10 })
  await world.engine.deleteLink('west', { force: true, validateOnly: false })
  deepEqual(here(world, 'billing'), { 'orders/0': 10 })
})

test('a failover warns of groups that it could not sync', async t => {
  const world = await synced(t)
  commitAtSource(world, 'billing', { 'orders/0': 15 })
  commitAtSource(world, 'live', { 'orders/0': 1 })
  world.cluster.groups.set('live', { offsets: new Map(), hasMembers: true })
  match((await alter(world, 'failover')).warnings?.join() ?? '', /billing \(CLAMPED\), live \(IN_USE\)/)
})

test('a clamped offset reaches the known commit at a failover without the source', async t => {
  const world = await synced(t)
  commitAtSource(world, 'billing', { 'orders/0': 15 })
  await round(world)
  deepEqual([here(world, 'billing'), states(world)], [{ 'orders/0': 10 }, ['CLAMPED']])
  world.source.topics.get('orders')?.partitions[0]?.append(batchAt(10, 10))
  await world.mirrorAll()
  world.source.failure = refused
  await alter(world, 'failover')
  deepEqual([here(world, 'billing'), metadataHere(world)], [{ 'orders/0': 15 }, 'of billing'])
})

test('a silent source delays the failover of 20 topics by 800 ms in total', async t => {
  const world = await synced(t)
  for (let index = 1; index < 20; index++) {
    world.source.addTopic(`topic-${index}`, 1)
    await world.engine.createMirror('west', mirrorRequest(`topic-${index}`))
  }
  const silence = Promise.withResolvers<void>()
  world.source.metadataSilence = silence.promise
  commitAtSource(world, 'billing', { 'orders/0': 9 })
  // A periodic round is stuck too, and gets its response only after the failover.
  world.engine.runTask('west', 'ConsumerOffsetSync')
  const failover = alter(world, 'failover')
  await world.settle()
  await world.clock.advance(800)
  const { groupOffsets, warnings } = await failover
  silence.resolve()
  await world.settle()
  equal(world.engine.listMirrors({ link: 'west', status: 'STOPPED' }).length, 20)
  deepEqual(
    groupOffsets?.map(({ state, ageMs }) => [state, ageMs]),
    [['STALE', 800]],
  )
  match(warnings?.join() ?? '', /final offset sync failed \(no response within 800 ms\)/)
  deepEqual(here(world, 'billing'), { 'orders/0': 5 })
})

test('below min.insync.replicas, an offset is clamped to what a failover keeps', () => {
  const log = { logStartOffset: 0, highWatermark: 3, underMinIsr: { inSync: 2, required: 3, replicatedEnd: 8 } }
  const clamp = (offset: number) => clampedOffset({ topic: 'orders', partition: 0, offset, metadata: '' }, log).offset
  deepEqual([clamp(7), clamp(9)], [7, 8])
})
