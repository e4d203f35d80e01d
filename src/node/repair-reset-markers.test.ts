/** The repair of reset markers on real files. The kafka-cleaner suite gives the result to Kafka. */
import { deepStrictEqual, ok, rejects, strictEqual } from 'node:assert/strict'
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { hasDeleteHorizon, readBatchHeader } from '../kafka/protocol/batches/batch-header.ts'
import { buildBatch } from '../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../kafka/protocol/batches/control-batch.ts'
import { recordsOf } from '../kafka/protocol/batches/records-of.ts'
import { buildResetMarker } from '../kafka/protocol/batches/reset-marker.ts'
import { verifyBatch } from '../kafka/protocol/batches/verify-batch.ts'
import { lockDirectory } from './directory-lock.ts'
import { repairResetMarkers } from './repair-reset-markers.ts'

const place = { producerId: 7n, timestamp: 5000n, leaderEpoch: 0 }
const abort = (offset: number, epoch: number): Buffer =>
  buildEndMarker({ ...place, type: 'abort', offset, producerEpoch: epoch, coordinatorEpoch: epoch })
const earlierReset = (offset: number): Buffer => abort(offset, -1)
const data = (baseOffset: number, bytes: number): Buffer =>
  buildBatch({ baseOffset, records: [{ timestamp: 1n, key: null, value: Buffer.alloc(bytes, 1) }] })
const repair = (directory: string) => repairResetMarkers(directory, { dryRun: false })

async function partitionWith(context: TestContext, ...batches: readonly Buffer[]) {
  const logDirectory = await mkdtemp(join(tmpdir(), 'lockstep-repair-'))
  context.after(() => rm(logDirectory, { recursive: true }))
  const directory = join(logDirectory, 'orders-0')
  const segment = join(directory, `${'0'.repeat(20)}.log`)
  const content = Buffer.concat(batches)
  await mkdir(directory)
  await writeFile(join(logDirectory, 'meta.properties'), '')
  await writeFile(segment, content)
  return { directory, segment, content }
}

test('only the marker changes, and it keeps its size and its record', async context => {
  const before = Buffer.concat([data(0, 300_000), abort(1, 0), buildResetMarker({ ...place, offset: 2 })])
  const [old, behind] = [earlierReset(3), data(4, 10)]
  const { directory, segment } = await partitionWith(context, before, old, behind)
  await chmod(segment, 0o640)
  await utimes(segment, 1000, 1000)
  deepStrictEqual(await repair(directory), [3])
  const { mode, mtimeMs } = await stat(segment)
  deepStrictEqual([mode & 0o777, mtimeMs], [0o640, 1_000_000])
  const content = await readFile(segment)
  const marker = content.subarray(before.length, before.length + old.length)
  ok(content.equals(Buffer.concat([before, marker, behind])))
  const header = readBatchHeader(marker, 0)
  verifyBatch(marker, header)
  ok(hasDeleteHorizon(header) && header.baseTimestamp > BigInt(Date.UTC(2060, 0)))
  deepStrictEqual(recordsOf(marker, header), recordsOf(old, readBatchHeader(old, 0)))
  strictEqual((await readdir(directory)).length, 1)
  deepStrictEqual(await repair(directory), [])
})

test('markers are found across read boundaries, and before zeros or an incomplete batch', async context => {
  const offsets = Array.from({ length: 4000 }, (_, offset) => offset)
  for (const tail of [Buffer.alloc(1000), earlierReset(4000).subarray(0, 70)]) {
    const { directory, segment, content } = await partitionWith(context, ...offsets.map(earlierReset), tail)
    deepStrictEqual(await repairResetMarkers(directory, { dryRun: true }), offsets)
    ok(content.equals(await readFile(segment)))
  }
})

test('a locked directory, a damaged marker and a wrong path are refused', async context => {
  const damaged = earlierReset(1).fill(9, 70, 71)
  const { directory, segment, content } = await partitionWith(context, earlierReset(0), damaged)
  const unlock = await lockDirectory(dirname(directory))
  await rejects(repair(directory), /is in use by/)
  await unlock()
  await rejects(repair(directory), /cannot read .*0\.log: .*CRC/i)
  await rejects(repair(dirname(directory)), /is not a partition directory/)
  ok(content.equals(await readFile(segment)))
})
