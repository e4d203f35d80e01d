/** The stored form of reserved producer ids. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { DesiredState } from '../desired-state.ts'
import { coordinatorStateRecord, decodeStateRecord, reservedIdsStateRecord } from './record-codec.ts'
import { decodeStateKey, recordKinds } from './state-key.ts'

test('a later no-op replaces neither the ids nor their record', () => {
  const ranges = [{ first: 10n, end: 2000n }]
  const record = reservedIdsStateRecord(ranges)
  equal(decodeStateKey(record.key).kind, recordKinds.coordinator)
  equal(record.value?.toString('hex'), '000002000000000000000a00000000000007d00000')
  const noOp = coordinatorStateRecord('key')
  equal(noOp.key.equals(record.key), false)
  const desired = new DesiredState()
  for (const each of [record, noOp]) desired.apply(decodeStateRecord(each))
  deepEqual([desired.reservedProducerIds, desired.secretKeyId], [ranges, 'key'])
})
