/** Where a scan ends, and when it fails. */
import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { type BatchScan, scanBatches, scanReads } from './batch-scan.ts'
import { buildBatch } from './build-batch.ts'

const record = { timestamp: 1n, key: null, value: null }
const pairsAt = (...offsets: number[]): Buffer =>
  Buffer.concat(offsets.map(baseOffset => buildBatch({ baseOffset, records: [record, record] })))

const scanOf = (reads: Record<number, Buffer>, more: Partial<BatchScan> = {}): BatchScan => ({
  from: 0,
  to: 10,
  read: async offset => reads[offset] ?? Buffer.alloc(0),
  emptyRead: offset => new Error(`empty at ${offset}`),
  ...more,
})

async function collect<T, U>(items: AsyncIterable<T>, map: (item: T) => U): Promise<U[]> {
  const all: U[] = []
  for await (const item of items) all.push(map(item))
  return all
}

const offsetsOf = (scan: BatchScan): Promise<number[]> => collect(scanBatches(scan), ({ header }) => header.baseOffset)

test('a scan returns the whole batches that overlap its range, and reads a partial one again', async () => {
  const scan = scanOf({ 3: pairsAt(0, 2, 4).subarray(0, -1), 4: pairsAt(4, 7, 10) }, { from: 3 })
  deepEqual(await offsetsOf(scan), [2, 4, 7])
  deepEqual(await collect(scanReads(scan), ({ batches }) => batches), [pairsAt(2), pairsAt(4, 7)])
})

test('the caller decides what an empty read means', async () => {
  const reads = { 0: pairsAt(0) }
  await rejects(offsetsOf(scanOf(reads)), /empty at 2/)
  deepEqual(await offsetsOf(scanOf(reads, { emptyRead: 'no-more-batches' })), [0])
  deepEqual(await offsetsOf(scanOf(reads, { emptyRead: async () => 'no-more-batches' as const })), [0])
})

test('a read that makes no progress is never an offset gap', async () => {
  for (const stuck of [pairsAt(0), pairsAt(2).subarray(0, -1)])
    await rejects(offsetsOf(scanOf({ 0: pairsAt(0), 2: stuck }, { emptyRead: 'no-more-batches' })), /offset 2/)
})

test('a scan follows an end that moves', async () => {
  let end = 2
  const read = async (offset: number): Promise<Buffer> => {
    end = 4
    return pairsAt(offset)
  }
  deepEqual(await offsetsOf(scanOf({}, { read, to: () => end })), [0, 2])
})
