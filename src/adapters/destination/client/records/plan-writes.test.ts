/** Planned and stamped writes are what Produce accepts, and put every committed record at its offset. */
import { deepEqual, equal, ok, throws } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'
import { chosenSeeds } from '../../../../core/fakes/chosen-seed.ts'
import { seededRandom } from '../../../../core/fakes/seeded-random.ts'
import { compressionOf, readBatchHeader } from '../../../../kafka/protocol/batches/batch-header.ts'
import { CODEC_MASK, HEADER_BYTES } from '../../../../kafka/protocol/batches/batch-layout.ts'
import { type BatchInput, buildBatch } from '../../../../kafka/protocol/batches/build-batch.ts'
import { abortedBatchesOf, committedBatches } from '../../../../kafka/protocol/batches/committed-batches.ts'
import { fetchCommitted, randomLog } from '../../../../kafka/protocol/batches/fakes/random-log.ts'
import { recompress } from '../../../../kafka/protocol/batches/recompress.ts'
import { type DecodedRecord, recordsOf } from '../../../../kafka/protocol/batches/records-of.ts'
import { computeCrc, verifyBatch } from '../../../../kafka/protocol/batches/verify-batch.ts'
import { FILLER_RECORDS_MAX, fillerBatch, tombstoneFillers, withTimestamp } from './fillers.ts'
import { groupWrites, type MergeOptions, mergeWrites } from './merge-writes.ts'
import { type BatchWrite, type PlannedWrite, planWrites } from './plan-writes.ts'
import { stampBatch } from './stamp-batch.ts'

/** The records as a consumer reads them after a leader has validated the batch, and assigned its offsets. */
function produce({ bytes, baseOffset, count, maxTimestamp }: BatchWrite): DecodedRecord[] {
  const header = readBatchHeader(stampBatch(bytes, { producerId: 77n, producerEpoch: 3, sequence: 2 ** 31 - 1 }), 0)
  verifyBatch(bytes, header)
  const { sizeBytes, attributes, lastOffset, producerId, producerEpoch, baseSequence } = header
  deepEqual([sizeBytes, attributes & ~CODEC_MASK, lastOffset], [bytes.length, 0, count - 1])
  deepEqual([producerId, producerEpoch, baseSequence], [77n, 3, 2 ** 31 - 1])
  const records = recordsOf(bytes, header)
  ok(records.length === count && records.every(({ offset }, index) => offset === index))
  const newest = records.reduce((max, { timestamp }) => Math.max(max, Number(timestamp)), -1)
  deepEqual([maxTimestamp, Number(header.maxTimestamp)], [newest, newest])
  return records.map(record => ({ ...record, offset: baseOffset + record.offset }))
}

/** Merges the batches between the gaps. */
async function merged(writes: readonly PlannedWrite[], options: MergeOptions): Promise<PlannedWrite[]> {
  const tools = { allocate: Buffer.allocUnsafe, recompress }
  const result: PlannedWrite[] = []
  const run: BatchWrite[] = []
  for (const write of [...writes, undefined]) {
    if (write?.kind === 'batch') {
      run.push(write)
      continue
    }
    for (const step of groupWrites(run.splice(0), { ...options, batchMs: 0 }))
      if (step.kind === 'merge') result.push(...(await mergeWrites(step.writes, options, tools)))
      else if (step.kind === 'batch') result.push(step)
    if (write) result.push(write)
  }
  return result
}

const codecOf = ({ bytes }: BatchWrite) => compressionOf(readBatchHeader(bytes, 0))

test('any log, fetched in any pieces from any offset, ends with the committed records at their offsets', async () => {
  for (const seed of chosenSeeds(90)) {
    const random = seededRandom(seed)
    const below = (bound: number): number => Math.floor(random() * bound)
    const log = randomLog(random, { batches: 25, isCompacted: seed % 2 === 0 })
    const start = below(log.end / 2)
    const copied: DecodedRecord[] = []
    for (let end = start; end < log.end;) {
      const { records, abortedTransactions } = fetchCommitted(log, { offset: end, maxBytes: below(4000) })
      const batches = committedBatches(records, abortedBatchesOf(records, abortedTransactions), end)
      const batchBytesMax = [150, 400, 1_000_000][below(3)] ?? 0
      const codec = seed % 3 === 0 ? 'gzip' : undefined
      const writes = await merged(planWrites(batches, { fromOffset: end, batchBytesMax }), { batchBytesMax, codec })
      // A failure leaves the log after any write.
      for (const [index, write] of writes.slice(0, 1 + below(2 * writes.length)).entries()) {
        equal(write.kind === 'gap' ? write.offset : write.baseOffset, end, `seed ${seed}`)
        end += write.count
        if (write.kind === 'gap') ok(write.count > 0 && writes[index - 1]?.kind !== 'gap', `seed ${seed}`)
        else {
          ok(write.bytes.length <= batchBytesMax || write.count === 1, `seed ${seed}`)
          ok(!codec || [codec, 'none'].includes(codecOf(write)), `seed ${seed}`)
          copied.push(...produce(write))
        }
      }
    }
    const expected = log.committed.filter(({ offset }) => offset >= start)
    deepEqual(copied, expected, `seed ${seed}`)
  }
})

function batchAt(baseOffset: number, valueBytes: readonly number[], more: Partial<BatchInput> = {}): Buffer {
  const records = valueBytes.map(bytes => ({ timestamp: 5n, key: Buffer.from('key'), value: randomBytes(bytes) }))
  return buildBatch({ baseOffset, records, ...more })
}

