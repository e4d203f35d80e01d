/** The short path for end markers must agree with the decoder of records. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { BatchCursor } from './batch-cursor.ts'
import { readBatchHeader } from './batch-header.ts'
import { HEADER_BYTES } from './batch-layout.ts'
import { buildEndMarker, controlRecordAt, decodeControlRecord } from './control-batch.ts'

function markerOf(producerId: bigint): BatchCursor {
  const cursor = new BatchCursor()
  const fields = { producerId, producerEpoch: 3, coordinatorEpoch: 70_000, offset: 9, timestamp: 1n, leaderEpoch: 0 }
  cursor.moveTo(buildEndMarker({ type: 'commit', ...fields }), 0)
  return cursor
}

function outcomeOf(decode: () => unknown): unknown {
  try {
    return decode()
  } catch (error) {
    return String(error)
  }
}

test('a cursor decodes an end marker like any control batch, whichever byte of its record differs', () => {
  deepEqual(controlRecordAt(markerOf(7n)), { type: 'commit', offset: 9, coordinatorEpoch: 70_000 })
  for (let position = HEADER_BYTES; position < markerOf(7n).sizeBytes; position++)
    for (const byte of [0, 1, 2, 255]) {
      const cursor = markerOf(7n)
      cursor.buffer[position] = byte
      const expected = outcomeOf(() => decodeControlRecord(cursor.buffer, readBatchHeader(cursor.buffer, 0)))
      deepEqual(
        outcomeOf(() => controlRecordAt(cursor)),
        expected,
      )
    }
})

test('a cursor prints producer ids of every size', () => {
  for (const id of [0n, 2n ** 32n - 1n, 2n ** 32n, 2n ** 62n + 1n]) equal(markerOf(id).producerIdText, String(id))
})
