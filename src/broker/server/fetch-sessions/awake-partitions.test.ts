/** A partition of a large session goes unread only for as long as a read would find nothing. */
import { deepEqual, equal } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { emptyImage } from '../../metadata/metadata-image.ts'
import { assignmentOf, PartitionBench } from '../../replica/fakes/open-partition.ts'
import { refusedFetch } from '../../replica/read-partition.ts'
import { batch, deleteRecords, produce } from '../fakes/requests.ts'
import { SessionClient } from '../fakes/session-client.ts'
import { TestNode } from '../fakes/test-node.ts'
import { AwakePartitions } from './awake-partitions.ts'
import type { SessionPartition } from './session-partition.ts'

const BATCH_BYTES = batch().length
const TOPICS = Array.from({ length: 100 }, (_, index) => `t${index}`)

async function largeSession(t: TestContext) {
  const clock = new ManualClock()
  const node = await TestNode.start({ clock })
  t.after(() => node.close())
  for (const topic of TOPICS) await node.createTopic(topic)
  const client = new SessionClient(node)
  await client.fetch({ want: Object.fromEntries(TOPICS.map(topic => [topic, 0])) })
  deepEqual(await client.fetch(), {})
  return { node, client, clock, lookups: t.mock.method(node.replicas, 'lookupReplica').mock }
}

test('a request reads only the partitions that have changed, and misses no change', async t => {
  const { node, client, lookups } = await largeSession(t)
  await produce(node, { topic: 't7' })
  deepEqual(await client.fetch(), { t7: BATCH_BYTES })
  deepEqual(await client.fetch(), { t7: BATCH_BYTES })
  deepEqual(await client.fetch({ want: { t7: 1 } }), {})
  await deleteRecords(node, 't7', 1n)
  deepEqual(await client.fetch(), { t7: 0 })
  deepEqual(await client.fetch({ want: { t7: 0 } }), { t7: 'OFFSET_OUT_OF_RANGE' })
  equal(new Set(lookups.calls.map(call => call.arguments[0])).size, 1)
})

test('partitions that wake count towards the minimum of a waiting request', async t => {
  const { node, client, clock } = await largeSession(t)
  const waiting = client.fetch({ maxWaitMs: 500, minBytes: 2 * BATCH_BYTES })
  for (const topic of ['t1', 't2']) {
    await clock.advance(10)
    await produce(node, { topic })
  }
  deepEqual(await waiting, { t1: BATCH_BYTES, t2: BATCH_BYTES })
  const idle = client.fetch({ want: { t1: 1, t2: 1 }, maxWaitMs: 500 })
  await clock.advance(500)
  deepEqual(await idle, {})
})

test('a consumer that waits for many bytes reads each record once', async t => {
  const { node, client, clock } = await largeSession(t)
  for (const topic of TOPICS) await produce(node, { topic })
  const minBytes = 20 * BATCH_BYTES
  await client.fetch({ minBytes })
  await client.fetch({ want: Object.fromEntries(TOPICS.map(topic => [topic, 1])), minBytes })
  const reads = t.mock.method(node.partition('t0').log, 'read').mock
  const waiting = client.fetch({ maxWaitMs: 500, minBytes })
  for (const topic of TOPICS.slice(0, 20)) {
    await clock.advance(10)
    await produce(node, { topic })
  }
  equal(Object.keys(await waiting).length, 20)
  equal(reads.callCount(), 1)
})

test("a round's records reach the only follower in one response, and no other follows", async t => {
  const { node, clock } = await largeSession(t)
  for (const topic of TOPICS) {
    const partition = node.partition(topic)
    await partition.lead({ ...partition.assignment, replicas: [1, 2], isr: [1, 2] })
  }
  const follower = new SessionClient(node)
  const fetch = (want: Record<string, number>) => follower.fetch({ want, replicaId: 2, version: 15, maxWaitMs: 500 })
  const round = async (topics: readonly string[]) => {
    const partitions = topics.map(topic => node.partition(topic))
    for (const { log, leaderEpoch } of partitions) await log.appendAsLeader(batch(), { leaderEpoch })
    for (const partition of partitions) partition.appended(BATCH_BYTES)
  }
  await round(['t1', 't2'])
  await fetch(Object.fromEntries(TOPICS.map(topic => [topic, 0])))
  const waiting = fetch({ t1: 1, t2: 1 })
  await clock.advance(10)
  equal(node.partition('t1').highWatermark, 1)
  await round(['t1', 't3'])
  deepEqual(await waiting, { t1: BATCH_BYTES, t3: BATCH_BYTES })
})

test('a session that its client has abandoned leaves no watcher', async t => {
  const { node, clock } = await largeSession(t)
  const partition = node.partition('t0')
  equal(partition.waiting, 1)
  await clock.advance(10_000)
  equal(partition.waiting, 0)
})

test("a follower's partition stays awake while a read would have something to report or record", async () => {
  const assignment = { replicas: [1, 2], isr: [1, 2] }
  const bench = new PartitionBench()
  const partition = await bench.open({ assignment })
  const reader = { image: emptyImage('cluster'), client: {}, replicaId: 2, isolation: 'read_uncommitted' } as const
  const sleeps = ({ target = {}, result = {}, next = {} }) => {
    const awake = new AwakePartitions()
    const all = TOPICS.map(() => ({ turn: -1 }) as SessionPartition)
    const [first = {} as SessionPartition] = all
    for (const each of all) awake.add(each)
    awake.take(reader)
    const read = {
      target: {
        topic: partition.topic,
        lastFetchedEpoch: -1,
        partitionBytesMax: 1,
        topicId: partition.topicId,
        partition: 0,
        fetchOffset: 0,
        currentLeaderEpoch: 0,
        ...target,
      },
      result: { ...refusedFetch(0), highWatermark: 0, logStartOffset: 0, ...result },
    }
    awake.sleepIfQuiet(first, read, { reader, replicas: bench, clock: bench.clock, sleepMsMax: 1000 })
    return !awake.take({ ...reader, ...next }).includes(first)
  }
  equal(sleeps({ next: { image: { ...reader.image, offset: 7 } } }), true)
  for (const target of [{ fetchOffset: 1 }, { currentLeaderEpoch: 1 }, { partition: 9 }])
    equal(sleeps({ target }), false)
  for (const result of [{ highWatermark: -1 }, { logStartOffset: -1 }, { errorCode: 6 }])
    equal(sleeps({ result }), false)
  for (const key of ['topics', 'brokers', 'acls'])
    equal(sleeps({ next: { image: { ...reader.image, [key]: {} } } }), false)
  for (const next of [{ client: {} }, { brokerEpoch: 5 }, { isolation: 'read_committed' }])
    equal(sleeps({ next }), false)
  await partition.lead(assignmentOf({ ...assignment, isr: [1], partitionEpoch: 1 }))
  equal(sleeps({}), false)
})
