/** The engine over a destination that keeps only committed records, and fills every other offset with a marker. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { planWrites } from '../../adapters/destination/client/records/plan-writes.ts'
import { stampBatch } from '../../adapters/destination/client/records/stamp-batch.ts'
import type { Random } from '../../core/async/random.ts'
import { chosenSeeds } from '../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { stampBaseOffset } from '../../kafka/protocol/batches/batch-layout.ts'
import { type BatchInput, buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import { randomLog, recordsOfAll } from '../../kafka/protocol/batches/fakes/random-log.ts'
import { FILLER_HEADER } from '../../kafka/protocol/batches/filler-record.ts'
import { EngineFixture, linkRequest, mirrorRequest } from '../fakes/engine-fixture.ts'
import type { FakePartition } from '../fakes/fake-mirror-log.ts'
import { divergenceFrom } from '../mirror/partition/compare-batches.ts'
import { tailDivergence } from '../mirror/partition/divergence-point.ts'
import type { MirrorLog } from '../ports/index.ts'

/** One word per offset: `a=1` is a record, `a=` a tombstone, and `_` an offset that the cleaner has emptied. */
function data(baseOffset: number, text: string, more: Partial<BatchInput> = {}): Buffer {
  const words = text.split(' ')
  const records = words.flatMap((word, offsetDelta) => {
    const [key = '', value] = word.split('=')
    if (value === undefined) return []
    return { offsetDelta, timestamp: 1n, key: Buffer.from(key), value: value === '' ? null : Buffer.from(value) }
  })
  return buildBatch({ baseOffset, leaderEpoch: 0, lastOffsetDelta: words.length - 1, records, ...more })
}

const inTransaction = { producerId: 7n, producerEpoch: 0, baseSequence: 0, transactional: true }
const marker = (offset: number, type: 'abort' | 'commit' = 'abort'): Buffer =>
  buildEndMarker({ ...inTransaction, type, offset, coordinatorEpoch: 0, timestamp: 1n, leaderEpoch: 0 })
const abortOf = (firstOffset: number, markerOffset: number) => ({
  producerId: 7n,
  firstOffset: BigInt(firstOffset),
  markerOffset,
})

/** Writes as Produce and WriteTxnMarkers do. It fails before a write or marker for which `fails` says so. */
function produce(log: FakePartition, fails: (offset: number) => boolean): MirrorLog['append'] {
  return async (batches, { expectedEndOffset: fromOffset, nextOffset }) => {
    for (const write of planWrites(batches, { fromOffset, nextOffset, batchBytesMax: 300 }))
      for (const end = log.logEndOffset + write.count; log.logEndOffset < end;) {
        if (fails(log.logEndOffset)) return { kind: 'retry', reason: 'no leader' }
        const producer = { producerId: 90n, producerEpoch: 0, sequence: 0 }
        const bytes = write.kind === 'gap' ? marker(0) : stampBatch(write.bytes, producer)
        stampBaseOffset(bytes, 0, log.logEndOffset)
        log.append(bytes)
        log.flushedOffset = log.logEndOffset
      }
    return { kind: 'appended' }
  }
}

async function mirroring(t: TestContext, { isCompacted = false } = {}) {
  const fixture = new EngineFixture()
  const { cluster, clock } = fixture
  const faults = { fails: (_offset: number): boolean => false }
  const destinationOf = cluster.destination.bind(cluster)
  cluster.destination = process => {
    const destination = destinationOf(process)
    const open: typeof destination.appender.open = async (topicId, partition) => {
      const opened = await destination.appender.open(topicId, partition)
      const log = cluster.topics.get(topicId)?.logs[partition]
      ok(log)
      return Object.assign(opened, { append: produce(log, offset => faults.fails(offset)) })
    }
    return {
      ...destination,
      appender: { ...destination.appender, isolation: 'read_committed', comparison: 'record', open },
    }
  }
  cluster.defaultConfigs.set('delete.retention.ms', '86400000')
  const topic = fixture.source.addTopic('orders', 1)
  if (isCompacted) topic.configs.set('cleanup.policy', { value: 'compact', overridden: true })
  topic.configs.set('delete.retention.ms', { value: '10000', overridden: true })
  await fixture.start()
  t.after(() => fixture.engine.stop())
  await fixture.engine.createLink(linkRequest('west'), { validateOnly: false, validateLink: false })
  await fixture.engine.createMirror('west', mirrorRequest('orders'))
  const [source] = topic.partitions
  const mirror = cluster.topicNamed('orders')
  const log = mirror?.logs[0]
  ok(source && mirror && log)
  const view = () => fixture.engine.describeMirror('west', 'orders')
  const act = async (action: 'pause' | 'resume' | 'promote', validateOnly = false) =>
    (await fixture.engine.alterMirrors('west', action, { selection: { names: ['orders'] }, validateOnly }))[0]
  const records = () => recordsOfAll(Buffer.concat(log.batches.map(({ bytes }) => bytes)))
  const contents = (): string =>
    records()
      .map(({ offset, key, value }) => `${offset}:${key}=${value ?? ''}`)
      .join(' ')
  const verify = async () => {
    const all = { partitions: undefined, fromOffset: undefined, toOffset: undefined, maxBytesPerSecond: undefined }
    const { id } = fixture.engine.verifications.begin('west', { selection: { names: ['orders'] }, ...all })
    const describe = () => fixture.engine.verifications.describe('west', id)
    for (let turn = 0; turn < 100 && describe().state === 'RUNNING'; turn++) await clock.advance(100)
    const result = describe().topics[0]?.partitions[0]
    ok(result)
    return result
  }
  const copies = async () => {
    const [settings] = fixture.source.opened
    ok(settings)
    const opened = await destinationOf(fixture.process).openLog(mirror.topicId, 0)
    const place = { sourceTopic: 'orders', partition: 0, comparison: 'record' } as const
    return { ...place, source: fixture.source.open(settings), log: opened }
  }
  return { fixture, faults, source, log, view, act, records, contents, verify, copies }
}

