/** The differential test must permit the rewinds of a failover, and no offset that would skip recent records. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { isRewound, type Observation } from '../support/differential/compare.ts'
import { randomHistory } from '../support/differential/history.ts'
import { rewindMaxMs } from '../support/differential/settings.ts'
import { TopicRun } from '../support/differential/topic-run.ts'
import type { TopicSide } from '../support/scenarios/topic-side.ts'

const OFFSETS = [10, 11, 12, 13, 14, 15, 16]

/** The group has committed 14 and 15. Offset 12 is the first within the rewind limit of the first commit. */
function permitted(metadata: string, { mayBeRewound = true, ageMs = 0 } = {}): number[] {
  const run = new TopicRun(randomHistory(1), {} as TopicSide)
  Object.assign(run, { firstCommitMs: 12_000 + rewindMaxMs + ageMs, mayBeRewound })
  run.commits.push(14, 15)
  const uncommitted = { start: 10, end: 17, records: OFFSETS.map(offset => ({ offset, timestamp: 1000 * offset })) }
  const source = { uncommitted, group: { offset: 15, metadata: 'last' } }
  return OFFSETS.filter(offset =>
    isRewound({ run, source, mirror: { uncommitted, group: { offset, metadata } } } as unknown as Observation),
  )
}

test('a rewound group is at the log start offset or at a commit', () => {
  deepEqual(permitted('of a commit'), [10, 14, 15])
})

test('a group that had no commit skips only the records beyond the rewind limit', () => {
  deepEqual(permitted(''), [10, 11, 12, 14, 15])
})

test('in a topic without a recent record, a group that had no commit skips none', () => {
  deepEqual(permitted('', { ageMs: 86_400_000 }), [10, 14, 15])
})

test('a failover without a recovery point rewinds no group', () => {
  deepEqual(permitted('', { mayBeRewound: false }), [])
})
