/** A translated position skips no record, whatever MirrorMaker has repeated and either side has deleted. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { firstSharedOffset, type PartitionLog, type SeenRecord, sourcePosition } from './group-positions.ts'

function logOf(records: readonly SeenRecord[], start = records[0]?.offset ?? 0): PartitionLog {
  const end = (records.at(-1)?.offset ?? start - 1) + 1
  const kept = records.filter(({ offset }) => offset >= start)
  return {
    start,
    end,
    read: async from => kept.filter(({ offset }) => offset >= from).slice(0, 7),
    search: async wanted => kept.find(({ timestamp }) => timestamp >= wanted)?.offset ?? end,
  }
}

const numbered = (count: number): SeenRecord[] =>
  Array.from({ length: count }, (_, index) => ({
    offset: 1000 + index,
    timestamp: BigInt(index >> 4),
    digest: String(index),
  }))
const copied = (records: readonly SeenRecord[]) => records.map((record, offset) => ({ ...record, offset }))

test('distinct records give the exact offset, at the start and the end too', async () => {
  const records = numbered(100)
  const copy = { source: logOf(records), target: logOf(copied(records.slice(20, 90))) }
  for (const position of [0, 1, 35, 70])
    deepEqual(await sourcePosition(copy, position), { offset: 1020 + position, repeats: 0, isMatched: true })
})

test('equal records are repeated and counted, and a target without a match starts at the beginning', async () => {
  const records = numbered(40).map(record => ({ ...record, digest: 'same' }))
  const source = logOf(records)
  deepEqual(await sourcePosition({ source, target: logOf(copied(records)) }, 20), {
    offset: 1016,
    repeats: 16,
    isMatched: true,
  })
  const foreign = { source, target: logOf(copied(numbered(40))) }
  deepEqual(
    [await sourcePosition(foreign, 20), await firstSharedOffset(foreign)],
    [{ offset: 1000, repeats: 40, isMatched: false }, null],
  )
})

test('the records that the source has deleted are found in the target', async () => {
  const records = numbered(100)
  const target = logOf(copied(records.slice(0, 60)))
  equal(await firstSharedOffset({ source: logOf(records), target: logOf(copied(records.slice(50))) }), 0)
  for (const [start, shared] of [
    [1000, 0],
    [1030, 30],
    [1080, 60],
    [1100, 60],
  ] as const)
    equal(await firstSharedOffset({ source: logOf(records, start), target }), shared)
})

test('a record that compaction has removed is not mistaken for a later one that equals it', async () => {
  const records = ['A=on', 'B=1', 'C', 'D', 'A=off', 'A=on', 'B=2'].map((digest, offset) => ({
    offset,
    timestamp: 5n,
    digest,
  }))
  const source = logOf(
    records.filter(({ offset }) => [2, 3, 5, 6].includes(offset)),
    0,
  )
  for (const count of [1, 7])
    equal((await sourcePosition({ source, target: logOf(records.slice(0, count)) }, 1)).offset, 2)
})

test('a position among compacted records is found by the nearest that remain', async () => {
  const records = numbered(400)
  const copy = { source: logOf(records.filter((_, index) => index % 50 === 0)), target: logOf(copied(records)) }
  const { offset, repeats, isMatched } = await sourcePosition(copy, 175)
  ok(isMatched && offset >= 1150 && offset <= 1200 && repeats <= 1, `${offset} ${repeats}`)
})

for (const seed of [1, 2, 3, 4])
  test(`no unread record that the source has is skipped (seed ${seed})`, async () => {
    const random = seededRandom(seed)
    const below = (bound: number) => Math.floor(random() * bound)
    for (let round = 0; round < 200; round++) {
      let [offset, time] = [below(50), 100]
      const [digests, jitter] = [[3, 1e9][below(2)] ?? 1, [1, 30][below(2)] ?? 1]
      const records = Array.from({ length: 80 }, () => {
        offset += 1 + below(2)
        time += below(2)
        return { offset, timestamp: BigInt(time - below(jitter)), digest: String(below(digests)) }
      })
      const restart = 30 + below(30)
      const history = [...records.slice(0, restart), ...records.slice(restart - below(10), 70)]
      const compacted = records.filter(() => round % 2 === 0 || random() < 0.6)
      const source = logOf(compacted, compacted[below(20)]?.offset)
      const target = logOf(copied(history), below(20))
      const position = target.start + below(target.end - target.start + 1)
      const read = new Set(history.slice(0, position))
      const { offset: found, repeats } = await sourcePosition({ source, target }, position)
      const kept = compacted.filter(record => record.offset >= source.start)
      deepEqual(
        kept.filter(record => record.offset < found && !read.has(record)),
        [],
        `round ${round}`,
      )
      const repeated = kept.filter(record => record.offset >= found && read.has(record)).length
      ok(digests === 3 || repeated <= repeats + 10, `round ${round}`)
    }
  })
