/**
 * Fetch sessions with a source (KIP-227): what is asked and told in the steady state, and what happens when a session
 * is lost.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeSink } from '../fakes/fake-sink.ts'
import { type Bench, startBench } from '../fakes/fetch-bench.ts'
import { SlotSession } from './slot-session.ts'

const PARTITIONS = 12

/** All partitions in one slot, and at their ends. */
async function atTheTail(bench: Bench): Promise<FakeSink[]> {
  const { kafka, source, until } = bench
  kafka.addTopic('orders', Array(PARTITIONS).fill(1))
  const sinks = Array.from({ length: PARTITIONS }, () => new FakeSink())
  for (const [partition, sink] of sinks.entries()) {
    kafka.append('orders', partition, 3)
    source.fetcher.start('orders', partition, sink)
  }
  await until(() => sinks.every(sink => sink.offset === 3))
  await bench.pass(1000)
  return sinks
}

/** One slot per two partitions would do; this asks for as few as possible. */
const start = (t: Parameters<typeof startBench>[0]) => startBench(t, { fetch: { connectionsPerBroker: 2 } })

test('partitions without news are neither named nor answered, and their sinks hear of the source all the same', async t => {
  const bench = await start(t)
  const { kafka, pass } = bench
  const sinks = await atTheTail(bench)
  const calls = sinks.map(sink => sink.calls)
  const [named, requests] = [kafka.sessions.named, kafka.requests.length]
  await pass(10_000)
  const fetches = kafka.requests.length - requests
  assert.ok(fetches >= 20, `${fetches} fetches in 10 s`)
  // Every second each partition goes to its sink and comes back, which names it twice at most.
  const perFetch = (kafka.sessions.named - named) / fetches
  assert.ok(perFetch < PARTITIONS / 2, `${perFetch} partitions per fetch`)
  for (const [partition, sink] of sinks.entries()) {
    const heard = sink.calls - (calls[partition] ?? 0)
    assert.ok(heard >= 6 && heard <= 11, `${heard} calls in 10 s`)
    const last = sink.batches.at(-1)
    assert.deepEqual([last?.highWatermark, last?.logStartOffset, last?.records.length], [3, 0, 0])
  }
})

test('an active partition does not make the others be named', async t => {
  const bench = await start(t)
  const { kafka, until } = bench
  const [busy] = await atTheTail(bench)
  const named = kafka.sessions.named
  for (let end = 4; end < 54; end++) {
    kafka.append('orders', 0, 1)
    await until(() => busy?.offset === end)
  }
  assert.ok(kafka.sessions.named - named < 50 * 4, `${kafka.sessions.named - named} partitions named in 50 rounds`)
})

test('a round visits only the partitions that have data', async t => {
  const { kafka, source, until, clock } = await start(t)
  kafka.addTopic('orders', Array(500).fill(1))
  const sinks = Array.from({ length: 500 }, () => new FakeSink())
  for (const [partition, sink] of sinks.entries()) source.fetcher.start('orders', partition, sink)
  await until(() => sinks.every(sink => sink.calls > 0))
  const untilMs = clock.monotonicMs() + 4000
  const visits = sinks.slice(1).map(sink => t.mock.method(sink, 'position').mock)
  for (let end = 1; clock.monotonicMs() < untilMs && end <= 50; end++) {
    kafka.append('orders', 0, 1)
    await until(() => sinks[0]?.offset === end)
  }
  assert.equal(sinks[0]?.offset, 50)
  assert.ok(visits.every(mock => mock.callCount() <= 1))
})

for (const [what, lose] of [
  ['is evicted', ({ kafka }) => kafka.sessions.forget()],
  ['was used by somebody else', ({ kafka }) => kafka.sessions.skipEpochs()],
  [
    'is not granted any more',
    ({ kafka }) => {
      kafka.sessions.enabled = false
      kafka.sessions.forget()
    },
  ],
] as const satisfies readonly (readonly [string, (bench: Bench) => void])[]) {
  test(`a session that ${what} is replaced without trouble`, async t => {
    const bench = await start(t)
    const sinks = await atTheTail(bench)
    const { kafka, until } = bench
    for (let round = 1; round <= 3; round++) {
      lose(bench)
      for (let partition = 0; partition < PARTITIONS; partition++) kafka.append('orders', partition, 1)
      await until(() => sinks.every(sink => sink.offset === 3 + round))
    }
    for (const sink of sinks) assert.deepEqual([sink.received.length, sink.transientErrors], [6, []])
    // The old ones were ended by the requests that started the new ones.
    assert.ok(kafka.sessions.count <= 2, `${kafka.sessions.count} sessions`)
  })
}

