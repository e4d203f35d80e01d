/** Read-ahead over random logs, with responses that arrive in any order. */

import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as tick } from 'node:timers/promises'
import { ByteBudget } from '../../../core/async/byte-budget.ts'
import { chosenSeeds } from '../../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { ReadAhead, type ReadAheadPorts } from './read-ahead.ts'

function fixture(seed: number, { isRegular = false, failureRate = 0, rangeBytes = 70_000 }) {
  const random = seededRandom(seed)
  const below = (bound: number) => Math.floor(random() * bound)
  let [end, size, valueBytes] = [0, 0, 500]
  const batches = Array.from({ length: 1000 }, () => {
    if (!isRegular && below(50) === 0) valueBytes = 20 + below(2000)
    if (!isRegular && below(20) === 0) end += below(100)
    const records = Array.from({ length: isRegular ? 4 : 1 + below(6) }, (_, offsetDelta) => {
      return { offsetDelta, timestamp: 0n, key: null, value: Buffer.alloc(valueBytes) }
    })
    const batch = { base: end, end: end + records.length, at: size, bytes: buildBatch({ records }) }
    batch.bytes.writeBigInt64BE(BigInt(end))
    end = batch.end
    size += batch.bytes.length
    return batch
  })
  const log = Buffer.concat(batches.map(({ bytes }) => bytes))
  const budget = new ByteBudget(300_000)
  const seen = { position: 0, bases: [] as number[], fetchedBytes: 0, inFlight: 0, inFlightMax: 0, shortfalls: 0 }
  const ports: ReadAheadPorts = {
    position: () => seen.position,
    share: () =>
      isRegular ? { requests: 4, bytes: rangeBytes } : { requests: 1 + below(12), bytes: 1 + below(90_000) },
    reserve: bytes => budget.acquire(bytes),
    async fetch(fetchOffset, bytes) {
      seen.inFlightMax = Math.max(seen.inFlightMax, ++seen.inFlight)
      for (let ticks = below(5); ticks >= 0; ticks--) await tick()
      seen.inFlight--
      if (bytes < rangeBytes) seen.shortfalls++
      const first = batches.find(batch => batch.end > fetchOffset)
      if (!first || random() < failureRate) return undefined
      const records = Buffer.from(log.subarray(first.at, first.at + Math.max(bytes, first.bytes.length)))
      seen.fetchedBytes += records.length
      const marks = {
        highWatermark: end,
        lastStableOffset: end,
        logStartOffset: 0,
        leaderEpoch: 0,
        sentMs: 0,
        receivedMs: 0,
      }
      return {
        batches: { records, fetchOffset, ...marks, replica: 1, isFromLeader: true },
        release: () => records.fill(0),
      }
    },
    async deliver({ records, fetchOffset }) {
      await tick()
      equal(fetchOffset, seen.position)
      const cursor = new BatchCursor()
      for (let at = 0; cursor.moveTo(records, at) === 'whole'; at += cursor.sizeBytes) {
        seen.bases.push(cursor.baseOffset)
        seen.position = cursor.lastOffset + 1
      }
      return true
    },
  }
  const run = () => new ReadAhead(ports, { highWatermark: end, bytesPerOffset: 525, batchBytes: 2100 }).run()
  return { batches, budget, seen, ports, run }
}

test('every batch is delivered once and in order, despite gaps, wrong estimates and failed fetches', async () => {
  for (const seed of chosenSeeds(20)) {
    const { batches, budget, seen, run } = fixture(seed, { failureRate: 0.05 })
    for (let turn = 0; turn < 100; turn++) await run()
    ok(seen.bases.length > 700, `seed ${seed}`)
    deepEqual(
      seen.bases,
      batches.slice(0, seen.bases.length).map(({ base }) => base),
      `seed ${seed}`,
    )
    for (let ticks = 0; ticks < 100; ticks++) await tick()
    equal(budget.usedBytes, 0, `seed ${seed}`)
  }
})

test('a regular log is read with several fetches in flight and little overlap', async () => {
  const { batches, seen, run } = fixture(1, { isRegular: true })
  await run()
  equal(seen.inFlightMax, 4)
  ok(seen.fetchedBytes < 1.1 * (batches[seen.bases.length]?.at ?? 0))
})

test('the next ranges are fetched while the sink appends one', async () => {
  const { seen, ports, run } = fixture(1, { isRegular: true })
  const { deliver } = ports
  const rangesAhead: number[] = []
  ports.deliver = async batches => {
    for (let ticks = 0; ticks < 10; ticks++) await tick()
    rangesAhead.push(seen.fetchedBytes / 70_000 - rangesAhead.length - 1)
    return await deliver(batches)
  }
  await run()
  deepEqual(rangesAhead.slice(0, 10), Array(10).fill(3))
})

test('a range may start inside the batch that the previous one truncated', async () => {
  // A range holds almost nine batches.
  const { batches, seen, run } = fixture(1, { isRegular: true, rangeBytes: 18_800 })
  ok(await run())
  equal(seen.inFlightMax, 4)
  ok(seen.fetchedBytes < 1.16 * (batches[seen.bases.length]?.at ?? 0))
  equal(seen.shortfalls, 0)
  ok(seen.bases.length > 850)
})
