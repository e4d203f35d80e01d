/** A group with offsets in a mirrored topic is synced, excluded on purpose, or a loss that the request must name. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { MirrorAction, MirrorActionOptions } from '../../core/vocabulary/mirror-actions.ts'
import { batchAt, type EngineFixture, mirrorRequest } from '../fakes/engine-fixture.ts'
import { writeOffsets } from '../fakes/fake-groups.ts'
import { commitAtSource, here, mirroring, round } from '../fakes/groups-fixture.ts'
import { mirroredPeers, responded, runAction } from '../fakes/reversed-peers.ts'

const ENABLE = 'consumer.offset.sync.enable'
const FILTERS = 'consumer.offset.group.filters'
const SHOP = { name: 'shop-', patternType: 'PREFIXED', filterType: 'INCLUDE' }
const billing = (filterType: string) => ({ name: 'billing', patternType: 'LITERAL', filterType })
const selecting = (...groupFilters: object[]) => ({ [ENABLE]: 'true', [FILTERS]: JSON.stringify({ groupFilters }) })

/** `billing` reads `orders`, and no group reads `clicks`. */
async function linked(t: TestContext, configs: Record<string, string> = selecting(SHOP)): Promise<EngineFixture> {
  const fixture = await mirroring(configs)
  t.after(() => fixture.engine.stop())
  fixture.source.addTopic('clicks', 1)
  await fixture.engine.createMirror('west', mirrorRequest('clicks'))
  await fixture.mirrorAll()
  commitAtSource(fixture, 'billing', { 'orders/0': 4 })
  commitAtSource(fixture, 'elsewhere', { 'other/0': 4 })
  await round(fixture)
  return fixture
}

/** The loss, or else the error, for `clicks` and `orders`. */
async function refusals(
  { engine }: EngineFixture,
  options: MirrorActionOptions & { readonly validateOnly?: boolean } = {},
  action: MirrorAction = 'promote',
) {
  const selection = { names: ['clicks', 'orders'] }
  const rows = await engine.alterMirrors('west', action, { selection, validateOnly: false, ...options })
  return rows.map(row => row.lossCode ?? row.errorMessage)
}

const lossCodes = async ({ engine }: EngineFixture) =>
  (await engine.checkGroupSelection('west')).map(({ code }) => code)

for (const [which, configs] of [
  ['selects other groups', selecting(SHOP)],
  ['has no setting for groups', {}],
  ['has filters without the sync', { [FILTERS]: JSON.stringify({ groupFilters: [billing('INCLUDE')] }) }],
] as const)
  test(`a link that ${which} promotes the topics of a group only if the request accepts the loss`, async t => {
    const fixture = await linked(t, configs)
    const [loss] = await fixture.engine.checkGroupSelection('west')
    match(`${loss?.code} ${loss?.message}`, /^GROUPS_NOT_SELECTED .*: billing\. /)
    deepEqual(await refusals(fixture, { together: true }), ['GROUPS_NOT_SELECTED', 'GROUPS_NOT_SELECTED'])
    deepEqual(await refusals(fixture, { validateOnly: true }), [null, 'GROUPS_NOT_SELECTED'])
    equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
    deepEqual(await refusals(fixture, { accept: ['GROUPS_NOT_SELECTED'] }), [null, null])
  })

for (const [which, configs, offsets] of [
  ['selects', selecting(SHOP, billing('INCLUDE')), { 'orders/0': 4 }],
  ['excludes', selecting(SHOP, billing('EXCLUDE')), {}],
  ['turns off the sync of', { [ENABLE]: 'false' }, {}],
] as const)
  test(`a link that ${which} the group needs no acceptance`, async t => {
    const fixture = await linked(t, configs)
    deepEqual(
      [await lossCodes(fixture), await refusals(fixture), here(fixture, 'billing')],
      [[], [null, null], offsets],
    )
  })

test('a share group counts before its first acknowledgement', async t => {
  const fixture = await linked(t, selecting(billing('INCLUDE')))
  fixture.source.shareGroups?.set('workers', new Map([['clicks/0', -1]]))
  deepEqual(await refusals(fixture), ['GROUPS_NOT_SELECTED', null])
})

