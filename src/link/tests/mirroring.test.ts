/** The engine over fakes: links, mirrors, what is fetched, what is shown, what may be written. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { OperationalError } from '../../core/errors.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

const created = { validateOnly: false, validateLink: true }
const code = (expected: string) => (error: unknown) => (error as OperationalError).code === expected

async function fixtureWithMirror(configs: Record<string, string> = {}) {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 2)
  await fixture.engine.createLink(linkRequest('west', configs), created)
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  return fixture
}

const partition = (fixture: EngineFixture, index: number) => {
  const log = fixture.cluster.topicNamed('orders')?.logs[index]
  ok(log)
  return log
}

test('a mirror gets every byte of its source, holes kept', async () => {
  const fixture = await fixtureWithMirror()
  const source = fixture.source.topics.get('orders')?.partitions[0]
  ok(source)
  source.append(batchAt(0, 3), batchAt(10, 2), batchAt(500, 1))
  await fixture.mirrorAll()
  const mirrored = partition(fixture, 0)
  equal(mirrored.logEndOffset, 501)
  deepEqual(Buffer.concat(mirrored.batches.map(batch => batch.bytes)), Buffer.concat(source.batches))
  const view = fixture.engine.describeMirror('west', 'orders')
  equal(view.status, 'ACTIVE')
  equal(view.lagMs, 0)
  deepEqual(
    view.lags.map(({ lag, lastSourceFetchOffset, mirroredBatches }) => ({
      lag,
      lastSourceFetchOffset,
      mirroredBatches,
    })),
    [
      { lag: 0, lastSourceFetchOffset: 501, mirroredBatches: 3 },
      { lag: 0, lastSourceFetchOffset: 0, mirroredBatches: 0 },
    ],
  )
  await fixture.engine.stop()
  equal(fixture.source.openConnections, 0)
})

test('a mirror begins where its source begins, also inside a batch', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  const source = fixture.source.addTopic('orders', 1).partitions[0]
  ok(source)
  source.append(batchAt(1_000_000_000, 20))
  source.logStartOffset = 1_000_000_007
  await fixture.engine.createLink(linkRequest('west'), created)
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  equal(partition(fixture, 0).logStartOffset, 1_000_000_007)
  equal(partition(fixture, 0).logEndOffset, 1_000_000_020)
  await fixture.engine.stop()
})

test('a new node continues each partition at its own log end', async () => {
  const fixture = await fixtureWithMirror()
  const source = fixture.source.topics.get('orders')?.partitions[1]
  ok(source)
  source.append(batchAt(0, 5))
  await fixture.mirrorAll()
  await fixture.start()
  equal(partition(fixture, 1).logEndOffset, 0, 'the unflushed data was lost')
  source.append(batchAt(5, 5))
  await fixture.mirrorAll()
  equal(partition(fixture, 1).logEndOffset, 10)
  equal(partition(fixture, 1).batches.length, 2)
  await fixture.engine.stop()
})

test('a truncated source fails its partition and nothing is cut; the other one goes on', async () => {
  const fixture = await fixtureWithMirror()
  const partitions = fixture.source.topics.get('orders')?.partitions
  ok(partitions?.[0] && partitions[1])
  partitions[0].append(batchAt(0, 10))
  await fixture.mirrorAll()
  partitions[0].highWatermark = 4
  partitions[1].append(batchAt(0, 3))
  await fixture.mirrorAll()
  equal(partition(fixture, 0).logEndOffset, 10)
  const view = fixture.engine.describeMirror('west', 'orders')
  equal(view.status, 'FAILED')
  equal(view.error, 'UNEXPECTED_TRUNCATION')
  match(view.reason ?? '', /partition 0: the source was truncated: the source ends at offset 4/)
  deepEqual(
    view.lags.map(lag => lag.state),
    ['FAILED', 'ACTIVE'],
  )
  partitions[1].append(batchAt(3, 3))
  await fixture.mirrorAll()
  equal(partition(fixture, 1).logEndOffset, 6)
  // A restart does not bring the failed partition back.
  await fixture.start()
  deepEqual(fixture.source.fetched, ['orders-1'])
  await fixture.engine.stop()
})

test('an epoch that the source does not know is divergence, never success', async () => {
  const fixture = await fixtureWithMirror()
  const source = fixture.source.topics.get('orders')?.partitions[0]
  ok(source)
  source.leaderEpoch = 5
  source.append(batchAt(0, 4, { epoch: 5 }))
  await fixture.mirrorAll()
  const log = partition(fixture, 0)
  log.flushedOffset = log.logEndOffset
  source.leaderEpoch = 4
  source.batches = [batchAt(0, 4, { epoch: 4 })]
  await fixture.start()
  await fixture.mirrorAll()
  equal(fixture.engine.describeMirror('west', 'orders').error, 'UNEXPECTED_TRUNCATION')
  await fixture.engine.stop()
})

test('source epochs are durable before the first append of an epoch', async () => {
  const fixture = await fixtureWithMirror()
  const source = fixture.source.topics.get('orders')?.partitions[0]
  ok(source)
  fixture.process.effects.length = 0
  source.append(batchAt(0, 2, { epoch: 3 }), batchAt(2, 2, { epoch: 3 }), batchAt(4, 2, { epoch: 7 }))
  source.leaderEpoch = 7
  await fixture.mirrorAll()
  deepEqual(fixture.process.effects, ['append state', 'append'])
  await fixture.engine.stop()
})

test('without a writable state topic a partition waits, says so, and goes on later', async () => {
  const fixture = await fixtureWithMirror()
  const source = fixture.source.topics.get('orders')?.partitions[0]
  ok(source)
  source.append(batchAt(0, 2))
  fixture.process.failNext('append state', new Error('the disk is full'))
  await fixture.source.deliver()
  equal(partition(fixture, 0).logEndOffset, 0)
  const [waiting] = fixture.engine.describeMirror('west', 'orders').lags
  deepEqual([waiting?.lag, waiting?.reason], [2, 'waiting to append: the disk is full'])
  fixture.process.failNext('append state', undefined)
  await fixture.mirrorAll()
  equal(partition(fixture, 0).logEndOffset, 0, 'it waits before it asks again')
  await fixture.clock.advance(1000)
  await fixture.mirrorAll()
  equal(partition(fixture, 0).logEndOffset, 2)
  await fixture.engine.stop()
})

test('a recreated source topic stops at once and fails after the retry timeout, over restarts', async () => {
  const fixture = await fixtureWithMirror({ 'cluster.link.retry.timeout.ms': '60000' })
  const topic = fixture.source.topics.get('orders')
  ok(topic)
  const error = { kind: 'topic-id-changed', expected: topic.topicId, found: 'new' as never } as const
  await fixture.source.reportError(error)
  const { status, health } = fixture.engine.describeMirror('west', 'orders')
  deepEqual([status, health.reasons[0]?.code], ['ACTIVE', 'PARTITION_BLOCKED'])
  match(
    health.reasons[0]?.message ?? '',
    /recreated\. If this persists, fail over .* delete the mirror and create it again$/,
  )
  await fixture.clock.advance(40_000)
  await fixture.start()
  await fixture.clock.advance(21_000)
  await fixture.source.reportError(error)
  await fixture.settle()
  const view = fixture.engine.describeMirror('west', 'orders')
  equal(view.error, 'SOURCE_TOPIC_ID_CHANGED')
  equal(
    view.health.reasons[0]?.message,
    `${view.reason}. Fail over to keep the mirror's data, which may be the only copy. Only if you do not need it, delete the mirror and create it again`,
  )
  deepEqual(fixture.source.fetched, [])
  await fixture.engine.stop()
})

test('a wall clock that is set neither hastens nor delays the failure of a source topic', async () => {
  const hourMs = 3_600_000
  for (const setMs of [hourMs, -hourMs]) {
    const fixture = await fixtureWithMirror({ 'cluster.link.retry.timeout.ms': '60000' })
    const error = { kind: 'authorization', message: 'no access' } as const
    await fixture.source.reportError(error)
    fixture.clock.setWallClock(fixture.clock.nowMs() + setMs)
    await fixture.clock.advance(40_000)
    await fixture.source.reportError(error)
    await fixture.settle()
    equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
    await fixture.clock.advance(21_000)
    await fixture.source.reportError(error)
    await fixture.settle()
    equal(fixture.engine.describeMirror('west', 'orders').error, 'AUTHORIZATION_ERROR')
    await fixture.engine.stop()
  }
})

test('a missing source topic is believed only after a second listing', async () => {
  const fixture = await fixtureWithMirror({ 'cluster.link.retry.timeout.ms': '0' })
  await fixture.source.reportError({ kind: 'topic-missing', message: 'no such topic' })
  equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  fixture.source.topics.delete('orders')
  await fixture.source.reportError({ kind: 'topic-missing', message: 'no such topic' })
  await fixture.settle()
  equal(fixture.engine.describeMirror('west', 'orders').error, 'SOURCE_TOPIC_MAY_BE_DELETED')
  await fixture.engine.stop()
})

test('a failover does not wait for the second listing of a missing source topic', async () => {
  const fixture = await fixtureWithMirror({ 'cluster.link.retry.timeout.ms': '0' })
  fixture.source.metadataSilence = new Promise(() => {})
  fixture.source.slowStops.set(
    'orders-0',
    fixture.source.reportError({ kind: 'topic-missing', message: 'no such topic' }),
  )
  await fixture.settle()
  void fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  await fixture.settle()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  await fixture.engine.stop()
})

test('clients may not write a mirror, and before the replay nobody knows', async () => {
  const fixture = new EngineFixture()
  equal(fixture.engine.writeStatus('any', 'orders').kind, 'unknown')
  equal(fixture.engine.writeStatus('any', '__consumer_offsets').kind, 'writable')
  await rejects(fixture.engine.createLink(linkRequest('west'), created), code('COORDINATOR_NOT_AVAILABLE'))
  await fixture.start()
  fixture.source.addTopic('orders', 1)
  await fixture.engine.createLink(linkRequest('west'), created)
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  const status = fixture.engine.writeStatus(fixture.cluster.topicNamed('orders')?.topicId ?? '', 'orders')
  ok(status.kind === 'mirror')
  match(status.message, /'orders' is a mirror of link 'west' \(ACTIVE\) and read-only/)
  equal(status.copiedConfigs?.has('retention.ms'), true)
  equal(fixture.engine.writeStatus('other', 'orders').kind, 'writable')
  await fixture.engine.stop()
})

test('a mirror ends with its topic, and a new topic of the name is ordinary', async () => {
  const fixture = await fixtureWithMirror()
  fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(0, 1))
  await fixture.mirrorAll()
  fixture.cluster.deleteTopic('orders')
  await fixture.settle()
  deepEqual(fixture.engine.listMirrors({ link: 'west', status: undefined }), [])
  deepEqual(fixture.source.fetched, [])
  const again = fixture.cluster.addTopic('orders', 1)
  equal(fixture.engine.writeStatus(again.topicId, 'orders').kind, 'writable')
  await fixture.engine.stop()
})

test('a link created without validation pins the first cluster id and refuses any other', async () => {
  const fixture = new EngineFixture()
  await fixture.start()
  fixture.source.addTopic('orders', 1)
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: false })
  await fixture.settle()
  const failing = fixture.engine.describeLink('west')
  equal(failing.error, 'BOOTSTRAP_TCP_CONNECTION_FAILED_ERROR')
  equal(failing.state, 'ACTIVE')
  equal(failing.sourceClusterId, null)
  fixture.source.failure = undefined
  await fixture.clock.advance(60_000)
  await fixture.settle()
  equal(fixture.engine.describeLink('west').sourceClusterId, 'source-cluster')
  equal(fixture.engine.describeLink('west').error, 'NO_ERROR')
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  equal(fixture.source.fetched.length, 1)
  fixture.source.clusterId = 'impostor'
  await fixture.clock.advance(61_000)
  await fixture.settle()
  equal(fixture.engine.describeLink('west').error, 'CLUSTER_ID_MISMATCH')
  equal(fixture.engine.describeLink('west').state, 'FAILED')
  equal(fixture.engine.describeMirror('west', 'orders').status, 'LINK_FAILED')
  deepEqual(fixture.source.fetched, [])
  fixture.source.clusterId = 'source-cluster'
  await fixture.clock.advance(61_000)
  await fixture.settle()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  deepEqual(fixture.source.fetched, ['orders-0'])
  await fixture.engine.stop()
})

test('an unreachable source shows after its time and never fails a mirror', async () => {
  const fixture = await fixtureWithMirror({ 'availability.check.ms': '10000' })
  fixture.source.failure = { failure: 'tcp', message: 'connection refused' }
  await fixture.clock.advance(1000)
  await fixture.source.deliver()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  await fixture.clock.advance(200_000)
  await fixture.source.deliver()
  const view = fixture.engine.describeMirror('west', 'orders')
  equal(view.status, 'SOURCE_UNAVAILABLE')
  equal(view.error, 'NO_ERROR')
  equal(fixture.engine.describeLink('west').state, 'UNAVAILABLE')
  fixture.source.failure = undefined
  await fixture.clock.advance(10_000)
  await fixture.mirrorAll()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'ACTIVE')
  await fixture.engine.stop()
})