test('a partition that is started anew while its broker has told everything is answered from what was told', async t => {
  const bench = await start(t)
  const { source, until, pass } = bench
  const sinks = await atTheTail(bench)
  const again = new FakeSink({ offset: 3 })
  await pass(7)
  void source.fetcher.stop('orders', 5)
  source.fetcher.start('orders', 5, again)
  await until(() => again.calls > 0)
  assert.deepEqual(again.transientErrors, [])
  assert.equal(again.batches[0]?.highWatermark, 3)
  assert.equal(sinks.length, PARTITIONS)
})

test('a source whose Fetch knows no sessions is asked without', async t => {
  const bench = await startBench(t)
  bench.kafka.fetchVersionMax = 6
  await atTheTail(bench)
  assert.equal(bench.kafka.sessions.count, 0)
})

test('an answer that a throttled source leaves empty is no trouble', async t => {
  const bench = await start(t)
  const { kafka, until } = bench
  kafka.sessions.enabled = false
  const sinks = await atTheTail(bench)
  kafka.throttleEmptyMs = 200
  await bench.pass(1000)
  kafka.throttleEmptyMs = 0
  kafka.append('orders', 0, 1)
  await until(() => sinks[0]?.offset === 4)
  for (const sink of sinks) assert.deepEqual(sink.transientErrors, [])
})

test('sinks are told of throttles that last, and then get a response although nothing has changed', async t => {
  const bench = await startBench(t, { fetch: { connectionsPerBroker: 2, waitMaxMs: 500 } })
  const { kafka, pass } = bench
  const sinks = await atTheTail(bench)
  const throttleFor = async (ms: number) => {
    kafka.throttleEmptyMs = 200
    await pass(ms)
    kafka.throttleEmptyMs = 0
  }
  await throttleFor(600)
  await pass(2000)
  for (const sink of sinks) assert.deepEqual(sink.throttledAt, [])
  await throttleFor(3000)
  for (const { batches, throttledAt } of sinks)
    assert.ok(Number(batches.at(-1)?.receivedMs) < Number(throttledAt[0]), 'an empty response counted as no change')
  await pass(300)
  for (const { batches, throttledAt } of sinks)
    assert.ok(Number(batches.at(-1)?.receivedMs) > Number(throttledAt.at(-1)), throttledAt.join())
})

test("idle sinks are told when another partition's response has used up the link's rate limit", async t => {
  const bench = await start(t)
  const { kafka, source, until } = bench
  const sinks = await atTheTail(bench)
  source.fetcher.limitRate(10)
  kafka.append('orders', 0, 10)
  await until(() => sinks.every(sink => sink.throttledAt.length > 0))
  const calls = sinks.map(sink => sink.calls)
  await until(() => sinks.every((sink, index) => sink.calls > Number(calls[index])))
  for (const sink of sinks) assert.deepEqual(sink.transientErrors, [])
})

test('a large idle slot rarely visits its sinks, but delays neither records nor a new partition', async t => {
  const { kafka, source, until, pass } = await start(t)
  kafka.addTopic('orders', Array(501).fill(1))
  const sinks = Array.from({ length: 500 }, () => new FakeSink())
  for (const [partition, sink] of sinks.entries()) source.fetcher.start('orders', partition, sink)
  await until(() => sinks.every(sink => sink.calls > 0))
  const { named } = kafka.sessions
  await pass(12_000)
  assert.deepEqual(new Set(sinks.map(sink => sink.calls)), new Set([3]))
  assert.equal(kafka.sessions.named, named)
  const added = new FakeSink()
  kafka.append('orders', 500, 1)
  source.fetcher.start('orders', 500, added)
  await pass(1000)
  assert.equal(added.offset, 1)
  kafka.append('orders', 7, 2)
  await pass(1000)
  assert.equal(sinks[7]?.offset, 2)
})