for (const which of ['deniedGroups', 'offlineGroups'] as const)
  test(`a group among the source's ${which} may read any topic, which is a loss of its own`, async t => {
    const fixture = await linked(t)
    fixture.source[which].add('billing')
    deepEqual(await lossCodes(fixture), ['GROUPS_UNKNOWN'])
    deepEqual(await refusals(fixture, { accept: ['GROUPS_NOT_SELECTED'] }), ['GROUPS_UNKNOWN', 'GROUPS_UNKNOWN'])
    deepEqual(await refusals(fixture, { accept: ['GROUPS_UNKNOWN'] }), [null, null])
  })

const ACCEPTED = { accept: ['GROUPS_NOT_SELECTED'] }

for (const [which, configs] of [
  ['selects other groups', selecting(SHOP)],
  ['has no setting for groups', {}],
] as const)
  test(`a link that ${which} fails no topic over until the request accepts the loss`, async t => {
    const fixture = await linked(t, configs)
    for (const validateOnly of [true, false])
      deepEqual(await refusals(fixture, { validateOnly }, 'failover'), ['GROUPS_NOT_SELECTED', 'GROUPS_NOT_SELECTED'])
    equal(fixture.engine.describeMirror('west', 'clicks').status, 'ACTIVE')
    deepEqual(await refusals(fixture, ACCEPTED, 'failover'), [null, null])
  })

test('a failover is not refused for a group that may read any topic', async t => {
  const fixture = await linked(t)
  fixture.source.deniedGroups.add('billing')
  deepEqual(await refusals(fixture, {}, 'failover'), [null, null])
})

test('a failover waits for the groups only as long as for the source', async t => {
  const fixture = await linked(t, {})
  const thawed = Promise.withResolvers<void>()
  fixture.source.frozen = thawed.promise
  const refused = refusals(fixture, {}, 'failover')
  await fixture.clock.advance(1)
  await fixture.clock.advance(800)
  deepEqual(await refused, [null, null])
  thawed.resolve()
})

test('the dry run of a failover that accepts the loss names the group', async t => {
  const fixture = await linked(t)
  const selection = { names: ['orders'] }
  const [row] = await fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: true, ...ACCEPTED })
  match(row?.warnings?.find(({ code }) => code === 'GROUPS_NOT_SELECTED')?.message ?? '', /billing/)
})

test('a forced deletion of the link is refused like a failover', async t => {
  const { engine } = await linked(t)
  for (const validateOnly of [true, false])
    await rejects(engine.deleteLink('west', { force: true, validateOnly }), /billing.*--accept GROUPS_NOT_SELECTED/)
  equal(engine.describeMirror('west', 'orders').status, 'ACTIVE')
  await engine.deleteLink('west', { force: true, validateOnly: false, ...ACCEPTED })
})

async function pass(fixture: EngineFixture, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    await fixture.mirrorAll(1)
    await fixture.clock.advance(1000)
  }
}

const CLICKS = { selection: { names: ['clicks'] } }

/** `audit` first commits in `clicks` while `request` waits for the mirror. */
async function withLateGroup(t: TestContext, request: (fixture: EngineFixture) => Promise<unknown>) {
  const fixture = await linked(t)
  await pass(fixture, 3)
  fixture.source.stalled.add('clicks')
  fixture.source.topics.get('clicks')?.partitions[0]?.append(batchAt(0, 3))
  await Promise.all([request(fixture), pass(fixture, 3)])
  commitAtSource(fixture, 'audit', { 'clicks/0': 1 })
  fixture.source.stalled.clear()
  await pass(fixture, 90)
  return { fixture, clicks: () => fixture.engine.describeMirror('west', 'clicks') }
}

const promote = ({ engine }: EngineFixture, accept: readonly string[] = []) =>
  engine.alterMirrors('west', 'promote', { ...CLICKS, validateOnly: false, accept })

