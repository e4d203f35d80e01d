/** The differential test must notice each wrong result of ListOffsets, and permit only what markers explain. */
import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionView, SeenRecord } from '../support/differential/compare.ts'
import { type History, randomHistory } from '../support/differential/history.ts'
import { type Copying, withOffsetRules } from '../support/differential/offset-rules.ts'
import { TopicRun } from '../support/differential/topic-run.ts'
import type { TopicSide } from '../support/scenarios/topic-side.ts'

const at = (offset: number): SeenRecord => ({ offset, key: 'k', value: 'v', headers: [], timestamp: 100 * offset })
/** Offset 11 is a gap. The search is for the timestamp of offset 12. */
const records = [10, 12, 13].map(at)

function viewOf({ found = 12, newest = 13, start = 10, end = 14, group = 12 } = {}): PartitionView {
  const read = { start, end, records }
  const resultAt = (offset: number) => ({
    offset,
    timestamp: records.find(one => one.offset === offset)?.timestamp ?? 9999,
  })
  return {
    committed: read,
    uncommitted: read,
    searches: [{ time: 1200, ...resultAt(found) }],
    newest: resultAt(newest),
    group: { offset: group, metadata: '' },
    configs: {},
  }
}

function problemsOf(copying: Copying, changes: Parameters<typeof viewOf>[0] = {}): string {
  const run = new TopicRun<History>({ ...randomHistory(1), retention: 'synced', ending: 'promote' }, {} as TopicSide)
  const views = { source: viewOf(), mirror: viewOf(changes), otherReads: {} }
  const { differences } = withOffsetRules({ *violations() {}, *differences() {} }, copying)
  return [...differences({ ...views, run, ledger: run.ledger, partition: 0, events: [], isStopped: false })].join('\n')
}

for (const copying of ['batches', 'records'] as const) {
  test(`a mirror that copies ${copying} has the source's results`, () => {
    equal(problemsOf(copying), '')
    for (const found of [-1, 9, 10, 13]) match(problemsOf(copying, { found }), /a search for 1200 returns/)
    for (const newest of [-1, 0, 12]) match(problemsOf(copying, { newest }), /the largest timestamp/)
    match(problemsOf(copying, { start: 11 }), /the earliest offset is 11/)
    match(problemsOf(copying, { end: 15 }), /the latest offset is 15/)
    match(problemsOf(copying, { group: 13 }), /lag is 1, and 2 at the source/)
  })
}

test('only in client mode may a result be an added marker', () => {
  equal(problemsOf('records', { found: 11, newest: 11, start: 9 }), '')
  match(problemsOf('batches', { start: 9 }), /the earliest offset is 9/)
  match(problemsOf('batches', { found: 11, newest: 11 }), /returns 11 at the mirror.*\n.*largest timestamp/)
})
