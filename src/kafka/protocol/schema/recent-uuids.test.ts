/** Uuids that share a slot of the cache. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { uuidFromBytes } from '../../../core/uuid.ts'
import { uuidAt } from './recent-uuids.ts'

test('a uuid that differs from the last one in any byte is decoded again', () => {
  const bytes = Buffer.alloc(20).subarray(2)
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  for (let index = 1; index <= 16; index++)
    for (const value of [0, 0x80, 0x80, 0]) {
      bytes[index] = value
      equal(uuidAt(view, 1), uuidFromBytes(bytes.subarray(1)))
    }
})
