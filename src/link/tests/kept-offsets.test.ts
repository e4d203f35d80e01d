/** The groups that a link does not sync keep their offsets through a recopy, and skip no record of the new copy. */

import { deepEqual, equal, fail, match, ok, rejects } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { exportOf, failedOver, restore } from '../fakes/diverged-peers.ts'
import { type FakeGroups, writeOffsets } from '../fakes/fake-groups.ts'
import { syncing } from '../fakes/groups-fixture.ts'
import type { PeerFixture } from '../fakes/peer-clusters.ts'
import { RecoveryFixture } from '../fakes/recovery-fixture.ts'
import { responded, runAction } from '../fakes/reversed-peers.ts'
import { DesiredState } from '../state/desired-state.ts'
import { decodeStateRecord } from '../state/records/record-codec.ts'

const commit = (groups: FakeGroups, group: string, offsets: readonly number[]) =>
  writeOffsets(
    groups,
    group,
    offsets.map((offset, partition) => ({ topic: 'orders', partition, offset, metadata: `at ${offset}` })),
  )

const offsetsOf = (groups: FakeGroups, group: string) =>
  [0, 1].map(partition => groups.get(group)?.offsets.get(`orders/${partition}`)?.offset)

/** The copies diverge at the offsets 3 and 5. */
async function withGroups(t: TestContext): Promise<PeerFixture> {
  const fixture = await failedOver(t)
  const { groups, shareGroups } = fixture.east.cluster
  commit(groups, 'audit', [2])
  commit(groups, 'billing', [6, 4])
  commit(shareGroups, 'jobs', [1, 7])
  return fixture
}

async function recopy(fixture: PeerFixture, accept: readonly string[] = []): Promise<void> {
  const exported = exportOf(await restore(fixture, { recopy: true, validateOnly: true, accept }))
  equal((await restore(fixture, { recopy: true, exported, accept }))?.errorMessage, null)
  await fixture.pass(3000)
}

function keptGroups({ east }: PeerFixture): string[] {
  const state = new DesiredState()
  for (const record of east.cluster.stateRecords) state.apply(decodeStateRecord(record))
  return [...state.links()].flatMap(({ linkId }) => state.keptOffsets(linkId).map(({ group }) => group))
}

test('groups keep their offsets up to the divergence, also if a coordinator applies the deletion late', async t => {
  const fixture = await withGroups(t)
  const { groups, shareGroups } = fixture.east.cluster
  await recopy(fixture)
  groups.get('billing')?.offsets.clear()
  await fixture.pass(35_000, 5000)
  deepEqual(
    [offsetsOf(groups, 'audit'), offsetsOf(groups, 'billing'), offsetsOf(shareGroups, 'jobs')],
    [
      [2, undefined],
      [3, 4],
      [1, 5],
    ],
  )
  deepEqual(
    [...(groups.get('billing')?.offsets.values() ?? [])].map(({ metadata }) => metadata),
    ['', 'at 4'],
  )
  deepEqual(keptGroups(fixture), [])
})

test('a group waits at the start while the copy is behind, so that a failover makes it skip nothing', async t => {
  const fixture = await withGroups(t)
  const { east, west } = fixture
  t.mock.method(west.asSource, 'deliver', async () => {})
  await recopy(fixture)
  deepEqual([east.end('orders'), offsetsOf(east.cluster.groups, 'billing')], [0, [0, 0]])
  await responded(fixture, runAction(east, 'failover'))
  await fixture.pass(35_000, 5000)
  deepEqual([offsetsOf(east.cluster.groups, 'billing'), keptGroups(fixture)], [[0, 0], []])
})

test('a running group prevents the recopy, because its position can skip records of the new copy', async t => {
  const fixture = await withGroups(t)
  const { east } = fixture
  Object.assign(east.cluster.groups.get('audit') ?? {}, { hasMembers: true })
  for (const options of [{ validateOnly: true }, { awaitExport: true }]) {
    const row = await restore(fixture, { recopy: true, ...options })
    deepEqual([row?.lossCode, east.isWritable('orders')], ['GROUP_OFFSETS_DELETED', true])
    match(row?.errorMessage ?? '', /Stop the members of the groups audit on/)
  }
})

test("a client's commit in the new copy stays, and a running group is lowered once its members have left", async t => {
  const fixture = await withGroups(t)
  const { groups } = fixture.east.cluster
  const billing = groups.get('billing') ?? { hasMembers: false }
  billing.hasMembers = true
  await recopy(fixture, ['GROUP_OFFSETS_DELETED'])
  await fixture.pass(60_000, 10_000)
  billing.hasMembers = false
  commit(groups, 'billing', [6, 2])
  await fixture.pass(3000)
  deepEqual([offsetsOf(groups, 'billing'), keptGroups(fixture)], [[3, 2], []])
})

