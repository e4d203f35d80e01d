/** Two nodes that keep only a tail, and two brokers with full copies, mirror one partition. For tests. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import type { MaybePromise } from '../../../core/async/maybe-promise.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { randomBatches } from '../../log/fakes/random-batches.ts'
import { fetchFromLog } from '../fetch-from-log.ts'
import type { FollowedPartition } from '../following/followed-partition.ts'
import { MirrorWriter } from '../mirror-writer.ts'
import { Partition } from '../partition.ts'
import type { Replica } from '../replica.ts'
import { query, target } from './fetches.ts'
import { ReplicaCluster } from './replica-cluster.ts'

export const NODES = [1001, 1002]
export const BROKERS = [1, 2]
export const ALL = [...NODES, ...BROKERS]
export const LIMIT = 32_000

export class Mirror {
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
  async done<T>(work: MaybePromise<T>): Promise<T> {
    let isDone = false
    Promise.resolve(work)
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
    const request = query(targets, { replicaId: 2, brokerEpoch: this.cluster.brokerEpoch(2), maxWaitMs })
    const [fetched] = await this.done(fetchFromLog(this.replicas, request, this.clock))
    ok(fetched)
    return fetched
  }
}

/** Everything that a client can read of a replica. */
async function contentsOf({ whole, log, highWatermark, lastStableOffset }: Replica) {
  const batches: string[] = []
  for (let offset = log.logStartOffset; offset < highWatermark;) {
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

export async function assertLikeFullCopy(mirror: Mirror): Promise<void> {
  await mirror.settle()
  const expected = await contentsOf(mirror.replica(1))
  for (const replica of [mirror.replica(2), mirror.leader]) deepStrictEqual(await contentsOf(replica), expected)
}

/** One record of 1,000 bytes, whose timestamp is its offset. */
export const dated = (baseOffset: number) =>
  buildBatch({ baseOffset, records: [{ timestamp: BigInt(baseOffset), key: null, value: Buffer.alloc(930) }] })
