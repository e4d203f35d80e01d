/** A leader that has lost records never makes its followers drop them; a deliberate truncation still reaches them. */

import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { data } from '../fakes/fetches.ts'
import { ReplicaCluster, TOPIC } from '../fakes/replica-cluster.ts'
import { MirrorWriter } from '../mirror-writer.ts'
import { isAhead } from './log-position.ts'

const BROKERS = [1, 2, 3]

/** Broker 1 leads, and all three have five records. */
async function replicated(t: TestContext) {
  const clock = new ManualClock()
  const cluster = new ReplicaCluster({ clock, random: seededRandom(1), brokers: BROKERS })
  t.after(() => cluster.close())
  const settle = async (): Promise<void> => {
    for (let step = 0; step < 16; step++) await clock.advance(500)
  }
  const start = async (...ids: number[]): Promise<void> => {
    for (const id of ids) await cluster.start(id)
    await settle()
  }
  const kill = async (...ids: number[]): Promise<void> => {
    for (const id of ids) await cluster.kill(id, 'process')
  }
  const mirror = (): MirrorWriter => {
    const replicas = cluster.replicas(1)
    ok(replicas)
    return new MirrorWriter(replicas.lookupByName(TOPIC, 0), replicas)
  }
  const append = async (count: number): Promise<void> => {
    for (let index = 0; index < count; index++) {
      const { logEndOffset: endOffset, leaderEpoch } = mirror().state()
      await mirror().append(data(10, { baseOffset: endOffset }), { endOffset, leaderEpoch })
    }
    await settle()
  }
  const keepRecords = (count: number): Promise<void> =>
    cluster
      .disk(1)
      .file(`/data/${TOPIC}-0/00000000000000000000.log`)
      .truncate(count * data(10).length)
  const ends = () => BROKERS.map(id => cluster.replica(id)?.log.logEndOffset)
  const problems = (): string => String(cluster.replicas(1)?.problems())
  await start(...BROKERS)
  await append(5)
  return { cluster, settle, start, kill, mirror, append, keepRecords, ends, problems }
}

test('a leader resigns if a follower is ahead within its own epoch', async t => {
  const { cluster, settle, ends, problems } = await replicated(t)
  await cluster.replica(1)?.log.truncateTo(2)
  await settle()
  deepStrictEqual([ends(), cluster.partition.leader, problems()], [[5, 5, 5], 2, ''])
  strictEqual(cluster.replicas(1)?.damagedTotal, 1)
})

for (const kept of [0, 3])
  test(`the last in-sync replica returns with ${kept} of 8 records and yields to the most advanced follower`, async t => {
    const { cluster, start, kill, append, keepRecords, ends, problems } = await replicated(t)
    await kill(2)
    await append(3)
    await kill(3, 1)
    await keepRecords(kept)
    await start(1, 2)
    deepStrictEqual(ends(), [undefined, 5, undefined])
    match(problems(), /orders-0 lacks records that broker 2 has and waits for broker 3/)
    await start(3)
    deepStrictEqual([ends(), cluster.partition.leader, problems()], [[8, 8, 8], 3, ''])
  })

test('an intact last in-sync replica leads although one follower stays down', async t => {
  const { cluster, start, kill, append, ends, problems } = await replicated(t)
  await kill(2, 3, 1)
  await start(1)
  match(problems(), /unverified after a restart and waits for broker 2, 3/)
  await start(2)
  await append(1)
  await start(3)
  deepStrictEqual([ends(), cluster.replicas(1)?.damagedTotal, problems()], [[6, 6, 6], 0, ''])
})

for (const [restarted, end] of [
  [[1], 5],
  [[2, 1], 8],
] as const)
  test(`a late follower keeps the records that the leader lacks, and ends at ${end} after a restart of ${restarted}`, async t => {
    const { start, kill, append, keepRecords, ends, problems } = await replicated(t)
    await kill(2)
    await append(3)
    await kill(3, 1)
    await keepRecords(5)
    await start(1, 2)
    await start(3)
    deepStrictEqual(ends(), [5, 5, 8])
    match(problems(), /broker 3 returned with records that this leader lacks.*restart this node/)
    await kill(...restarted)
    await start(...restarted.toReversed())
    deepStrictEqual([ends(), problems()], [[end, end, end], ''])
  })

for (const [kept, expected] of [
  [3, 3],
  [1, 5],
] as const)
  test(`after a decision to truncate to 3 and a restart with ${kept} records, all replicas end at ${expected}`, async t => {
    const { start, kill, mirror, keepRecords, ends } = await replicated(t)
    await kill(2, 3, 1)
    await start(1, 2, 3)
    await kill(2, 3)
    await mirror().truncate(3, { reason: 'restore', recordedOffset: 3 })
    await kill(1)
    await keepRecords(kept)
    await start(1, 2, 3)
    deepStrictEqual(ends(), [expected, expected, expected])
  })

for (const [part, position] of [
  ['record', 70],
  ['length', 8],
  ['magic byte', 16],
] as const)
  test(`a leader that finds a corrupt ${part} while a follower catches up resigns and repairs its log`, async t => {
    const { cluster, start, kill, append, ends, problems } = await replicated(t)
    await kill(3)
    await append(3)
    const segment = `/data/${TOPIC}-0/00000000000000000000.log`
    const intact = await cluster.disk(2).readFile(segment)
    await cluster
      .disk(1)
      .file(segment)
      .write([Buffer.of(0x55)], 6 * data(10).length + position)
    await start(3)
    deepStrictEqual([ends(), cluster.partition.leader, problems()], [[8, 8, 8], 2, ''])
    for (const id of BROKERS) deepStrictEqual(await cluster.disk(id).readFile(segment), intact)
  })

test('a later epoch is ahead of a longer log, such as a snapshot from before a truncation', () => {
  const [snapshot, current] = [
    { epoch: 3, endOffset: 1000 },
    { epoch: 5, endOffset: 700 },
  ]
  deepStrictEqual([isAhead(current, snapshot), isAhead(snapshot, current)], [true, false])
})
