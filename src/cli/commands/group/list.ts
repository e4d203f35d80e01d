/** `lockstep group list` */

import { durationText } from '../../../core/duration-text.ts'
import type { LinkGroupData } from '../../../rest/schemas/groups.ts'
import type { CommandAction } from '../../command-row.ts'
import { type Column, printRows } from '../../output.ts'
import { dateText } from '../../words.ts'

const COLUMNS: readonly Column<LinkGroupData>[] = [
  { heading: 'Group', key: 'group', fit: 'section', value: row => row.group_id },
  { heading: 'Topic Type', key: 'topic_type', fit: 1, value: row => row.topic_type },
  { heading: 'Topic Name', key: 'topic_name', fit: 'name', value: row => row.topic_name },
  { heading: 'Partition', key: 'partition', value: row => row.partition },
  { heading: 'Source Offset', key: 'source_offset', fit: 3, value: row => row.source_offset },
  { heading: 'Synced Offset', key: 'synced_offset', value: row => row.synced_offset },
  {
    heading: 'Synced At (UTC)',
    key: 'synced_time_ms',
    fit: 2,
    value: row => row.synced_time_ms,
    text: row => (row.synced_time_ms === null ? '' : dateText(row.synced_time_ms)),
  },
  {
    heading: 'Clamped',
    key: 'clamped',
    value: row => row.clamped,
    text: row => (row.clamped ? 'yes' : ''),
  },
  { heading: 'State', key: 'state', value: row => row.state },
  { heading: 'Reason', key: 'reason', fit: 'note', value: row => row.reason },
  {
    heading: 'Age',
    key: 'age_ms',
    value: row => row.age_ms,
    text: ({ age_ms: ageMs = null }) => (ageMs === null ? '' : durationText(ageMs)),
  },
]

export const listGroups: CommandAction<{ link: string }> = async (context, _args, { link }) => {
  const data = await context.admin.listGroups(link)
  printRows(context, data, { columns: COLUMNS, empty: 'No groups.' })
}
