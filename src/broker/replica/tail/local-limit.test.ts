/** Which segments a node drops when several partitions share its limit. */
import { ok } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { ReplicaCluster } from '../fakes/replica-cluster.ts'
import { MirrorWriter } from '../mirror-writer.ts'
import { Partition } from '../partition.ts'

// Release 0.4.0 emptied the largest logs, whose brokers could then not recover their last writes from the node.
test('every partition keeps its recent records, however busy it is', async () => {
  const clock = new ManualClock()
  const valueBytes = [30, 30, 30, 30, 30, 130, 130, 430]
  const brokers = [1001, 1]
  const assignments = valueBytes.map(() => brokers)
  // The limit holds 40 rounds.
  const cluster = new ReplicaCluster({ clock, random: seededRandom(1), brokers, assignments, localBytesMax: 56_000 })
  for (const id of brokers) await cluster.start(id)
  await clock.advance(3000)
  const replicas = cluster.replicas(1001)
  ok(replicas)
  for (let round = 0; round < 90; round++) {
    for (const [index, bytes] of valueBytes.entries()) {
      const partition = cluster.replica(1001, index)
      ok(partition instanceof Partition)
      const batch = buildBatch({
        baseOffset: round,
        records: [{ timestamp: 0n, key: null, value: Buffer.alloc(bytes) }],
      })
      await new MirrorWriter(partition, replicas).append(batch, {
        endOffset: round,
        leaderEpoch: partition.leaderEpoch,
      })
      const { startOffset } = partition.log.tail
      ok(startOffset <= Math.max(0, round - 13), `partition ${index} has only rounds ${startOffset} to ${round}`)
      ok(round < 80 || startOffset > 30, `partition ${index} still has round ${startOffset}`)
    }
    await clock.advance(20)
  }
  await cluster.close()
})
