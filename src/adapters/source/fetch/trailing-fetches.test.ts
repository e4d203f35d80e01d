/** Trailing fetches against a simulated source and fetch slot, 50 ms apart. All times are virtual. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { sleep } from '../../../core/async/clock.ts'
import { chosenSeeds } from '../../../core/fakes/chosen-seed.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import type { ForwardResult } from '../../../core/vocabulary/produce-forwarding.ts'
import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { FetchedBatches } from '../../../link/ports/index.ts'
import { FetchThrottle } from './fetch-throttle.ts'
import { PartitionFetch } from './partition-fetch.ts'
import { TrailingFetches } from './trailing-fetches.ts'

const TOPIC_ID = 'orders_______________A'

type Request = {
  topics: [{ partitions: [{ fetchOffset: bigint; partitionMaxBytes: number; currentLeaderEpoch: number }] }]
}

const batchOf = (count: number): Buffer =>
  buildBatch({
    records: Array.from({ length: count }, () => ({ timestamp: 0n, key: null, value: Buffer.alloc(100) })),
  })

class Simulation {
  readonly clock = new ManualClock()
  readonly throttle = new FetchThrottle(this.clock)
  readonly log: { base: number; end: number; bytes: Buffer }[] = []
  /** What the sink was given that a fetch at its position would not return. */
  readonly faults: string[] = []
  readonly partition: PartitionFetch
  position = 0
  trailingFetches = 0
  fetchedBytes = 0
  isRejected = (): boolean => false
  fetchError = (): number => ErrorCode.NONE
  /** The time for which a response is stuck behind another partition's Produce request. */
  stallMs = (): number => 0
  appendMs = 0
  readonly #oneWayMs: number
  readonly #trailing: TrailingFetches

  constructor(roundTripMs = 50) {
    const { clock, throttle } = this
    this.#oneWayMs = roundTripMs / 2
    const sink = {
      position: () => ({ offset: this.position }),
      onBatches: (batches: FetchedBatches) => this.#deliver(batches),
    }
    const options = { clock, random: seededRandom(1), retryBackoffMs: 100, fetchBackoffMs: 100 }
    this.partition = new PartitionFetch({ topic: 'orders', partition: 0, sink: sink as never }, options)
    this.partition.route = { leader: 1, leaderEpoch: 3, topicId: TOPIC_ID as never }
    this.partition.seenHighWatermark = 0
    this.partition.checkedFor = { connection: { roundTripMs } as never, leaderEpoch: 3 }
    const outcomes = {
      conclude: (_: unknown, outcome: string) => (outcome === 'continue' ? this.#proceed() : this.faults.push(outcome)),
    }
    this.#trailing = new TrailingFetches({ clock, throttle, outcomes, settings: {} } as never, () => this.partition)
    this.#proceed()
  }

  get end(): number {
    return this.log.at(-1)?.end ?? 0
  }

  get logBytes(): number {
    return this.log.reduce((sum, { bytes }) => sum + bytes.length, 0)
  }

  write(count: number): number {
    const batch = { base: this.end, end: this.end + count, bytes: batchOf(count) }
    batch.bytes.writeBigInt64BE(BigInt(batch.base))
    this.log.push(batch)
    return batch.base
  }

  /** Resolves to the time until the batch was acknowledged or rejected. */
  async forward(count = 10): Promise<number> {
    const sentMs = this.clock.monotonicMs()
    const result = this.#roundTrip((): ForwardResult => {
      if (this.isRejected()) return { kind: 'rejected', errorCode: 10, message: '', recordErrors: [] }
      return { kind: 'written', baseOffset: this.write(count), logAppendTimeMs: -1n, logStartOffset: -1 }
    })
    const connection = { versionFor: () => 17, send: (_: unknown, request: Request) => this.#serve(request) } as never
    const batches = [{ topic: 'orders', partition: 0, records: batchOf(count), result }]
    this.#trailing.follow({ connection, brokerId: 1, batches })
    const outcome = await result
    while (outcome.kind === 'written' && this.position <= outcome.baseOffset) await sleep(this.clock, 1)
    return this.clock.monotonicMs() - sentMs
  }

  /** Keeps `window` requests in flight for `ms`, and returns their latencies. */
  async produce(ms: number, { window = 5, count = (): number => 10 } = {}): Promise<number[]> {
    const latencies: number[] = []
    const untilMs = this.clock.monotonicMs() + ms
    for (let slot = 0; slot < window; slot++)
      void sleep(this.clock, 30 + 7 * slot).then(async () => {
        while (this.clock.monotonicMs() < untilMs) latencies.push(await this.forward(count()))
      })
    await this.clock.advance(ms + 500)
    return latencies
  }

  writeEvery(periodMs: number, ms: number, count: () => number): void {
    for (let atMs = periodMs; atMs < ms; atMs += periodMs) this.clock.after(atMs, () => this.write(count()))
  }

  async #roundTrip<T>(atSource: () => T): Promise<T> {
    await sleep(this.clock, this.#oneWayMs)
    const result = atSource()
    await sleep(this.clock, this.#oneWayMs)
    return result
  }

  #read(offset: number, bytesMax: number): Buffer {
    const batches = this.log.filter(({ end }) => end > offset).map(({ bytes }) => bytes)
    const records = Buffer.concat(batches).subarray(0, Math.max(bytesMax, batches[0]?.length ?? 0))
    this.fetchedBytes += records.length
    return records
  }

  async #serve({ topics }: Request) {
    this.trailingFetches++
    const { fetchOffset, partitionMaxBytes, currentLeaderEpoch } = topics[0].partitions[0]
    if (currentLeaderEpoch !== 3) this.faults.push('a fetch without the leader epoch')
    const part = await this.#roundTrip(() => ({
      partitionIndex: 0,
      errorCode: fetchOffset > this.end ? ErrorCode.OFFSET_OUT_OF_RANGE : this.fetchError(),
      records: this.#read(Number(fetchOffset), partitionMaxBytes),
      highWatermark: BigInt(this.end),
      lastStableOffset: BigInt(this.end),
      logStartOffset: 0n,
    }))
    const stallMs = this.stallMs()
    if (stallMs > 0) await sleep(this.clock, stallMs)
    return { version: 17, response: { throttleTimeMs: 0, responses: [{ topicId: TOPIC_ID, partitions: [part] }] } }
  }

  #proceed(): void {
    if (!this.#trailing.take(this.partition)) void this.#fetchInSlot()
  }

  async #fetchInSlot(): Promise<void> {
    const fetchOffset = this.position
    this.partition.enter('fetching')
    await sleep(this.clock, this.#oneWayMs)
    while (this.end === fetchOffset) await sleep(this.clock, 1)
    const [records, highWatermark] = [this.#read(fetchOffset, Number.POSITIVE_INFINITY), this.end]
    await sleep(this.clock, this.#oneWayMs)
    this.partition.seenHighWatermark = highWatermark
    await this.#deliver({ records, fetchOffset })
    this.#proceed()
  }

  async #deliver({ records, fetchOffset }: Pick<FetchedBatches, 'records' | 'fetchOffset'>) {
    if (this.appendMs > 0) await sleep(this.clock, this.appendMs)
    if (fetchOffset !== this.position) this.faults.push(`fetch offset ${fetchOffset} at ${this.position}`)
    const cursor = new BatchCursor()
    for (let at = 0; cursor.moveTo(records, at) === 'whole'; at += cursor.sizeBytes) {
      if (cursor.baseOffset !== this.position) this.faults.push(`batch ${cursor.baseOffset} at ${this.position}`)
      this.position = cursor.lastOffset + 1
    }
    return 'continue'
  }
}