test('a pending promote waits for a decision about a group that has appeared since its request', async t => {
  const { fixture, clicks } = await withLateGroup(t, promote)
  match(`${clicks().status} ${clicks().reason}`, /^PENDING_STOPPED .*: audit\. .*--accept GROUPS_NOT_SELECTED/)
  await promote(fixture, ['GROUPS_NOT_SELECTED'])
  await pass(fixture, 5)
  equal(clicks().status, 'STOPPED')
})

test('a cutover rolls back for a group that has appeared since its request', async t => {
  const { fixture, clicks } = await withLateGroup(t, ({ engine }) => engine.cutovers.begin('west', CLICKS))
  await pass(fixture, 60)
  const { state, rollbackReason } = fixture.engine.cutovers.describe('west')
  match(`${state} ${clicks().status} ${rollbackReason}`, /^ROLLED_BACK ACTIVE .*could skip records: audit\./)
})

test('a cutover keeps the losses that its request has accepted, also on a new coordinator', async t => {
  const { fixture } = await withLateGroup(t, async fixture => {
    await fixture.engine.cutovers.begin('west', { ...CLICKS, accept: ['GROUPS_NOT_SELECTED'] })
    await fixture.start()
  })
  equal(fixture.engine.cutovers.describe('west').state, 'COMPLETED')
})

for (const [accept, status] of [
  [[], 'PENDING_STOPPED'],
  [['GROUPS_NOT_SELECTED'], 'STOPPED'],
] as const)
  test(`a reverse that accepts [${accept}] is ${status} if a group appears after its request`, async t => {
    const fixture = await mirroredPeers()
    t.after(() => fixture.stop())
    const { east, west } = fixture
    const delivery = t.mock.method(east.asSource, 'deliver', async () => {})
    east.write('orders', batchAt(3, 2))
    equal((await responded(fixture, runAction(west, 'reverse-and-start-mirror', { accept })))?.errorMessage, null)
    writeOffsets(east.cluster.groups, 'audit', [{ topic: 'orders', partition: 0, offset: 1, metadata: '' }])
    delivery.mock.restore()
    await fixture.pass(90_000, 1000)
    equal(west.status('orders'), status)
    if (status !== 'STOPPED') await responded(fixture, runAction(west, 'promote', { accept: ['GROUPS_NOT_SELECTED'] }))
    await fixture.pass(30_000, 1000)
    deepEqual([west.status('orders'), east.status('orders')], ['STOPPED', 'ACTIVE'])
  })

for (const [name, patternType, grant] of [
  ['*', 'LITERAL', /--group '\*'"/],
  ['pay-', 'PREFIXED', /--group pay- --resource-pattern-type prefixed"/],
  ['pay-cards', 'LITERAL', /--group pay-cards"/],
  ['(shop|pay)-\\d+', 'REGEX', /--group pay- --resource-pattern-type prefixed"/],
] as const)
  test(`the group filter ${name} selects groups that the source hides, which the request must accept`, async t => {
    const fixture = await linked(t, selecting(billing('INCLUDE'), { name, patternType, filterType: 'INCLUDE' }))
    deepEqual(await lossCodes(fixture), [])
    fixture.source.admin.hidesGroup = group => !/^(shop-|billing$)/.test(group)
    match((await fixture.engine.checkGroupSelection('west'))[0]?.message ?? '', grant)
    deepEqual(await refusals(fixture), ['GROUPS_UNKNOWN', 'GROUPS_UNKNOWN'])
    deepEqual(await refusals(fixture, { accept: ['GROUPS_UNKNOWN'] }), [null, null])
  })

test('hidden groups are no loss if a filter excludes them, and refuse no failover', async t => {
  const all = { ...SHOP, name: '*', patternType: 'LITERAL' }
  const fixture = await linked(
    t,
    selecting(all, { ...SHOP, name: 'pay-' }, { ...SHOP, name: 'pay', filterType: 'EXCLUDE' }),
  )
  fixture.source.admin.hidesGroup = group => group.startsWith('pay-')
  deepEqual(await lossCodes(fixture), [])
  fixture.source.admin.hidesGroup = () => true
  deepEqual(await refusals(fixture, {}, 'failover'), [null, null])
})
