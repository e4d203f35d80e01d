/** The fillers below a start offset: no consumer may be left with one, whenever the fill is interrupted. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isControl } from '../../../../kafka/protocol/batches/batch-header.ts'
import { buildBatch } from '../../../../kafka/protocol/batches/build-batch.ts'
import { TOPIC_ID } from './fakes/fake-kafka.ts'
import { type FakeNode, MirrorFixture, REQUEST_TIMEOUT_MS } from './fakes/mirror-fixture.ts'

function startingAt(startOffset: number) {
  const fixture = new MirrorFixture()
  fixture.startOffset = startOffset
  fixture.batchBytesMax = 1_000_000
  fixture.produce('rr')
  return { fixture, kafka: fixture.kafka, log: fixture.kafka.partition(0) }
}

test('the next owner deletes the fillers of a node that has died between the fill and the deletion', async () => {
  const { fixture, kafka, log } = startingAt(70)
  const first = fixture.assign()
  kafka.faultOf = api => {
    if (api !== 'DeleteRecords' || log.logEnd < 70) return undefined
    fixture.kill(first)
    return { kind: 'drop' }
  }
  await fixture.until(() => first.tenure === undefined)
  kafka.faultOf = () => undefined
  const second = fixture.addNode()
  const fillers = await fixture.result(second.appender.visibleFillers(TOPIC_ID, 0))
  assert.deepEqual([log.logStart, fillers], [0, { kind: 'start-offset', endOffset: 70 }])
  await fixture.caughtUp(fixture.assign(second, { isClean: false }))
  fixture.assertExact()
  assert.equal(log.logStart, 70)
})

test("fillers are older than the source's first record, so that no search by time ends at one", async () => {
  const { fixture, log } = startingAt(70)
  fixture.assign()
  await fixture.until(() => log.logEnd > 0, 1)
  assert.equal(log.batches[0]?.header.maxTimestamp, BigInt((fixture.source[0]?.timestamp ?? 0) - 1))
})

test('the first record joins the fillers by itself, if the records after it would roll their segment', async () => {
  for (const [segmentMs, firstCount] of [
    ['2000', 1],
    ['604800000', 3],
  ] as const) {
    const fixture = new MirrorFixture()
    const log = fixture.kafka.partition(0)
    Object.assign(fixture, { startOffset: 70, batchBytesMax: 1_000_000, configs: { 'segment.ms': segmentMs } })
    fixture.produce('orr')
    await fixture.caughtUp(fixture.assign())
    fixture.assertExact()
    assert.equal(log.batches.find(({ header }) => header.baseOffset === 70)?.header.recordCount, firstCount)
  }
})

const UNLIMITED = { 'message.timestamp.before.max.ms': '9223372036854775807' }

for (const [name, configs, timestamps] of [
  ['have the timestamp 0, but for the first, which keeps the segment from rolling', UNLIMITED, [-1n, 0n]],
  ['all have the timestamp 0 if the segment can roll during the fill', { ...UNLIMITED, 'segment.ms': '2000' }, [0n]],
  ['have no timestamp if the broker would reject an old one', { 'message.timestamp.before.max.ms': '3600000' }, [-1n]],
  ['have no timestamp if the limit is unknown', {}, [-1n]],
] as const)
  test(`the fillers for an empty source ${name}`, async () => {
    const fixture = new MirrorFixture()
    const log = fixture.kafka.partition(0)
    fixture.startOffset = 64
    fixture.batchBytesMax = 1_000_000
    fixture.configs = configs
    fixture.kafka.faultOf = api => (api === 'DeleteRecords' && log.logEnd > 0 ? { kind: 'drop' } : undefined)
    fixture.assign()
    await fixture.until(() => log.logEnd === 64, 1)
    assert.deepEqual([...new Set(log.batches.map(({ header }) => header.maxTimestamp))], timestamps)
  })

test('a long fill deletes its fillers as it goes, but keeps the batch from which a new replica learns the producer', async () => {
  const { fixture, log } = startingAt(1e9)
  const node = fixture.assign(fixture.addNode({ fillOffsetsPerSecond: 1e9 }))
  await fixture.until(() => log.logStart > 0, 1)
  fixture.kill(node)
  assert.equal(log.logEnd - log.logStart, 1)
})

test('a stop that ends a fill early waits for a delayed batch of fillers, and deletes it', async () => {
  const { fixture, kafka, log } = startingAt(1_000_000)
  fixture.policy = { gaps: 'none', tombstones: false }
  const node = fixture.assign(fixture.addNode({ fillOffsetsPerSecond: 1024 }))
  await fixture.until(() => log.logEnd > 0)
  let isDelayed = false
  kafka.faultOf = api => {
    if (api !== 'Produce' || isDelayed) return undefined
    isDelayed = true
    node.mirroring.abort()
    return { kind: 'delay', ms: 2000 }
  }
  await fixture.until(() => isDelayed, 1)
  const finish = () => fixture.result(node.appender.finish(TOPIC_ID, 0, { startOffset: 0 })).catch(() => undefined)
  for (let attempts = 0; !(await finish()); attempts++) {
    assert(attempts < 100, 'the stop does not complete')
    await fixture.clock.advance(200)
  }
  await fixture.clock.advance(2 * REQUEST_TIMEOUT_MS)
  assert.deepEqual([log.logEnd, log.batches.filter(({ header }) => !isControl(header)).length], [2048, 0])
})

/** A broker stores its log start offset once a minute, and its records when the operating system flushes them. */
async function afterPowerLoss(keptEnd: number) {
  const { fixture, kafka, log } = startingAt(70)
  const onDisk = new Set<(typeof log.batches)[number]>()
  kafka.faultOf = () => {
    for (const batch of log.batches) onDisk.add(batch)
    return undefined
  }
  const node = fixture.assign()
  await fixture.caughtUp(node)
  Object.assign(log, { logStart: 0, batches: [...new Set([...onDisk, ...log.batches])] })
  log.elect(log.leader, keptEnd)
  return { fixture, log, node }
}