const oneIn = (random: Random, count: number) => (): boolean => random() < 1 / count

test('a mirror that fails inside batches and gaps, across leader changes, ends with the committed records', async t => {
  for (const seed of chosenSeeds(6)) {
    const random = seededRandom(seed)
    const isCompacted = seed % 2 === 0
    const { fixture, faults, source, log, view, records, verify, copies } = await mirroring(t, { isCompacted })
    const { batches, aborts, committed, end } = randomLog(random, { batches: 30, isCompacted })
    source.append(...batches)
    Object.assign(source, { aborts, leaderEpoch: 100 })
    faults.fails = oneIn(random, 8)
    for (let round = 0; round < 100 && log.logEndOffset < end; round++) {
      source.leaderEpoch++
      await fixture.clock.advance(random() < 0.5 ? 200 : 10_000)
      await fixture.mirrorAll(1)
    }
    deepEqual([view().status, log.logEndOffset, records()], ['ACTIVE', end, committed], `seed ${seed}`)
    const { state, method, comparedRecords } = await verify()
    deepEqual([state, method, comparedRecords], ['EQUAL', 'RECORDS', committed.length], `seed ${seed}`)
    equal(await divergenceFrom(await copies(), 0), undefined, `seed ${seed}`)
  }
})

test('a log that ends inside a gap, beyond the end of the source epoch before it, does not diverge', async t => {
  const { fixture, faults, source, view, contents } = await mirroring(t, { isCompacted: true })
  source.append(data(0, 'a=1'), data(9, 'b=1', { leaderEpoch: 1 }))
  source.leaderEpoch = 1
  faults.fails = offset => offset === 5
  await fixture.mirrorAll(1)
  faults.fails = () => false
  await fixture.start()
  await fixture.mirrorAll()
  deepEqual([view().status, contents()], ['ACTIVE', '0:a=1 9:b=1'])
})

test('an open transaction holds the mirror back, counts as lag, and is what a promote waits for', async t => {
  const { fixture, source, log, view, act, contents } = await mirroring(t)
  source.append(data(0, 'a=1'), data(1, 'b=1', inTransaction), data(2, 'c=1'))
  Object.assign(source, { openSince: 1, transactionalId: 'billing' })
  await fixture.mirrorAll()
  const [lag] = view().lags
  deepEqual([contents(), lag?.lag, lag?.stableLag], ['0:a=1', 2, 0])
  const reasons = (): string =>
    view()
      .health.reasons.map(({ message }) => message)
      .join()
  equal(reasons().includes('transaction'), false)
  await fixture.clock.advance(30_000)
  await fixture.mirrorAll()
  match(reasons(), /a transaction at the source is open since offset 1/)
  match((await act('promote', true))?.partitions[0]?.waitingFor ?? '', /'billing'\) is open since offset 1/)
  await act('promote')
  await fixture.clock.advance(600)
  await fixture.mirrorAll()
  equal(view().status, 'PENDING_STOPPED')
  source.append(marker(3))
  Object.assign(source, { openSince: undefined, aborts: [abortOf(1, 3)] })
  await fixture.mirrorAll()
  await fixture.clock.advance(600)
  await fixture.settle()
  deepEqual([view().status, contents(), log.logEndOffset], ['STOPPED', '0:a=1 2:c=1', 4])
})

