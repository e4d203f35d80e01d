/** From the batches of a source to the statement of a dry run. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textsOf, type Warning } from '../../../../core/vocabulary/warnings.ts'
import { buildBatch } from '../../../../kafka/protocol/batches/build-batch.ts'
import { batchAt } from '../../../../link/fakes/engine-fixture.ts'
import { type FillAbilities, type PlannedCopy, previewCopy } from './mirror-preview.ts'
import { type SourceSample, sampleSource } from './source-sample.ts'

const abilities: FillAbilities = {
  policy: { gaps: 'markers', tombstones: false },
  mayWriteMarkers: true,
  brokers: 3,
  roundTripMs: 1,
  fillOffsetsPerSecond: 10_000_000,
  markersPerSecond: 20_000,
}
const dense: SourceSample = { offsets: 1e6, bytes: 1e8, gapOffsets: 0, gaps: 0, isComplete: false, largestShare: 1 }
const sparse: SourceSample = { ...dense, offsets: 1e9, gapOffsets: 1e9, gaps: 1000 }

const preview = (copy: Partial<PlannedCopy>, more: Partial<FillAbilities> = {}): Warning[] =>
  previewCopy(
    { topic: 'orders', startOffsets: [0], sample: dense, isCompacted: false, usesLogAppendTime: false, ...copy },
    { ...abilities, ...more },
  )

const statement = (...of: Parameters<typeof preview>): string => textsOf(preview(...of)).join(' ')

const sampleOf = (ends: number[], read: (offset: number) => Buffer[]): Promise<SourceSample> =>
  sampleSource({
    startOffsets: ends.map(() => 0),
    endOffsets: async () => new Map(ends.entries()),
    readBatches: async (_partition, offset) => Buffer.concat(read(offset)),
  })

test('a small topic is counted, with the gaps before, between and after its batches', async () => {
  const [first, second] = [batchAt(2, 8), batchAt(13, 17)]
  const sample = await sampleOf([40], offset => [...(offset < 10 ? [first] : []), ...(offset < 30 ? [second] : [])])
  const bytes = first.length + second.length
  deepEqual(sample, { offsets: 40, bytes, gapOffsets: 15, gaps: 3, isComplete: true, largestShare: 1 })
})

test('a large topic is estimated, also for the partitions that were not read', async () => {
  const sample = await sampleOf(Array(10).fill(4000), offset => {
    const batch = batchAt(0, 9)
    batch.writeBigInt64BE(BigInt(offset + 1))
    return [batch]
  })
  const bytes = 4000 * batchAt(0, 9).length
  deepEqual(sample, { offsets: 40_000, bytes, gapOffsets: 4000, gaps: 4000, isComplete: false, largestShare: 0.1 })
})

const oneRecordAt = (baseOffset: number, bytes: number): Buffer =>
  buildBatch({ baseOffset, records: [{ offsetDelta: 0, timestamp: 1n, key: null, value: Buffer.alloc(bytes) }] })

test('large records behind small ones are counted', async () => {
  const log = [batchAt(0, 10), oneRecordAt(10, 100_000), oneRecordAt(11, 100_000), oneRecordAt(12, 300_000)]
  const { bytes, isComplete } = await sampleOf([13], offset => log.slice(Math.max(0, offset - 9)).slice(0, 1))
  deepEqual([bytes, isComplete], [Buffer.concat(log).length, true])
})

test('a slice takes one read if that is full, and the size is never below that of the batches read', async () => {
  let reads = 0
  const small = (offset: number): Buffer[] => [batchAt(offset, 1000), batchAt(offset + 1000, 1000)]
  await sampleOf([1e6], offset => {
    reads++
    return small(offset)
  })
  equal(reads, 4)
  // Only the read of the first slice reaches the large record, which is in the second.
  const { bytes } = await sampleOf([400], offset =>
    offset === 0 ? [batchAt(0, 150), oneRecordAt(150, 50_000)] : [batchAt(offset, 1)],
  )
  ok(bytes > 50_000, String(bytes))
})

test('an empty topic costs nothing', async () => {
  match(statement({ sample: await sampleOf([0], () => []) }), /can be exact: .* about 0 B per replica\.$/)
})

test('the cost of start offsets is bound by the largest partition, and by the brokers', () => {
  match(statement({ startOffsets: [1e9] }), /1,000,000,000 fillers.* about 1 min 40 s and 1.39 GB per replica/)
  match(statement({ startOffsets: Array(30).fill(1e9) }), /about 16 min 40 s and 41.7 GB per replica/)
})

test('the cost of gaps depends on the filler', () => {
  match(statement({ sample: sparse }), /with markers takes about 13 h 53 min and 78.0 GB/)
  match(statement({ sample: sparse }, { policy: { gaps: 'transactions', tombstones: false } }), /about 136 d 3 h/)
  const policy = { gaps: 'markers', tombstones: true } as const
  match(statement({ sample: sparse, isCompacted: true }, { policy }), /tombstones takes about 11 min 55 s and 2.30 GB/)
})

test('many small gaps take longer at a distant destination', () => {
  const sample = { ...dense, gapOffsets: 100_000, gaps: 100_000 }
  match(statement({ sample }), /with markers takes about 16 min 45 s/)
  match(statement({ sample }, { roundTripMs: 50 }), /with markers takes about 5 h 43 min/)
})

test('a topic with gaps cannot be exact without a filler, and one without gaps only until it has one', () => {
  match(statement({ sample: sparse }, { mayWriteMarkers: false }), /cannot be exact.*Alter on the cluster/)
  match(statement({}, { policy: { gaps: 'none', tombstones: false } }), /exact only until.*A sample has none/)
})

test('only costs and limits have the code of a warning that needs attention', () => {
  const codes = (...of: Parameters<typeof preview>) => preview(...of).map(({ code }) => code)
  deepEqual(codes({}), ['MIRROR_EXACT'])
  deepEqual(codes({ startOffsets: [5] }), ['MIRROR_EXACT', 'MIRROR_PREVIEW'])
  for (const sample of [dense, sparse]) deepEqual(codes({ sample }, { mayWriteMarkers: false }), ['MIRROR_PREVIEW'])
})
