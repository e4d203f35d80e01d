/** The fillers below a start offset: no consumer may be left with one, whenever the fill is interrupted. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isControl } from '../../../../kafka/protocol/batches/batch-header.ts'
import { TOPIC_ID } from './fakes/fake-kafka.ts'
import { MirrorFixture, REQUEST_TIMEOUT_MS } from './fakes/mirror-fixture.ts'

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

for (const [name, keptEnd] of [
  ['the deletion', 72],
  ['the deletion and the end of the fill', 64],
] as const)
  test(`the fillers are deleted again if the brokers have lost ${name}`, async () => {
    const { fixture, log, node } = await afterPowerLoss(keptEnd)
    assert.deepEqual([log.logStart, log.logEnd], [0, keptEnd])
    await fixture.until(() => log.logStart === 70)
    await fixture.caughtUp(node)
    fixture.assertExact()
  })

test('a stop deletes the fillers whose deletion the brokers have lost', async () => {
  const { fixture, log, node } = await afterPowerLoss(72)
  node.mirroring.abort()
  const finish = () => fixture.result(node.appender.finish(TOPIC_ID, 0, { startOffset: 0 })).catch(() => undefined)
  for (let attempts = 0; !(await finish()); attempts++) assert(attempts < 10, 'the stop does not complete')
  assert.equal(log.logStart, 70)
})
