/** Which records of an export the new primary has already, when its failover has aborted a transaction among them. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { HostCluster } from '../host-cluster/host-cluster.ts'
import { batchesIn } from '../protocol/batches/batch-iteration.ts'
import { buildBatch } from '../protocol/batches/build-batch.ts'
import { rawRecordsIn } from '../protocol/batches/raw-records.ts'
import type { ExportFile } from './export-file.ts'
import { mirroredOffsets } from './log-searches.ts'

const batch = (baseOffset: number, value: string): Buffer =>
  buildBatch({ baseOffset, records: [{ timestamp: 1n, key: null, value: Buffer.from(value) }] })

/** The old primary has committed offset 0 after the failover. The mirror had stopped at offset 3. */
const EXPORTED = ['in a transaction', 'a', 'b', 'stranded'].map((value, offset) => batch(offset, value))

async function mirroredIn(log: Buffer[], { start = 0, isRecopy = true } = {}): Promise<number[]> {
  const place = { topic: 'orders', partition: 0 }
  const kafka = {
    listOffsets: async (_topic: string, _partitions: number[], { spec }: { spec: string }) =>
      new Map([[0, spec === 'earliest' ? start : 4]]),
    readBatches: async () => ({ records: Buffer.concat([...log, batch(3, 'new')]), abortedBatches: new Set([0]) }),
  }
  const file: ExportFile = {
    path: '',
    origin: { ...place, clusterId: undefined, topicId: isRecopy ? 'id' : undefined },
    oldestTimestampMs: 1,
    async *committed() {
      const bytes = Buffer.concat(EXPORTED)
      for (const header of batchesIn(bytes))
        for (const record of rawRecordsIn(bytes, header))
          yield { ...record, compression: 'none', isTransactional: record.offset === 0 }
    },
  }
  return [0, 1, 2, 3].filter(await mirroredOffsets({ kafka } as unknown as HostCluster, place, file))
}

test('the records after an aborted one are not produced a second time', async () => {
  deepEqual(await mirroredIn(EXPORTED.slice(0, 3)), [1, 2])
})

test('an aborted record that compaction or retention has removed is still produced', async () => {
  deepEqual(await mirroredIn(EXPORTED.slice(1, 3)), [1, 2])
  deepEqual(await mirroredIn(EXPORTED.slice(2, 3), { start: 2 }), [1, 2])
})

test("the compacted records before a common one count as mirrored in a truncation's export", async () => {
  deepEqual(await mirroredIn(EXPORTED.slice(2, 3), { isRecopy: false }), [0, 1, 2])
})