test('a group that cannot be read prevents the recopy, unless the request names the loss', async t => {
  const fixture = await withGroups(t)
  const { east } = fixture
  const open = east.cluster.destination.bind(east.cluster)
  east.cluster.destination = process => {
    const destination = open(process)
    const offsets: typeof destination.groups.offsets = async group =>
      group === 'audit' ? { kind: 'retriable', message: 'audit is loading' } : await destination.groups.offsets(group)
    return { ...destination, groups: { ...destination.groups, offsets } }
  }
  await east.start()
  const row = await restore(fixture, { recopy: true, awaitExport: true })
  deepEqual([row?.lossCode, east.isWritable('orders')], ['GROUP_OFFSETS_DELETED', true])
  await recopy(fixture, ['GROUP_OFFSETS_DELETED'])
  deepEqual(offsetsOf(east.cluster.groups, 'billing'), [3, 4])
})

test('a cancelled recopy leaves the offsets as they are, and a deleted link leaves no record', async t => {
  const fixture = await withGroups(t)
  const { east } = fixture
  east.cluster.deletions = 'forbidden'
  await restore(fixture, { recopy: true, accept: ['RECORDS_NOT_EXPORTED'] })
  await fixture.pass(3000)
  deepEqual([offsetsOf(east.cluster.groups, 'billing'), keptGroups(fixture)], [[6, 4], []])
  east.cluster.deletions = 'allowed'
  await recopy(fixture)
  const deleted = east.engine.deleteLink('twin', { force: true, validateOnly: false })
  await responded(
    fixture,
    deleted.then(() => []),
  )
  const kept = east.cluster.stateRecords.filter(({ key }) => key.includes('kept-offsets/'))
  const last = new Map(kept.map(({ key, value }) => [key.toString('hex'), value]))
  deepEqual([...last.values()], [null, null, null])
})

const members = [{ memberId: 'pod', clientId: 'reader', clientHost: '/10.0.0.1', instanceId: null }]

/** A consumer that finds no offset in the new copy begins at its end, and commits that. */
for (const isRunning of [true, false])
  test(`a consumer that starts before its offsets have returned goes back to them (running: ${isRunning})`, async t => {
    const fixture = await withGroups(t)
    const { cluster } = fixture.east
    const { groups } = cluster
    const write = cluster.commit.bind(cluster)
    const loading = t.mock.method(cluster, 'commit', (...of: Parameters<typeof write>) =>
      of[0] === 'billing' ? fail('the coordinator is not available') : write(...of),
    )
    await recopy(fixture)
    commit(groups, 'billing', [5, 2])
    if (isRunning) Object.assign(groups.get('billing') ?? {}, { hasMembers: true, members })
    await fixture.east.start()
    loading.mock.restore()
    await fixture.pass(3000)
    deepEqual([offsetsOf(groups, 'billing'), groups.get('billing')?.hasMembers], [[3, 2], false])

    // From now on, a consumer starts at a valid offset.
    commit(groups, 'billing', [5, 5])
    Object.assign(groups.get('billing') ?? {}, { hasMembers: true, members })
    await fixture.east.start()
    await fixture.pass(35_000, 5000)
    deepEqual(
      [offsetsOf(groups, 'billing'), groups.get('billing')?.hasMembers, keptGroups(fixture)],
      [[5, 5], true, []],
    )
  })

async function truncating(t: TestContext): Promise<PeerFixture> {
  const fixture = await withGroups(t)
  fixture.east.cluster.canTruncate = true
  await fixture.east.start()
  return fixture
}

/** The position of a member can lie beyond the truncation although its commit does not, as for `audit`. */
test('a truncation removes the members of its groups, so that they read their offsets again', async t => {
  const fixture = await truncating(t)
  const { groups } = fixture.east.cluster
  writeOffsets(groups, 'other', [{ topic: 'clicks', partition: 0, offset: 9, metadata: '' }])
  for (const group of groups.values()) Object.assign(group, { hasMembers: true, members })
  equal((await restore(fixture))?.errorMessage, null)
  await fixture.pass(3000)
  deepEqual(
    ['audit', 'billing', 'other'].map(group => [groups.get(group)?.hasMembers, ...offsetsOf(groups, group)]),
    [
      [false, 2, undefined],
      [false, 3, 4],
      [true, undefined, undefined],
    ],
  )
})

// The new source has no commit that the upkeep could follow. With auto.offset.reset=latest, the group skipped the log.
test('a failover after a truncation raises a synced offset that the log start offset has passed', async t => {
  const fixture = await truncating(t)
  const { east } = fixture
  const changes = Object.entries(syncing).map(([name, value]) => ({ name, value, operation: 'SET' as const }))
  await east.engine.alterLinkConfigs('twin', changes, { validateOnly: false })
  equal((await restore(fixture))?.errorMessage, null)
  await fixture.pass(3000)
  Object.assign(east.cluster.topicNamed('orders')?.logs[0] ?? {}, { logStartOffset: 3 })
  writeOffsets(east.cluster.groups, 'local', [{ topic: 'orders', partition: 0, offset: 1, metadata: '' }])
  equal((await responded(fixture, runAction(east, 'failover')))?.errorMessage, null)
  deepEqual(
    ['audit', 'billing', 'local'].map(group => offsetsOf(east.cluster.groups, group)),
    [
      [3, undefined],
      [3, 4],
      [1, undefined],
    ],
  )
})

