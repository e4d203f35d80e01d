/** What a cutover shows in its link, events and dry runs, the groups that resume after it, and the deletion of its link. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { CutoverRequest } from '../api/engine-api.ts'
import type { EngineWorld } from '../fakes/engine-world.ts'
import { commitAtSource, mirroring } from '../fakes/groups-world.ts'

const selection = { pattern: '.*' }
const blocking: CutoverRequest = { selection, blockWrites: true, sourceAllowsEveryone: true }
const link = (world: EngineWorld) => world.engine.describeLink('west')
const forced = { force: true, validateOnly: false }

async function run(world: EngineWorld, seconds: number): Promise<void> {
  for (let tick = 0; tick < seconds * 4; tick++) {
    await world.mirrorAll(1)
    await world.clock.advance(250)
  }
}

async function draining(request = blocking): Promise<EngineWorld> {
  const world = await mirroring()
  await world.engine.cutovers.begin('west', { ...request, quietPeriodMs: 100_000 })
  await run(world, 8)
  return world
}

test('a link shows the state, topics, block and deadline of its cutover, and is not healthy meanwhile', async () => {
  const world = await draining()
  const { cutover, health } = link(world)
  ok(cutover?.blockedSinceMs)
  deepEqual(
    [cutover.state, cutover.topics, cutover.deadlineMs],
    ['DRAINING', ['orders'], cutover.startTimeMs + 120_000],
  )
  equal(cutover.blockedMs, world.clock.nowMs() - cutover.blockedSinceMs)
  match(cutover.message, /^The cutover of orders is DRAINING\. It set a write block .* It rolls back at .* UTC/)
  deepEqual([health.level, health.reasons.map(({ code }) => code)], ['DEGRADED', ['CUTOVER_IN_PROGRESS']])
  const [row] = await world.engine.alterMirrors('west', 'failover', { selection, validateOnly: true })
  match(row?.warnings?.join() ?? '', /part of a cutover that is DRAINING/)
  const { ready, checks } = await world.engine.cutovers.check('west', blocking)
  deepEqual([ready, checks[0]?.findings], [false, [{ status: 'FAILED', subject: 'west', message: cutover.message }]])

  await world.engine.cutovers.abort('west')
  await run(world, 1)
  const after = link(world)
  deepEqual([after.health.level, after.cutover?.blockedMs, after.cutover?.deadlineMs], ['HEALTHY', 0, null])
  match(after.cutover?.message ?? '', /is ROLLED_BACK\..* Cause: The operator aborted it/)
})

test('a cutover without a write block claims none', async () => {
  const { cutover } = link(await draining({ selection }))
  deepEqual([cutover?.state, cutover?.blockedSinceMs, cutover?.blockedMs], ['DRAINING', null, 0])
})

test('each state of a cutover is an event, and another change of the link is none', async () => {
  const world = await mirroring()
  const states: string[] = []
  world.engine.events.subscribe(({ event }) => event.type === 'cutover' && states.push(event.cutover.state))
  await world.engine.cutovers.begin('west', blocking)
  await run(world, 20)
  deepEqual([...new Set(states)], ['PREPARING', 'BLOCKING', 'DRAINING', 'PROMOTING', 'COMPLETED'])
  states.length = 0
  const change = { name: 'consumer.offset.sync.ms', operation: 'SET', value: '7000' } as const
  await world.engine.alterLinkConfigs('west', [change], { validateOnly: false })
  deepEqual(states, [])
  deepEqual(link(world).health.reasons, [])
  match(link(world).cutover?.message ?? '', /COMPLETED\. The source has a write block on orders\.$/)
  await world.engine.cutovers.unblock('west', { topics: undefined, validateOnly: false })
  deepEqual([states, link(world).cutover?.blockedTopics], [['COMPLETED'], []])
})

test('a link cannot be deleted until the write block of its cutover is lifted', async () => {
  const world = await draining()
  for (const validateOnly of [true, false])
    await rejects(world.engine.deleteLink('west', { force: true, validateOnly }), /DRAINING.*leave its write block/)
  equal(world.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  await world.engine.cutovers.abort('west')
  await run(world, 1)
  await world.engine.deleteLink('west', forced)
  deepEqual([world.engine.listLinks(), world.source.admin.acls], [[], []])
})

test('a link whose source is lost during a cutover can be deleted after a failover', async () => {
  const world = await draining()
  world.source.failure = { failure: 'tcp', message: 'connection refused' }
  world.source.admin.effect = () => Promise.reject(new Error('connection refused'))
  await world.engine.cutovers.abort('west')
  await run(world, 90)
  equal(link(world).cutover?.state, 'ROLLING_BACK')
  ok((link(world).cutover?.blockedMs ?? 0) > 90_000)
  await rejects(world.engine.deleteLink('west', forced), /leave its write block/)
  const failover = world.engine.alterMirrors('west', 'failover', { selection, validateOnly: false })
  await run(world, 10)
  await failover
  const { warnings } = await world.engine.deleteLink('west', forced)
  match(warnings.join(), /write block on orders stays at the source/)
  deepEqual(world.engine.listLinks(), [])
})

test('after a cutover, each synced group shows whether it has resumed, and its lag', async () => {
  const world = await mirroring()
  await rejects(world.engine.listCutoverGroups('west'), /no cutover/)
  for (const group of ['assigned', 'joined', 'waiting']) commitAtSource(world, group, { 'orders/0': 7, 'orders/1': 4 })
  await world.engine.cutovers.begin('west', blocking)
  await run(world, 20)
  const [assigned, joined] = [world.cluster.groups.get('assigned'), world.cluster.groups.get('joined')]
  ok(assigned && joined)
  for (const [place, offset] of assigned.offsets)
    if (offset.partition === 0) assigned.offsets.set(place, { ...offset, offset: 9 })
  world.cluster.groups.set('joined', { ...joined, hasMembers: true })
  await world.engine.stop()
  await world.start()
  deepEqual(await world.engine.listCutoverGroups('west'), [
    { group: 'assigned', hasResumed: true, hasMembers: false, lag: 1, problem: null },
    { group: 'joined', hasResumed: true, hasMembers: true, lag: 3, problem: null },
    { group: 'waiting', hasResumed: false, hasMembers: false, lag: 3, problem: null },
  ])
})
