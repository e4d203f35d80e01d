/**
 * Start offsets of share groups follow the source beside the offsets of consumers: clamped, and only where nobody here
 * is in the way.
 */
import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { EngineFixture } from '../fakes/engine-fixture.ts'
import { commitAtSource, here, mirroring, round, rows } from '../fakes/groups-fixture.ts'

const shareStartsHere = (fixture: EngineFixture, group: string) =>
  Object.fromEntries(
    [...(fixture.cluster.shareGroups.get(group)?.offsets ?? [])].map(([place, { offset }]) => [place, offset]),
  )

const shareTask = (fixture: EngineFixture) => {
  const task = fixture.engine.describeLink('west').tasks.find(({ name }) => name === 'ShareGroupOffsetSync')
  return [task?.state, task?.reason]
}

test('start offsets of share groups arrive, clamped to what the mirror has, beside those of consumers', async () => {
  const fixture = await mirroring()
  fixture.source.shareGroups?.set(
    'workers',
    new Map([
      ['orders/0', 7],
      ['orders/1', 9],
      ['other/0', 1],
    ]),
  )
  fixture.source.shareGroups?.set('secret-workers', new Map([['orders/0', 7]]))
  commitAtSource(fixture, 'billing', { 'orders/0': 3 })
  await round(fixture)
  deepEqual(shareStartsHere(fixture, 'workers'), { 'orders/0': 7, 'orders/1': 4 })
  deepEqual(shareStartsHere(fixture, 'secret-workers'), {})
  deepEqual([here(fixture, 'billing'), here(fixture, 'workers')], [{ 'orders/0': 3 }, {}])
  deepEqual(rows(fixture), [
    ['billing', 0, 'SYNCED', false],
    ['workers', 0, 'SYNCED', false],
    ['workers', 1, 'CLAMPED', true],
  ])
  fixture.source.shareGroups?.set('workers', new Map([['orders/0', 2]]))
  await round(fixture)
  deepEqual(shareStartsHere(fixture, 'workers'), { 'orders/0': 2, 'orders/1': 4 })
  deepEqual(shareTask(fixture), ['ACTIVE', undefined])
  await fixture.engine.stop()
})

test('a share group that has members here, or was moved by somebody else, is listed and left alone', async () => {
  const fixture = await mirroring()
  fixture.source.shareGroups?.set('busy', new Map([['orders/0', 7]]))
  fixture.source.shareGroups?.set('moved', new Map([['orders/0', 7]]))
  fixture.cluster.shareGroups.set('busy', { offsets: new Map(), hasMembers: true })
  const moved = { topic: 'orders', partition: 0, offset: 3, metadata: '' }
  fixture.cluster.shareGroups.set('moved', { offsets: new Map([['orders/0', moved]]), hasMembers: false })
  await round(fixture)
  deepEqual(rows(fixture), [
    ['busy', 0, 'IN_USE', false],
    ['moved', 0, 'CONFLICT', false],
  ])
  equal(await fixture.engine.adoptGroup('west', 'moved'), 1)
  await fixture.settle()
  deepEqual(shareStartsHere(fixture, 'moved'), { 'orders/0': 7 })
  await fixture.engine.stop()
})

test('a source without share groups is no error, and noticed when it gets them', async () => {
  const fixture = await mirroring()
  fixture.source.shareGroups = undefined
  await round(fixture)
  const [state, reason] = shareTask(fixture)
  equal(state, 'NOT_CONFIGURED')
  match(reason ?? '', /source has no share groups/)
  fixture.source.shareGroups = new Map([['workers', new Map([['orders/0', 7]])]])
  await round(fixture)
  deepEqual([shareTask(fixture)[0], shareStartsHere(fixture, 'workers')], ['ACTIVE', { 'orders/0': 7 }])
  await fixture.engine.stop()
})

test('a promote brings share groups in step first, and names those that it could not', async () => {
  const fixture = await mirroring()
  await round(fixture)
  fixture.source.shareGroups?.set('workers', new Map([['orders/0', 5]]))
  const selection = { names: ['orders'] }
  const [dry] = await fixture.engine.alterMirrors('west', 'promote', { selection, validateOnly: true })
  deepEqual([dry?.groupsBehind, dry?.groupsInUse], [['workers'], []])
  await fixture.engine.alterMirrors('west', 'promote', { selection, validateOnly: false })
  await fixture.clock.advance(2000)
  await fixture.settle()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  deepEqual(shareStartsHere(fixture, 'workers'), { 'orders/0': 5 })
  await fixture.engine.stop()
})

// Kafka returns the start offset -1 without an error while a share coordinator is down. The link took that for a
// deletion and cleared its copies, so that no job was delivered after a failover.
test('a start offset that the source stops reporting stays, is an error, and holds a promote', async t => {
  const fixture = await mirroring()
  t.after(() => fixture.engine.stop())
  const report = async (starts: Record<string, number>) => {
    fixture.source.shareGroups?.set('workers', new Map(Object.entries(starts)))
    for (let count = 0; count < 3; count++) await round(fixture)
    return [shareTask(fixture)[0], shareStartsHere(fixture, 'workers')]
  }
  deepEqual(await report({ 'orders/0': 7, 'orders/1': -1 }), ['ACTIVE', { 'orders/0': 7 }])
  deepEqual(await report({ 'orders/0': -1, 'orders/1': 2 }), ['IN_ERROR', { 'orders/0': 7, 'orders/1': 2 }])
  deepEqual(
    rows(fixture).map(([, , state]) => state),
    ['STALE', 'SYNCED'],
  )
  await fixture.engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly: false })
  await round(fixture)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'PENDING_STOPPED')
  deepEqual((await report({ 'orders/0': 8 }))[1], { 'orders/0': 8 })
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
})
