/** Searches and retention over a model of Kafka's segments, in which a search can find nothing although a record matches. */
import { deepStrictEqual, match, ok, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { buildBatch } from '../protocol/batches/build-batch.ts'
import { MAX_TIMESTAMP } from './partition-requests.ts'
import { checkRetention } from './retention-check.ts'
import { expiredBelow, type SearchedLog, searchByTime } from './time-search.ts'

const NOTHING = { offset: -1, timestamp: -1n, leaderEpoch: -1 }
const SEGMENT = 200
const BATCH = 5

interface Shape {
  readonly timestamps: readonly number[]
  readonly startOffset?: number
  /** Compaction has removed the records of these segments. They keep their largest timestamps. */
  readonly emptied?: readonly number[]
  readonly knowsMaxTimestamp?: boolean
  readonly valueBytes?: number
}

function kafkaLog({ timestamps, startOffset = 0, emptied = [], knowsMaxTimestamp = true, valueBytes = 0 }: Shape) {
  const all = timestamps.map((time, offset) => ({ offset, timestamp: BigInt(time), leaderEpoch: 0 }))
  const segmentOf = ({ offset }: { offset: number }) => Math.floor(offset / SEGMENT)
  const stored = all.filter(record => !emptied.includes(segmentOf(record)))
  const records = stored.filter(({ offset }) => offset >= startOffset)
  const counts = { reads: 0 }
  const log: SearchedLog = {
    async list(time) {
      if (time === MAX_TIMESTAMP) {
        const newest = all.reduce((best, record) => (record.timestamp > best.timestamp ? record : best))
        return knowsMaxTimestamp && stored.includes(newest) ? newest : NOTHING
      }
      const segment = segmentOf(all.find(({ timestamp }) => timestamp >= time) ?? { offset: -1 })
      return records.find(record => segmentOf(record) === segment && record.timestamp >= time) ?? NOTHING
    },
    range: async () => ({ startOffset, endOffset: timestamps.length }),
    async read(offset) {
      counts.reads++
      const first = stored.find(record => record.offset >= offset)
      if (!first) return Buffer.alloc(0)
      const baseOffset = first.offset - (first.offset % BATCH)
      const batch = all.slice(baseOffset, baseOffset + BATCH)
      const value = Buffer.alloc(valueBytes)
      return buildBatch({
        baseOffset,
        leaderEpoch: 0,
        records: batch.map(({ timestamp }) => ({ timestamp, key: null, value })),
      })
    },
  }
  return { log, records, counts }
}

const ascending = (count: number) => Array.from({ length: count }, (_, offset) => 1_000_000 + 10_000 * offset)

test('searches find the first match, and retention deletes no unexpired record, in random logs', async () => {
  let missed = 0
  for (let seed = 0; seed < 150; seed++) {
    const random = seededRandom(seed)
    const disorderMs = random() < 0.5 ? 0 : 3_000_000
    const timestamps = ascending(1000).map(time => time + Math.floor(random() * disorderMs))
    const startOffset = random() < 0.5 ? 0 : Math.floor(random() * 1001)
    const emptied = [0, 1, 2, 3, 4].filter(() => random() < 0.3)
    const { log, records } = kafkaLog({ timestamps, startOffset, emptied, knowsMaxTimestamp: random() < 0.5 })
    const time = BigInt(Math.floor(random() * 14_000_000))
    const expected = records.find(({ timestamp }) => timestamp >= time)
    if (expected && (await log.list(time)).offset < 0) missed++
    const search = await searchByTime(log, time)
    deepStrictEqual(search, expected ? { kind: 'found', ...expected } : { kind: 'nothing-later', endOffset: 1000 })
    const endOffset = await expiredBelow(log, time)
    ok(endOffset <= (expected?.offset ?? 1000), `seed ${seed}`)
    ok(records.filter(({ offset }) => offset >= endOffset && offset < (expected?.offset ?? 1000)).length < BATCH)
    const deletion = {
      startOffset,
      limits: { retentionMs: 0, retentionBytes: -1 },
      nowMs: Number(time),
      keptBytes: async () => 0,
    }
    const last = records.findLast(({ offset }) => offset < endOffset)
    // A consumer in a gap that compaction has left must not get out of range.
    const verdict = await checkRetention(log, { ...deletion, endOffset })
    const confirmed = verdict.kind === 'justified' ? verdict.evidence.endOffset : verdict.kind
    strictEqual(confirmed, last ? last.offset + 1 : 'undated', `seed ${seed}`)
    if (expected)
      strictEqual((await checkRetention(log, { ...deletion, endOffset: expected.offset + 1 })).kind, 'refused')
  }
  ok(missed > 30, `${missed} searches had a match that Kafka did not find`)
})

test('a search reads only near its result, and not at all after the largest timestamp', async () => {
  const timestamps = ascending(5000)
  const { log, counts } = kafkaLog({ timestamps, emptied: [20] })
  strictEqual((await searchByTime(log, 10n ** 12n)).kind, 'nothing-later')
  strictEqual(counts.reads, 0)
  const search = await searchByTime(log, BigInt(timestamps[4100] ?? 0))
  deepStrictEqual([search.kind === 'found' && search.offset, counts.reads], [4200, 2])
})

test('a search that would read too much is unknown', async () => {
  const { log } = kafkaLog({ timestamps: Array(200).fill(-1), valueBytes: 400_000 })
  const search = await searchByTime(log, 5n)
  match(search.kind === 'unknown' ? search.reason : search.kind, /offsets 0 to \d+ have no match/)
  strictEqual(await expiredBelow(log, 5n), 0)
})
