/**
 * Offsets that groups commit in the peer's mirrors come back to the source's groups (REMOTE_MIRROR), in the face of
 * syncs in the other direction.
 */
import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { type PeerCluster, PeerFixture } from '../fakes/peer-clusters.ts'
import { statusTopicName } from '../remote/status/status-key.ts'

type TopicTypes = readonly ('LOCAL_MIRROR' | 'REMOTE_MIRROR')[]

/** Properties that sync these groups; absent types: as the filter's default says. */
const syncing = (topicTypes: TopicTypes | undefined, name = '*', more: readonly object[] = []) => ({
  'consumer.offset.sync.enable': 'true',
  'consumer.offset.group.filters': JSON.stringify({
    groupFilters: [{ name, patternType: 'LITERAL', filterType: 'INCLUDE', ...(topicTypes && { topicTypes }) }, ...more],
  }),
})

const alter = (side: PeerCluster, configs: Record<string, string>) =>
  side.engine.alterLinkConfigs(
    'twin',
    Object.entries(configs).map(([name, value]) => ({ name, operation: 'SET' as const, value })),
    { validateOnly: false },
  )

/** East has ten orders, which west mirrors; each half syncs as given. */
async function mirrored(east: Record<string, string>, west: Record<string, string> = {}): Promise<PeerFixture> {
  const fixture = new PeerFixture()
  await fixture.start()
  fixture.east.cluster.addTopic('orders', 1)
  fixture.east.write('orders', batchAt(0, 10))
  await fixture.west.engine.createMirror('twin', mirrorRequest('orders'))
  await fixture.pass(1000)
  await alter(fixture.east, east)
  await alter(fixture.west, west)
  await fixture.pass(1000)
  return fixture
}

/** With an epoch as new clients commit it, or without as old ones. */
interface Committed {
  readonly offset: number
  readonly leaderEpoch?: number
}

const commit = ({ cluster }: PeerCluster, group: string, { offset, leaderEpoch = 3 }: Committed) =>
  cluster.commit(group, [{ topic: 'orders', partition: 0, offset, metadata: 'm', leaderEpoch }])

const committed = ({ cluster }: PeerCluster, group: string): number | undefined =>
  cluster.groups.get(group)?.offsets.get('orders/0')?.offset

const rows = ({ engine }: PeerCluster) =>
  engine.listGroupOffsets('twin').map(({ group, topicType, state, clamped }) => [group, topicType, state, clamped])

const both: TopicTypes = ['LOCAL_MIRROR', 'REMOTE_MIRROR']
const periodMs = 31_000

test('what a group commits at the mirror comes back to its source, with its metadata and without an epoch', async () => {
  const fixture = await mirrored(syncing(['REMOTE_MIRROR']))
  commit(fixture.west, 'billing', { offset: 7 })
  await fixture.pass(periodMs)
  const { offset, metadata, leaderEpoch } = fixture.east.cluster.groups.get('billing')?.offsets.get('orders/0') ?? {}
  deepEqual([offset, metadata, leaderEpoch], [7, 'of billing', undefined])
  deepEqual(rows(fixture.east), [['billing', 'REMOTE_MIRROR', 'SYNCED', false]])
  commit(fixture.west, 'billing', { offset: 2 })
  await fixture.pass(periodMs)
  equal(committed(fixture.east, 'billing'), 2)
  await fixture.stop()
})

test('it is held within what the source has, and is not written over what its own clients committed', async () => {
  const fixture = await mirrored(syncing(['REMOTE_MIRROR']))
  const log = fixture.east.cluster.topicNamed('orders')?.logs[0]
  if (log) log.logStartOffset = 4
  commit(fixture.west, 'slow', { offset: 1 })
  commit(fixture.west, 'shared', { offset: 8 })
  commit(fixture.east, 'shared', { offset: 5 })
  await fixture.pass(periodMs)
  deepEqual([committed(fixture.east, 'slow'), committed(fixture.east, 'shared')], [4, 5])
  deepEqual(rows(fixture.east), [
    ['shared', 'REMOTE_MIRROR', 'CONFLICT', false],
    ['slow', 'REMOTE_MIRROR', 'CLAMPED', true],
  ])
  await fixture.east.engine.adoptGroup('twin', 'shared')
  await fixture.pass(periodMs)
  equal(committed(fixture.east, 'shared'), 8)
  await fixture.stop()
})

