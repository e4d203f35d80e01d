/** The checks of the forwarding proof find what they are meant to find. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import {
  firstOutOfSequence,
  firstReordered,
  missingRecords,
  type ProducerSpec,
} from '../support/forwarding/ledger-check.ts'

const plain: ProducerSpec = { name: 'a', acks: 'all', idempotent: false, codec: 'none', partition: 0 }
const idempotent = { ...plain, idempotent: true }
const logOf = (...numbers: number[]) => numbers.map((number, offset) => ({ name: 'a', number, offset }))

test('a lost record and a wrong offset are found', () => {
  deepEqual(missingRecords(plain, logOf(0, 1), logOf(0, 1, 1)), [])
  for (const spec of [plain, idempotent]) {
    equal(missingRecords(spec, logOf(0, 1), logOf(0)).length, 1)
    equal(missingRecords(spec, logOf(0, 1), logOf(1, 0)).length, 2)
  }
})

test('no producer may be acknowledged with an offset that has no record', () => {
  const retried = [{ name: 'a', number: 0, offset: 7 }]
  for (const spec of [plain, idempotent]) deepEqual(missingRecords(spec, retried, logOf(0)), retried)
})

test('a duplicate, a gap and a swap are found', () => {
  const logs = [logOf(0, 1, 2), logOf(0, 1, 1), logOf(0, 2), logOf(1, 0)]
  deepEqual(
    logs.map(log => firstOutOfSequence(idempotent, log)?.offset),
    [undefined, 2, 1, 0],
  )
})

test('a swap is found among duplicates and gaps', () => {
  const logs = [logOf(0, 1, 2, 1, 2, 3), logOf(0, 3), logOf(0, 2, 0, 1)]
  deepEqual(
    logs.map(log => firstReordered(idempotent, log)?.offset),
    [undefined, undefined, 3],
  )
})
