import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { ZERO_UUID } from '../../../core/uuid.ts'
import { buildEndMarker } from '../../../kafka/protocol/batches/control-batch.ts'
import { batchAt } from '../../fakes/engine-fixture.ts'
import { type ComparedPartition, planRecopy, type RecopySubject } from './plan-recopy.ts'

/** Two partitions of 100,000 offsets. Each transaction has nine records and a marker. */
async function estimatedSeconds(writesGaps: boolean): Promise<number | null> {
  const producer = { producerId: 7n, producerEpoch: 0 }
  const readBatches = async (_topic: string, _partition: number, { offset }: { offset: number }) =>
    Buffer.concat([
      batchAt(offset, 9, { ...producer, transactional: true }),
      buildEndMarker({
        ...producer,
        type: 'commit',
        offset: offset + 9,
        coordinatorEpoch: 0,
        leaderEpoch: 0,
        timestamp: 1n,
      }),
    ])
  const subject = {
    topic: 'orders',
    topicId: ZERO_UUID,
    source: { readBatches },
    retention: { retentionMs: -1, retentionBytes: -1 },
    writesGaps,
    clock: new ManualClock(),
  }
  const remote = { earliest: 0, latest: 100_000 }
  const partitions = [0, 1].map(partition => ({ partition, logStartOffset: 0, offset: 0, messages: 0, remote }))
  return (await planRecopy(subject as unknown as RecopySubject, partitions as ComparedPartition[])).seconds
}

test("the time of a new copy includes the gaps of one partition's transactions, only in client mode", async () => {
  const [without, withGaps] = [await estimatedSeconds(false), await estimatedSeconds(true)]
  deepEqual([Number(without) < 20, withGaps], [true, 100])
})