test('with five requests in flight, each batch comes back once and within one round trip', async () => {
  const simulation = new Simulation()
  const latencies = await simulation.produce(2000)
  ok(Math.max(...latencies) <= 52, `latencies ${latencies}`)
  deepEqual([simulation.faults, simulation.position], [[], simulation.end])
  ok(simulation.fetchedBytes < 1.02 * simulation.logBytes)
})

test('a single request in flight, a near source, a rate limit, a quota and a read replica are left to the slot', async () => {
  const [single, near, limited, replica] = [new Simulation(), new Simulation(4), new Simulation(), new Simulation()]
  const throttled = new Simulation()
  limited.throttle.limit(1_000_000)
  throttled.throttle.heldBack(1, 1)
  replica.partition.readReplica = { brokerId: 2, untilMs: Number.POSITIVE_INFINITY }
  for (const simulation of [single, near, limited, throttled, replica]) {
    await simulation.produce(300, { window: simulation === single ? 1 : 5 })
    deepEqual([simulation.trailingFetches, simulation.position], [0, simulation.end])
    ok(simulation.end > 0)
  }
})

test('a light direct producer keeps the latency, and beside a busy one little is fetched twice', async () => {
  const light = new Simulation()
  light.writeEvery(40, 3000, () => 2)
  const latencies = (await light.produce(3000)).toSorted((a, b) => a - b)
  ok((latencies[Math.floor(latencies.length * 0.9)] ?? Number.NaN) <= 52, `latencies ${latencies}`)
  const busy = new Simulation()
  busy.writeEvery(10, 5000, () => 20)
  await busy.produce(5000)
  ok(busy.fetchedBytes < 1.1 * busy.logBytes, `${busy.fetchedBytes} bytes fetched of ${busy.logBytes}`)
  for (const { faults, position, end } of [light, busy]) deepEqual([faults, position], [[], end])
})

