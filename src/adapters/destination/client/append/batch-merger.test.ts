/** The merger recompresses only where that saves time, and never reuses memory that a request may still need. */
import { deepEqual, equal, notEqual, ok } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'
import { sleep } from '../../../../core/async/clock.ts'
import { ManualClock } from '../../../../core/fakes/manual-clock.ts'
import { type Compression, readBatchHeader } from '../../../../kafka/protocol/batches/batch-header.ts'
import { buildBatch } from '../../../../kafka/protocol/batches/build-batch.ts'
import { recordsOf } from '../../../../kafka/protocol/batches/records-of.ts'
import type { BatchWrite } from '../records/plan-writes.ts'
import { BatchMerger } from './batch-merger.ts'

const options = { batchBytesMax: 1_000_000 }

function runOf(length: number, compression: Compression, valueBytes: number): BatchWrite[] {
  const bytes = buildBatch({ records: [{ timestamp: 1n, key: null, value: randomBytes(valueBytes) }], compression })
  return Array.from({ length }, (_, baseOffset) => ({ kind: 'batch', baseOffset, count: 1, bytes, maxTimestamp: 1 }))
}

async function countOf(merger: BatchMerger, run: readonly BatchWrite[]): Promise<number> {
  let count = 0
  await merger.send(run, options, async batches => {
    for await (const _ of batches) count++
  })
  return count
}

/** A merger whose partitions have each sent a run of large batches in the same 600 ms. */
async function after(batches: number, partitions = 1): Promise<{ merger: BatchMerger; clock: ManualClock }> {
  const clock = new ManualClock()
  const merger = new BatchMerger(clock)
  const run = runOf(batches, 'none', 100_000)
  const runs = Array.from({ length: partitions }, () => merger.send(run, options, () => sleep(clock, 600)))
  await clock.advance(600)
  await Promise.all(runs)
  return { merger, clock }
}

test('small compressed batches are merged in a backlog, and stay as they are in live traffic', async () => {
  const merger = new BatchMerger(new ManualClock())
  for (const codec of ['lz4', 'snappy', 'zstd'] as const)
    deepEqual([await countOf(merger, runOf(10, codec, 8000)), await countOf(merger, runOf(3, codec, 8000))], [1, 3])
})

test('larger compressed batches are merged for a while if waiting for the destination costs more', async () => {
  const { merger, clock } = await after(500)
  equal(await countOf(merger, runOf(10, 'lz4', 24_000)), 1)
  equal(await countOf(merger, runOf(10, 'gzip', 24_000)), 10)
  await clock.advance(30_000)
  equal(await countOf(merger, runOf(10, 'lz4', 24_000)), 10)
})

test('they stay compressed at a fast destination, when partitions share the wait, and after one stall', async () => {
  for (const [batches, partitions] of [[3000], [200, 20], [32], [2]] as const)
    equal(await countOf((await after(batches, partitions)).merger, runOf(10, 'lz4', 24_000)), 10)
})

test('the memory of a merged batch is reused only after a successful write', async () => {
  const merger = new BatchMerger(new ManualClock())
  const memoryOf = async (outcome: () => Promise<unknown>): Promise<ArrayBufferLike> => {
    let memory: ArrayBufferLike | undefined
    const sent = merger.send(runOf(10, 'none', 8000), options, async batches => {
      for await (const { bytes } of batches) memory = bytes.buffer
      await outcome()
    })
    await sent.catch(() => {})
    ok(memory)
    return memory
  }
  let during: ArrayBufferLike | undefined
  const first = await memoryOf(async () => {
    during = await memoryOf(async () => {})
  })
  notEqual(during, first)
  equal(await memoryOf(() => Promise.reject(new Error('the connection was lost'))), first)
  notEqual(await memoryOf(async () => {}), first)
})

test('memory that has been at a thread is used again, and holds the right records each time', async t => {
  const merger = new BatchMerger(new ManualClock())
  t.after(() => merger.close())
  const valuesOf = ({ bytes }: BatchWrite) =>
    recordsOf(bytes, readBatchHeader(bytes, 0)).map(({ value }) => Buffer.from(value ?? []))
  const allocations = t.mock.method(Buffer, 'allocUnsafeSlow')
  for (let round = 0; round < 3; round++) {
    const run = runOf(20, 'lz4', 8000)
    const values: Buffer[] = []
    await merger.send(run, options, async batches => {
      for await (const batch of batches) values.push(...valuesOf(batch))
    })
    deepEqual(values, run.flatMap(valuesOf))
  }
  equal(allocations.mock.calls.filter(({ arguments: [bytes] }) => bytes > 160_000).length, 1)
})
