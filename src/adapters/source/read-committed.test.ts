/** Fetches, the backfill and scans under read_committed deliver only what lies below the LSO and was not aborted. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { seededRandom } from '../../core/fakes/seeded-random.ts'
import { readBatchHeader } from '../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { committedBatches } from '../../kafka/protocol/batches/committed-batches.ts'
import { randomLog, recordsOfAll } from '../../kafka/protocol/batches/fakes/random-log.ts'
import type { FetchedBatches, SinkDecision } from '../../link/ports/index.ts'
import { FakeSink } from './fakes/fake-sink.ts'
import { DEFAULTS, startBench } from './fakes/fetch-bench.ts'
import { during } from './fakes/responses.ts'

const log = randomLog(seededRandom(5), { batches: 400, valueBytesMax: 2000 })
const lastStableOffset = readBatchHeader(log.batches[300] ?? Buffer.alloc(0), 0).baseOffset
const stable = log.committed.map(({ offset }) => offset).filter(offset => offset < lastStableOffset)
const offsetsOf = (batches: Buffer): number[] => recordsOfAll(batches).map(({ offset }) => offset)
const endOf = (batches: Buffer): number => ([...batchesIn(batches)].at(-1)?.lastOffset ?? -1) + 1

async function distantSource(t: TestContext) {
  const fetch = { ...DEFAULTS.fetch, partitionBytesMax: 60_000, backfillBytesMax: 60_000 }
  const bench = await startBench(t, { isolation: 'read_committed', fetch })
  bench.kafka.latencyMs = 50
  for (const partition of bench.kafka.addTopic('orders', [1, 1]).partitions)
    Object.assign(partition, { end: log.end, transactional: { ...log, lastStableOffset } })
  const fetchOffsets: number[] = []
  bench.kafka.onFetch = ({ fetchOffset }) => void fetchOffsets.push(fetchOffset)
  return { ...bench, fetchOffsets }
}

class CommittedSink extends FakeSink {
  readonly fetchOffsets = new Set<number>()

  override async onBatches({ records, abortedBatches, fetchOffset, highWatermark }: FetchedBatches) {
    equal(highWatermark, log.end)
    this.fetchOffsets.add(fetchOffset)
    this.received.push(...offsetsOf(committedBatches(records, abortedBatches)))
    this.offset = Math.max(this.offset, endOf(records))
    return 'continue' as SinkDecision
  }
}

test('the backfill drops overlaps without losing which batches were aborted, and stops at the LSO', async t => {
  const { source, until, pass, fetchOffsets } = await distantSource(t)
  const sink = new CommittedSink()
  source.fetcher.start('orders', 0, sink)
  await until(() => sink.offset >= lastStableOffset)
  await pass(200)
  deepEqual(sink.received, stable)
  ok(
    fetchOffsets.some(offset => !sink.fetchOffsets.has(offset)),
    'ranges were read ahead',
  )
  equal(Math.max(...fetchOffsets), lastStableOffset)
})

for (const takesTurns of [false, true])
  test(`${takesTurns ? 'a scan' : 'a shared read'} returns the committed records, and nothing at the LSO`, async t => {
    const { source, until } = await distantSource(t)
    const range = { maxBytes: takesTurns ? 8_000_000 : 500_000, takesTurns, isolation: 'read_committed' } as const
    const scan = async (partition: number): Promise<number[]> => {
      const offsets: number[] = []
      for (let offset = 0; ;) {
        const batches = await source.readBatches('orders', partition, { ...range, offset })
        if (batches.length === 0) return offsets
        offsets.push(...offsetsOf(batches))
        offset = endOf(batches)
      }
    }
    deepEqual(await during(until, Promise.all([scan(0), scan(1)])), [stable, stable])
  })
