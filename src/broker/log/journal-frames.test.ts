/** The stored format of the append journal, which a later release must replay. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { appendsIn } from './journal-frames.ts'

test('a journal of format 6 gives the appends that are not erased', () => {
  const hex = [
    '13aa92ef78000000010000000c000000ffffffff090000000000000000000000612d302f302e6c6f670c000000ffffff',
    'ff040000000000000000001c406b65707441000000ffffffff09000000f176ec0501000000622d302f302e6c6f674100',
    '0000ffffffff060000000000000000000000657261736564',
  ]
  const appends = [...appendsIn(Buffer.from(hex.join(''), 'hex'))]
  deepEqual(appends, [{ name: 'a-0/0.log', position: 7, bytes: Buffer.from('kept') }])
})