test('a filter without topicTypes is about mirrors here, one that excludes is about both', async () => {
  const exclude = { name: 'secret', patternType: 'LITERAL', filterType: 'EXCLUDE' }
  const fixture = await mirrored(syncing(undefined))
  for (const group of ['billing', 'secret']) commit(fixture.west, group, { offset: 7 })
  await fixture.pass(periodMs)
  equal(committed(fixture.east, 'billing'), undefined)
  await alter(fixture.east, syncing(both, '*', [exclude]))
  await fixture.pass(periodMs)
  deepEqual([committed(fixture.east, 'billing'), committed(fixture.east, 'secret')], [7, undefined])
  await fixture.stop()
})

// Each side would take the other's older value for news, and hand it back, for ever.
test('a group that both halves sync in both directions follows whoever consumes, and never swings', async () => {
  const fixture = await mirrored(syncing(both), syncing(both))
  const { east, west } = fixture
  commit(east, 'billing', { offset: 3 })
  await fixture.pass(periodMs)
  equal(committed(west, 'billing'), 3)
  // The consumer moves to the mirror; what it commits there is its own, and comes back once the link may write here.
  commit(west, 'billing', { offset: 6 })
  await fixture.pass(periodMs)
  deepEqual(rows(east), [['billing', 'REMOTE_MIRROR', 'CONFLICT', false]])
  await east.engine.adoptGroup('twin', 'billing')
  await fixture.pass(periodMs)
  deepEqual([committed(east, 'billing'), committed(west, 'billing')], [6, 6])
  commit(west, 'billing', { offset: 9 })
  await fixture.pass(periodMs)
  deepEqual([committed(east, 'billing'), committed(west, 'billing')], [9, 9])
  // And back to the source, where it goes on from there and then rewinds.
  commit(east, 'billing', { offset: 10 })
  await west.engine.adoptGroup('twin', 'billing')
  const seen = new Set<string>()
  for (let round = 0; round < 8; round++) {
    await fixture.pass(10_000)
    seen.add(`${committed(east, 'billing')} ${committed(west, 'billing')}`)
  }
  deepEqual([...seen].at(-1), '10 10')
  commit(east, 'billing', { offset: 6 })
  await fixture.pass(2 * periodMs)
  deepEqual([committed(east, 'billing'), committed(west, 'billing')], [6, 6])
  await fixture.stop()
})

for (const failure of ['retriable', 'authorization'] as const)
  test(`a group that the peer syncs back keeps its offsets while the peer's status is unknown: ${failure}`, async () => {
    const fixture = await mirrored(syncing(both), syncing(both))
    const { east, west } = fixture
    commit(east, 'billing', { offset: 3 })
    await fixture.pass(periodMs)
    east.asSource.offsetFailures.set(statusTopicName, failure)
    east.cluster.groups.delete('billing')
    await west.start()
    await fixture.pass(3 * periodMs)
    equal(committed(west, 'billing'), 3)
    await fixture.stop()
  })

test('what the other half may have written itself is listed, and left alone', async () => {
  const fixture = await mirrored(syncing(both), syncing(both))
  commit(fixture.west, 'old-client', { offset: 7, leaderEpoch: -1 })
  await fixture.pass(periodMs)
  equal(committed(fixture.east, 'old-client'), undefined)
  const [row] = fixture.east.engine.listGroupOffsets('twin')
  deepEqual([row?.group, row?.state], ['old-client', 'SYNCED_BY_PEER'])
  match(row?.reason ?? '', /exclude the group there/)
  // Distinct groups on each side: nothing is doubtful any more.
  await alter(fixture.west, syncing(['LOCAL_MIRROR'], 'another'))
  await fixture.pass(periodMs)
  equal(committed(fixture.east, 'old-client'), 7)
  await fixture.stop()
})

