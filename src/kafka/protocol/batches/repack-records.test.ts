/** The fast merge agrees with the decoder, and declines everything else. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { chosenSeeds } from '../../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { batchesIn, recordBytesOf } from './batch-iteration.ts'
import { at, HEADER_BYTES } from './batch-layout.ts'
import { buildBatch } from './build-batch.ts'
import { buildRawBatch, rawRecordsIn } from './raw-records.ts'
import { repackRecords } from './repack-records.ts'

const batchOf = (timestamps: readonly number[], valueBytes = 3): Buffer =>
  buildBatch({
    records: timestamps.map(ms => ({ timestamp: BigInt(ms), key: null, value: Buffer.alloc(valueBytes, ms) })),
  })

function merged(...batches: Buffer[]): Buffer | undefined {
  const source = Buffer.concat(batches)
  const headers = [...batchesIn(source)]
  const sections = headers.map(header => recordBytesOf(source, header))
  return repackRecords(headers, sections, { batchBytesMax: 1_000_000, allocate: Buffer.allocUnsafe })?.[0]
}

test('the merged batch has the same bytes as one that is built from the decoded records', () => {
  for (const seed of chosenSeeds(30)) {
    const random = seededRandom(seed)
    const below = (bound: number): number => Math.floor(random() * bound)
    const batches = Array.from({ length: 2 + below(6) }, () => {
      const first = 1.7e12 + below(2 ** below(31))
      const others = Array.from({ length: below(40) }, () => first + below(2 ** below(27)) - below(1000))
      return batchOf([first, ...others], below(2 ** below(9)))
    })
    const records = batches.flatMap(batch => [...batchesIn(batch)].flatMap(header => [...rawRecordsIn(batch, header)]))
    deepEqual(merged(...batches), buildRawBatch(records, 'none'), `seed ${seed}`)
  }
})

test('timestamps may be missing or decades apart, and only millennia are left to the decoder', () => {
  for (const [first, second] of [
    [[1.7e12], [-1]],
    [[0], [0, 2 ** 27]],
    [[-1], [-1]],
  ] as const) {
    const batch = merged(batchOf(first), batchOf(second))
    ok(batch)
    const records = [...batchesIn(batch)].flatMap(header => [...rawRecordsIn(batch, header)])
    deepEqual(
      records.map(({ timestamp }) => Number(timestamp)),
      [...first, ...second],
    )
  }
  equal(merged(batchOf([0]), batchOf([2 ** 50])), undefined)
  equal(merged(batchOf([0]), batchOf([0, 2 ** 50])), undefined)
})

test('invalid records are left to the decoder', () => {
  const damaged = (position: number, value: number): Buffer => batchOf([5, 6]).fill(value, position, position + 1)
  const [length, offsetDelta, count] = [HEADER_BYTES, HEADER_BYTES + 3, at.recordCount + 3]
  for (const [position, value] of [
    [length, 1],
    [length, 2],
    [length, 126],
    [offsetDelta, 2],
    [count, 1],
    [count, 3],
  ] as const) {
    equal(merged(batchOf([5]), damaged(position, value)), undefined)
    equal(merged(damaged(position, value), batchOf([5])), undefined)
  }
})
