/** Which producer ids the barrier takes from the host cluster, and which ids can still collide. */

import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { javaBroker, joinedImage } from '../../../broker/metadata/fakes/joined-images.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import type { IdRange } from '../../../core/id-ranges.ts'
import { silentLogger } from '../../../core/logger.ts'
import type { Connection } from '../../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { ProducerIdBarrier } from './producer-id-barrier.ts'

/** Broker 1 holds the ids from 10 to 999, and broker 2 those from 1010 to 1999. The image shows no later block. */
class Cluster {
  readonly clock = new ManualClock()
  readonly image = { ...joinedImage({ brokers: [javaBroker(1), javaBroker(2)] }), nextProducerId: 2000n }
  readonly blocks = new Map([
    [1, { first: 10n, end: 1000n }],
    [2, { first: 1010n, end: 2000n }],
  ])
  readonly faults = new Map<number, 'refuses' | 'frozen'>()
  readonly mirrored: bigint[] = []
  nextId = 2000n
  requests = 0
  stored: readonly IdRange[] = []
  writes = 0
  beforeRequest = (): void => {}

  async allocateProducerIds() {
    this.nextId += 1000n
    return { firstId: this.nextId - 1000n, length: 1000 }
  }

  /** Like Kafka, a broker without an id fails the request and fetches a block. */
  issue(brokerId: number): bigint | undefined {
    const block = this.blocks.get(brokerId)
    if (block && block.first < block.end) return block.first++
    this.blocks.set(brokerId, { first: this.nextId, end: this.nextId + 1000n })
    this.nextId += 1000n
    return undefined
  }

  node(coordinates = true): ProducerIdBarrier {
    const to = async (brokerId: number) =>
      ({
        versionFor: () => 4,
        send: async () => ({ response: await this.#respond(brokerId) }),
      }) as unknown as Connection
    const write = async (ranges: readonly IdRange[]) => {
      ok(coordinates)
      this.writes++
      this.stored = ranges
    }
    return new ProducerIdBarrier({
      controller: this,
      brokers: { to },
      mirroredIds: () => this.mirrored,
      coordinates: () => coordinates,
      reservedIds: () => ({ read: () => this.stored, write }),
      clock: this.clock,
      logger: silentLogger,
    })
  }

  /** Resolves to the time that the work took. */
  async run(work: Promise<void>): Promise<number> {
    const startMs = this.clock.monotonicMs()
    let endMs: number | undefined
    void work.then(() => {
      endMs = this.clock.monotonicMs()
    })
    while (endMs === undefined) await this.clock.advance(50)
    return endMs - startMs
  }

  async #respond(brokerId: number) {
    this.requests++
    this.beforeRequest()
    const fault = this.faults.get(brokerId)
    if (fault === 'frozen') await new Promise(() => {})
    if (fault === 'refuses') return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, producerId: -1n }
    const producerId = this.issue(brokerId)
    if (producerId === undefined) return { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, producerId: -1n }
    return { errorCode: ErrorCode.NONE, producerId }
  }
}

const inUse = (barrier: ProducerIdBarrier, ids: readonly bigint[]): bigint[] => ids.filter(id => barrier.mayBeInUse(id))

test('after a stop has raised the barrier, only ids that a broker had issued can collide', async () => {
  const cluster = new Cluster()
  const barrier = cluster.node()
  const ids = [9n, 10n, 999n, 1009n, 1500n, 2000n, 3000n]
  await cluster.run(barrier.raiseAbove(ids))
  deepEqual(inUse(barrier, ids), [9n, 1009n])
  for (const broker of [1, 2]) ok(!ids.includes(cluster.issue(broker) ?? cluster.issue(broker) ?? 9n))
})

test('an id that a local producer gets between two requests of the barrier can collide', async () => {
  const cluster = new Cluster()
  const barrier = cluster.node()
  const local: bigint[] = []
  cluster.beforeRequest = () => {
    if (cluster.requests % 7 === 0) local.push(cluster.issue(1) ?? -1n)
  }
  const ids = Array.from({ length: 500 }, (_, index) => BigInt(10 + index))
  await cluster.run(barrier.raiseAbove(ids))
  ok(local.length > 50)
  deepEqual(
    inUse(barrier, ids),
    ids.filter(id => local.includes(id)),
  )
})