async function stop(fixture: MirrorFixture, node: FakeNode, startOffset = 0) {
  node.mirroring.abort()
  for (let attempts = 0; attempts < 10; attempts++) {
    const finished = await fixture.result(node.appender.finish(TOPIC_ID, 0, { startOffset })).catch(() => undefined)
    if (finished) return finished
  }
  assert.fail('the stop does not complete')
}

test('fillers whose deletion the brokers have lost are deleted again, also if the first attempts are refused', async () => {
  const { fixture, log } = await afterPowerLoss(72)
  const { cleanupPolicy } = log
  log.cleanupPolicy = 'compact'
  await fixture.clock.advance(10_000)
  assert.equal(log.logStart, 0)
  log.cleanupPolicy = cleanupPolicy
  await fixture.until(() => log.logStart > 0)
  assert.equal(log.logStart, 70)
  fixture.assertExact()
})

test('a fill whose end the brokers have lost is deleted, and nothing above what they have kept', async () => {
  const { fixture, log, node } = await afterPowerLoss(64)
  await fixture.until(() => log.logStart > 0)
  assert.deepEqual([log.logStart, log.logEnd], [64, 64])
  const record = { timestamp: BigInt(fixture.clock.nowMs()), key: null, value: Buffer.from('x') }
  await fixture.result(
    Promise.resolve(
      node.logs[0]?.append(buildBatch({ baseOffset: 64, records: [record] }), {
        expectedEndOffset: 64,
        nextOffset: 65,
      }),
    ),
  )
  await stop(fixture, node)
  assert.deepEqual([log.logStart, log.logEnd], [64, 65])
})

test('a stop deletes the fillers whose deletion the brokers have lost', async () => {
  const { fixture, log, node } = await afterPowerLoss(72)
  assert.deepEqual([(await stop(fixture, node)).damage, log.logStart], [undefined, 70])
})

test('returned fillers are deleted in a busy partition, of which no request has failed', async () => {
  const { fixture, log, node } = await afterPowerLoss(72)
  // This reads the metadata, as a node does every few seconds.
  await fixture.result(node.appender.openForReading(TOPIC_ID, 0))
  for (let count = 0; count < 20; count++) {
    fixture.produce('r')
    await fixture.clock.advance(500)
  }
  assert.deepEqual([log.logStart, log.logEnd, fixture.retries], [70, 92, []])
})

test("a stop completes a fill whose end the brokers have lost, up to the mirror's start offset", async () => {
  const { fixture, log, node } = await afterPowerLoss(64)
  assert.deepEqual([(await stop(fixture, node, 70)).endOffset, log.logStart, log.logEnd], [70, 70, 70])
})

test('a stop that may not delete the returned fillers names their end, not that of the records', async () => {
  const { fixture, log, node } = await afterPowerLoss(72)
  log.cleanupPolicy = 'compact'
  assert.match((await stop(fixture, node)).damage ?? '', /delete the records below offset 70 /)
})

test('the end of a fill does not apply after an adoption by release 0.5.0, which removes only the producer', async () => {
  const { fixture, log, node } = await afterPowerLoss(64)
  fixture.kill(node)
  for (let count = 0; count < 3; count++) fixture.writeForeign()
  fixture.stored.delete(`append/${TOPIC_ID}/0/producer`)
  fixture.stored.set(`append/${TOPIC_ID}/0/adopted`, Buffer.from(JSON.stringify({ endOffset: 67, sinceMs: 1 })))
  const next = fixture.assign()
  await stop(fixture, next)
  assert.deepEqual([log.logStart, log.logEnd], [0, 67])
})

test('a batch that the leader takes for the repetition of a deleted filler is sent again', async () => {
  const fixture = new MirrorFixture()
  const log = fixture.kafka.partition(0)
  fixture.startOffset = 1
  const first = fixture.assign()
  await fixture.caughtUp(first)
  fixture.kill(first)
  const expired = [...log.producers]
  log.producers.clear()
  const node = fixture.assign()
  await fixture.caughtUp(node)
  for (const [id, state] of expired) log.producers.set(id, state)
  fixture.produce('r')
  await fixture.caughtUp(node)
  fixture.assertExact()
  assert.match(fixture.retries.join(), /repetition of the deleted offset 0/)
})
