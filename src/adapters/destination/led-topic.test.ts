/**
 * Only Kafka brokers count for durability. Nodes 1 and 2 and brokers 11 and 12 hold the partition, and node 1 leads.
 */
import { deepStrictEqual, match, rejects, strictEqual } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { assignmentOf, PartitionBench } from '../../broker/replica/fakes/open-partition.ts'
import { LedTopic } from './led-topic.ts'
import { ReplayedTopic } from './replayed-topic.ts'

const replicas = [1, 2, 11, 12]
const LAG_MS = 30_000

async function fixture(t: TestContext, isr: readonly number[] = replicas) {
  const bench = new PartitionBench()
  t.after(() => bench.close())
  const { clock } = bench
  const partition = await bench.open({
    topic: 'state',
    settings: { minInsyncReplicas: 2 },
    assignment: { replicas, isr },
    context: {
      nowMs: () => clock.monotonicMs(),
      lagTimeMaxMs: LAG_MS,
      isEligible: () => true,
      isKafkaBroker: id => id > 10,
      brokerEpoch: () => 7,
      isrChangeWanted: () => {},
    },
  })
  const replayed = new ReplayedTopic('state')
  const committed: string[] = []
  replayed.onRecords = records => committed.push(...records.map(({ key }) => String(key)))
  const topic = new LedTopic({ replayed, partition, replicas: bench, clock })
  const fetch = (...ids: number[]): void => {
    for (const replicaId of ids)
      partition.followerFetched({ replicaId, brokerEpoch: 7, fetchOffset: partition.log.logEndOffset })
  }
  const changeIsr = (to: readonly number[]): Promise<void> =>
    partition.lead(assignmentOf({ replicas, isr: to, partitionEpoch: partition.assignment.partitionEpoch + 1 }))
  const append = (key: string): Promise<void> => topic.append([{ key: Buffer.from(key), value: null }])
  fetch(...isr.slice(1))
  return { clock, partition, committed, fetch, changeIsr, append }
}

// The leader used to shrink the ISR to the two nodes, which satisfied min.insync.replicas=2, and acknowledged the
// write.
test('brokers that cannot reach the leader stay in the ISR, and a write fails with their ids', async t => {
  const { clock, partition, committed, fetch, append } = await fixture(t)
  const failed = rejects(append('pause'), /no Kafka broker is replicating state-0.*brokers 11, 12.*node 1.*still take/)
  await clock.advance(1000)
  fetch(2)
  strictEqual(partition.commitBlocker, undefined)
  await clock.advance(10_000)
  await failed
  await clock.advance(2 * LAG_MS)
  partition.checkFollowers()
  deepStrictEqual([partition.isrProposal, partition.highWatermark, committed], [undefined, 0, []])
  await rejects(append('refused at once'), /no Kafka broker is replicating/)
  strictEqual(partition.log.logEndOffset, 1)
  fetch(11)
  partition.checkFollowers()
  deepStrictEqual([partition.isrProposal?.isr, partition.commitBlocker], [[1, 2, 11], undefined])
})

test('a write is refused before the append while the ISR has only nodes', async t => {
  const { partition, append } = await fixture(t, [1, 2])
  await rejects(append('pause'), /no Kafka broker is in the ISR of state-0. Check that brokers 11, 12 are running/)
  strictEqual(partition.log.logEndOffset, 0)
})

test('nothing is committed after the controller has fenced the last broker, until one is back in the ISR', async t => {
  const { clock, partition, fetch, changeIsr, append } = await fixture(t, [1, 2, 11])
  const failed = rejects(append('pause'), /no Kafka broker is in the ISR/)
  await clock.advance(100)
  fetch(2)
  await changeIsr([1, 2])
  await clock.advance(1000)
  await failed
  await clock.advance(LAG_MS)
  fetch(12)
  deepStrictEqual([partition.isrProposal?.isr, partition.highWatermark], [[1, 2, 12], 0])
  await changeIsr([1, 2, 12])
  deepStrictEqual([partition.highWatermark, partition.commitBlocker], [1, undefined])
})

test('one broker is enough: a write waits until the followers that hang have left the ISR', async t => {
  const { clock, partition, committed, fetch, changeIsr, append } = await fixture(t)
  const written = append('failover')
  await clock.advance(100)
  fetch(12)
  await clock.advance(LAG_MS + 1000)
  deepStrictEqual(partition.isrProposal?.isr, [1, 12])
  await changeIsr([1, 12])
  await written
  deepStrictEqual(committed, ['failover'])
})

test('a write that times out names the follower that it waited for', async t => {
  const { clock, fetch, append } = await fixture(t)
  const result = append('pause').then(() => 'written', String)
  await clock.advance(100)
  fetch(2, 12)
  await clock.advance(40_000)
  match(await result, /broker 11 has not replicated state-0 to offset 1/)
})

test('an idle partition reports brokers that have not fetched for the lag time, before a write stalls on them', async t => {
  const { clock, partition, fetch } = await fixture(t)
  await clock.advance(LAG_MS)
  strictEqual(partition.expectedCommitBlocker, undefined)
  await clock.advance(1)
  fetch(2)
  match(partition.expectedCommitBlocker ?? '', /no Kafka broker is replicating state-0.*brokers 11, 12/)
  fetch(12)
  strictEqual(partition.expectedCommitBlocker, undefined)
})
