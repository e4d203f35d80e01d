/**
 * Group offsets follow the source: clamped to what is there, never over somebody else's, through crashes and promotes.
 */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt, mirrorRequest } from '../fakes/engine-fixture.ts'
import { commitAtSource, here, mirroring, round, rows, syncing } from '../fakes/groups-fixture.ts'

test('committed offsets arrive, also when they go back, clamped to what the mirror has', async () => {
  const fixture = await mirroring()
  commitAtSource(fixture, 'billing', { 'orders/0': 7, 'orders/1': 9, 'other/0': 1 })
  commitAtSource(fixture, 'secret-audit', { 'orders/0': 7 })
  await round(fixture)
  deepEqual(here(fixture, 'billing'), { 'orders/0': 7, 'orders/1': 4 })
  deepEqual(here(fixture, 'secret-audit'), {})
  deepEqual(rows(fixture), [
    ['billing', 0, 'SYNCED', false],
    ['billing', 1, 'CLAMPED', true],
  ])
  const offsets = fixture.cluster.groups.get('billing')?.offsets
  deepEqual([offsets?.get('orders/0')?.metadata, offsets?.get('orders/1')?.metadata], ['of billing', ''])
  commitAtSource(fixture, 'billing', { 'orders/0': 2, 'orders/1': 9 })
  fixture.source.topics.get('orders')?.partitions[1]?.append(batchAt(4, 20))
  await fixture.mirrorAll()
  await round(fixture)
  deepEqual(here(fixture, 'billing'), { 'orders/0': 2, 'orders/1': 9 })
  await fixture.engine.stop()
})

test('offsets that a link wrote are not beyond the end of a mirror that lost data before its failover', async () => {
  const fixture = await mirroring()
  commitAtSource(fixture, 'billing', { 'orders/0': 7, 'orders/1': 4 })
  await round(fixture)
  fixture.cluster.commit('own', [{ topic: 'orders', partition: 0, offset: 9, metadata: '' }])
  const [first, second] = fixture.cluster.topicNamed('orders')?.logs ?? []
  ok(first && second)
  Object.assign(first, { flushedOffset: 0 })
  Object.assign(second, { flushedOffset: 4 })
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await fixture.start()
  const selection = { names: ['orders'] }
  // The coordinator of the group loads for a moment.
  fixture.process.failNext('commit group offsets', new Error('it loads'))
  const response = fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: false })
  await fixture.settle()
  fixture.process.failNext('commit group offsets', undefined)
  await fixture.clock.advance(1000)
  const [row] = await response
  equal(row?.errorMessage, null)
  deepEqual([first.logEndOffset, second.logEndOffset], [0, 4])
  deepEqual(here(fixture, 'billing'), { 'orders/0': 0, 'orders/1': 4 })
  deepEqual(here(fixture, 'own'), { 'orders/0': 9 })
  await fixture.engine.stop()
})

test("a failover does not clamp an offset that a client has committed over the link's", async () => {
  const fixture = await mirroring()
  commitAtSource(fixture, 'billing', { 'orders/0': 7, 'orders/1': 3 })
  await round(fixture)
  fixture.cluster.commit('billing', [{ topic: 'orders', partition: 0, offset: 9, metadata: '' }])
  for (const log of fixture.cluster.topicNamed('orders')?.logs ?? []) log.flushedOffset = 0
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await fixture.start()
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  deepEqual(here(fixture, 'billing'), { 'orders/0': 9, 'orders/1': 0 })
  await fixture.engine.stop()
})

// One log that could not be opened used to fail the round of all topics.
test('a mirror whose log cannot be reached now is left for the next round, and no other waits for it', async () => {
  const fixture = await mirroring()
  fixture.source.addTopic('other', 1).partitions[0]?.append(batchAt(0, 5))
  await fixture.engine.createMirror('west', mirrorRequest('other'))
  await fixture.mirrorAll()
  commitAtSource(fixture, 'billing', { 'orders/0': 7, 'other/0': 1 })
  await round(fixture)
  fixture.cluster.unreachable.add('orders')
  commitAtSource(fixture, 'billing', { 'orders/0': 8, 'other/0': 2 })
  await round(fixture)
  deepEqual(here(fixture, 'billing'), { 'orders/0': 7, 'other/0': 2 })
  deepEqual(
    fixture.engine.listGroupOffsets('west').map(({ topic, state }) => [topic, state]),
    [
      ['orders', 'STALE'],
      ['other', 'SYNCED'],
    ],
  )
  const [task] = fixture.engine.describeLink('west').tasks.filter(({ name }) => name === 'ConsumerOffsetSync')
  match(task?.errors[0]?.message ?? '', /^orders: the node that leads orders-\d does not answer/)
  fixture.cluster.unreachable.clear()
  await round(fixture)
  deepEqual(here(fixture, 'billing'), { 'orders/0': 8, 'other/0': 2 })
  await fixture.engine.stop()
})

