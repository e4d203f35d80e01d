/** What a failover tells beside its result: data that retention will delete, producer ids in use at both clusters. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { batchAt, EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'

async function mirroring(configs: Record<string, string> = {}): Promise<EngineFixture> {
  const fixture = new EngineFixture()
  await fixture.start()
  await fixture.engine.createLink(linkRequest('west', configs), { validateOnly: false, validateLink: true })
  const { partitions } = fixture.source.addTopic('orders', 2)
  partitions[0]?.append(batchAt(0, 3, { producerId: 9n }))
  partitions[1]?.append(batchAt(0, 2, { producerId: 4n }))
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  await fixture.mirrorAll()
  fixture.cluster.topicNamed('orders')?.logs.forEach((log, partition) => {
    log.bytesAtRisk = 1000 * (partition + 1)
  })
  return fixture
}

type More = { validateOnly?: boolean; keepRetention?: boolean }

async function failOver(fixture: EngineFixture, more: More = {}) {
  const [row] = await fixture.engine.alterMirrors('west', 'failover', {
    selection: { names: ['orders'] },
    validateOnly: false,
    ...more,
  })
  ok(row)
  equal(row.errorMessage, null)
  return row
}

const overrides = (fixture: EngineFixture) => [...(fixture.cluster.topicNamed('orders')?.configs ?? [])]

test('a failover tells how much data the retention of the topic will delete soon, in its dry run too', async () => {
  const fixture = await mirroring()
  equal((await failOver(fixture, { validateOnly: true })).retentionBytesAtRisk, 3000)
  equal((await failOver(fixture)).retentionBytesAtRisk, 3000)
  deepEqual(overrides(fixture), [])
  await fixture.engine.stop()
})

test('with keep_retention nothing will be deleted: the topic gets retention for ever before it is writable', async () => {
  const fixture = await mirroring()
  equal((await failOver(fixture, { validateOnly: true, keepRetention: true })).retentionBytesAtRisk, 0)
  deepEqual(overrides(fixture), [])
  const topicId = fixture.cluster.topicNamed('orders')?.topicId ?? ''
  fixture.process.failNext('hand over', new Error('no controller'))
  const selection = { names: ['orders'] }
  await fixture.engine.alterMirrors('west', 'failover', { selection, validateOnly: false, keepRetention: true })
  equal(fixture.engine.writeStatus(topicId, 'orders').kind, 'mirror')
  deepEqual(overrides(fixture), [['retention.ms', '-1']])
  await fixture.engine.stop()
})

for (const validateOnly of [true, false])
  test(`a failover ${validateOnly ? 'previews' : 'overrides'} a retention that the node has not polled yet`, async () => {
    const fixture = await mirroring()
    const { cluster } = fixture
    const topic = cluster.topicNamed('orders')
    ok(topic)
    cluster.alterConfigs(topic.topicId, new Map([['retention.ms', '-1']]))
    cluster.onConfigRefresh = topicId => {
      cluster.onConfigRefresh = undefined
      cluster.alterConfigs(topicId, new Map([['retention.ms', '1000']]))
    }
    const row = await failOver(fixture, { validateOnly, keepRetention: !validateOnly })
    deepEqual(
      [row.retentionBytesAtRisk, overrides(fixture)],
      validateOnly ? [3000, [['retention.ms', '1000']]] : [0, [['retention.ms', '-1']]],
    )
    equal(cluster.onConfigRefresh, undefined)
    await fixture.engine.stop()
  })

test('a failover that keeps retention overrides both limits if it cannot read them', async () => {
  const fixture = await mirroring()
  const { cluster } = fixture
  const topic = cluster.topicNamed('orders')
  ok(topic)
  cluster.alterConfigs(topic.topicId, new Map([['retention.ms', '-1']]))
  cluster.onConfigRefresh = topicId => {
    cluster.alterConfigs(topicId, new Map([['retention.ms', '1000']]))
    throw new Error('DescribeConfigs failed')
  }
  equal((await failOver(fixture, { validateOnly: true })).retentionBytesAtRisk, undefined)
  await failOver(fixture, { keepRetention: true })
  deepEqual(Object.fromEntries(overrides(fixture)), { 'retention.ms': '-1', 'retention.bytes': '-1' })
  await fixture.engine.stop()
})

test('the link may ask for it, and a request may ask for the opposite', async () => {
  const fixture = await mirroring({ 'mirror.keep.retention.on.failover': 'true' })
  equal((await failOver(fixture, { validateOnly: true })).retentionBytesAtRisk, 0)
  equal((await failOver(fixture, { validateOnly: true, keepRetention: false })).retentionBytesAtRisk, 3000)
  await failOver(fixture)
  deepEqual(overrides(fixture), [['retention.ms', '-1']])
  await fixture.engine.stop()
})

test('a failover that is continued after a restart still keeps retention', async () => {
  const fixture = await mirroring()
  fixture.process.failNext('raise producer ids', new Error('no controller'))
  const [row] = await fixture.engine.alterMirrors('west', 'failover', {
    selection: { names: ['orders'] },
    validateOnly: false,
    keepRetention: true,
  })
  match(row?.errorMessage ?? '', /not finished/)
  await fixture.start()
  await fixture.clock.advance(20_000)
  await fixture.settle()
  equal(fixture.engine.describeMirror('west', 'orders').status, 'STOPPED')
  deepEqual(overrides(fixture), [['retention.ms', '-1']])
  await fixture.engine.stop()
})

test('producer ids of the source that were handed out here before the barrier are listed', async () => {
  const fixture = await mirroring()
  fixture.cluster.producerIdFloor = 5n
  const row = await failOver(fixture)
  deepEqual(row.overlappingProducerIds, [4])
  equal(fixture.cluster.producerIdFloor, 9n)
  const { reason } = fixture.engine.describeMirror('west', 'orders')
  equal(reason, 'stopped by failover; producers on both clusters may use the same id (4)')
  await fixture.engine.stop()
})

test('a promote raises the barrier above every producer id of the source and lists those in use at both clusters', async () => {
  const fixture = await mirroring()
  fixture.cluster.producerIdFloor = 20n
  await fixture.engine.alterMirrors('west', 'promote', { selection: { names: ['orders'] }, validateOnly: false })
  for (let round = 0; round < 4; round++) {
    await fixture.settle()
    await fixture.clock.advance(600)
  }
  await fixture.settle()
  const { status, reason } = fixture.engine.describeMirror('west', 'orders')
  equal(status, 'STOPPED')
  equal(reason, 'stopped by promote; producers on both clusters may use the same id (9, 4)')
  await fixture.engine.stop()
})

test('a promote says whose transaction it waits for', async () => {
  const fixture = await mirroring()
  const source = fixture.source.topics.get('orders')?.partitions[0]
  ok(source)
  source.openSince = 2
  const preview = async () => {
    const [row] = await fixture.engine.alterMirrors('west', 'promote', {
      selection: { names: ['orders'] },
      validateOnly: true,
    })
    return row?.partitions[0]?.waitingFor
  }
  equal(await preview(), 'a transaction at the source (producer 9) is open since offset 2 (high watermark 3)')
  source.transactionalId = 'billing'
  match((await preview()) ?? '', /^a transaction at the source \(transactional id 'billing'\) is open since offset 2/)
  await fixture.engine.stop()
})