test('tombstones behind an open transaction are at risk only from the time when it ends', async t => {
  const { fixture, faults, source, view } = await mirroring(t, { isCompacted: true })
  const isAtRiskAfter = async (seconds: number): Promise<boolean> => {
    for (let second = 0; second < seconds; second++) {
      await fixture.clock.advance(1000)
      await fixture.mirrorAll(1)
    }
    return view().health.reasons.some(({ code }) => code === 'TOMBSTONES_AT_RISK')
  }
  source.append(data(0, 'a=1'), data(1, 'b=1', inTransaction), data(2, 'a='))
  source.openSince = 1
  equal(await isAtRiskAfter(20), false)
  source.append(marker(3, 'commit'))
  source.openSince = undefined
  faults.fails = () => true
  deepEqual([await isAtRiskAfter(2), await isAtRiskAfter(4)], [false, true])
})

const lostTombstones = {
  'a lost tombstone is written at an unused offset': {
    left: [data(1, 'b=1'), data(3, 'c=1')],
    expected: '0:a=1 1:b=1 2:a= 3:c=1',
  },
  'an aborted value does not stand in for a lost tombstone': {
    left: [data(1, 'b=1'), data(3, 'a=2', inTransaction), marker(4)],
    aborts: [abortOf(3, 4)],
    expected: '0:a=1 1:b=1 2:a=',
  },
  'a committed transaction explains a compacted value': {
    left: [data(1, 'b=1'), data(3, 'a=2', inTransaction), marker(4, 'commit')],
    expected: '0:a=1 1:b=1 3:a=2',
  },
  'a lost tombstone is not placed in the part of a batch that is already mirrored': {
    left: [data(0, '_ b=1 _ c=1')],
    expected: '0:a=1 1:b=1 2:a= 3:c=1',
  },
}

for (const [name, { left, expected, ...more }] of Object.entries(lostTombstones))
  test(name, async t => {
    const { fixture, source, act, contents, verify } = await mirroring(t, { isCompacted: true })
    source.append(data(0, 'a=1'), data(1, 'b=1'))
    await fixture.mirrorAll()
    await act('pause')
    Object.assign(source, { batches: [] }, more)
    source.append(...left)
    await fixture.clock.advance(20_000)
    await act('resume')
    await fixture.mirrorAll()
    deepEqual([contents(), (await verify()).state], [expected, 'EQUAL'])
  })

const filler = buildBatch({
  baseOffset: 1,
  records: [{ timestamp: 1n, key: Buffer.from('c'), value: null, headers: [FILLER_HEADER] }],
})

/** The source has `a=1`, an aborted `b=1`, `c=1` and the marker. */
const differences = {
  'another value': { mirror: [data(0, 'a=1'), marker(1), data(2, 'c=2'), marker(3)], offset: 2, message: /value/ },
  'an aborted record': { mirror: [data(0, 'a=1 b=1 c=1'), marker(3)], offset: 1, message: /an aborted record/ },
  'a marker in place of a record': {
    mirror: [data(0, 'a=1'), marker(1), marker(2), marker(3)],
    offset: 2,
    message: /committed record where the mirror has a marker/,
  },
  'a filler': { mirror: [data(0, 'a=1'), filler, data(2, 'c=1'), marker(3)], offset: 1, message: /filler/ },
}

for (const [name, { mirror, offset, message }] of Object.entries(differences))
  test(`verify finds ${name} in the mirror, and so does the divergence check unless it is a filler`, async t => {
    const { source, log, verify, copies } = await mirroring(t)
    source.append(data(0, 'a=1'), data(1, 'b=1', inTransaction), data(2, 'c=1'), marker(3))
    source.aborts = [abortOf(1, 3)]
    log.append(Buffer.concat(mirror))
    const { state, difference } = await verify()
    deepEqual([state, difference?.offset], ['DIFFERENT', offset])
    match(difference?.message ?? '', message)
    const found = [await divergenceFrom(await copies(), 0), await tailDivergence(await copies())]
    if (name === 'a filler') deepEqual(found, [undefined, undefined])
    else ok(message.test(found[0] ?? '') && found[1] !== undefined, String(found))
  })

test('verify accepts what the mirror has compacted, but not the loss of the newest value of a key', async t => {
  for (const [key, expected] of [
    ['a', 'EQUAL'],
    ['b', 'DIFFERENT'],
  ]) {
    const { source, log, verify } = await mirroring(t, { isCompacted: true })
    source.append(data(0, 'a=1'), data(1, `${key}=2`, inTransaction), marker(2, 'commit'))
    log.append(Buffer.concat([data(0, `_ ${key}=2`), marker(2)]))
    equal((await verify()).state, expected)
  }
})
