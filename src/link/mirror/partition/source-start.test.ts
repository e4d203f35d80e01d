/** The fillers below a mirror's start offset depend on what may follow them. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../../kafka/protocol/batches/control-batch.ts'
import { sourceStartAt } from './source-start.ts'

const batch = buildBatch({ baseOffset: 12, records: [{ timestamp: 700n, key: null, value: null }] })

const startAt = (offset: number, readBatches = async () => batch) =>
  sourceStartAt({ source: { readBatches }, sourceTopic: 'orders', partition: 0 } as never, offset)

test('a mirror begins with a gap if compaction has removed its first offset', async () => {
  deepEqual(await startAt(12), { timestamp: 700, mayBeGap: false })
  deepEqual(await startAt(10), { timestamp: 700, mayBeGap: true })
})

test('the start is unknown if the source has no record, or cannot be read', async () => {
  deepEqual([await startAt(13), await startAt(12, () => Promise.reject(new Error('down')))], [undefined, undefined])
})

test("the start is unknown at a marker, which has the broker's time", async () => {
  const producer = { producerId: 1n, producerEpoch: 0, coordinatorEpoch: 0 }
  const marker = buildEndMarker({ ...producer, type: 'abort', offset: 12, timestamp: 9000n, leaderEpoch: 0 })
  deepEqual(await startAt(12, async () => marker), undefined)
})