test('filters that change at a failover hold at once: nothing is written for a group that they leave out', async () => {
  const fixture = await mirrored(syncing(['REMOTE_MIRROR']), syncing(['LOCAL_MIRROR'], 'another'))
  const { east, west } = fixture
  commit(west, 'billing', { offset: 4 })
  await fixture.pass(periodMs)
  equal(committed(east, 'billing'), 4)
  await west.engine.alterMirrors('twin', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  await alter(east, syncing(['LOCAL_MIRROR']))
  commit(west, 'billing', { offset: 9 })
  await fixture.pass(periodMs)
  // The topic is nobody's mirror now, and the rows of the other direction are gone.
  deepEqual([committed(east, 'billing'), rows(east)], [4, []])
  const restored = await east.engine.alterMirrors('twin', 'truncate-and-restore', {
    selection: { names: ['orders'] },
    validateOnly: false,
  })
  equal(restored[0]?.errorMessage, null)
  await fixture.pass(periodMs)
  deepEqual([committed(east, 'billing'), rows(east)], [9, [['billing', 'LOCAL_MIRROR', 'SYNCED', false]]])
  await fixture.stop()
})

test('an offset that was read while the mirror was failed over is not taken: it may be in records that only the mirror has', async () => {
  const fixture = await mirrored(syncing(['REMOTE_MIRROR']))
  const { east, west } = fixture
  commit(west, 'billing', { offset: 9 })
  const { asSource } = west
  const published = Promise.withResolvers<void>()
  const read = asSource.groups.get.bind(asSource.groups)
  asSource.groups.get = group => {
    // From here on east is not told what west publishes until the mirror has stopped.
    asSource.silence = published.promise
    return read(group)
  }
  await fixture.pass(periodMs)
  asSource.groups.get = read
  await west.engine.alterMirrors('twin', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  await fixture.pass(1000)
  asSource.silence = undefined
  published.resolve()
  await fixture.pass(periodMs)
  equal(committed(east, 'billing'), undefined)
  await fixture.stop()
})

test('start offsets of share groups come back in the same way', async () => {
  const fixture = await mirrored(syncing(['REMOTE_MIRROR']))
  const { east, west } = fixture
  const at = (offset: number) => [{ topic: 'orders', partition: 0, offset, metadata: '' }]
  west.cluster.shareGroups.set('workers', { offsets: new Map(), hasMembers: true })
  for (const offset of at(5)) west.cluster.shareGroups.get('workers')?.offsets.set('orders/0', offset)
  await fixture.pass(periodMs)
  equal(east.cluster.shareGroups.get('workers')?.offsets.get('orders/0')?.offset, 5)
  const workers = east.cluster.shareGroups.get('workers')
  if (workers) workers.hasMembers = true
  for (const offset of at(8)) west.cluster.shareGroups.get('workers')?.offsets.set('orders/0', offset)
  await fixture.pass(periodMs)
  deepEqual(rows(east), [['workers', 'REMOTE_MIRROR', 'IN_USE', false]])
  await fixture.stop()
})

test('without the other half of the link the task says what is missing', async () => {
  const fixture = await mirrored(syncing(['REMOTE_MIRROR']))
  await fixture.west.engine.alterMirrors('twin', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  await fixture.west.engine.deleteLink('twin', { force: false, validateOnly: false })
  await fixture.pass(periodMs)
  const task = fixture.east.engine.describeLink('twin').tasks.find(({ name }) => name === 'ConsumerOffsetSync')
  deepEqual([task?.state, task?.errors.map(({ code }) => code)], ['IN_ERROR', ['REMOTE_LINK_NOT_FOUND_ERROR']])
  await fixture.stop()
})

for (const [subject, fail] of [
  [
    'group',
    ({ cluster }: PeerCluster) => Object.assign(cluster, { commit: () => ({ kind: 'failed', message: 'no' }) }),
  ],
  [
    'partition',
    ({ cluster }: PeerCluster) => Object.assign(cluster.topicNamed('orders')?.logs[0] ?? {}, { isUnreachable: true }),
  ],
] as const)
  test(`the sync error of a ${subject} in a local topic does not affect the mirror of a topic of that name`, async () => {
    const fixture = new PeerFixture()
    const { east, west } = fixture
    await fixture.start({ 'cluster.link.prefix': 'm.' })
    for (const side of [east, west]) {
      side.cluster.addTopic('orders', 1)
      side.write('orders', batchAt(0, 10))
    }
    for (const { engine } of [east, west])
      await engine.createMirror('twin', { ...mirrorRequest('orders'), mirrorTopicName: 'm.orders' })
    await fixture.pass(1000)
    await alter(east, syncing(['LOCAL_MIRROR', 'REMOTE_MIRROR']))
    fail(east)
    west.cluster.commit('billing', [{ topic: 'm.orders', partition: 0, offset: 7, metadata: '', leaderEpoch: 3 }])
    await fixture.pass(35_000)
    const { reasons } = east.engine.describeLink('twin').health
    deepEqual(
      [reasons.map(({ code }) => code), east.engine.describeMirror('twin', 'm.orders').health.level],
      [['TASK_FAILING'], 'HEALTHY'],
    )
    await fixture.stop()
  })
