/** The states in which `uninstall` refuses. The first-and-last-steps suite runs it against Kafka. */
import { doesNotThrow, throws } from 'node:assert/strict'
import { test } from 'node:test'
import type { Uuid } from '../core/uuid.ts'
import type { StateRecord } from '../link/ports/index.ts'
import { DesiredState } from '../link/state/desired-state.ts'
import { versioned } from '../link/state/records/keyed-record.ts'
import { coordinatorStateRecord, decodeStateRecord, tombstone } from '../link/state/records/record-codec.ts'
import { encodeStateKey, linkKey } from '../link/state/records/state-key.ts'
import { requireNoLinks } from './uninstall.ts'

function check(...records: StateRecord[]): void {
  const state = new DesiredState()
  for (const record of [coordinatorStateRecord(), ...records]) state.apply(decodeStateRecord(record))
  requireNoLinks(state)
}

const KEY = linkKey('AQAAAAAAAAAAAAAAAAAAAA' as Uuid)
const link = (version: number): StateRecord => ({
  key: encodeStateKey(KEY),
  value: versioned(version, Buffer.alloc(0)),
})

test('an unreadable record may be a link, unless it has been deleted', () => {
  throws(() => check(link(99)), /has version 99.*Run this command with the Lockstep version that wrote the record/)
  throws(() => check(link(0)), /whether the cluster has a link: its state record is unreadable/)
  throws(() => check({ key: Buffer.from('x'), value: Buffer.from('y') }), /a record key of 1 bytes is unreadable/)
  doesNotThrow(() => check(link(99), tombstone(KEY)))
})
