/** Verify over a whole engine: active, stopped and failed mirrors, sources that go away, cancelling and bounds. */
import { deepEqual, equal, match, ok, rejects, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { randomUuid } from '../../core/uuid.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import type { VerifyRequest } from '../api/verification-api.ts'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import { FakeMirrorLog } from '../fakes/fake-mirror-log.ts'

async function mirroring(...topics: string[]): Promise<EngineFixture> {
  const fixture = new EngineFixture()
  await fixture.start()
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  for (const name of topics) {
    const [partition] = fixture.source.addTopic(name, 1).partitions
    partition?.append(batchAt(0, 3), batchAt(3, 2), batchAt(10, 4))
    await fixture.engine.createMirror('west', mirrorRequest(name))
  }
  await fixture.mirrorAll()
  return fixture
}

const requested = (names: string[], more: Partial<VerifyRequest> = {}): VerifyRequest => ({
  selection: { names },
  partitions: undefined,
  fromOffset: undefined,
  toOffset: undefined,
  maxBytesPerSecond: undefined,
  ...more,
})

/** Begins, waits for the end (the clock moves), answers the view. */
async function verify(fixture: EngineFixture, request: VerifyRequest) {
  const { id } = fixture.engine.verifications.begin('west', request)
  for (let turn = 0; turn < 200; turn++) {
    await fixture.settle()
    if (fixture.engine.verifications.describe('west', id).state !== 'RUNNING') break
    await fixture.clock.advance(5000)
  }
  return fixture.engine.verifications.describe('west', id)
}

const partitionOf = (fixture: EngineFixture, topic: string) => {
  const partition = fixture.cluster.topicNamed(topic)?.logs[0]
  ok(partition)
  return partition
}

test('an active mirror is equal to its source up to what both have', async () => {
  const fixture = await mirroring('orders', 'payments')
  fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(14, 5))
  const view = await verify(fixture, requested(['orders', 'payments']))
  deepEqual([view.state, view.outcome], ['COMPLETED', 'EQUAL'])
  const [orders] = view.topics[0]?.partitions ?? []
  deepEqual(
    [orders?.state, orders?.method, orders?.fromOffset, orders?.toOffset, orders?.comparedBatches],
    ['EQUAL', 'BATCHES', 0, 14, 3],
  )
  deepEqual(orders?.notCompared, [{ from: 14, to: 19, reason: 'the mirror ends at offset 14' }])
  await fixture.engine.stop()
})

test('a sample compares the last offsets that both logs have, or all of a shorter log', async () => {
  const fixture = await mirroring('orders')
  fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(14, 5))
  const sampled = async (lastOffsets: number) => {
    const [orders] = (await verify(fixture, requested(['orders'], { lastOffsets }))).topics[0]?.partitions ?? []
    return [orders?.state, orders?.fromOffset, orders?.toOffset, orders?.comparedBatches]
  }
  deepEqual(await sampled(2), ['EQUAL', 12, 14, 1])
  deepEqual(await sampled(1000), ['EQUAL', 0, 14, 3])
  await fixture.engine.stop()
})

test('a transaction that has ended at the source and is open in the mirror is a difference', async () => {
  const fixture = await mirroring('orders')
  const source = fixture.source.topics.get('orders')?.partitions[0]
  ok(source)
  source.append(batchAt(14, 1, { producerId: 7n, transactional: true }))
  source.openSince = 14
  await fixture.mirrorAll()
  deepEqual((await verify(fixture, requested(['orders']))).outcome, 'EQUAL')
  Object.assign(source, { batches: [], logStartOffset: 16, openSince: undefined })
  source.append(batchAt(16, 2))
  partitionOf(fixture, 'orders').append(batchAt(16, 2))
  const view = await verify(fixture, requested(['orders']))
  deepEqual([view.outcome, view.topics[0]?.partitions[0]?.difference?.offset], ['DIFFERENT', 14])
  await fixture.engine.stop()
})

test("a transaction that ends during the comparison of another node's log is no difference", async t => {
  const fixture = await mirroring('orders')
  const source = fixture.source.topics.get('orders')?.partitions[0]
  ok(source)
  source.append(batchAt(14, 1, { producerId: 7n, transactional: true }))
  await fixture.mirrorAll()
  // Such a log keeps the transactions from when it was opened.
  const openedBefore = new WeakSet<FakeMirrorLog>()
  const { refresh } = FakeMirrorLog.prototype
  t.mock.method(FakeMirrorLog.prototype, 'refresh', function (this: FakeMirrorLog) {
    if (openedBefore.has(this)) return refresh.call(this)
    openedBefore.add(this)
    const open = this.openTransactions()
    this.openTransactions = () => open
    const marker = buildEndMarker({
      type: 'commit',
      producerId: 7n,
      producerEpoch: 0,
      coordinatorEpoch: 0,
      timestamp: 0n,
      offset: 15,
      leaderEpoch: 0,
    })
    for (const log of open.length > 0 ? [source, partitionOf(fixture, 'orders')] : []) log.append(marker)
    return refresh.call(this)
  })
  deepEqual((await verify(fixture, requested(['orders']))).outcome, 'EQUAL')
  await fixture.engine.stop()
})

