/** The handover of forwarded producers in a real log, also when it is repeated. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { adoptionOffsets, producersToAdopt } from '../log/adopt-producers.ts'
import { decodeProducerSnapshot, encodeProducerSnapshot } from '../log/producer-snapshot.ts'
import { buildBatch } from '../protocol/batches/build-batch.ts'
import { forwardedProducerId } from '../protocol/batches/forwarded-producer-id.ts'
import { PartitionBench } from './fakes/open-partition.ts'
import { MirrorWriter } from './mirror-writer.ts'

async function openMirror() {
  const bench = new PartitionBench()
  const partition = await bench.open()
  const { log, topicId } = partition
  const mirror = new MirrorWriter(partition, bench)
  const record = { timestamp: BigInt(bench.clock.nowMs()), key: null, value: null }
  const batch = (producerId: bigint, baseSequence: number, baseOffset = 0) =>
    buildBatch({ records: [record, record], baseOffset, producerId, producerEpoch: 0, baseSequence })
  const forwarded = forwardedProducerId(topicId, 7n)
  ok(forwarded)
  /** Mirrors one batch of two records for each base sequence. */
  const append = async (producerId: bigint, ...sequences: number[]) => {
    for (const sequence of sequences)
      await mirror.append(batch(producerId, sequence, log.logEndOffset), {
        endOffset: log.logEndOffset,
        leaderEpoch: 0,
      })
  }
  const handOver = async () => {
    await mirror.abortOpenTransactions()
    await mirror.resetProducers([7n])
    await mirror.adoptProducers()
  }
  const produce = async (...sequences: number[]) => {
    const kinds: string[] = []
    for (const sequence of sequences)
      kinds.push((await log.appendAsLeader(batch(7n, sequence), { leaderEpoch: 0 })).kind)
    return kinds
  }
  return { bench, log, topicId, forwarded, append, handOver, produce }
}

test('after the handover, the last five batches are duplicates, and only the next sequence is appended', async () => {
  const { bench, log, topicId, forwarded, append, handOver, produce } = await openMirror()
  await append(forwarded, 0, 2, 4, 6, 8, 10)
  await append(7n, 12, 14)
  equal(adoptionOffsets(producersToAdopt(topicId, log.producers())), 11)
  await handOver()
  await handOver()
  equal(log.logEndOffset, 16 + 1 + 11, 'a repeated handover appends nothing')
  deepEqual(await produce(2, 4, 6, 8, 10), Array(5).fill('duplicate'))
  deepEqual(await produce(14, 12, 14), ['refused', 'appended', 'appended'])
  await bench.close()
})

test('a producer with one batch gets five, and its sequence numbers wrap', async () => {
  const { bench, log, forwarded, append, handOver, produce } = await openMirror()
  await append(forwarded, 2 ** 31 - 1)
  await handOver()
  equal(log.producer(7n)?.batches.length, 5)
  deepEqual(await produce(2 ** 31 - 1, 1), ['duplicate', 'appended'])
  await bench.close()
})

test('a producer without a mirrored batch is accepted, and other mirrors’ producers are not adopted', async () => {
  const { bench, log, forwarded, append, handOver, produce } = await openMirror()
  await append(forwarded ^ (1n << 40n), 0)
  await handOver()
  equal(log.maxProducerId, 7n)
  deepEqual(await produce(0), ['appended'])
  await bench.close()
})

test('a later handover neither revives old sequence numbers nor spares the source’s producer', async () => {
  const { bench, forwarded, append, handOver, produce } = await openMirror()
  await append(forwarded, 0)
  await handOver()
  await produce(2, 4)
  await append(7n, 6)
  await handOver()
  deepEqual(await produce(6), ['appended'])
  await bench.close()
})

test('a snapshot keeps every recent batch of a forwarded producer, under both ids', async () => {
  const { bench, log, forwarded, append, handOver } = await openMirror()
  const restored = (id: bigint) =>
    decodeProducerSnapshot(encodeProducerSnapshot([...log.producers()]))?.find(({ producerId }) => producerId === id)
  await append(forwarded, 0, 2, 4)
  await append(3n, 0, 2, 4)
  deepEqual([restored(forwarded), restored(3n)?.batches.length], [log.producer(forwarded), 1])
  equal(log.maxProducerId, 3n)
  await handOver()
  deepEqual(restored(7n), log.producer(7n))
  await bench.close()
})
