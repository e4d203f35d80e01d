/** A group moves only with its last offsets, and the link then leaves it alone. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { batchAt } from '../fakes/engine-fixture.ts'
import { commitAtSource, here, mirroring, round } from '../fakes/groups-fixture.ts'

async function started(t: TestContext) {
  const fixture = await mirroring()
  t.after(() => fixture.engine.stop())
  for (const group of ['billing', 'audit']) commitAtSource(fixture, group, { 'orders/0': 5 })
  await round(fixture)
  return { fixture, move: (group: string) => fixture.engine.moveGroup('west', group) }
}

test('a group moves with its last commit once it has no members, and later commits are not synced', async t => {
  const { fixture, move } = await started(t)
  fixture.source.groupStates.set('billing', 'Stable')
  await rejects(move('billing'), { code: 'GROUP_NOT_READY', message: /has members at the source/ })
  commitAtSource(fixture, 'billing', { 'orders/0': 8, 'clicks/0': 1 })
  fixture.source.groupStates.set('billing', 'Empty')
  await rejects(move('billing'), { code: 'LOSS_NOT_ACCEPTED', message: /also reads clicks.*GROUP_SKIPS_RECORDS/ })
  deepEqual(await fixture.engine.moveGroup('west', 'billing', { accept: ['GROUP_SKIPS_RECORDS'] }), {
    destinationGroup: 'billing',
    wasExcluded: false,
    offsets: 1,
    otherTopics: ['clicks'],
  })
  for (const group of ['billing', 'audit']) commitAtSource(fixture, group, { 'orders/0': 9 })
  await round(fixture)
  deepEqual([here(fixture, 'billing'), here(fixture, 'audit')], [{ 'orders/0': 8 }, { 'orders/0': 9 }])
  equal((await move('billing')).wasExcluded, true)
})

test('a move names the members that it waits for, also at a source that lists no states', async t => {
  const { fixture, move } = await started(t)
  const member = { memberId: 'm', clientId: 'app', clientHost: '/10.0.0.1', instanceId: 'pod-0' }
  fixture.source.groupMembers.set('billing', [member])
  for (const state of ['Stable', '']) {
    fixture.source.groupStates.set('billing', state)
    await rejects(move('billing'), {
      code: 'GROUP_NOT_READY',
      message:
        /\(client "app" at 10.0.0.1 with group.instance.id "pod-0"\).*session times out.*--timeout.*removeMembers/,
    })
  }
})

test('concurrent moves keep each exclusion', async t => {
  const { fixture, move } = await started(t)
  await Promise.allSettled([move('billing'), move('audit')])
  await Promise.all([move('billing'), move('audit')])
  const filters = fixture.engine.describeLinkConfigs('west').find(({ name }) => name.endsWith('group.filters'))
  match(filters?.value ?? '', /(?=.*"secret-")(?=.*"billing")(?=.*"audit")/)
})

test('a group waits for the mirror to reach its offset', async t => {
  const { fixture, move } = await started(t)
  commitAtSource(fixture, 'billing', { 'orders/0': 12 })
  await rejects(move('billing'), { code: 'GROUP_NOT_READY', message: /orders-0 is CLAMPED/ })
  fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(10, 2))
  await fixture.mirrorAll()
  await move('billing')
  deepEqual(here(fixture, 'billing'), { 'orders/0': 12 })
})

test('an unknown, unselected or conflicting group is refused', async t => {
  const { fixture, move } = await started(t)
  await rejects(move('biling'), { code: 'GROUP_NOT_MOVABLE', message: /no offsets of it/ })
  await rejects(move('secret-one'), { code: 'GROUP_NOT_MOVABLE', message: /does not select it/ })
  fixture.cluster.commit('audit', [{ topic: 'orders', partition: 0, offset: 2, metadata: 'local' }])
  await rejects(move('audit'), { code: 'GROUP_NOT_MOVABLE', message: /CONFLICT/ })
})