test('a mirror that gets more while the ends are looked at has no more than its source', async () => {
  const fixture = await mirroring('orders')
  const source = fixture.source.topics.get('orders')?.partitions[0]
  const batches = [batchAt(14, 5), batchAt(19, 5)]
  fixture.source.afterListOffsets = () => {
    const [batch] = batches.splice(0, 1)
    if (!batch) return
    source?.append(batch)
    partitionOf(fixture, 'orders').append(batch)
  }
  const view = await verify(fixture, requested(['orders']))
  deepEqual([view.state, view.outcome, batches.length], ['COMPLETED', 'EQUAL', 0])
  await fixture.engine.stop()
})

test('a byte that is another one at the mirror is found, in that partition alone', async () => {
  const fixture = await mirroring('orders', 'payments')
  const stored = partitionOf(fixture, 'orders').batches[1]
  ok(stored)
  stored.bytes[stored.bytes.length - 2] = 33
  const view = await verify(fixture, requested(['orders', 'payments']))
  equal(view.outcome, 'DIFFERENT')
  deepEqual(
    view.topics.map(({ partitions }) => [partitions[0]?.state, partitions[0]?.difference?.offset]),
    [
      ['DIFFERENT', 3],
      ['EQUAL', undefined],
    ],
  )
  await fixture.engine.stop()
})

test('a mirror that stopped is compared up to where it stopped, whatever is written here since', async () => {
  const fixture = await mirroring('orders')
  await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
  partitionOf(fixture, 'orders').append(batchAt(14, 1))
  fixture.source.topics.get('orders')?.partitions[0]?.append(batchAt(14, 6))
  const view = await verify(fixture, requested(['orders']))
  deepEqual([view.outcome, view.topics[0]?.partitions[0]?.toOffset], ['EQUAL', 14])
  await fixture.engine.stop()
})

test('what was asked for by number and is not there at both ends is told as not compared', async () => {
  const fixture = await mirroring('orders')
  const view = await verify(fixture, requested(['orders'], { fromOffset: 4, toOffset: 20 }))
  const [partition] = view.topics[0]?.partitions ?? []
  deepEqual([view.outcome, partition?.fromOffset, partition?.toOffset], ['INCOMPLETE', 4, 14])
  deepEqual(partition?.notCompared, [{ from: 14, to: 20, reason: 'the mirror ends at offset 14' }])
  await fixture.engine.stop()
})

test('a source that is away is waited for, and given up after the time of the link', async () => {
  const fixture = await mirroring('orders')
  fixture.source.requestFailure = { failure: 'tcp', message: 'refused' }
  const { id } = fixture.engine.verifications.begin('west', requested(['orders']))
  await fixture.settle()
  await fixture.clock.advance(10_000)
  await fixture.settle()
  equal(fixture.engine.verifications.describe('west', id).state, 'RUNNING')
  fixture.source.requestFailure = undefined
  await fixture.clock.advance(10_000)
  await fixture.settle()
  equal(fixture.engine.verifications.describe('west', id).outcome, 'EQUAL')
  // A read under a quota fails as retriable.
  for (const failure of ['tcp', 'retriable'] as const) {
    fixture.source.requestFailure = { failure, message: 'refused' }
    const view = await verify(fixture, requested(['orders']))
    deepEqual([view.outcome, view.topics[0]?.errorMessage], ['INCOMPLETE', 'refused'])
  }
  await fixture.engine.stop()
})

test('another topic of the name, and a mirror that is gone, are not compared', async () => {
  const fixture = await mirroring('orders', 'payments')
  const topic = fixture.source.topics.get('orders')
  ok(topic)
  topic.topicId = randomUuid()
  fixture.cluster.deleteTopic('payments')
  await fixture.settle()
  const view = await verify(fixture, requested(['orders', 'payments']))
  equal(view.outcome, 'INCOMPLETE')
  match(view.topics[0]?.errorMessage ?? '', /it was deleted and recreated/)
  match(view.topics[1]?.errorMessage ?? '', /payments/)
  await fixture.engine.stop()
})

