/** The handover of forwarded producers in a real log, also when it is repeated. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { forwardedProducerId } from '../../kafka/protocol/batches/forwarded-producer-id.ts'
import { buildResetMarker } from '../../kafka/protocol/batches/reset-marker.ts'
import { decodeProducerSnapshot, encodeProducerSnapshot } from '../log/producer-snapshot.ts'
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
  /** Resolves to the offset that each batch is acknowledged with. */
  const produce = async (forwardingKey: string | undefined, ...sequences: number[]) => {
    const results: (number | 'refused')[] = []
    for (const sequence of sequences) {
      const result = await log.appendAsLeader(batch(7n, sequence), { leaderEpoch: 0, forwardingKey })
      results.push(result.kind === 'refused' ? result.kind : result.baseOffset)
    }
    return results
  }
  /** What release 0.3.0 appended for producer 7: empty batches, and a marker once they were complete. */
  const adopt = async (sequence: number, isComplete: boolean) => {
    const baseOffset = log.logEndOffset
    const empty = { records: [], baseOffset, lastOffsetDelta: 1, emptyBatchTimestamp: record.timestamp }
    const marker = { producerId: forwarded, offset: baseOffset + 2, timestamp: record.timestamp, leaderEpoch: 0 }
    const batches = [buildBatch({ ...empty, producerId: 7n, producerEpoch: 0, baseSequence: sequence })]
    if (isComplete) batches.push(buildResetMarker(marker))
    await mirror.append(Buffer.concat(batches), { endOffset: baseOffset, leaderEpoch: 0 })
  }
  return { bench, log, mirror, topicId, forwarded, append, produce, adopt }
}

test('a sole replica appends nothing, and acknowledges the last five batches at their offsets', async () => {
  const { bench, log, mirror, topicId, forwarded, append, produce } = await openMirror()
  await append(forwarded, 0, 2, 4, 6, 8, 10)
  await append(7n, 12, 14)
  await mirror.abortOpenTransactions(topicId)
  await mirror.abortOpenTransactions(topicId)
  equal(log.logEndOffset, 16)
  deepEqual(await produce(undefined, 2, 4, 6, 8, 10), [2, 4, 6, 8, 10])
  deepEqual(await produce(undefined, 0, 14, 12, 14), ['refused', 'refused', 16, 18])
  await bench.close()
})

test('a leader with followers recognizes a retry until five batches of the producer have followed', async () => {
  const { bench, log, mirror, topicId, forwarded, append, produce } = await openMirror()
  await append(forwarded, 0, 2)
  await append(7n, 4)
  await mirror.resetProducers([7n])
  deepEqual(await produce(topicId, 0, 2, 6), [0, 2, 'refused'])
  deepEqual(await produce(topicId, 4, 6, 8, 10, 2, 0, 4), [7, 9, 11, 13, 2, 'refused', 7])
  deepEqual(log.retryingProducerIds(), [forwarded])
  deepEqual(await produce(topicId, 12, 2), [15, 'refused'])
  deepEqual(log.retryingProducerIds(), [])
  await bench.close()
})

test('sequence numbers wrap between the forwarded batches and the first own one', async () => {
  const { bench, topicId, forwarded, append, produce } = await openMirror()
  await append(forwarded, 2 ** 31 - 2)
  deepEqual(await produce(topicId, 2 ** 31 - 2, 2, 0), [0, 'refused', 2])
  await bench.close()
})

test('the producers of other mirrors, and of an earlier mirror of this topic, are not continued', async () => {
  const { bench, mirror, topicId, forwarded, append, produce } = await openMirror()
  await append(forwarded, 0)
  deepEqual(await produce(`${topicId}/1`, 0), [2])
  await mirror.abortOpenTransactions(`${topicId}/1`)
  deepEqual(await produce(undefined, 0), [4])
  await bench.close()
})

for (const isComplete of [true, false])
  test(`a handover continues after the ${isComplete ? 'complete' : 'partial'} adoption of release 0.3.0`, async () => {
    for (const isSole of [true, false]) {
      const { bench, mirror, topicId, forwarded, append, produce, adopt } = await openMirror()
      await append(forwarded, 0, 2)
      await adopt(isComplete ? 2 : 0, isComplete)
      await (isSole ? mirror.abortOpenTransactions(topicId) : mirror.resetProducers([7n]))
      const end = mirror.state().logEndOffset
      deepEqual(await produce(isSole ? undefined : topicId, 2, 6, 4), [isComplete ? 4 : 2, 'refused', end])
      await bench.close()
    }
  })

test('a snapshot keeps every recent batch of a forwarded producer, under both ids', async () => {
  const { bench, log, mirror, topicId, forwarded, append } = await openMirror()
  const restored = (id: bigint) =>
    decodeProducerSnapshot(encodeProducerSnapshot([...log.producers()]))?.find(({ producerId }) => producerId === id)
  await append(forwarded, 0, 2, 4)
  await append(3n, 0, 2, 4)
  deepEqual([restored(forwarded), restored(3n)?.batches.length], [log.producer(forwarded), 1])
  equal(log.maxProducerId, 3n)
  await mirror.abortOpenTransactions(topicId)
  deepEqual([restored(7n), restored(7n)?.batches.length], [log.producer(7n), 3])
  await bench.close()
})