const plan = (batches: readonly Buffer[], more: Partial<Parameters<typeof planWrites>[1]> = {}): PlannedWrite[] =>
  planWrites(Buffer.concat(batches), { fromOffset: 0, batchBytesMax: 1_000_000, ...more })

const shapeOf = (writes: readonly PlannedWrite[]): string => writes.map(({ kind, count }) => `${kind} ${count}`).join()

const onlyBatch = (writes: readonly PlannedWrite[]): BatchWrite => {
  const [write, ...rest] = writes.filter(each => each.kind === 'batch')
  ok(write && rest.length === 0)
  return write
}

test('batches that need no change are not decompressed', () => {
  const batches = [3000, 3000, 100].map((bytes, offset) => batchAt(offset, [bytes], { compression: 'lz4' }))
  for (const batch of batches) batch.fill(0, HEADER_BYTES)
  const planned = plan(batches).map(write => write.kind === 'batch' && write.bytes)
  deepEqual(planned, batches)
})

const limit = { batchBytesMax: 1_000_000 }

test('small neighbours are merged and keep their codec, but not across a gap', async () => {
  for (const compression of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
    const records = [{ timestamp: 5n, key: null, value: Buffer.alloc(500) }]
    const small = [0, 1, 2].map(baseOffset => buildBatch({ baseOffset, records, compression }))
    equal(codecOf(onlyBatch(await merged(plan(small), limit))), compression)
    const writes = await merged(plan([...small, batchAt(5, [10])], { nextOffset: 9 }), limit)
    equal(shapeOf(writes), 'batch 3,gap 2,batch 1,gap 3')
  }
})

test('a batch that cannot be decompressed is passed on, and its neighbours are still merged', async () => {
  const batches = [0, 1, 2, 3].map(offset => batchAt(offset, [10], { compression: 'zstd' }))
  batches[3]?.fill(0, HEADER_BYTES)
  equal(shapeOf(await merged(plan(batches), limit)), 'batch 2,batch 1,batch 1')
})

test('records that expand a thousandfold are merged into batches of bounded size', async () => {
  const records = [{ timestamp: 5n, key: null, value: Buffer.alloc(400_000) }]
  const batches = Array.from({ length: 40 }, (_, baseOffset) =>
    buildBatch({ baseOffset, records, compression: 'zstd' }),
  )
  const writes = (await merged(plan(batches), limit)).filter(write => write.kind === 'batch')
  deepEqual(new Set(writes.map(({ count }) => count)), new Set([2]))
  deepEqual(
    writes.flatMap(produce).map(({ offset }) => offset),
    [...batches.keys()],
  )
})

test('a record that cannot fit gets a batch of its own', () => {
  equal(shapeOf(plan([batchAt(0, [10, 10, 900, 10])], { batchBytesMax: 500 })), 'batch 2,batch 1,batch 1')
})

test('a response without records is one gap, also beyond 2^32 offsets', () => {
  deepEqual(plan([], { fromOffset: 7, nextOffset: 2 ** 40 }), [{ kind: 'gap', offset: 7, count: 2 ** 40 - 7 }])
  deepEqual(plan([], { fromOffset: 7 }), [])
})

test('a header key that is not UTF-8 survives re-encoding', () => {
  const headers = [{ key: 'HK', value: null }]
  const batch = buildBatch({ logAppendTime: 9n, records: [{ timestamp: 1n, key: null, value: null, headers }] })
  const invalid = Buffer.from([0xff, 0xfe])
  invalid.copy(batch, batch.lastIndexOf('HK'))
  ok(onlyBatch(plan([batch])).bytes.includes(invalid, HEADER_BYTES))
})

test('a record outside the offsets of its batch is refused', () => {
  const records = [0, 5].map(offsetDelta => ({ offsetDelta, timestamp: 1n, key: null, value: null }))
  const batch = buildBatch({ records })
  batch.writeInt32BE(3, 23)
  batch.writeUInt32BE(computeCrc(batch, 0, batch.length), 17)
  throws(() => plan([batch]), { kind: 'invalid-records' })
})

test('a filler takes 1.4 bytes per offset, needs only gzip, and has a key', () => {
  const bytes = fillerBatch(FILLER_RECORDS_MAX)
  ok(bytes.length < 1.45 * FILLER_RECORDS_MAX)
  deepEqual(compressionOf(readBatchHeader(bytes, 0)), 'gzip')
  const records = produce({
    kind: 'batch',
    baseOffset: 0,
    count: 3,
    bytes: withTimestamp(fillerBatch(3), 1234),
    maxTimestamp: 1234,
  })
  ok(records.every(({ key }) => key !== null))
})

test('tombstones fill a gap exactly, with the key and timestamp of the next record', () => {
  const gap = { kind: 'gap', offset: 0, count: 1001 } as const
  const fillers = [...(tombstoneFillers(gap, onlyBatch(plan([batchAt(1001, [10])])), 300) ?? [])]
  ok(fillers.length > 2 && fillers.every(({ bytes }) => bytes.length <= 300))
  deepEqual(new Set(fillers.map(({ bytes }) => compressionOf(readBatchHeader(bytes, 0)))), new Set(['gzip']))
  deepEqual(
    fillers.flatMap(produce).map(({ offset, key, value, timestamp }) => [offset, String(key), value, timestamp]),
    Array.from({ length: 1001 }, (_, offset) => [offset, 'key', null, 5n]),
  )
  const keyless = buildBatch({ baseOffset: 1001, records: [{ timestamp: 1n, key: null, value: null }] })
  equal(tombstoneFillers(gap, onlyBatch(plan([keyless])), 300), undefined)
})