test('a group with members here, and offsets that somebody else committed, are left alone and listed', async () => {
  const fixture = await mirroring()
  fixture.cluster.groups.set('live', { offsets: new Map(), hasMembers: true })
  fixture.cluster.commit('foreign', [{ topic: 'orders', partition: 0, offset: 3, metadata: '' }])
  commitAtSource(fixture, 'live', { 'orders/0': 5 })
  commitAtSource(fixture, 'foreign', { 'orders/0': 5, 'orders/1': 1 })
  await round(fixture)
  deepEqual(here(fixture, 'live'), {})
  deepEqual(here(fixture, 'foreign'), { 'orders/0': 3, 'orders/1': 1 })
  deepEqual(rows(fixture), [
    ['foreign', 0, 'CONFLICT', false],
    ['foreign', 1, 'SYNCED', false],
    ['live', 0, 'IN_USE', false],
  ])
  await rejects(fixture.engine.adoptGroup('west', 'nobody'), /has no offsets in topics that are synced/)
  equal(await fixture.engine.adoptGroup('west', 'foreign'), 2)
  await fixture.settle()
  deepEqual(here(fixture, 'foreign'), { 'orders/0': 5, 'orders/1': 1 })
  await fixture.engine.stop()
})

test('what was written before a restart is still ours, and what a client commits then is not', async () => {
  const fixture = await mirroring()
  commitAtSource(fixture, 'billing', { 'orders/0': 5 })
  await round(fixture)
  for (const log of fixture.cluster.topicNamed('orders')?.logs ?? []) log.flushedOffset = log.logEndOffset
  await fixture.start()
  commitAtSource(fixture, 'billing', { 'orders/0': 6 })
  await round(fixture)
  deepEqual(here(fixture, 'billing'), { 'orders/0': 6 })
  fixture.cluster.commit('billing', [{ topic: 'orders', partition: 0, offset: 1, metadata: '' }])
  commitAtSource(fixture, 'billing', { 'orders/0': 7 })
  await round(fixture)
  deepEqual(here(fixture, 'billing'), { 'orders/0': 1 })
  deepEqual(rows(fixture), [['billing', 0, 'CONFLICT', false]])
  await fixture.engine.stop()
})

// It counted as the link's own for as long as no other was written, since a crash could have left it.
test('what somebody sets back to the value before the last is left alone', async () => {
  const fixture = await mirroring()
  for (const offset of [5, 6]) {
    commitAtSource(fixture, 'billing', { 'orders/0': offset })
    await round(fixture)
  }
  fixture.cluster.commit('billing', [{ topic: 'orders', partition: 0, offset: 5, metadata: '' }])
  commitAtSource(fixture, 'billing', { 'orders/0': 7 })
  await round(fixture)
  deepEqual(here(fixture, 'billing'), { 'orders/0': 5 })
  deepEqual(rows(fixture), [['billing', 0, 'CONFLICT', false]])
  await fixture.engine.stop()
})

test('a kill between the record and the commit leaves a group that is still followed', async () => {
  for (const side of ['before', 'after'] as const)
    for (let at = 0; at < 2; at++) {
      const fixture = await mirroring()
      for (const log of fixture.cluster.topicNamed('orders')?.logs ?? []) log.flushedOffset = log.logEndOffset
      commitAtSource(fixture, 'billing', { 'orders/0': 2 })
      await round(fixture)
      commitAtSource(fixture, 'billing', { 'orders/0': 5 })
      fixture.process.planCrash({ at, side })
      await round(fixture)
      equal(fixture.process.killed, true)
      await fixture.start()
      commitAtSource(fixture, 'billing', { 'orders/0': 8 })
      await round(fixture)
      deepEqual(here(fixture, 'billing'), { 'orders/0': 8 }, `${side} ${at}: ${fixture.process.effects}`)
      await fixture.engine.stop()
    }
})

test('an unchanged offset is written again before it would expire, and one that expired comes back', async () => {
  const fixture = await mirroring()
  commitAtSource(fixture, 'quiet', { 'orders/0': 5 })
  await round(fixture)
  const commits = () => fixture.process.effects.filter(effect => effect === 'commit group offsets').length
  const before = commits()
  await round(fixture)
  equal(commits(), before)
  await fixture.clock.advance(6 * 60_000)
  await fixture.settle()
  ok(commits() > before)
  fixture.cluster.groups.delete('quiet')
  await round(fixture)
  deepEqual(here(fixture, 'quiet'), { 'orders/0': 5 })
  await fixture.engine.stop()
})

test('groups of a prefixed link may be prefixed, and are not without being asked for', async () => {
  const prefixed = { ...syncing, 'cluster.link.prefix': 'eu.', 'consumer.group.prefix.enable': 'true' }
  const fixture = await mirroring(prefixed)
  commitAtSource(fixture, 'billing', { 'orders/0': 5 })
  await round(fixture)
  deepEqual(here(fixture, 'eu.billing'), { 'eu.orders/0': 5 })
  await fixture.engine.stop()
})

