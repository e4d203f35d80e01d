/** Old segments go at the interval, unless the gate says that the log start is driven from elsewhere. */
import { deepStrictEqual, match, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { silentLogger } from '../../core/logger.ts'
import type { RetentionLimits } from '../../core/vocabulary/retention-limits.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { PartitionBench } from './fakes/open-partition.ts'
import { LogRetention } from './log-retention.ts'
import type { Partition } from './partition.ts'

const MINUTE_MS = 60_000

/** One record, in a segment of its own. */
async function append(bench: PartitionBench, partition: Partition): Promise<void> {
  const record = { timestamp: BigInt(bench.clock.nowMs()), key: null, value: Buffer.alloc(100) }
  await partition.log.appendAsLeader(buildBatch({ records: [record] }), { leaderEpoch: 0 })
  partition.appended(100)
}

async function given(settings: { retentionMs: number; retentionBytes: number; deletes?: boolean }) {
  const bench = new PartitionBench()
  const partition = await bench.open({ settings: { deletes: true, ...settings, segmentBytes: 200 } })
  const gate = {
    allowed: true,
    limits: undefined as (RetentionLimits & { endOffset?: number }) | undefined,
    isOrdinary: () => gate.allowed && !gate.limits,
    limitsOf: () => (gate.allowed && gate.limits ? { endOffset: Number.POSITIVE_INFINITY, ...gate.limits } : undefined),
  }
  const replicas = { partitions: [partition], storageFailed: bench.storageFailed.bind(bench) }
  const { clock } = bench
  const incidents: string[] = []
  const onRefused = async (_topicId: string, { reason }: { reason: string }) => void incidents.push(reason)
  const retention = new LogRetention({
    replicas,
    gate,
    onRefused,
    intervalMs: 5 * MINUTE_MS,
    clock,
    logger: silentLogger,
  })
  for (let i = 0; i < 4; i++) await append(bench, partition)
  const settle = async () => {
    await partition.writes.idle()
    for (let turn = 0; turn < 20; turn++) await new Promise<void>(resolve => setImmediate(resolve))
  }
  const advance = async (ms: number) => {
    await clock.advance(ms)
    await settle()
  }
  return { bench, partition, gate, retention, advance, incidents }
}

test('segments go once they are too old, and fetches hear of the new log start', async () => {
  const { bench, partition, retention, advance } = await given({ retentionMs: 10 * MINUTE_MS, retentionBytes: -1 })
  await advance(6 * MINUTE_MS)
  strictEqual(partition.log.logStartOffset, 0)
  await append(bench, partition)
  let changes = 0
  partition.watch(() => changes++)
  await advance(5 * MINUTE_MS)
  deepStrictEqual([partition.log.logStartOffset, partition.log.logEndOffset], [4, 5])
  strictEqual(changes, 1)
  await retention.close()
  strictEqual(bench.clock.pending, 0)
  await bench.close()
})

test('what is meant counts where the topic has other values for the time being', async () => {
  const { bench, partition, gate, retention, advance } = await given({ retentionMs: -1, retentionBytes: -1 })
  gate.limits = { retentionMs: -1, retentionBytes: 400 }
  await advance(MINUTE_MS)
  strictEqual(partition.log.logStartOffset, 1)
  gate.limits = { retentionMs: -1, retentionBytes: -1 }
  for (let i = 0; i < 4; i++) await append(bench, partition)
  await advance(6 * MINUTE_MS)
  strictEqual(partition.log.logStartOffset, 1)
  await retention.close()
  await bench.close()
})

test('segments go while enough bytes stay', async () => {
  const { bench, partition, retention, advance } = await given({ retentionMs: -1, retentionBytes: 400 })
  await advance(MINUTE_MS)
  strictEqual(partition.log.logStartOffset, 1)
  await retention.close()
  await bench.close()
})

test('nothing goes while the gate is closed, or without the delete policy', async () => {
  const closed = await given({ retentionMs: 1, retentionBytes: 0 })
  closed.gate.allowed = false
  const compacted = await given({ retentionMs: 1, retentionBytes: 0, deletes: false })
  for (const { bench, partition, retention, advance } of [closed, compacted]) {
    await advance(20 * MINUTE_MS)
    strictEqual(partition.log.logStartOffset, 0)
    await retention.close()
    await bench.close()
  }
})

test('a failing disk is reported and tried again', async () => {
  const { bench, partition, retention, advance } = await given({ retentionMs: -1, retentionBytes: 400 })
  bench.fs.failWhen = ({ name }) => (name === 'remove' ? new Error('EIO') : undefined)
  await advance(MINUTE_MS)
  strictEqual(bench.failures.length, 1)
  bench.fs.failWhen = () => undefined
  await append(bench, partition)
  await advance(5 * MINUTE_MS)
  strictEqual(bench.failures.length, 1)
  strictEqual(partition.log.logStartOffset, 2)
  await retention.close()
  await bench.close()
})

test('when the wall clock jumps forward, age counts again after an hour, or when it has gone back', async () => {
  for (const back of [false, true]) {
    const bench = new PartitionBench()
    const partition = await bench.open({
      settings: { deletes: true, retentionMs: 600 * MINUTE_MS, retentionBytes: -1, segmentBytes: 200 },
    })
    let jumpedMs = 0
    const { clock } = bench
    const jumping = {
      nowMs: () => clock.nowMs() + jumpedMs,
      monotonicMs: () => clock.monotonicMs(),
      after: clock.after.bind(clock),
    }
    const apply = partition.log.retentionEvidence.bind(partition.log)
    const judged: boolean[] = []
    partition.log.retentionEvidence = (highWatermark, rules) => {
      judged.push(rules.nowMs !== undefined)
      return apply(highWatermark, rules)
    }
    const replicas = { partitions: [partition], storageFailed: bench.storageFailed.bind(bench) }
    const gate = { isOrdinary: () => true, limitsOf: () => undefined }
    const options = { replicas, gate, intervalMs: 30 * MINUTE_MS, clock: jumping, logger: silentLogger }
    const retention = new LogRetention({ ...options, onRefused: async () => {} })
    const check = async (ms: number) => {
      await clock.advance(ms)
      await partition.writes.idle()
      for (let turn = 0; turn < 20; turn++) await new Promise<void>(resolve => setImmediate(resolve))
    }
    await check(MINUTE_MS)
    jumpedMs = 365 * 24 * 60 * MINUTE_MS
    await check(30 * MINUTE_MS)
    if (back) jumpedMs = 0
    await check(30 * MINUTE_MS)
    await check(30 * MINUTE_MS)
    deepStrictEqual(judged, [true, false, back, true])
    await retention.close()
    await bench.close()
  }
})

test('the second check refuses a deletion that neither time nor size justifies, and reports that each time', async () => {
  const mistakes = [
    { reason: 'retention_time', endOffset: 3, largestTimestampMs: 0, cutoffMs: 1 },
    { reason: 'retention_size', endOffset: 3, keptBytes: 1000, retentionBytes: 600 },
  ] as const
  for (const mistake of mistakes) {
    const limits = { retentionMs: 60 * MINUTE_MS, retentionBytes: 600 }
    const { bench, partition, retention, advance, incidents } = await given(limits)
    partition.log.retentionEvidence = async () => mistake
    await advance(MINUTE_MS)
    await advance(5 * MINUTE_MS)
    deepStrictEqual([partition.log.logStartOffset, incidents.length], [0, 2])
    match(incidents[0] ?? '', /delete offsets 0 to 2, .* neither retention\.ms=3600000 nor retention\.bytes=600/)
    await retention.close()
    await bench.close()
  }
})

test('a decision that is outdated when the second check ends is no incident', async () => {
  const outdated = { reason: 'retention_size', endOffset: 3, keptBytes: 1000, retentionBytes: 600 } as const
  for (const change of ['sizes', 'truncation']) {
    const { bench, partition, retention, advance, incidents } = await given({ retentionMs: -1, retentionBytes: 600 })
    let decisions = 0
    partition.log.retentionEvidence = async () => {
      if (change === 'truncation') partition.truncated()
      return change === 'sizes' && decisions++ > 0 ? undefined : outdated
    }
    await advance(MINUTE_MS)
    deepStrictEqual([partition.log.logStartOffset, incidents], [0, []])
    await retention.close()
    await bench.close()
  }
})

test('retention deletes no record from its bound on', async () => {
  const { bench, partition, gate, retention, advance } = await given({ retentionMs: 1, retentionBytes: 0 })
  for (const endOffset of [0, 2]) {
    gate.limits = { retentionMs: 1, retentionBytes: 0, endOffset }
    await advance(6 * MINUTE_MS)
    strictEqual(partition.log.logStartOffset, endOffset)
  }
  await retention.close()
  await bench.close()
})
