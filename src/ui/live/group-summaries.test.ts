/** One row per group from its offsets. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { LinkGroupData } from '../../rest/schemas/groups.ts'
import { summarizeGroups } from './group-summaries.ts'

const offset = (group: string, more: Partial<LinkGroupData> = {}) =>
  ({ group_id: group, topic_name: 'orders', state: 'SYNCED', age_ms: 10, ...more }) as LinkGroupData

test('a group has the sum of its lags, its oldest age and its most urgent state', () => {
  const [summary] = summarizeGroups([
    offset('a', { source_lag: 5, state: 'CLAMPED' }),
    offset('a', { source_lag: 7, state: 'CONFLICT', age_ms: 90 }),
    offset('a', { source_lag: null, state: 'STOPPED', topic_name: 'promoted' }),
  ])
  deepEqual(
    [summary?.lag, summary?.ageMs, summary?.worst.state, summary?.worstCount, summary?.topics],
    [12, 90, 'CONFLICT', 1, ['orders', 'promoted']],
  )
})

test('the lag is unknown if that of a partition is, or no topic is mirrored any more', () => {
  const rows = [
    offset('partly', { source_lag: 0 }),
    offset('partly', { source_lag: null }),
    offset('promoted', { state: 'STOPPED' }),
  ]
  deepEqual(
    summarizeGroups(rows).map(({ lag }) => lag),
    [null, null],
  )
})
