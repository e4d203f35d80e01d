/** The planner recompresses only where that saves time, and never reuses memory that a request may still need. */
import { equal, notEqual, ok } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'
import { sleep } from '../../../core/clock.ts'
import { ManualClock } from '../../../core/fakes/manual-clock.ts'
import type { Compression } from '../../../protocol/batches/batch-header.ts'
import { buildBatch } from '../../../protocol/batches/build-batch.ts'
import { WritePlanner } from './write-planner.ts'

const options = { fromOffset: 0, batchBytesMax: 1_000_000 }

function tenBatches(compression: Compression): Buffer {
  const records = [{ timestamp: 1n, key: null, value: randomBytes(8000) }]
  return Buffer.concat(Array.from({ length: 10 }, (_, baseOffset) => buildBatch({ baseOffset, records, compression })))
}

async function writesOf(planner: WritePlanner, compression: Compression): Promise<number> {
  let count = 0
  await planner.plan(tenBatches(compression), options, async writes => {
    count = writes.length
  })
  return count
}

/** A planner whose partitions have each sent a run of batches in the same 600 ms. */
async function after(batches: number, partitions = 1): Promise<{ planner: WritePlanner; clock: ManualClock }> {
  const clock = new ManualClock()
  const planner = new WritePlanner(clock)
  const runs = Array.from({ length: partitions }, () => planner.timed(batches, () => sleep(clock, 600)))
  await clock.advance(600)
  await Promise.all(runs)
  return { planner, clock }
}

test('compressed batches are merged for a while if waiting for the destination costs more', async () => {
  const { planner, clock } = await after(500)
  equal(await writesOf(planner, 'lz4'), 1)
  equal(await writesOf(planner, 'gzip'), 10)
  await clock.advance(30_000)
  equal(await writesOf(planner, 'lz4'), 10)
})

test('they stay compressed at a fast destination, when partitions share the wait, and after one stall', async () => {
  for (const [batches, partitions] of [[3000], [200, 20], [32], [2]] as const)
    equal(await writesOf((await after(batches, partitions)).planner, 'lz4'), 10)
})

test('the memory of a merged batch is reused only after a successful write', async () => {
  const planner = new WritePlanner(new ManualClock())
  const memoryOf = async (outcome: () => Promise<unknown>): Promise<ArrayBufferLike> => {
    let memory: ArrayBufferLike | undefined
    const planned = planner.plan(tenBatches('none'), options, async ([write]) => {
      if (write?.kind === 'batch') memory = write.bytes.buffer
      await outcome()
    })
    await planned.catch(() => {})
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
