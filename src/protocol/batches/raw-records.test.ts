/** The memory that a re-encoded batch holds. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { buildRawBatch } from './raw-records.ts'

test("a compressed batch keeps none of the caller's memory for its plain records", t => {
  const allocate = t.mock.fn((bytes: number) => Buffer.alloc(bytes))
  const records = [{ offset: 0, timestamp: 1n, content: Buffer.alloc(100_000) }]
  buildRawBatch(records, 'gzip', allocate)
  equal(allocate.mock.callCount(), 0)
  equal(buildRawBatch(records, 'none', allocate).buffer, allocate.mock.calls[0]?.result?.buffer)
})
