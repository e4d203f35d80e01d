/** The texts in which a failover says what it costs. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { WarningCode } from '../../core/vocabulary/warning-codes.ts'
import type { AlterRow } from '../schemas/mirrors.ts'
import { failoverSummary } from './failover-text.ts'

function rowOf(topic: string, warnings: Partial<Record<WarningCode, string>>): AlterRow {
  const row: Partial<AlterRow> = {
    mirror_topic_name: topic,
    partitions: [],
    group_offsets: [],
    warnings: Object.values(warnings),
    warning_codes: Object.keys(warnings),
  }
  return row as AlterRow
}

test('a finding names only the topics that it is about', () => {
  const ofEach = { LAG_OUTDATED: 'The source does not respond.' }
  const { risks } = failoverSummary([
    rowOf('audit', { ...ofEach, TOPICS_LEFT_BEHIND: 'The topic clicks has no mirror.' }),
    rowOf('invoices', ofEach),
    rowOf('orders', { ...ofEach, GROUPS_NEED_RESET: 'Reset billing.' }),
  ])
  deepEqual(
    risks.map(({ full }) => full),
    ['orders: Reset billing.', 'The topic clicks has no mirror.', 'All topics: The source does not respond.'],
  )
})

test('an outage is one finding, and the same codes stay while the source responds', () => {
  const unread = { NOT_COMPARED: 'No groups.', ACCESS_UNKNOWN: 'No ACLs.' }
  const health_reasons = [{ code: 'SOURCE_UNAVAILABLE', message: 'connection refused' }] as never
  const lost = { ...rowOf('orders', { ...unread, LAG_OUTDATED: 'No response.' }), health_reasons }
  const findings = (row: AlterRow) => failoverSummary([row]).risks.map(({ full }) => full)
  deepEqual(findings(lost), ['orders: No response.'])
  deepEqual(findings(rowOf('orders', unread)), ['No groups.', 'No ACLs.'])
})

test('the repeated records do not hide what a job skips from its checkpoint', () => {
  const counts = { repeated_records: 48, estimated_repeats: 0, checkpoint_skips: 252 }
  const group_offsets = [{ group_id: 'fraud', state: 'CLAMPED', age_ms: 0, reason: null, ...counts }]
  deepEqual(
    failoverSummary([{ ...rowOf('orders', {}), group_offsets }]).repeated,
    '48 records that fraud had committed. From its own checkpoint, fraud would skip 252 new records instead.',
  )
})

test('a group without counts repeats an unknown number, as a link coordinator of 0.6.0 reports it', () => {
  const group_offsets = [{ group_id: 'billing', state: 'SYNCED', age_ms: 1225, reason: null }] as never
  deepEqual(failoverSummary([{ ...rowOf('orders', {}), group_offsets }]).repeated, 'An unknown number for billing.')
})
