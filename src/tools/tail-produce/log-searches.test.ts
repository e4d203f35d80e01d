/** Which records of an export the new primary has already: from its mirror, or from an interrupted run. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { readBatchHeader } from '../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../kafka/protocol/batches/batch-iteration.ts'
import { buildBatch } from '../../kafka/protocol/batches/build-batch.ts'
import { rawRecordsIn } from '../../kafka/protocol/batches/raw-records.ts'
import type { HostCluster } from '../host-cluster/host-cluster.ts'
import type { ExportFile } from './export-file.ts'
import { mirroredOffsets, searchBatch } from './log-searches.ts'

const place = { topic: 'orders', partition: 1 }

/** It has two records. */
function batch(baseOffset: number, value: string, producer = {}): Buffer {
  const records = [1n, 2n].map(timestamp => ({ timestamp, key: null, value: Buffer.from(value) }))
  return buildBatch({ baseOffset, records, ...producer })
}

/** Partition 0 is empty. Partition 1 ends at offset 8, and its batch at offset 0 is aborted. A read returns one batch. */
function clusterWith(log: Buffer[], start = 0): HostCluster {
  const kafka = {
    describeTopic: async () => ({ topicId: 'id' }),
    listOffsets: async (_topic: string, _partitions: number[], { spec }: { spec: string }) =>
      new Map([0, spec === 'earliest' ? start : 8].entries()),
    readBatches: async (_topic: string, partition: number, { offset }: { offset: number }) => ({
      records: log.find(each => partition === 1 && readBatchHeader(each, 0).lastOffset >= offset) ?? Buffer.alloc(0),
      abortedBatches: new Set([0]),
    }),
  }
  return { kafka } as unknown as HostCluster
}

/** The old primary has committed the first batch after the failover. The mirror had stopped at offset 6. */
const EXPORTED = ['in a transaction', 'a', 'b', 'stranded'].map((value, index) => batch(2 * index, value))

async function mirroredIn(
  log: Buffer[],
  { start = 0, isRecopy = true, aborted = new Set<string>() } = {},
): Promise<number[]> {
  const file: ExportFile = {
    path: '',
    origin: { ...place, fromOffset: 0, clusterId: undefined, topicId: isRecopy ? 'id' : undefined },
    oldestTimestampMs: 1,
    async *records() {},
    async *committed() {
      const bytes = Buffer.concat(EXPORTED)
      for (const header of batchesIn(bytes))
        for (const record of rawRecordsIn(bytes, header))
          yield { ...record, compression: 'none', transaction: header.baseOffset === 0 ? '7:0' : undefined }
    },
  }
  return [...Array(8).keys()].filter(
    await mirroredOffsets(clusterWith([...log, batch(6, 'new')], start), place, file, aborted),
  )
}

test('the records after an aborted one are not produced a second time', async () => {
  deepEqual(await mirroredIn(EXPORTED.slice(0, 3)), [2, 3, 4, 5])
})

test('a transaction that a cut has aborted is produced even if compaction has removed it', async () => {
  deepEqual(await mirroredIn(EXPORTED.slice(1, 3), { isRecopy: false, aborted: new Set(['7:0']) }), [2, 3, 4, 5])
})

test('an aborted record that compaction or retention has removed is still produced', async () => {
  deepEqual(await mirroredIn(EXPORTED.slice(1, 3)), [2, 3, 4, 5])
  deepEqual(await mirroredIn(EXPORTED.slice(2, 3), { start: 4 }), [2, 3, 4, 5])
})

test("the compacted records before a common one count as mirrored in a truncation's export", async () => {
  deepEqual(await mirroredIn(EXPORTED.slice(2, 3), { isRecopy: false }), [0, 1, 2, 3, 4, 5])
})

const stamp = { producerId: 7n, producerEpoch: 1, sequence: 2 }
const stamped = (offset: number, change = {}) => batch(offset, 'a', { ...stamp, baseSequence: 2, ...change })
/** Each differs from the searched batch in one field. */
const OTHERS = [stamped(2, { producerId: 8n }), stamped(4, { producerEpoch: 0 }), stamped(6, { baseSequence: 0 })]
const searchIn = (log: Buffer[]) =>
  searchBatch(clusterWith(log), { ...place, topicId: 'id', stamp, searchFrom: 2 }, undefined)

test('a batch is written only if the log has its producer id, its epoch and its sequence', async () => {
  equal(await searchIn(OTHERS), 'absent')
  equal(await searchIn(OTHERS.with(2, stamped(6))), 'written')
})

test('a batch is uncertain if the log lacks any batch since the attempt', async () => {
  for (const index of OTHERS.keys()) equal(await searchIn(OTHERS.toSpliced(index, 1)), 'uncertain')
})
