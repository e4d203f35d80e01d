/** Two nodes that keep only a tail, and two brokers with full copies, mirror one partition. */
import { deepStrictEqual, match, ok, rejects, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { ManualClock } from '../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { randomBatches } from '../../log/fakes/random-batches.ts'
import { batchesIn } from '../../protocol/batches/batch-iteration.ts'
import { buildBatch } from '../../protocol/batches/build-batch.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { offsets, query, target } from '../fakes/fetches.ts'
import { ReplicaCluster } from '../fakes/replica-cluster.ts'
import { fetchFromLog } from '../fetch-from-log.ts'
import type { FollowedPartition } from '../following/followed-partition.ts'
import { MirrorWriter } from '../mirror-writer.ts'
import { Partition } from '../partition.ts'
import type { Replica } from '../replica.ts'
import { estimatedBytesAtRisk, retainedFrom } from './tail-retention.ts'

const NODES = [1001, 1002]
const BROKERS = [1, 2]
const ALL = [...NODES, ...BROKERS]
const LIMIT = 32_000

class Mirror {
  readonly clock = new ManualClock()
  readonly random
  readonly cluster: ReplicaCluster

  constructor(seed: number, file: Record<string, string>, brokers: readonly number[]) {
    this.random = seededRandom(seed)
    const { clock, random } = this
    // Small fetches make a catch-up take many of them.
    const properties = { 'replica.fetch.max.bytes': '3000', 'replica.fetch.backoff.ms': '100', ...file }
    this.cluster = new ReplicaCluster({ clock, random, brokers, localBytesMax: LIMIT, file: properties })
  }

  static async start(seed = 1, file: Record<string, string> = {}, brokers = ALL): Promise<Mirror> {
    const mirror = new Mirror(seed, file, brokers)
    for (const id of brokers) await mirror.cluster.start(id)
    await mirror.settle()
    return mirror
  }

  get leader(): Partition {
    const replica = this.cluster.replica(this.cluster.partition.leader)
    ok(replica instanceof Partition && NODES.includes(replica.assignment.leader), this.state)
    return replica
  }

  get state(): string {
    const { cluster } = this
    const replicas = cluster.running.map(id => {
      const { log, problem } = (cluster.replica(id) ?? {}) as Partial<FollowedPartition>
      return [id, log?.tail.startOffset, log?.logEndOffset, problem, cluster.replicas(id)?.problems()]
    })
    return JSON.stringify([cluster.partition.leader, cluster.partition.isr, ...replicas])
  }

  get replicas() {
    const replicas = this.cluster.replicas(this.cluster.partition.leader)
    ok(replicas)
    return replicas
  }

  replica(id: number): Replica {
    const replica = this.cluster.replica(id)
    ok(replica, this.state)
    return replica
  }

  /** An elected node first compares its log with those of its followers. */
  async awaitLeader(): Promise<void> {
    for (let i = 0; i < 100 && !this.cluster.replica(this.cluster.partition.leader); i++) await this.clock.advance(100)
  }

  /** Lets the time pass that the work needs. */
  async done<T>(work: Promise<T>): Promise<T> {
    let isDone = false
    work
      .then(
        () => {},
        () => {},
      )
      .finally(() => {
        isDone = true
      })
    while (!isDone) await this.clock.advance(10)
    return await work
  }

  async append(count: number, build = (first: number) => randomBatches(this.random, { first, leaderEpoch: 0 })) {
    await this.awaitLeader()
    for (let index = 0; index < count; index++) {
      const writer = new MirrorWriter(this.leader, this.replicas)
      await this.done(writer.completeProducers())
      const { logEndOffset: endOffset, leaderEpoch } = writer.state()
      await this.done(writer.append(build(endOffset), { endOffset, leaderEpoch }))
    }
  }

  async settle(): Promise<void> {
    const { replicas } = this.cluster.partition
    for (const id of replicas) if (!this.cluster.running.includes(id)) await this.cluster.start(id)
    // An elected node may resign once.
    for (let attempt = 0; attempt < 2; attempt++) {
      for (let i = 0; i < 300 && this.cluster.partition.isr.length < replicas.length; i++) await this.clock.advance(200)
      await this.cluster.electPreferred()
      await this.clock.advance(3000)
    }
    strictEqual(this.cluster.partition.isr.length, replicas.length, this.state)
  }

  async replaceDisk(id: number): Promise<void> {
    await this.cluster.kill(id, 'machine')
    this.cluster.replaceDisk(id)
    await this.cluster.start(id)
  }

  /** One fetch of broker 2, which must be down. */
  async fetch(fetchOffset: number, maxWaitMs = 500) {
    const { leader } = this
    const targets = [target(leader, { fetchOffset, lastFetchedEpoch: leader.log.epochAt(fetchOffset - 1) ?? -1 })]
    const [fetched] = await this.done(
      fetchFromLog(this.replicas, query(targets, { replicaId: 2, maxWaitMs }), this.clock),
    )
    ok(fetched)
    return fetched
  }
}

/** Everything that a client can read of a replica. */
async function contentsOf({ whole, log, highWatermark, lastStableOffset }: Replica) {
  const batches: string[] = []
  for (let offset = log.logStartOffset; offset < highWatermark; ) {
    const read = await whole.read({ offset, maxBytes: 5000, maxOffset: highWatermark, minOneBatch: true })
    ok(read.kind === 'batches')
    if (read.records.length === 0) break
    for (const { baseOffset, leaderEpoch, crc } of batchesIn(read.records))
      batches.push(`${baseOffset} ${leaderEpoch} ${crc}`)
    offset = read.nextOffset
  }
  const searches = await Promise.all([0n, 500_000n, 990_000n].map(time => whole.offsetForTimestamp(time)))
  const open = log.openTransactions().map(({ producerId, firstOffset }) => [producerId, firstOffset])
  const ends = [log.logStartOffset, highWatermark, lastStableOffset]
  return { batches, searches, open, ends, max: await whole.maxTimestamp(), last: (await whole.lastBatch())?.crc }
}

async function assertLikeFullCopy(mirror: Mirror): Promise<void> {
  await mirror.settle()
  const expected = await contentsOf(mirror.replica(1))
  for (const replica of [mirror.replica(2), mirror.leader]) deepStrictEqual(await contentsOf(replica), expected)
}

/** One record of 1,000 bytes, whose timestamp is its offset. */
const dated = (baseOffset: number) =>
  buildBatch({ baseOffset, records: [{ timestamp: BigInt(baseOffset), key: null, value: Buffer.alloc(930) }] })

for (const seed of [1, 3, 5])
  test(`after kills, new disks and truncations, a tail reads like a full copy (seed ${seed})`, async () => {
    const mirror = await Mirror.start(seed)
    const { cluster, random } = mirror
    for (let round = 0; round < 8; round++) {
      const victim = ALL[Math.floor(random() * ALL.length)] ?? 0
      await cluster.kill(victim, random() < 0.5 ? 'machine' : 'process')
      if (random() < 0.6) cluster.replaceDisk(victim)
      await mirror.append(Math.floor(random() * 60))
      await assertLikeFullCopy(mirror)
      for (const id of NODES) ok(mirror.replica(id).log.sizeBytes <= LIMIT)
      if (random() < 0.6) continue
      await cluster.elect(NODES[round % 2] ?? 0)
      await mirror.awaitLeader()
      const offset = Math.floor(mirror.leader.log.logEndOffset * (0.5 + random() / 2))
      await mirror.done(new MirrorWriter(mirror.leader, mirror.replicas).truncateTo(offset))
      await mirror.append(1)
      await assertLikeFullCopy(mirror)
    }
    ok(mirror.leader.log.tail.isPartial)
    await cluster.close()
  })

test('an empty node starts at the high watermark, and knows the epochs and transactions when it leads', async () => {
  const mirror = await Mirror.start()
  for (const leader of [1002, 1001, 1002]) {
    await mirror.append(30)
    await mirror.settle()
    await mirror.cluster.elect(leader)
  }
  await mirror.replaceDisk(1001)
  await assertLikeFullCopy(mirror)
  const { log } = mirror.leader
  deepStrictEqual([log.sizeBytes, log.tail.dropped.length, log.openTransactions().length > 0], [0, 1, true])
  for (let offset = 0; offset < log.logEndOffset; offset++)
    strictEqual(log.epochAt(offset), mirror.replica(1).log.epochAt(offset))
  await mirror.cluster.close()
})

test('a node drops nothing that fewer than min.insync.replicas brokers have, and stops at its limit', async () => {
  const mirror = await Mirror.start(1, { 'min.insync.replicas': '2' })
  await mirror.cluster.kill(2, 'process')
  const cause =
    /node 1001 has reached .* orders-0 is on 1 of the 2 in-sync Kafka brokers that it needs\. Bring back broker 2/
  await rejects(mirror.append(100, dated), cause)
  match(mirror.leader.tails?.limit.problem ?? '', cause)
  for (const id of NODES)
    deepStrictEqual(
      [mirror.replica(id).log.tail.isPartial, mirror.replica(id).log.sizeBytes <= 0.8 * LIMIT],
      [false, true],
    )
  await mirror.settle()
  await mirror.append(100, dated)
  strictEqual(mirror.leader.tails?.limit.problem, undefined)
  await mirror.cluster.close()
})

test('an empty node starts at the tail although a broker is down', async () => {
  const mirror = await Mirror.start(1, { 'min.insync.replicas': '2' })
  await mirror.append(1500, dated)
  await mirror.settle()
  await mirror.cluster.kill(2, 'process')
  await mirror.replaceDisk(1002)
  await mirror.clock.advance(20_000)
  deepStrictEqual([mirror.replica(1002).log.sizeBytes, mirror.cluster.partition.isr.includes(1002)], [0, true])
  await assertLikeFullCopy(mirror)
  await mirror.cluster.close()
})

test('a read that no broker serves is an error that followers retry, and never an offset gap', async () => {
  const mirror = await Mirror.start()
  await mirror.append(100, dated)
  await mirror.cluster.kill(2, 'process')
  mirror.cluster.unreachable.add(1)
  strictEqual((await mirror.fetch(0)).errorCode, ErrorCode.REPLICA_NOT_AVAILABLE)
  await rejects(mirror.leader.whole.offsetForTimestamp(0n), { errorCode: ErrorCode.REPLICA_NOT_AVAILABLE })
  strictEqual(mirror.leader.lostRange, undefined)
  mirror.cluster.unreachable.clear()
  await mirror.clock.advance(2000)
  // The fetch does not wait for the broker.
  deepStrictEqual([offsets(await mirror.fetch(0, 0)), offsets(await mirror.fetch(0, 0))[0]], [[], 0])
  await mirror.cluster.close()
})

test('a range is lost only once every broker has reported that it lacks it', async () => {
  const mirror = await Mirror.start()
  await mirror.append(100, dated)
  await mirror.cluster.kill(2, 'process')
  await mirror.replaceDisk(1)
  await mirror.clock.advance(3000)
  strictEqual(mirror.leader.lostRange, undefined)
  match(mirror.leader.loss ?? '', /^only broker 2 may still have offsets 0 to \d+ of orders-0\. .* keep its disk$/)
  mirror.cluster.replaceDisk(2)
  await mirror.cluster.start(2)
  await mirror.clock.advance(3000)
  deepStrictEqual(mirror.leader.lostRange, { from: 0, to: mirror.leader.log.tail.startOffset, holders: [] })
  deepStrictEqual(
    BROKERS.map(id => mirror.replica(id).log.logEndOffset),
    [0, 0],
  )
  match(mirror.leader.commitBlocker ?? '', /^no replica has offsets 0 to \d+ of orders-0 any more/)
  await mirror.cluster.close()
})

test('a standby that is elected before it has applied a truncation resigns, and then applies it', async () => {
  const mirror = await Mirror.start()
  const { cluster } = mirror
  // Unlike a Kafka broker, the fake would compare its log with the node's, unless a leader has admitted it to the ISR.
  await cluster.kill(1, 'process')
  await mirror.append(100, dated)
  await mirror.settle()
  // Only the brokers hear of the truncation.
  const truncating = BROKERS.map(id => mirror.replica(id) as FollowedPartition)
  await cluster.kill(1001, 'process')
  await mirror.awaitLeader()
  for (const replica of truncating) await replica.truncateTo(10, replica.position)
  await mirror.clock.advance(10_000)
  deepStrictEqual(
    [1, 2, 1002].map(id => mirror.replica(id).log.logEndOffset),
    [10, 10, 10],
  )
  await assertLikeFullCopy(mirror)
  await cluster.close()
})

test('on a compacted topic, a follower drops what it has from a broker that is lost', async () => {
  for (const [policy, expected] of [
    ['compact', 20],
    ['delete', undefined],
  ] as const) {
    const mirror = await Mirror.start(1, { 'log.cleanup.policy': policy }, [...ALL, 3])
    await mirror.append(100, dated)
    await mirror.cluster.kill(2, 'process')
    strictEqual(offsets(await mirror.fetch(20))[0], 20)
    await mirror.cluster.kill(1, 'process')
    const { divergingEpoch, records } = await mirror.fetch(30)
    deepStrictEqual([divergingEpoch?.endOffset, records.length > 0], [expected, expected === undefined])
    strictEqual(offsets(await mirror.fetch(20))[0], 20)
    strictEqual(offsets(await mirror.fetch(30))[0], 30)
    await mirror.cluster.close()
  }
})

test("a mirror's own retention, and the data at risk, include the dropped records", async () => {
  const mirror = await Mirror.start(1, { 'log.roll.ms': '20' })
  await mirror.append(100, dated)
  await mirror.settle()
  const { leader } = mirror
  const from = (retentionMs: number, retentionBytes: number) =>
    retainedFrom(leader, { retentionMs, retentionBytes }, 100)
  deepStrictEqual(
    [await from(90, -1), await from(-1, 60_000), await from(0, -1), await from(500, 1e6)],
    [10, 40, 100, 0],
  )
  const atRisk = (retentionMs: number) => estimatedBytesAtRisk(leader, { retentionMs, retentionBytes: -1 }, 100)
  deepStrictEqual([await atRisk(90), await atRisk(30), await atRisk(0)], [0, 50_000, 100_000])
  await mirror.cluster.close()
})
