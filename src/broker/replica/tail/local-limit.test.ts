/** Which segments a node drops when several partitions share its limit. */
import { ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { ReplicaCluster } from '../fakes/replica-cluster.ts'
import { dated } from '../fakes/tailed-mirror.ts'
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

test('a refusal names the unverified log that takes the room, and not the brokers of a healthy partition', async () => {
  const clock = new ManualClock()
  const brokers = [1001, 1, 2]
  const assignments = [
    [1001, 2],
    [1001, 1],
  ]
  const options = { clock, random: seededRandom(1), brokers, assignments, localBytesMax: 100_000 }
  const cluster = new ReplicaCluster(options)
  const settle = async () => {
    for (let round = 0; round < 5; round++) {
      await cluster.electPreferred()
      await clock.advance(3000)
    }
  }
  const append = async (index: number, count: number) => {
    const [partition, replicas] = [cluster.replica(1001, index), cluster.replicas(1001)]
    ok(partition instanceof Partition && replicas)
    for (let left = count; left > 0; left--) {
      const position = { endOffset: partition.log.logEndOffset, leaderEpoch: partition.leaderEpoch }
      const appended = Promise.resolve(
        new MirrorWriter(partition, replicas).append(dated(position.endOffset), position),
      )
      let hasEnded = false
      appended.catch(() => {}).then(() => (hasEnded = true))
      while (!hasEnded) await clock.advance(20)
      await appended
    }
  }
  for (const id of brokers) await cluster.start(id)
  await settle()
  await append(0, 70)
  await cluster.kill(2, 'process')
  await cluster.kill(1001, 'process')
  options.localBytesMax = 70_000
  await cluster.start(1001)
  await settle()
  await rejects(append(1, 1), /have them: orders-0 is unverified after a restart/)
  await cluster.close()
})