test('a block that a broker allocates between two reserved ones is used up too', async () => {
  const cluster = new Cluster()
  const barrier = cluster.node()
  await cluster.run(barrier.raiseAbove([3000n]))
  cluster.blocks.delete(2)
  cluster.issue(2)
  equal(cluster.issue(2), 4000n)
  const ids = [3999n, 4000n, 4001n, 4999n, 5500n]
  await cluster.run(barrier.raiseAbove(ids))
  deepEqual(inUse(barrier, ids), [4000n])
})

for (const fault of ['refuses', 'frozen'] as const)
  test(`the ids of a broker that is faulty (${fault}) can collide, and a stop waits at most 3 seconds`, async () => {
    const cluster = new Cluster()
    cluster.faults.set(1, fault)
    const barrier = cluster.node()
    const tookMs = await cluster.run(barrier.raiseAbove([20n, 1020n]))
    ok(tookMs <= (fault === 'frozen' ? 3000 : 50), `${tookMs} ms`)
    deepEqual(inUse(barrier, [20n, 1020n]), [20n])
    await barrier.close()
  })

test('a broker that refuses gets one request in 30 seconds, and its ids are taken once it accepts', async () => {
  const cluster = new Cluster()
  for (const broker of [1, 2]) cluster.faults.set(broker, 'refuses')
  cluster.mirrored.push(20n)
  const barrier = cluster.node()
  await cluster.clock.advance(30_000)
  equal(cluster.requests, 2)
  cluster.faults.clear()
  await cluster.clock.advance(5000)
  equal(barrier.mayBeInUse(20n), false)
})

test('an id that is out of reach does not keep nearer ids from being reserved', async () => {
  const cluster = new Cluster()
  const barrier = cluster.node()
  await barrier.raiseAbove([10n ** 9n, 2500n])
  deepEqual([cluster.nextId, cluster.requests], [3000n, 0])
  equal(barrier.mayBeInUse(10n ** 9n), false)
})

test('a restarted node and another node know what the link coordinator has reserved', async () => {
  const cluster = new Cluster()
  cluster.mirrored.push(4000n)
  const [first, other] = [cluster.node(), cluster.node(false)]
  await cluster.clock.advance(5000)
  await first.close()
  for (const barrier of [other, cluster.node()])
    deepEqual(inUse(barrier, [9n, 10n, 1009n, 1999n, 2000n, 4000n, 4999n]), [9n, 1009n])
})

test('while the mirrored ids stay in their block, the barrier sends and stores nothing more', async () => {
  const cluster = new Cluster()
  cluster.mirrored.push(20n)
  const barrier = cluster.node()
  await cluster.clock.advance(5000)
  const before = [cluster.requests, cluster.writes, cluster.nextId]
  cluster.mirrored.push(999n)
  await cluster.clock.advance(60_000)
  equal(await cluster.run(barrier.raiseAbove([5n, 999n])), 0)
  deepEqual([cluster.requests, cluster.writes, cluster.nextId], before)
  deepEqual(inUse(barrier, [5n, 999n]), [5n])
})

test('a dry run waits for the periodic run, and takes no id itself', async () => {
  const cluster = new Cluster()
  const barrier = cluster.node()
  await cluster.run(barrier.settled([20n, 3000n]))
  deepEqual([cluster.requests, cluster.nextId], [0, 2000n])
  cluster.mirrored.push(20n)
  await cluster.run(barrier.settled([5n, 20n]))
  deepEqual(inUse(barrier, [5n, 20n]), [5n])
})

test('another node reserves blocks only if the link coordinator does not, and stops when it is closed', async () => {
  const cluster = new Cluster()
  cluster.mirrored.push(4000n)
  const barrier = cluster.node(false)
  await cluster.clock.advance(30_000)
  equal(cluster.nextId, 2000n)
  await cluster.clock.advance(5000)
  equal(cluster.nextId, 5000n)
  await barrier.close()
  cluster.mirrored.push(9000n)
  await cluster.clock.advance(60_000)
  equal(cluster.nextId, 5000n)
})
