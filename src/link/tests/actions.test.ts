/** Verbs on many mirrors and the deletion of links: selection, refusals, dry runs, what stays listed. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { OperationalError } from '../../core/errors.ts'
import type { MirrorAction } from '../../core/vocabulary/mirror-actions.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { NotLinkCoordinator } from '../ports/index.ts'

const code = (expected: string) => (error: unknown) => (error as OperationalError).code === expected

async function threeMirrors(): Promise<EngineFixture> {
  const fixture = new EngineFixture({ canTruncate: true })
  await fixture.start()
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  for (const name of ['orders', 'orders-eu', 'payments']) {
    fixture.source.addTopic(name, 1).partitions[0]?.append(batchAt(0, 3, { producerId: 4n, transactional: true }))
    await fixture.engine.createMirror('west', mirrorRequest(name))
  }
  await fixture.mirrorAll()
  return fixture
}

const failover = (fixture: EngineFixture, selection: { names: string[] } | { pattern: string }, validateOnly = false) =>
  fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly })

test('a pattern must match the whole name, and one failure does not stop the rest', async () => {
  const fixture = await threeMirrors()
  const rows = await failover(fixture, { pattern: 'orders.*' })
  deepEqual(
    rows.map(row => [row.mirrorTopicName, row.errorCode, row.openTransactions]),
    [
      ['orders', null, 1],
      ['orders-eu', null, 1],
    ],
  )
  deepEqual(await failover(fixture, { pattern: 'order' }), [])
  const mixed = await failover(fixture, { names: ['nothing', 'orders', 'payments'] })
  deepEqual(
    mixed.map(row => row.errorCode),
    [40403, 400, null],
  )
  equal(mixed[1]?.errorMessage, "Topic 'orders' has already stopped its mirror from 'west'")
  await rejects(failover(fixture, { pattern: '(' }), code('PATTERN_INVALID'))
  await rejects(
    fixture.engine.alterMirrors('east', 'failover', { selection: { names: [] }, validateOnly: false }),
    code('LINK_NOT_FOUND'),
  )
  await fixture.engine.stop()
})

// Such a log ended at 0: offsets that consumers know, and those of the source, lay beyond its end.
test('a mirror that was never fetched ends at the offset at which it would have begun', async () => {
  const fixture = new EngineFixture({ canTruncate: true })
  await fixture.start()
  const request = linkRequest('west', { 'cluster.link.paused': 'true' })
  await fixture.engine.createLink(request, { validateOnly: false, validateLink: true })
  const partition = fixture.source.addTopic('orders', 1).partitions[0]
  ok(partition)
  partition.logStartOffset = 100
  partition.append(batchAt(100, 10))
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.settle()
  const [dry] = await failover(fixture, { names: ['orders'] }, true)
  const [row] = await failover(fixture, { names: ['orders'] })
  const ends = { partition: 0, endOffset: 100, stopOffset: 100, lastKnownLag: null, waitingFor: null }
  deepEqual([dry?.partitions, row?.partitions], [[ends], [ends]])
  await fixture.engine.stop()
})

test('a dry run shows the same rows and changes nothing', async () => {
  const fixture = await threeMirrors()
  const effects = fixture.process.effects.length
  const [dry] = await failover(fixture, { names: ['orders'] }, true)
  equal(fixture.process.effects.length, effects)
  equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  const [real] = await failover(fixture, { names: ['orders'] })
  deepEqual(real?.partitions, [{ partition: 0, endOffset: 4, stopOffset: 3, lastKnownLag: 0, waitingFor: null }])
  deepEqual({ ...dry, lags: [] }, { ...real, lags: [], health: { level: 'HEALTHY', reasons: [] } })
  equal((await failover(fixture, { names: ['orders'] }, true))[0]?.errorCode, 400)
  await fixture.engine.stop()
})

test('other verbs go through the table first and are then refused by name', async () => {
  const fixture = await threeMirrors()
  await failover(fixture, { names: ['payments'] })
  const action = async (name: MirrorAction, topic: string) => {
    const rows = await fixture.engine.alterMirrors('west', name, { selection: { names: [topic] }, validateOnly: false })
    return rows[0]
  }
  for (const name of ['reverse-and-start-mirror', 'reverse-and-pause-mirror'] as const) {
    const row = await action(name, 'orders')
    match(row?.errorMessage ?? '', /link 'west' is not bidirectional/)
  }
  match((await action('resume', 'orders'))?.errorMessage ?? '', /is ACTIVE, so resume is not allowed/)
  match((await action('pause', 'payments'))?.errorMessage ?? '', /is STOPPED, so pause is not allowed/)
  match((await action('truncate-and-restore', 'payments'))?.errorMessage ?? '', /link 'west' is not bidirectional/)
  await fixture.engine.stop()
})

test('a stopped mirror stays listed with its stop points, also when its topic is gone', async () => {
  const fixture = await threeMirrors()
  await failover(fixture, { names: ['orders'] })
  for (let round = 0; round < 2; round++) {
    const view = fixture.engine.describeMirror('west', 'orders')
    equal(view.status, 'STOPPED')
    deepEqual(view.allowedActions, ['delete'])
    deepEqual(
      view.stopPoints.map(({ partition, stopOffset, lastSourceEpoch }) => ({ partition, stopOffset, lastSourceEpoch })),
      [{ partition: 0, stopOffset: 3, lastSourceEpoch: 0 }],
    )
    equal(view.lags[0]?.lastSourceFetchOffset, 3)
    fixture.cluster.deleteTopic('orders')
    await fixture.start()
  }
  // A new topic may be mirrored under the name again.
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  deepEqual(fixture.engine.describeMirror('west', 'orders').stopPoints, [])
  await fixture.engine.stop()
})

test('a link with mirrors is deleted only by force, which fails them over and says so', async () => {
  const fixture = await threeMirrors()
  const { engine } = fixture
  await failover(fixture, { names: ['orders'] })
  await rejects(engine.deleteLink('west', { force: false, validateOnly: false }), code('LINK_HAS_MIRRORS'))
  const dry = await engine.deleteLink('west', { force: true, validateOnly: true })
  deepEqual(dry.failedOver, ['orders-eu', 'payments'])
  equal(engine.listLinks().length, 1)
  const report = await engine.deleteLink('west', { force: true, validateOnly: false })
  deepEqual(report.failedOver, ['orders-eu', 'payments'])
  deepEqual(engine.listLinks(), [])
  deepEqual(engine.listMirrors({ link: undefined, status: undefined }), [])
  for (const topic of fixture.cluster.topics.values())
    equal(engine.writeStatus(topic.topicId, topic.name).kind, 'writable')
  await rejects(engine.deleteLink('west', { force: true, validateOnly: false }), code('LINK_NOT_FOUND'))
  equal(fixture.source.openConnections, 0)
  await engine.stop()
})

test('lists are filtered by status, and a link counts its partitions', async () => {
  const fixture = await threeMirrors()
  await failover(fixture, { names: ['orders'] })
  const names = (status: string) =>
    fixture.engine.listMirrors({ link: undefined, status }).map(mirror => mirror.mirrorTopicName)
  deepEqual(names('stopped'), ['orders'])
  deepEqual(names('ACTIVE'), ['orders-eu', 'payments'])
  const link = fixture.engine.describeLink('west')
  deepEqual(link.topicNames, ['orders', 'orders-eu', 'payments'])
  deepEqual(link.categoryCounts, [
    { category: 'NOT_APPLICABLE', count: 1 },
    { category: 'ACTIVE', count: 2 },
  ])
  equal(link.tasks.length, 10)
  ok(fixture.engine.describeLinkConfigs('west').length > 50)
  await fixture.engine.stop()
})

test('a decision that cannot be written since another node leads the state topic can be tried again', async () => {
  const fixture = await threeMirrors()
  const { engine, process } = fixture
  const lost = new NotLinkCoordinator('leader epoch 3 is over')
  const refused = code('COORDINATOR_NOT_AVAILABLE')
  const created = { validateOnly: false, validateLink: false }
  const pause = { name: 'cluster.link.paused', operation: 'SET', value: 'true' } as const
  fixture.source.addTopic('late', 1)
  for (const decision of [
    () => engine.createLink(linkRequest('east'), created),
    () => engine.createMirror('west', mirrorRequest('late')),
    () => engine.alterLinkConfigs('west', [pause], { validateOnly: false }),
    () => engine.deleteLink('west', { force: true, validateOnly: false }),
  ]) {
    process.failNext('append state', lost)
    await rejects(decision(), refused)
  }
  process.failNext('append state', undefined)
  await engine.stop()
})

test('a state topic that cannot be used at the start is taken over later', async () => {
  const fixture = new EngineFixture({ canTruncate: true })
  fixture.process.failNext('append state', new Error('the disk is full'))
  await fixture.engine.start()
  equal(fixture.engine.ready, false)
  deepEqual(fixture.engine.listLinks(), [])
  await rejects(
    fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true }),
    code('COORDINATOR_NOT_AVAILABLE'),
  )
  fixture.process.failNext('append state', undefined)
  await fixture.clock.advance(1000)
  equal(fixture.engine.ready, true)
  await fixture.engine.stop()
})

// The record of the deleted topic was forgotten late, because the state topic could not be written. By then another
// mirror of the name was there, and its record was removed instead: the new mirror could be written by clients. Found
// by simulation.
test('a mirror that is created anew is not forgotten with the deleted topic of its name', async () => {
  const fixture = await threeMirrors()
  const forgetting = new Error('the disk is full')
  fixture.process.failNext('append state', forgetting)
  fixture.cluster.deleteTopic('orders')
  await fixture.settle()
  fixture.process.failNext('append state', undefined)
  // The retry of the round and the creation meet.
  const created = fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.clock.advance(20_000)
  await created
  await fixture.settle()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  equal(fixture.engine.writeStatus(fixture.cluster.topicNamed('orders')?.topicId ?? '', 'orders').kind, 'mirror')
  await fixture.start()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  await fixture.engine.stop()
})