test('a verification is cancelled by whoever asks, and by the end of the engine', async () => {
  const fixture = await mirroring('orders')
  fixture.source.requestFailure = { failure: 'tcp', message: 'refused' }
  const running = fixture.engine.verifications.begin('west', requested(['orders']))
  await fixture.settle()
  await rejects(fixture.engine.verifications.cancel('west', 'unknown'), /Verification 'unknown' was not found/)
  throws(() => fixture.engine.verifications.describe('east', running.id), /doesn't exist/)
  const second = fixture.engine.verifications.begin('west', requested(['orders']))
  equal((await fixture.engine.verifications.cancel('west', second.id)).state, 'CANCELLED')
  equal(fixture.engine.verifications.describe('west', running.id).state, 'RUNNING')
  await fixture.engine.stop()
  deepEqual(
    [running.state, (await fixture.engine.verifications.cancel('west', running.id)).state],
    ['RUNNING', 'CANCELLED'],
  )
})

test('as many verifications run as may, and the others are refused', async () => {
  const fixture = await mirroring('orders')
  fixture.source.requestFailure = { failure: 'tcp', message: 'refused' }
  for (let index = 0; index < 8; index++) fixture.engine.verifications.begin('west', requested(['orders']))
  throws(
    () => fixture.engine.verifications.begin('west', requested(['orders'])),
    /Too many concurrent verifications \(limit 8\)/,
  )
  equal(fixture.engine.verifications.list('west').length, 8)
  await fixture.engine.stop()
})

test('a partition that the mirror does not have is not equal', async () => {
  const fixture = await mirroring('orders')
  const view = await verify(fixture, requested(['orders'], { partitions: [7, 0] }))
  deepEqual(
    [view.outcome, view.topics[0]?.partitions.map(({ partition, state, message }) => [partition, state, message])],
    [
      'INCOMPLETE',
      [
        [7, 'INCOMPLETE', 'the mirror has no partition 7'],
        [0, 'EQUAL', null],
      ],
    ],
  )
  await fixture.engine.stop()
})

test('a mirror that has nothing of its source yet is not equal to it [status-equal: standalone, joined, client]', async () => {
  const fixture = await mirroring()
  fixture.source.addTopic('orders', 1).partitions[0]?.append(batchAt(0, 3))
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  const view = await verify(fixture, requested(['orders']))
  deepEqual([view.outcome, view.topics[0]?.partitions[0]?.toOffset], ['INCOMPLETE', 0])
  await fixture.mirrorAll()
  equal((await verify(fixture, requested(['orders']))).outcome, 'EQUAL')
  await fixture.engine.stop()
})

// It waited for a source that nobody would connect to any more, and nobody could name it to cancel it.
test('the end of a link ends its verifications at once', async () => {
  const fixture = await mirroring('orders')
  fixture.source.requestFailure = { failure: 'tcp', message: 'refused' }
  fixture.engine.verifications.begin('west', requested(['orders']))
  await fixture.settle()
  await fixture.engine.deleteLink('west', { force: true, validateOnly: false })
  await fixture.clock.advance(5000)
  await fixture.settle()
  fixture.source.requestFailure = undefined
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: true })
  for (let index = 0; index < 8; index++) fixture.engine.verifications.begin('west', requested(['gone']))
  await fixture.engine.stop()
})

// Release 0.4.0 deleted unexpired records of a mirror on a tail, and reported the rest as equal.
test("records that the mirror's own retention would keep, and that it lacks, make the result incomplete", async () => {
  for (const [retentionMs, retentionBytes, outcome, state] of [
    ['-1', '100000', 'INCOMPLETE', 'compacted'],
    ['-1', '100000', 'INCOMPLETE', 'stopped'],
    ['-1', '300', 'EQUAL', 'compacted'],
    ['-1', '300', 'INCOMPLETE'],
    ['-1', '-1', 'INCOMPLETE'],
    ['-1', '100000', 'INCOMPLETE'],
    ['-1', '100', 'EQUAL'],
    ['1', '100000', 'EQUAL'],
  ] as const) {
    const fixture = new EngineFixture()
    await fixture.start()
    await fixture.clock.advance(5000)
    const ownRetention = linkRequest('west', { 'topic.config.sync.include': 'delete.retention.ms' })
    await fixture.engine.createLink(ownRetention, { validateOnly: false, validateLink: true })
    const topic = fixture.source.addTopic('orders', 1)
    if (state === 'compacted') topic.configs.set('cleanup.policy', { value: 'compact,delete', overridden: true })
    topic.partitions[0]?.append(batchAt(0, 3), batchAt(3, 2), batchAt(5, 4))
    const configs = new Map(Object.entries({ 'retention.ms': retentionMs, 'retention.bytes': retentionBytes }))
    await fixture.engine.createMirror('west', { ...mirrorRequest('orders'), configs })
    await fixture.mirrorAll()
    if (state === 'stopped')
      await fixture.engine.alterMirrors('west', 'failover', { selection: { names: ['orders'] }, validateOnly: false })
    const log = partitionOf(fixture, 'orders')
    Object.assign(log, { logStartOffset: 5, batches: log.batches.slice(2) })
    const view = await verify(fixture, requested(['orders']))
    equal(view.outcome, outcome, `retention.ms=${retentionMs}, retention.bytes=${retentionBytes}, ${state}`)
    const [, missing] = view.topics[0]?.partitions[0]?.notCompared ?? []
    if (outcome !== 'EQUAL')
      match(JSON.stringify(missing), /"from":0,"to":5.* within its retention\.ms.* still has them/)
    else if (state) match(JSON.stringify(missing), /can no longer be determined/)
    await fixture.engine.stop()
  }
})
