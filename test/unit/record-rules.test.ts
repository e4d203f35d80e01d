/** The rules of client mode's differential test must notice each way in which a mirror can be wrong. */
import { deepEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionView, SeenRecord } from '../support/differential/compare.ts'
import { randomHistory } from '../support/differential/history.ts'
import { recordRules } from '../support/differential/record-rules.ts'
import { TopicRun } from '../support/differential/topic-run.ts'
import type { TopicSide } from '../support/scenarios/topic-side.ts'

const at = (offset: number): SeenRecord => ({ offset, key: 'k', value: `v${offset}`, headers: [], timestamp: 7 })
/** Offset 1 is aborted, and offset 3 is its marker. */
const committed = [at(0), at(2)]

function viewOf(records: readonly SeenRecord[], end: number): PartitionView {
  const read = { start: 0, end, records }
  return { committed: read, uncommitted: read, searches: [], newest: { offset: -1, timestamp: -1 }, configs: {} }
}

function problemsOf(records: readonly SeenRecord[], { end = 4, librdkafka = records } = {}): string {
  const history = { ...randomHistory(1), compactsMirror: false, ending: 'promote' } as const
  const run = new TopicRun({ ...history, configs: { 'cleanup.policy': 'compact' } }, {} as TopicSide)
  for (const offset of [0, 1, 2]) {
    const transaction = { outcome: offset === 1 ? 'aborted' : 'committed', partition: 0 } as const
    run.ledger.set(offset, { ...at(offset), producer: undefined, transaction })
  }
  const views = { source: viewOf(committed, 4), mirror: viewOf(records, end), otherReads: { librdkafka } }
  const seen = { ...views, run, ledger: run.ledger, partition: 0, events: [], isStopped: false }
  return [...recordRules.violations(seen), ...recordRules.differences(seen)].join('\n')
}

test('an exact mirror breaks no rule', () => deepEqual(problemsOf(committed), ''))

test('an aborted, shifted or changed record is a violation', () => {
  const changes = [{ offset: 3 }, { timestamp: 8 }, { key: null }, { headers: [['added', null]] }] as const
  for (const wrong of [at(1), ...changes.map(change => ({ ...at(2), ...change }))])
    match(problemsOf([at(0), wrong]), /which the source did not commit/)
})

test('a missing record, a wrong log end and a disagreeing consumer are differences', () => {
  match(problemsOf([at(2)]), /lacks the record at 0/)
  match(problemsOf(committed, { end: 3 }), /ends at 3, the source at 4/)
  match(problemsOf(committed, { end: 5 }), /ends at 5, after the source/)
  match(problemsOf(committed, { librdkafka: [at(0)] }), /librdkafka differs/)
})
