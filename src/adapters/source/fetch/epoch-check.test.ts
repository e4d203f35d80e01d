/** Epoch questions before fetches, and redirects to other replicas, against a fake cluster. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { BATCH_BYTES } from '../fakes/fake-fetch.ts'
import { FakeSink } from '../fakes/fake-sink.ts'
import { startBench } from '../fakes/fetch-bench.ts'
import { Backfill } from './backfill.ts'

test('the end of our epoch is asked before the first fetch, and nothing is fetched before the sink agrees', async t => {
  const { kafka, source, until, pass } = await startBench(t)
  const topic = kafka.addTopic('orders', [1])
  topic.partitions[0]?.epochEnds.set(4, { epoch: 4, endOffset: 12 })
  kafka.append('orders', 0, 12)
  const sink = new FakeSink({ offset: 8, lastSourceEpoch: 4 })
  const judged = Promise.withResolvers<void>()
  sink.hold = judged.promise
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.epochEnds.length === 1)
  await pass(500)
  assert.equal(kafka.requests.includes('Fetch@1'), false)
  judged.resolve()
  await until(() => sink.offset === 12)
  assert.deepEqual(sink.epochEnds, [{ requestedEpoch: 4, epoch: 4, endOffset: 12 }])
})

test('an unknown epoch is told as it is', async t => {
  const { kafka, source, until } = await startBench(t)
  kafka.addTopic('orders', [1])
  const sink = new FakeSink({ offset: 8, lastSourceEpoch: 9 })
  sink.decide = about => (about === 'epoch' ? 'stop' : 'continue')
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.epochEnds.length === 1)
  assert.deepEqual(sink.epochEnds, [{ requestedEpoch: 9, epoch: -1, endOffset: -1 }])
  assert.equal(sink.calls, 1)
})

test('an empty mirror needs no check', async t => {
  const { kafka, source, until } = await startBench(t)
  kafka.addTopic('orders', [1])
  kafka.append('orders', 0, 3)
  const sink = new FakeSink()
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.offset === 3)
  assert.deepEqual(sink.epochEnds, [])
  assert.equal(kafka.requests.includes('OffsetForLeaderEpoch@1'), false)
})

test('the check is repeated after a leader change and after a reconnect, and only then', async t => {
  const { kafka, source, until, pass } = await startBench(t, { brokers: 2 })
  const partition = kafka.addTopic('orders', [1]).partitions[0] ?? assert.fail()
  partition.epochEnds.set(1, { epoch: 1, endOffset: 5 })
  kafka.append('orders', 0, 5)
  const sink = new FakeSink({ lastSourceEpoch: 1 })
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.offset === 5)
  await pass(5000)
  assert.equal(sink.epochEnds.length, 1)
  Object.assign(partition, { leader: 2, leaderEpoch: 2 })
  kafka.append('orders', 0, 1)
  await until(() => sink.offset === 6)
  assert.equal(sink.epochEnds.length, 2)
  const port = kafka.brokers.get(2)?.server.port
  await kafka.stopBroker(2)
  await kafka.addBroker(2, port)
  kafka.append('orders', 0, 1)
  await until(() => sink.offset === 7)
  assert.equal(sink.epochEnds.length, 3)
})

test('the same leader in a new epoch is checked again', async t => {
  const { kafka, source, until } = await startBench(t)
  const partition = kafka.addTopic('orders', [1]).partitions[0] ?? assert.fail()
  const sink = new FakeSink({ lastSourceEpoch: 1 })
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.epochEnds.length === 1)
  partition.leaderEpoch = 2
  kafka.onFetch = () => ({ errorCode: ErrorCode.FENCED_LEADER_EPOCH })
  kafka.wake()
  await until(() => sink.epochEnds.length === 2)
  kafka.onFetch = undefined
  kafka.append('orders', 0, 1)
  await until(() => sink.offset === 1)
  assert.equal(sink.batches.at(-1)?.leaderEpoch, 2)
})

// The question counted as answered when it was asked: a sink that could not deal with the answer yet was fetched for
// without it.
test('an answer that the sink could not judge yet is asked for again before anything is fetched', async t => {
  const { kafka, source, until } = await startBench(t)
  kafka.addTopic('orders', [1])
  kafka.append('orders', 0, 5)
  const sink = new FakeSink({ lastSourceEpoch: 1 })
  sink.decide = about => (about === 'epoch' && sink.epochEnds.length < 3 ? { retryAfterMs: 100 } : 'continue')
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.epochEnds.length === 2)
  assert.deepEqual(sink.batches, [])
  await until(() => sink.offset === 5)
  assert.equal(sink.epochEnds.length, 3)
})

test('a redirect to another replica is followed; the leader still answers for epochs', async t => {
  const { kafka, source, until } = await startBench(t, { brokers: 2 })
  kafka.addTopic('orders', [1])
  kafka.append('orders', 0, 15)
  kafka.onFetch = ({ brokerId }) => (brokerId === 1 ? { preferredReadReplica: 2 } : { serve: true })
  const sink = new FakeSink({ lastSourceEpoch: 1 })
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.offset === 15)
  const fetches = kafka.requests.filter(name => name.startsWith('Fetch'))
  assert.deepEqual(fetches.slice(0, 3), ['Fetch@1', 'Fetch@2', 'Fetch@2'])
  assert.equal(kafka.requests.includes('OffsetForLeaderEpoch@2'), false)
  assert.deepEqual(sink.transientErrors, [])
})

test('an offset that only the other replica lacks is asked of the leader again', async t => {
  const { kafka, source, until } = await startBench(t, { brokers: 2 })
  kafka.addTopic('orders', [1])
  kafka.append('orders', 0, 5)
  kafka.onFetch = ({ brokerId }) =>
    brokerId === 1 ? { preferredReadReplica: 2 } : { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }
  const sink = new FakeSink()
  source.fetcher.start('orders', 0, sink)
  await until(() => kafka.requests.filter(name => name === 'Fetch@2').length >= 2)
  assert.deepEqual(sink.transientErrors, [])
  kafka.onFetch = undefined
  await until(() => sink.offset === 5)
})

test("a follower's log start offset counts only once the leader has it too", async t => {
  const { kafka, source, until } = await startBench(t, { brokers: 2 })
  kafka.addTopic('orders', [1])
  kafka.append('orders', 0, 15)
  let ofLeader = 2
  kafka.onFetch = ({ brokerId }) =>
    brokerId === 1 ? { preferredReadReplica: 2, logStart: ofLeader } : { serve: true, logStart: 10 }
  const sink = new FakeSink({ offset: 10, lastSourceEpoch: 1 })
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.offset === 15)
  assert.deepEqual(new Set(sink.batches.map(({ logStartOffset }) => logStartOffset)), new Set([2]))
  ofLeader = 10
  await until(() => sink.batches.at(-1)?.logStartOffset === 10)
})

test('a replica that dies sends its readers back to the leader', async t => {
  const { kafka, source, until } = await startBench(t, { brokers: 2 })
  kafka.addTopic('orders', [1])
  kafka.append('orders', 0, 5)
  kafka.onFetch = ({ brokerId }) => (brokerId === 1 ? { preferredReadReplica: 2 } : { serve: true })
  const sink = new FakeSink()
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.offset === 5)
  kafka.onFetch = undefined
  await kafka.stopBroker(2)
  kafka.append('orders', 0, 5)
  await until(() => sink.offset === 10)
})

test('without OffsetForLeaderEpoch, batches are compared before the first fetch and after a failed fetch', async t => {
  const { kafka, source, until } = await startBench(t)
  kafka.missingApis.add(23)
  kafka.addTopic('orders', [1])
  kafka.append('orders', 0, 12)
  const sink = new FakeSink({ offset: 8, lastSourceEpoch: 4 })
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.offset === 12)
  assert.deepEqual(sink.comparedAt, [8])
  assert.deepEqual(sink.transientErrors, [])
  kafka.onFetch = () => ({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER })
  kafka.wake()
  await until(() => sink.comparedAt.includes(12))
})

test('a source that was seen to end below the mirror is compared again after a pause, although it has grown', async t => {
  const { kafka, source, until } = await startBench(t)
  kafka.missingApis.add(23)
  kafka.addTopic('orders', [1])
  kafka.append('orders', 0, 5)
  const sink = new FakeSink({ offset: 8, lastSourceEpoch: 4 })
  sink.decide = about => {
    if (typeof about !== 'object') return 'continue'
    kafka.append('orders', 0, 7)
    return { retryAfterMs: 100 }
  }
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.offset === 12)
  assert.deepEqual(sink.comparedAt, [8, 8])
})

test('batches are compared if the mirrored batches carry no epoch', async t => {
  const { kafka, source, until } = await startBench(t)
  kafka.addTopic('orders', [1])
  kafka.append('orders', 0, 12)
  const sink = new FakeSink({ offset: 8 })
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.offset === 12)
  assert.deepEqual(sink.comparedAt, [8])
})

// A partition that became ready between a slot's epoch check and its fetch was fetched unchecked. The appended batches
// then gave the mirror the source's new epoch, which hid the divergence for good.
test('a partition that starts during the epoch check of another is not fetched unchecked', async t => {
  const { kafka, source, until } = await startBench(t, { fetch: { connectionsPerBroker: 2 } })
  kafka.addTopic('orders', [1, 1, 1])
  kafka.append('orders', 2, 12)
  const first = new FakeSink({ lastSourceEpoch: 1 })
  const diverged = new FakeSink({ offset: 8, lastSourceEpoch: 1 })
  diverged.decide = about => (about === 'epoch' ? 'stop' : 'continue')
  const judge = first.onEpochEnd.bind(first)
  first.onEpochEnd = response => {
    source.fetcher.start('orders', 2, diverged)
    return judge(response)
  }
  source.fetcher.start('orders', 0, first)
  // This takes the second slot, so that the diverged partition shares the first.
  source.fetcher.start('orders', 1, new FakeSink())
  await until(() => diverged.epochEnds.length === 1)
  assert.deepEqual(diverged.received, [])
})

// Most mirrors start above offset 0. They kept the mark of their first check, so live traffic stayed in four slots.
test('mirrors that start without an epoch share a slot once they have one, and are compared only once', async t => {
  const { kafka, source, until, pass } = await startBench(t)
  kafka.latencyMs = 50
  const { partitions } = kafka.addTopic('orders', Array(40).fill(1))
  const sinks = partitions.map((partition, index) => {
    Object.assign(partition, { hasBatches: true })
    kafka.append('orders', index, 8)
    const sink = Object.assign(new FakeSink({ offset: 8 }), { entryBytes: BATCH_BYTES, waits: false })
    sink.decide = () => {
      if (sink.offset > 8) sink.lastSourceEpoch = 0
      return 'continue'
    }
    source.fetcher.start('orders', index, sink)
    return sink
  })
  await until(() => sinks.every(sink => sink.batches.length > 0))
  const fetchesIn = async (rounds: number) => {
    const before = kafka.requests.length
    for (let round = 0; round < rounds; round++) {
      for (const index of sinks.keys()) kafka.append('orders', index, 1)
      await pass(50)
    }
    return kafka.requests.slice(before).filter(name => name === 'Fetch@1').length
  }
  await fetchesIn(200)
  const fetches = await fetchesIn(40)
  assert.ok(fetches <= 45, `${fetches} fetches in 40 round trips`)
  await until(() => sinks.every(sink => sink.offset === 248))
  for (const { comparedAt, received } of sinks) assert.deepEqual([comparedAt, received.length], [[8], 240])
})

test('a backlog that starts without an epoch uses the backfill', async t => {
  const { kafka, source, until } = await startBench(t)
  kafka.latencyMs = 50
  const { topicId, partitions } = kafka.addTopic('orders', [1])
  Object.assign(partitions[0] ?? {}, { hasBatches: true })
  const end = Math.ceil((400 * 1024) / BATCH_BYTES)
  kafka.append('orders', 0, end)
  const sink = Object.assign(new FakeSink({ topicId, offset: 8 }), { entryBytes: BATCH_BYTES })
  sink.decide = () => {
    sink.lastSourceEpoch = 0
    return 'continue'
  }
  const takes = t.mock.method(Backfill.prototype, 'take').mock
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.offset === end)
  const isTaken = takes.calls.some(({ result }) => result)
  assert.deepEqual([isTaken, sink.comparedAt, sink.received.length], [true, [8], end - 8])
})
