/** The offsets of keys stay safe for compare-and-set when tombstones are forgotten. */
/** The offsets of the state topic's keys, also after old tombstones are forgotten. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { StateRecord } from '../../../link/ports/index.ts'
import { WriteOffsets } from './write-offsets.ts'

const value = (key: string): StateRecord => ({ key: Buffer.from(key), value: Buffer.from(key) })
const tombstone = (key: string): StateRecord => ({ key: Buffer.from(key), value: null })

test('old tombstones are forgotten, and no key then looks older than its last write', () => {
  const offsets = new WriteOffsets(2)
  const of = (...keys: string[]): number[] => keys.map(key => offsets.of(value(key)))
  const log = [value('kept'), value('a'), tombstone('a'), tombstone('back'), value('back'), tombstone('b')]
  for (const [offset, record] of log.entries()) offsets.add(record, offset)
  deepEqual(of('kept', 'a', 'back', 'b', 'new'), [0, 2, 4, 5, -1])
  offsets.add(tombstone('c'), 6)
  offsets.add(tombstone('d'), 7)
  deepEqual(of('kept', 'a', 'back', 'b', 'c', 'd', 'new'), [0, 5, 4, 5, 6, 7, 5])
})