test('without filters the task says that it is misconfigured; without the sync it is not configured', async () => {
  const fixture = await mirroring({ 'consumer.offset.sync.enable': 'true' })
  await round(fixture)
  const task = () => fixture.engine.describeLink('west').tasks.find(({ name }) => name === 'ConsumerOffsetSync')
  deepEqual([task()?.state, task()?.errors[0]?.code], ['IN_ERROR', 'MISCONFIGURATION_ERROR'])
  const off = { name: 'consumer.offset.sync.enable', operation: 'SET', value: 'false' } as const
  await fixture.engine.alterLinkConfigs('west', [off], { validateOnly: false })
  await fixture.settle()
  deepEqual([task()?.state, task()?.reason], ['NOT_CONFIGURED', 'consumer.offset.sync.enable is false.'])
  const shares = fixture.engine.describeLink('west').tasks.find(({ name }) => name === 'ShareGroupOffsetSync')
  equal(shares?.reason, 'consumer.offset.sync.enable is false.')
  await fixture.engine.stop()
})

test('a promote brings groups in step first, and names those that it could not', async () => {
  const fixture = await mirroring()
  await round(fixture)
  commitAtSource(fixture, 'billing', { 'orders/0': 5 })
  commitAtSource(fixture, 'live', { 'orders/0': 5 })
  fixture.cluster.groups.set('live', { offsets: new Map(), hasMembers: true })
  const selection = { names: ['orders'] }
  const [dry] = await fixture.engine.alterMirrors('west', 'promote', { selection, validateOnly: true })
  deepEqual([dry?.groupsBehind, dry?.groupsInUse], [['billing', 'live'], ['live']])
  await fixture.engine.alterMirrors('west', 'promote', { selection, validateOnly: false })
  await fixture.clock.advance(2000)
  await fixture.settle()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  deepEqual(here(fixture, 'billing'), { 'orders/0': 5 })
  commitAtSource(fixture, 'billing', { 'orders/0': 9 })
  await round(fixture)
  deepEqual(here(fixture, 'billing'), { 'orders/0': 5 }, 'a stopped topic is never written again')
  await fixture.engine.stop()
})

test('tasks run when they are asked to', async () => {
  const fixture = await mirroring()
  await round(fixture)
  commitAtSource(fixture, 'billing', { 'orders/0': 5 })
  fixture.engine.runTask('west', 'ConsumerOffsetSync')
  await fixture.settle()
  deepEqual(here(fixture, 'billing'), { 'orders/0': 5 })
  let message = ''
  try {
    fixture.engine.runTask('west', 'AclSync')
  } catch (error) {
    message = String(error)
  }
  match(
    message,
    /does not run the task 'AclSync'; it runs: ConsumerOffsetSync, ShareGroupOffsetSync, TopicConfigsSync, PartitionSync/,
  )
  await fixture.engine.stop()
})

// The final sync of one topic once dropped what was known of the group's offsets in all others, which were then
// committed anew.
test('the final sync of a topic keeps what is known of a group in other topics', async () => {
  const fixture = await mirroring()
  fixture.source.addTopic('bills', 1).partitions[0]?.append(batchAt(0, 10))
  await fixture.engine.createMirror('west', mirrorRequest('bills'))
  await fixture.mirrorAll()
  commitAtSource(fixture, 'billing', { 'orders/0': 2, 'bills/0': 2 })
  await round(fixture)
  const listed = () =>
    fixture.engine.listGroupOffsets('west').map(({ topic, syncedOffset, state }) => [topic, syncedOffset, state])
  commitAtSource(fixture, 'billing', { 'orders/0': 5, 'bills/0': 2 })
  const selection = { names: ['orders'] }
  await fixture.engine.alterMirrors('west', 'promote', { selection, validateOnly: false })
  await fixture.clock.advance(2000)
  await fixture.settle()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  deepEqual(listed(), [
    ['bills', 2, 'SYNCED'],
    ['orders', 5, 'STOPPED'],
  ])
  await fixture.engine.stop()
})

test('a commit that this cluster denies is an authorization error of the task', async () => {
  const fixture = await mirroring()
  commitAtSource(fixture, 'billing', { 'orders/0': 7 })
  fixture.cluster.commit = () => ({ kind: 'failed', isDenied: true, message: 'the nodes lack READ' }) as never
  await round(fixture)
  const task = fixture.engine.describeLink('west').tasks.find(({ name }) => name === 'ConsumerOffsetSync')
  deepEqual(
    task?.errors.map(({ code }) => code),
    ['AUTHORIZATION_ERROR'],
  )
  await fixture.engine.stop()
})
