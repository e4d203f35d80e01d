/** A mirror's offset gaps against a source replica that has compacted less. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '../../../kafka/protocol/batches/build-batch.ts'
import { buildEndMarker } from '../../../kafka/protocol/batches/control-batch.ts'
import type { ReadableEnd } from './batch-reader.ts'
import { compareRecordRange } from './match-records.ts'

/** Each letter is the key of a record, and `-` is a marker. */
function logOf(keys: string): ReadableEnd {
  const marker = { type: 'abort', producerId: 1n, producerEpoch: 0, coordinatorEpoch: 0, leaderEpoch: 0 } as const
  const batches = [...keys].map((key, offset) =>
    key === '-'
      ? buildEndMarker({ ...marker, offset, timestamp: 1n })
      : buildBatch({ baseOffset: offset, records: [{ timestamp: 1n, key: Buffer.from(key), value: Buffer.alloc(1) }] }),
  )
  return { read: async offset => Buffer.concat(batches.slice(offset, offset + 2)) }
}

for (const [source, isCompacted, expected] of [
  ['abcdxcb', true, undefined],
  ['abbdxxb', true, undefined],
  ['abcdxxb', true, 2],
  ['abbdxxx', true, 2],
  ['abcdxcb', false, 1],
] as const)
  test(`markers for the second and third record of ${source} differ at ${expected}, compacted: ${isCompacted}`, async () => {
    const range = { from: 0, to: 4, compactedEnd: isCompacted ? source.length : undefined }
    const { difference } = await compareRecordRange({ source: logOf(source), mirror: logOf('a--d') }, range)
    equal(difference?.offset, expected)
  })
