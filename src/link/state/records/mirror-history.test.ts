/** What decisions need of a mirror's past outlasts its bounded history. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { sampleMirror } from '../../fakes/sample-records.ts'
import { milestonesIn, type NewChange, pastWith } from './mirror-history.ts'
import { decodeMirrorRecord, encodeMirrorRecord, mirrorRecordVersion } from './mirror-record-codec.ts'

const changes: NewChange[] = [
  { state: 'STOPPED', event: 'failover', reason: '', timeMs: 1 },
  { state: 'PENDING_SETUP_FOR_RESTORE', event: 'restore', reason: '', timeMs: 2 },
  { state: 'ACTIVE', event: 'out_of_range', reason: '', timeMs: 3 },
  { state: 'ACTIVE', event: 'lost_tombstone', reason: '', timeMs: 4 },
  { state: 'ACTIVE', event: 'lost_replicas', reason: 'before the stop', timeMs: 5 },
  { state: 'ACTIVE', event: 'retention-changed', reason: 'retention.ms=5', retentionKeys: ['retention.ms'], timeMs: 6 },
  { state: 'PENDING_RESTORE', event: 'restore', reason: '', timeMs: 7 },
  { state: 'PENDING_RESTORE', event: 'lost_replicas', reason: 'in the stop', timeMs: 8 },
]
const expected = {
  failoverMs: 1,
  skippedMs: 3,
  lostTombstoneMs: 4,
  ownLogMs: 2,
  wasConverted: true,
  isRepair: true,
  retentionKeys: ['retention.ms'],
  stopLosses: ['in the stop'],
}

test('the milestones survive any number of later events', () => {
  const noise: NewChange[] = Array(200).fill({ state: 'PENDING_RESTORE', event: 'stalled', reason: '', timeMs: 9 })
  let record = sampleMirror()
  for (const change of [...changes, ...noise]) record = { ...record, ...pastWith(record, change, change.timeMs >= 8) }
  const { milestones, history } = decodeMirrorRecord(encodeMirrorRecord(record), record, mirrorRecordVersion)
  deepEqual([milestones, history.length, history[0]?.event], [expected, 100, 'stalled'])
})

test('the history of an earlier release gives the same milestones', () => {
  deepEqual(
    milestonesIn(
      changes.map(({ retentionKeys: _, ...entry }) => entry),
      8,
    ),
    expected,
  )
})
