/** Any part of any read_committed response shows exactly the committed records. */
import { deepEqual, equal, ok, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { chosenSeeds } from '../../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../core/fakes/seeded-random.ts'
import { isControl, isTransactional } from './batch-header.ts'
import { batchesIn } from './batch-iteration.ts'
import { buildBatch } from './build-batch.ts'
import { abortedBatchesOf, committedBatches, isPlaceholder } from './committed-batches.ts'
import { fetchCommitted, randomLog, recordsOfAll } from './fakes/random-log.ts'
import { verifyBatch } from './verify-batch.ts'

test('the rest of a response has the committed records, wherever the response and the rest begin', () => {
  for (const seed of chosenSeeds(60)) {
    const random = seededRandom(seed)
    const below = (bound: number): number => Math.floor(random() * bound)
    const log = randomLog(random, { batches: 30, isCompacted: seed % 2 === 0 })
    const offset = below(log.end)
    const { records, abortedTransactions } = fetchCommitted(log, { offset, maxBytes: below(8000) })
    const aborted = abortedBatchesOf(records, abortedTransactions)
    const all = [...batchesIn(records)]
    const kept = all.slice(below(all.length))
    const [first] = kept
    ok(first)
    const from = first.baseOffset + below(first.lastOffsetDelta + 1)
    const result = committedBatches(records.subarray(first.position), aborted, from)
    const headers = [...batchesIn(result)]
    const ends = (list: typeof all) => list.map(({ lastOffset, leaderEpoch }) => [lastOffset, leaderEpoch])
    deepEqual(ends(headers), ends(kept), `seed ${seed}`)
    for (const header of headers) {
      verifyBatch(result, header)
      ok(!isControl(header) && isTransactional(header) === isPlaceholder(header), `seed ${seed}`)
      ok(header.baseOffset >= from || header.recordCount === header.lastOffsetDelta + 1, `seed ${seed}`)
    }
    const isInside = (record: { offset: number }) =>
      record.offset >= from && record.offset <= (kept.at(-1)?.lastOffset ?? 0)
    deepEqual(recordsOfAll(result).filter(isInside), log.committed.filter(isInside), `seed ${seed}`)
  }
})

const records = [{ timestamp: 1n, key: null, value: Buffer.from('value') }]

test('batches without transactions are not copied', () => {
  const batch = buildBatch({ records })
  const result = committedBatches(batch)
  deepEqual([result.byteOffset, result.length], [batch.byteOffset, batch.length])
  equal(result.buffer, batch.buffer)
})

test('a damaged batch does not get a valid CRC', () => {
  const batch = buildBatch({ records, transactional: true, producerId: 1n })
  batch.write('V', batch.indexOf('value'))
  throws(() => committedBatches(batch), { kind: 'crc-mismatch' })
})
