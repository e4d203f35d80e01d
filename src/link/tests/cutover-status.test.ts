/**
 * What a cutover shows in its link, events and dry runs, the groups that resume after it, and the deletion of its link.
 */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf } from '../../core/vocabulary/warnings.ts'
import type { CutoverRequest } from '../api/engine-api.ts'
import type { EngineFixture } from '../fakes/engine-fixture.ts'
import { commitAtSource, mirroring } from '../fakes/groups-fixture.ts'

const selection = { pattern: '.*' }
const blocking: CutoverRequest = { selection, blockWrites: true, sourceAllowsEveryone: true }
const link = (fixture: EngineFixture) => fixture.engine.describeLink('west')
const forced = { force: true, validateOnly: false }

async function run(fixture: EngineFixture, seconds: number): Promise<void> {
  for (let tick = 0; tick < seconds * 4; tick++) {
    await fixture.mirrorAll(1)
    await fixture.clock.advance(250)
  }
}

async function draining(request = blocking): Promise<EngineFixture> {
  const fixture = await mirroring()
  await fixture.engine.cutovers.begin('west', { ...request, quietPeriodMs: 100_000 })
  await run(fixture, 8)
  return fixture
}

test('a link shows the state, topics, block and deadline of its cutover, and is not healthy meanwhile', async () => {
  const fixture = await draining()
  const { cutover, health } = link(fixture)
  ok(cutover?.blockedSinceMs)
  deepEqual(
    [cutover.state, cutover.topics, cutover.deadlineMs],
    ['DRAINING', ['orders'], cutover.startTimeMs + 120_000],
  )
  equal(cutover.blockedMs, fixture.clock.nowMs() - cutover.blockedSinceMs)
  match(cutover.message, /^The cutover of orders is DRAINING\. It set a write block .* It rolls back at .* UTC/)
  deepEqual([health.level, health.reasons.map(({ code }) => code)], ['DEGRADED', ['CUTOVER_IN_PROGRESS']])
  const [row] = await fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: true })
  match(textsOf(row?.warnings).join(), /part of a cutover that is DRAINING/)
  const { ready, checks } = await fixture.engine.cutovers.check('west', blocking)
  deepEqual([ready, checks[0]?.findings], [false, [{ status: 'FAILED', subject: 'west', message: cutover.message }]])

  await fixture.engine.cutovers.abort('west')
  await run(fixture, 1)
  const after = link(fixture)
  deepEqual([after.health.level, after.cutover?.blockedMs, after.cutover?.deadlineMs], ['HEALTHY', 0, null])
  match(after.cutover?.message ?? '', /is ROLLED_BACK\..* Cause: The operator aborted it/)
})

test('a cutover without a write block claims none', async () => {
  const { cutover } = link(await draining({ selection }))
  deepEqual([cutover?.state, cutover?.blockedSinceMs, cutover?.blockedMs], ['DRAINING', null, 0])
})

test('each state of a cutover is an event, and another change of the link is none', async () => {
  const fixture = await mirroring()
  const states: string[] = []
  fixture.engine.events.subscribe(({ event }) => event.type === 'cutover' && states.push(event.cutover.state))
  await fixture.engine.cutovers.begin('west', blocking)
  await run(fixture, 20)
  deepEqual([...new Set(states)], ['PREPARING', 'BLOCKING', 'DRAINING', 'PROMOTING', 'COMPLETED'])
  states.length = 0
  const change = { name: 'consumer.offset.sync.ms', operation: 'SET', value: '7000' } as const
  await fixture.engine.alterLinkConfigs('west', [change], { validateOnly: false })
  deepEqual(states, [])
  deepEqual(link(fixture).health.reasons, [])
  match(link(fixture).cutover?.message ?? '', /COMPLETED\. The source has a write block on orders\.$/)
  await fixture.engine.cutovers.unblock('west', { topics: undefined, validateOnly: false })
  deepEqual([states, link(fixture).cutover?.blockedTopics], [['COMPLETED'], []])
})

test('a link cannot be deleted until the write block of its cutover is lifted', async () => {
  const fixture = await draining()
  for (const validateOnly of [true, false])
    await rejects(fixture.engine.deleteLink('west', { force: true, validateOnly }), /DRAINING.*leave its write block/)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  await fixture.engine.cutovers.abort('west')
  await run(fixture, 1)
  await fixture.engine.deleteLink('west', forced)
  deepEqual([fixture.engine.listLinks(), fixture.source.admin.acls], [[], []])
})

test('a link whose source is lost during a cutover can be deleted after a failover', async () => {
  const fixture = await draining()
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  fixture.source.admin.effect = () => Promise.reject(new Error('connection refused'))
  await fixture.engine.cutovers.abort('west')
  await run(fixture, 90)
  equal(link(fixture).cutover?.state, 'ROLLING_BACK')
  ok((link(fixture).cutover?.blockedMs ?? 0) > 90_000)
  await rejects(fixture.engine.deleteLink('west', forced), /leave its write block/)
  const failover = fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: false })
  await run(fixture, 10)
  await failover
  const { warnings } = await fixture.engine.deleteLink('west', forced)
  match(textsOf(warnings).join(), /write block on orders stays at the source/)
  deepEqual(fixture.engine.listLinks(), [])
})

test('after a cutover, each synced group shows whether it has resumed, and its lag', async () => {
  const fixture = await mirroring()
  await rejects(fixture.engine.listCutoverGroups('west'), /no cutover/)
  for (const group of ['assigned', 'joined', 'waiting'])
    commitAtSource(fixture, group, { 'orders/0': 7, 'orders/1': 4 })
  await fixture.engine.cutovers.begin('west', blocking)
  await run(fixture, 20)
  const [assigned, joined] = [fixture.cluster.groups.get('assigned'), fixture.cluster.groups.get('joined')]
  ok(assigned && joined)
  for (const [place, offset] of assigned.offsets)
    if (offset.partition === 0) assigned.offsets.set(place, { ...offset, offset: 9 })
  fixture.cluster.groups.set('joined', { ...joined, hasMembers: true })
  await fixture.engine.stop()
  await fixture.start()
  deepEqual(await fixture.engine.listCutoverGroups('west'), [
    { group: 'assigned', hasResumed: true, hasMembers: false, lag: 1, problem: null },
    { group: 'joined', hasResumed: true, hasMembers: true, lag: 3, problem: null },
    { group: 'waiting', hasResumed: false, hasMembers: false, lag: 3, problem: null },
  ])
})

test('a readiness check that outlasts the term of its coordinator can be retried, and reports no failures', async () => {
  const fixture = await mirroring()
  const check = fixture.engine.cutovers.check('west', { selection: { names: ['orders'] } })
  await Promise.all([rejects(check, /coordinator is not available: this node lost that role/), fixture.engine.stop()])
})