test('a member that cannot be removed prevents the truncation', async t => {
  const fixture = await truncating(t)
  const { east } = fixture
  Object.assign(east.cluster.shareGroups.get('jobs') ?? {}, { hasMembers: true })
  for (const validateOnly of [true, false]) {
    const row = await restore(fixture, { validateOnly })
    deepEqual([row?.lossCode, east.isWritable('orders')], ['GROUP_OFFSETS_DELETED', true])
    match(row?.errorMessage ?? '', /Stop the members of the groups jobs on/)
  }
})

test('a truncation lowers a running group once its members have left, also after a crash', async t => {
  const fixture = await truncating(t)
  const { east } = fixture
  const { groups } = east.cluster
  commit(groups, 'billing', [6, 7])
  const billing = groups.get('billing') ?? { hasMembers: false }
  billing.hasMembers = true
  await restore(fixture, { accept: ['GROUP_OFFSETS_DELETED'] })
  await fixture.pass(3000)
  deepEqual([east.status('orders'), offsetsOf(groups, 'billing')], ['ACTIVE', [6, 7]])
  await east.start()
  billing.hasMembers = false
  commit(groups, 'billing', [6, 4])
  await fixture.pass(3000)
  deepEqual([offsetsOf(groups, 'billing'), keptGroups(fixture)], [[3, 4], []])
})

async function truncatingWithoutBilling(t: TestContext) {
  const fixture = await truncating(t)
  const { east } = fixture
  const billing = east.cluster.groups.get('billing')
  ok(billing)
  billing.outage = 'error'
  await restore(fixture)
  await fixture.pass(60_000, 1000)
  return { fixture, east, billing }
}

test('a truncated topic is not mirrored until every group has been read and lowered', async t => {
  const { fixture, east, billing } = await truncatingWithoutBilling(t)
  const { status, reason } = east.engine.describeMirror('twin', 'orders')
  match(`${status} ${reason}`, /^PENDING_RESTORE .*billing \(COORDINATOR_NOT_AVAILABLE\)/)
  billing.outage = undefined
  await fixture.pass(60_000, 1000)
  deepEqual([east.status('orders'), offsetsOf(east.cluster.groups, 'billing')], ['ACTIVE', [3, 4]])
})

test('a failover ends a truncation that waits for a group', async t => {
  const { fixture, east } = await truncatingWithoutBilling(t)
  const failover = runAction(east, 'failover')
  await fixture.pass(15_000, 1000)
  await failover
  equal(east.isWritable('orders'), true)
})

test('a link is deleted with offsets that it cannot commit again only if the request accepts that', async t => {
  const fixture = await withGroups(t)
  const { engine, cluster } = fixture.east
  await recopy(fixture)
  const { groups } = cluster
  t.mock.method(groups, 'get', (id: string) =>
    id === 'billing' ? fail('the coordinator is not available') : Map.prototype.get.call(groups, id),
  )
  const remove = (accept: string[]) =>
    engine.deleteLink(engine.listLinks()[0]?.name ?? '', { force: true, validateOnly: false, accept })
  await rejects(remove([]), { code: 'LOSS_NOT_ACCEPTED', message: /"orders".*--accept GROUP_OFFSETS_DELETED/ })
  ok(keptGroups(fixture).includes('billing'))
  const [{ warnings }] = await Promise.all([remove(['GROUP_OFFSETS_DELETED']), fixture.pass(30_000, 1000)])
  ok(warnings.some(({ code }) => code === 'GROUP_OFFSETS_DELETED'))
})

test('a deletion that waits for a deferred rewind ends once a request accepts the loss', async () => {
  const fixture = await RecoveryFixture.start()
  fixture.source.stalled.add('invoices')
  fixture.work(300)
  await fixture.pass(65)
  fixture.loseSource()
  fixture.process.failNext('commit group offsets', new Error('no coordinator'))
  const remove = (accept: string[]) => fixture.engine.deleteLink('west', { force: true, validateOnly: false, accept })
  await Promise.all([rejects(remove([]), { code: 'LOSS_NOT_ACCEPTED' }), fixture.pass(20, 1)])
  await Promise.all([remove(['GROUP_OFFSETS_DELETED']), fixture.pass(20, 1)])
  deepEqual([fixture.engine.listLinks(), fixture.offsetOf()], [[], 400])
})
