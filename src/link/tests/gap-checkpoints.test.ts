/** Which interruptions of a mirror make it audit the next offset gap. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { recordsOf } from '../../kafka/protocol/batches/records-of.ts'
import { by, data, paused, replicaWith, watchReads } from '../fakes/compacted-mirror.ts'
import { EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import type { FakeSourcePartition } from '../fakes/fake-source-partition.ts'

const hourMs = 3_600_000

/** A mirror that has been running for a while, and whose log is on disk. Record timestamps are of no help. */
async function running(t: TestContext, mirrored: readonly Buffer[], deleteRetentionMs = hourMs, link = {}) {
  const mirror = await paused(t, mirrored, { deleteRetentionMs, link })
  await mirror.resume(mirrored)
  await mirror.fixture.clock.advance(6000)
  await mirror.fixture.mirrorAll()
  return mirror
}

const old = (offset: number, key: string) =>
  buildBatch({
    baseOffset: offset,
    leaderEpoch: 0,
    records: [{ key: Buffer.from(key), value: Buffer.from('1'), timestamp: 0n }],
  })

const interruptions: Readonly<Record<string, (fixture: EngineFixture, source: FakeSourcePartition) => unknown>> = {
  'a restart': fixture => fixture.start(),
  'a lost connection': fixture => fixture.source.reportError({ kind: 'unreachable', failure: 'tcp', message: 'reset' }),
  'a new leader at the source': (_, source) => source.leaderEpoch++,
}

for (const [name, interrupt] of Object.entries(interruptions)) {
  test(`${name} within delete.retention.ms causes no scan of the source`, async t => {
    const { fixture, source, contents } = await running(t, [old(0, 'a'), old(1, 'b')])
    await interrupt(fixture, source)
    await fixture.clock.advance(5000)
    source.append(data(3, 'c=1'))
    const reads = watchReads(source)
    await fixture.mirrorAll()
    deepEqual([contents(), reads.filter(offset => offset < 2)], ['0:a=1 1:b=1 3:c=1', []])
  })

  test(`${name} after half of delete.retention.ms causes a repair`, async t => {
    const { fixture, source, contents } = await running(t, [old(0, 'a'), old(1, 'b')], 20_000)
    await fixture.clock.advance(10_000)
    await interrupt(fixture, source)
    source.batches.shift()
    source.append(data(3, 'c=1'))
    await fixture.mirrorAll()
    equal(contents(), '0:a=1 1:b=1 2:a= 3:c=1')
  })
}

for (const failure of ['timeout', 'tls', 'login', 'advertised-listener'] as const)
  test(`an offset gap waits while DescribeConfigs fails (${failure}), because the source may keep tombstones more briefly`, async t => {
    const link = { 'topic.config.sync.include': 'retention.ms' }
    const { fixture, source, contents } = await running(t, [old(0, 'a'), old(1, 'b')], 20_000, link)
    await fixture.clock.advance(10_000)
    await fixture.start()
    source.batches.shift()
    source.append(data(3, 'c=1'))
    fixture.source.requestFailure = { failure, message: 'no response' }
    await fixture.mirrorAll()
    fixture.source.requestFailure = undefined
    await fixture.clock.advance(2000)
    await fixture.mirrorAll()
    equal(contents(), '0:a=1 1:b=1 2:a= 3:c=1')
  })

test('a lost marker after a short restart is replaced, and has the keys checked', async t => {
  const { fixture, source, contents } = await running(t, [data(0, 'a=1'), data(1, 'b=1', by(7))])
  await fixture.start()
  source.batches = []
  source.append(data(4, 'c=1'))
  await fixture.mirrorAll()
  equal(contents(), '0:a=1 1:b=1 2:abort(7) 3:a= 4:c=1')
})

for (const replica of ['the same', 'another'])
  test(`an initial copy that continues from ${replica} replica after a restart`, async t => {
    const fixture = new EngineFixture({ canTruncate: true })
    const topic = fixture.source.addTopic('orders', 1)
    topic.configs.set('cleanup.policy', { value: 'compact', overridden: true })
    const [source] = topic.partitions
    ok(source)
    source.append(old(0, 'a'), old(1, 'b'), old(3, 'c'), data(4, 'a='), old(5, 'd'))
    const reads = watchReads(source)
    await fixture.start()
    t.after(() => fixture.engine.stop())
    await fixture.engine.createLink(linkRequest('west', {}), { validateOnly: false, validateLink: true })
    await fixture.engine.createMirror('west', mirrorRequest('orders'))
    await fixture.settle()
    await fixture.mirrorAll(2)
    const log = fixture.cluster.topicNamed('orders')?.logs[0]
    ok(log)
    equal(log.logEndOffset, 2)
    log.flushedOffset = 2
    await fixture.start()
    reads.length = 0
    if (replica === 'another') source.follower = replicaWith(old(1, 'b'), old(3, 'c'), old(5, 'd'))
    await fixture.mirrorAll(4)
    const tombstones = log.batches.flatMap(({ header, bytes }) => recordsOf(bytes, header)).filter(one => !one.value)
    deepEqual(
      tombstones.map(({ offset }) => offset),
      [replica === 'another' ? 2 : 4],
    )
    ok(reads.every(offset => offset >= 2))
  })

test('a checkpoint does not cover a log whose tail was lost in a crash', async t => {
  const { fixture, source, log, contents } = await running(t, [data(0, 'a=1'), data(1, 'a='), data(2, 'b=1')])
  log.flushedOffset = 1
  source.batches.splice(0, 2)
  await fixture.start()
  await fixture.mirrorAll()
  equal(contents(), '0:a=1 1:a= 2:b=1')
})
