/** When a partition stays in the fetches of a distant source, and that its sink never receives another offset than its own. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { BATCH_BYTES } from '../fakes/fake-fetch.ts'
import { FakeSink } from '../fakes/fake-sink.ts'
import { startBench } from '../fakes/fetch-bench.ts'
import { FetchSlot } from './fetch-slot.ts'

/** Two slots, with two caught-up partitions each. Their sinks return no promise. */
async function quickSinks(t: TestContext) {
  const bench = await startBench(t, { fetch: { connectionsPerBroker: 2 } })
  const { kafka, source, until, pass } = bench
  kafka.latencyMs = 50
  const { topicId, partitions } = kafka.addTopic('orders', [1, 1, 1, 1])
  const sinks = partitions.map((partition, index) => {
    Object.assign(partition, { hasBatches: true })
    const sink = Object.assign(new FakeSink({ topicId }), { entryBytes: BATCH_BYTES, waits: false })
    source.fetcher.start('orders', index, sink)
    return sink
  })
  await until(() => sinks.every(sink => sink.batches.length > 0))
  await pass(2000)
  return { ...bench, sinks, partitions }
}

/** The sink has offset 0, and its call has not ended. */
async function busySink(t: TestContext) {
  const bench = await startBench(t)
  const { kafka, source, until, pass } = bench
  kafka.latencyMs = 50
  const { topicId, partitions } = kafka.addTopic('orders', [1])
  Object.assign(partitions[0] ?? {}, { hasBatches: true })
  const sink = Object.assign(new FakeSink({ topicId }), { entryBytes: BATCH_BYTES })
  const fetched = new Set<number>()
  kafka.onFetch = ({ fetchOffset }) => void fetched.add(fetchOffset)
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.batches.length > 0)
  const call = Promise.withResolvers<void>()
  sink.hold = call.promise
  kafka.append('orders', 0, 1)
  await until(() => sink.offset === 1)
  await pass(150)
  return { ...bench, sink, fetched, endCall: call.resolve }
}

test('the next records are fetched while the sink is busy, and delivered only after it', async t => {
  const { kafka, sink, fetched, endCall, until, pass } = await busySink(t)
  const whileBusy = [...fetched]
  kafka.append('orders', 0, 1)
  await pass(300)
  endCall()
  await until(() => sink.offset === 2)
  deepEqual([whileBusy, sink.received, sink.mostConcurrent], [[0, 1], [0, 1], 1])
})

for (const decision of ['continue', { retryAfterMs: 10 }] as const)
  test(`a sink that has not appended gets the same records again, and not the next ones (${JSON.stringify(decision)})`, async t => {
    const { kafka, sink, endCall, until, pass } = await busySink(t)
    sink.offset = 0
    sink.decide = () => decision
    endCall()
    await pass(5)
    kafka.append('orders', 0, 1)
    await until(() => sink.offset === 2)
    deepEqual(sink.received, [0, 0, 1])
  })

test('a sink that stops gets nothing of the fetch in flight', async t => {
  const { kafka, sink, endCall, pass } = await busySink(t)
  sink.decide = () => 'stop'
  endCall()
  kafka.append('orders', 0, 1)
  await pass(1000)
  equal(sink.offset, 1)
})

test('the next request is sent before a quick sink is called, and its response is dropped if the sink has not appended', async t => {
  const { kafka, sink, fetched, endCall, until } = await busySink(t)
  endCall()
  sink.waits = false
  sink.decide = () => {
    sink.offset = 1
    return { retryAfterMs: 60_000 }
  }
  kafka.append('orders', 0, 1)
  await until(() => fetched.has(2))
  deepEqual([sink.offset, sink.received], [1, [0, 1]])
})

test('a partition that is stopped between its response and the call of its sink gets no records', async t => {
  const { kafka, source, sinks, until } = await quickSinks(t)
  const stops: Promise<void>[] = []
  for (const [index, sink] of sinks.entries()) {
    sink.decide = () => {
      if (sink.offset > 0) stops.push(...sinks.map((_, other) => source.fetcher.stop('orders', other)))
      return 'continue'
    }
    kafka.append('orders', index, 1)
  }
  await until(() => stops.length > 0)
  await Promise.all(stops)
  deepEqual(
    sinks.flatMap(sink => sink.received),
    [0],
  )
})

test('a partition whose route changes during a request misses no poll', async t => {
  const enqueued = t.mock.method(FetchSlot.prototype, 'enqueue').mock
  const { kafka, sinks, partitions, until, clock } = await quickSinks(t)
  for (const slot of new Set(enqueued.calls.map(call => call.this as FetchSlot))) slot.reroute()
  kafka.append('orders', 0, 1)
  await until(() => sinks[0]?.offset === 1)
  const sinceMs = clock.monotonicMs()
  // This append does not end a poll of the other partitions.
  Object.assign(partitions[0] ?? {}, { end: 2 })
  await until(() => sinks[0]?.offset === 2)
  const tookMs = clock.monotonicMs() - sinceMs
  ok(tookMs < 100, `the record took ${tookMs} ms`)
})

test('only the first refusal of a quick sink waits for a poll at the wrong offset', async t => {
  const { kafka, sink, endCall, until, clock } = await busySink(t)
  endCall()
  sink.waits = false
  const refusedAtMs: number[] = []
  sink.decide = () => {
    if (sink.offset === 1 || refusedAtMs.push(clock.monotonicMs()) === 4) return 'continue'
    sink.offset = 1
    return { retryAfterMs: 100 }
  }
  kafka.append('orders', 0, 1)
  await until(() => sink.offset === 2)
  const tookMs = Number(refusedAtMs[3]) - Number(refusedAtMs[1])
  ok(tookMs < 400, `two attempts took ${tookMs} ms`)
})

// The last call does not predict the next if the destination takes about as long as a round trip to the source.
test('a sink that is slow in every other call does not have its records fetched twice each time', async t => {
  const { kafka, sink, endCall, until, pass } = await busySink(t)
  endCall()
  const served: number[] = []
  let end = 1
  kafka.onFetch = ({ fetchOffset }) => void (fetchOffset < end && served.push(fetchOffset))
  const append = (): void => {
    end++
    kafka.append('orders', 0, 1)
  }
  for (let round = 0; round < 10; round++) {
    await pass(100)
    const call = Promise.withResolvers<void>()
    sink.hold = call.promise
    append()
    await until(() => sink.offset === end)
    append()
    await pass(200)
    call.resolve()
    await until(() => sink.offset === end)
  }
  equal(sink.received.length, 21)
  const repeated = served.length - new Set(served).size
  ok(repeated <= 2, `${repeated} records were fetched twice`)
})
