/** The table of synced groups that a failover and its dry run print. */
import { durationText } from '../../../core/duration-text.ts'
import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import type { CommandContext } from '../../context.ts'
import { type Column, printRows } from '../../output.ts'
import { grouped, orUnknown } from '../../words.ts'

type Row = AlterRow['group_offsets'][number] & { readonly topic: string }

const COLUMNS: readonly Column<Row>[] = [
  { heading: 'Group', key: 'group', value: row => row.group_id },
  { heading: 'Topic Name', key: 'topic_name', value: row => row.topic },
  { heading: 'Offset Age', key: 'age', value: row => (row.age_ms === null ? 'unknown' : durationText(row.age_ms)) },
  {
    heading: 'Repeats',
    key: 'repeated_records',
    value: row =>
      orUnknown(row.repeated_records, grouped) +
      (row.estimated_repeats ? ` + about ${grouped(row.estimated_repeats)}` : ''),
  },
  { heading: 'State', key: 'state', value: row => row.state },
  { heading: 'Reason', key: 'reason', value: row => row.reason },
]

/** Prints nothing without synced groups. */
export function printGroupAges(context: CommandContext, results: readonly AlterRow[]): void {
  const rows = results.flatMap(({ mirror_topic_name: topic, group_offsets: groups }) =>
    groups.map(group => ({ ...group, topic })),
  )
  if (rows.length === 0) return
  context.terminal.out('\n')
  printRows(context, rows, { columns: COLUMNS, empty: '' })
}