for (const [name, disturb] of Object.entries({
  'the source rejects every forwarded batch': (simulation: Simulation) => (simulation.isRejected = () => true),
  'the responses are stuck': (simulation: Simulation) => (simulation.stallMs = () => 20_000),
}))
  test(`direct records are mirrored within half a second while ${name}`, async () => {
    const simulation = new Simulation()
    for (let atMs = 30; atMs < 3000; atMs += 45) simulation.clock.after(atMs, () => void simulation.forward())
    await simulation.clock.advance(1000)
    disturb(simulation)
    for (let round = 0; round < 3; round++) {
      for (let batch = 0; batch < 5; batch++) simulation.write(50)
      const { end } = simulation
      await simulation.clock.advance(500)
      ok(simulation.position >= end, `round ${round}`)
    }
  })

test('a sink that is slower than the requests gets their batches together, and does not fall behind', async () => {
  const simulation = new Simulation()
  simulation.appendMs = 10
  for (let atMs = 30; atMs < 3000; atMs += 5) simulation.clock.after(atMs, () => void simulation.forward(1))
  await simulation.clock.advance(3000)
  ok(simulation.end - simulation.position <= 60, `the mirror is at ${simulation.position} of ${simulation.end}`)
})

test('no more fetches are sent for a sink that stays busy', async () => {
  const simulation = new Simulation()
  simulation.appendMs = 60_000
  for (let atMs = 30; atMs < 1000; atMs += 20) simulation.clock.after(atMs, () => void simulation.forward())
  await simulation.clock.advance(1000)
  equal(simulation.trailingFetches, 10)
})

test('a mirror that is truncated while a response is awaited fetches the lost records again', async () => {
  const simulation = new Simulation()
  for (const atMs of [30, 50, 70]) simulation.clock.after(atMs, () => void simulation.forward())
  await simulation.clock.advance(110)
  equal(simulation.position, 20)
  simulation.position = 10
  await simulation.clock.advance(200)
  deepEqual([simulation.faults, simulation.position], [[], 30])
})

test('a response from before a new divergence check, or for a stopped partition, is not delivered', async () => {
  for (const change of ['check', 'stop']) {
    const simulation = new Simulation()
    const { clock, partition } = simulation
    for (const atMs of [30, 50]) clock.after(atMs, () => void simulation.forward())
    await clock.advance(change === 'check' ? 60 : 90)
    if (change === 'stop') await partition.stop()
    else partition.checkedFor = { ...(partition.checkedFor as NonNullable<typeof partition.checkedFor>) }
    await clock.advance(110 - clock.monotonicMs())
    deepEqual([simulation.trailingFetches, simulation.position], [1, 10])
  }
})

test('the sink gets every batch once and in order, whatever is written, rejected or late', async () => {
  let fetches = 0
  for (const seed of chosenSeeds(40)) {
    const random = seededRandom(seed)
    const below = (bound: number) => Math.floor(random() * bound)
    const simulation = new Simulation()
    simulation.isRejected = () => below(30) === 0
    simulation.fetchError = () => (below(40) === 0 ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NONE)
    simulation.stallMs = () => (below(20) === 0 ? below(250) : 0)
    simulation.writeEvery(5 + below(200), 1500, () => 1 + below(20))
    await simulation.produce(1500, { window: 2 + below(8), count: () => 1 + below(20) })
    deepEqual(simulation.faults, [], `seed ${seed}`)
    equal(simulation.position, simulation.end, `seed ${seed}`)
    fetches += simulation.trailingFetches
  }
  ok(fetches > 1000, `${fetches} trailing fetches`)
})