test('without a session, a partition that keeps growing takes turns with the backlogs', async t => {
  const { kafka, source, until } = await start(t)
  kafka.sessions.enabled = false
  kafka.addTopic('orders', Array(PARTITIONS).fill(1))
  const sinks = Array.from({ length: PARTITIONS }, () => new FakeSink())
  const growing = sinks[0] ?? assert.fail()
  // A response has room for the records of one partition, which is the first in the request that has any.
  let [request, isFull] = [-1, false]
  kafka.onFetch = ({ partition, fetchOffset }) => {
    if (request !== kafka.requests.length) [request, isFull] = [kafka.requests.length, false]
    if (partition === 0) kafka.append('orders', 0, 1)
    const hadRoom = !isFull
    isFull ||= partition === 0 || fetchOffset < 1000
    return hadRoom ? undefined : { empty: true }
  }
  for (const [partition, sink] of sinks.entries()) {
    if (sink !== growing) kafka.append('orders', partition, 1000)
    source.fetcher.start('orders', partition, sink)
  }
  await until(() => sinks.slice(1).every(sink => sink.offset >= 100))
  const turns = growing.batches.filter(({ records }) => records.length > 0).length
  assert.ok(turns >= 9, `${turns} turns while each backlog had 10`)
})

test('records tell until when their partition was quiet, and claim nothing about the time of a busy sink', async t => {
  const bench = await start(t)
  const { kafka, until, pass, clock } = bench
  const [sink = assert.fail()] = await atTheTail(bench)
  const calls = sink.calls
  await until(() => sink.calls > calls)
  await pass(700)
  const busy = Promise.withResolvers<void>()
  sink.hold = busy.promise
  const [calledMs, appendedMs] = [Number(sink.batches.at(-1)?.receivedMs), clock.monotonicMs()]
  kafka.append('orders', 0, 1)
  await until(() => sink.offset === 4)
  const unchangedAtMs = Number(sink.batches.at(-1)?.unchangedAtMs)
  assert.ok(unchangedAtMs >= calledMs && unchangedAtMs <= appendedMs, `${calledMs}, ${unchangedAtMs}, ${appendedMs}`)
  kafka.append('orders', 0, 1)
  await pass(700)
  busy.resolve()
  await until(() => sink.offset === 5)
  assert.equal(sink.batches.at(-1)?.unchangedAtMs, undefined)
})

test('the quiet partitions of a very large slot take turns, and none waits longer for that', async t => {
  const { kafka, source, until } = await start(t)
  kafka.addTopic('orders', Array(2048).fill(1))
  const sinks = Array.from({ length: 2048 }, () => new FakeSink())
  for (const [partition, sink] of sinks.entries()) source.fetcher.start('orders', partition, sink)
  await until(() => sinks.every(sink => sink.calls >= 3))
  const times = sinks.map(sink => sink.batches.map(({ receivedMs }) => receivedMs))
  for (const turn of Map.groupBy(times, ([, , third]) => third).values()) assert.ok(turn.length <= 1024)
  for (const [first = 0, second = 0] of times) assert.ok(second - first <= 5500)
})

test('a metadata refresh takes partitions out of their session only if a route has changed', async t => {
  const bench = await startBench(t, { brokers: 2, metadataMaxAgeMs: 1000 })
  const { kafka, pass, until } = bench
  const [sink] = await atTheTail(bench)
  const dropAll = t.mock.method(SlotSession.prototype, 'dropAll')
  await pass(3000)
  assert.equal(dropAll.mock.callCount(), 0)
  // The old leader does not know of its successor, so only the metadata shows the change.
  kafka.onFetch = () => ({ serve: true })
  Object.assign(kafka.topics.get('orders')?.partitions[0] ?? assert.fail(), { leader: 2, leaderEpoch: 9 })
  await until(() => sink?.batches.at(-1)?.replica === 2)
})
