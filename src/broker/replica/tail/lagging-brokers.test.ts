/** A node with a tail relies on brokers that are in sync, but behind it or under a client quota. */
import { deepStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../../kafka/protocol/batches/control-batch.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { ReplicaCluster } from '../fakes/replica-cluster.ts'
import { BROKERS, dated, LIMIT, Mirror } from '../fakes/tailed-mirror.ts'
import { MirrorWriter } from '../mirror-writer.ts'
import { Partition } from '../partition.ts'
import { expiredEnd } from './tail-retention.ts'

const PRODUCER = { producerId: 7n, producerEpoch: 0 }

const several = (count: number, build: (offset: number) => Buffer) => (first: number) =>
  Buffer.concat(Array.from({ length: count }, (_, index) => build(first + index)))

const transactional = (baseOffset: number): Buffer =>
  buildBatch({
    ...PRODUCER,
    baseOffset,
    baseSequence: 0,
    transactional: true,
    records: [{ timestamp: 0n, key: null, value: null }],
  })

const abort = (offset: number): Buffer =>
  buildEndMarker({ ...PRODUCER, type: 'abort', coordinatorEpoch: 0, offset, timestamp: 0n, leaderEpoch: 0 })

/** Appends 40 kB, so that the nodes drop what came before. */
async function overflow(mirror: Mirror, build = dated): Promise<void> {
  await mirror.append(5, several(8, build))
  await mirror.clock.advance(100)
}

test('a full node keeps the records that the brokers have yet to fetch', async () => {
  const mirror = await Mirror.start()
  for (const id of BROKERS) mirror.cluster.delays.set(id, { fetchMs: 150 })
  await mirror.append(1, several(28, dated))
  const { tail } = mirror.leader.log
  for (let step = 0; step < 20; step++) {
    await mirror.clock.advance(100)
    for (const id of BROKERS) ok(tail.startOffset <= mirror.replica(id).log.logEndOffset, mirror.state)
  }
  ok(tail.isPartial)
  await mirror.cluster.close()
})

test('a full node keeps its oldest segment while the last record in it is not committed', async () => {
  const clock = new ManualClock()
  const assignments = [
    [1001, 1],
    [1001, 2],
  ]
  const brokers = [1001, ...BROKERS]
  const cluster = new ReplicaCluster({ clock, random: seededRandom(1), brokers, assignments, localBytesMax: LIMIT })
  for (const id of brokers) await cluster.start(id)
  await clock.advance(3000)
  const [idle, busy, replicas] = [cluster.replica(1001, 0), cluster.replica(1001, 1), cluster.replicas(1001)]
  ok(idle instanceof Partition && busy instanceof Partition && replicas)
  const append = async (partition: Partition, build: (offset: number) => Buffer): Promise<void> => {
    const { log, leaderEpoch } = partition
    const endOffset = log.logEndOffset
    await new MirrorWriter(partition, replicas).append(build(endOffset), { endOffset, leaderEpoch })
    await clock.advance(10)
  }
  await append(idle, transactional)
  cluster.delays.set(1, { fetchMs: 1500 })
  await append(idle, transactional)
  for (let count = 0; count < 10; count++) await append(busy, several(4, dated))
  deepStrictEqual([idle.highWatermark, idle.log.tail.isPartial, busy.log.tail.isPartial], [1, false, true])
  await cluster.close()
})

test('a new leader does not take the open transactions of a broker that is behind it', async () => {
  const mirror = await Mirror.start()
  const { cluster } = mirror
  await mirror.append(1, transactional)
  await overflow(mirror)
  await cluster.kill(1002, 'process')
  await mirror.settle()
  strictEqual(mirror.replica(1002).log.tail.knowsProducers, false)
  cluster.delays.set(1, { fetchMs: 400 })
  // Broker 1 takes several fetches to reach the marker.
  await mirror.append(1, first =>
    Buffer.concat([several(9, dated)(first), abort(first + 9), transactional(first + 10)]),
  )
  await mirror.clock.advance(10)
  await cluster.elect(1002)
  const writer = new MirrorWriter(mirror.leader, mirror.replicas)
  await mirror.clock.advance(500)
  await mirror.done(writer.completeProducers())
  deepStrictEqual(
    writer.openTransactions().map(({ firstOffset }) => firstOffset),
    [51],
  )
  await cluster.close()
})

// Broker 1 alone has learned of an earlier leader's deletion by size. Its search passes over the deleted records.
test('retention does not take the records that one broker has deleted for expired', async () => {
  const mirror = await Mirror.start()
  await overflow(mirror)
  await mirror.replica(1).log.raiseLogStartOffset(10)
  strictEqual(await expiredEnd(mirror.leader, { retentionMs: 97, retentionBytes: -1 }, 100), 3)
  await mirror.cluster.close()
})

test('a read below the tail lists the aborted transactions', async () => {
  const mirror = await Mirror.start()
  await mirror.append(1, first => Buffer.concat([transactional(first), abort(first + 1)]))
  await overflow(mirror)
  const { whole, log } = mirror.leader
  const read = await whole.read({ offset: 0, maxBytes: 1, maxOffset: 2, minOneBatch: true, withAborted: true })
  ok(read.kind === 'batches' && log.tail.startOffset > 2)
  deepStrictEqual(
    read.aborted?.map(({ producerId, firstOffset }) => [producerId, firstOffset]),
    [[7n, 0]],
  )
  await mirror.cluster.close()
})

test('a follower does not get records that were read ahead for it before a truncation', async () => {
  const mirror = await Mirror.start()
  const { cluster } = mirror
  await overflow(mirror)
  await cluster.kill(2, 'process')
  await mirror.fetch(0)
  await cluster.elect(1001)
  const evidence = { reason: 'source_divergence', sharedEnd: 3, policy: 'truncate' } as const
  await mirror.done(new MirrorWriter(mirror.leader, mirror.replicas).truncate(3, evidence))
  await overflow(mirror)
  ok(mirror.leader.log.tail.startOffset > 3)
  // The first response only brings the new high watermark.
  await mirror.fetch(3)
  const [batch] = batchesIn((await mirror.fetch(3)).records)
  deepStrictEqual([batch?.baseOffset, batch?.leaderEpoch], [3, mirror.leader.leaderEpoch])
  await cluster.close()
})

test('a read below the tail skips a broker whose client quota empties the response, or fails [quota: joined]', async () => {
  const mirror = await Mirror.start()
  await overflow(mirror)
  const { leader, cluster } = mirror
  for (const withAborted of [false, true]) {
    const read = () => leader.whole.read({ offset: 0, maxBytes: 1, maxOffset: 40, minOneBatch: true, withAborted })
    cluster.throttling.add(1)
    const found = await read()
    strictEqual(found.kind === 'batches' && found.records.length, 1000)
    cluster.throttling.add(2)
    await rejects(read(), { errorCode: ErrorCode.REPLICA_NOT_AVAILABLE, message: /client quota/ })
    cluster.throttling.clear()
  }
  await cluster.close()
})

// Bit 31 of the wall clock is set for 25 of every 50 days. A snapshot must take such a timestamp from DescribeProducers.
test('a new leader rolls segments with the producers that it has taken from a broker, whatever their timestamps', async () => {
  const mirror = await Mirror.start()
  const timestamp = BigInt(mirror.clock.nowMs()) | 0x8000_0000n
  const records = [{ timestamp, key: null, value: null }]
  await mirror.append(1, baseOffset => buildBatch({ ...PRODUCER, baseOffset, baseSequence: 0, records }))
  await mirror.append(100, several(15, dated))
  await mirror.settle()
  await mirror.replaceDisk(1002)
  await mirror.settle()
  strictEqual(mirror.replica(1002).log.producer(PRODUCER.producerId), undefined)
  await mirror.cluster.elect(1002)
  await overflow(mirror)
  strictEqual(mirror.leader.log.producer(PRODUCER.producerId)?.lastTimestamp, timestamp)
  await mirror.cluster.close()
})
