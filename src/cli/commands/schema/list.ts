/** `lockstep schema list` */

import { subjectStates } from '../../../core/vocabulary/link-states.ts'
import type { LinkSubjectData } from '../../../rest/schemas/subjects.ts'
import type { CommandAction } from '../../command-row.ts'
import { type Column, printRows, printText, printWarnings } from '../../output.ts'
import { UsageError } from '../../usage-error.ts'
import { dateText } from '../../words.ts'

const COLUMNS: readonly Column<LinkSubjectData>[] = [
  { heading: 'Subject', key: 'subject', fit: 'name', value: row => row.subject },
  {
    heading: 'Destination Subject',
    key: 'destination_subject',
    fit: 1,
    value: row => row.destination_subject,
    text: row => (row.destination_subject === row.subject ? '' : (row.destination_subject ?? '')),
  },
  { heading: 'Mirror Topic', key: 'mirror_topic_name', fit: 2, value: row => row.mirror_topic_name },
  { heading: 'Versions', key: 'version_count', value: row => row.version_count },
  { heading: 'Synced', key: 'synced_version_count', value: row => row.synced_version_count },
  { heading: 'State', key: 'state', value: row => row.state },
  { heading: 'Reason', key: 'reason', fit: 'note', value: row => row.reason },
]

export const listSubjects: CommandAction<{ link: string; state?: string }> = async (context, _args, options) => {
  const { link } = options
  const state = options.state?.toUpperCase()
  if (state !== undefined && !subjectStates.some(one => one === state))
    throw new UsageError(`--state must be one of ${subjectStates.join(', ')}, not "${options.state}"`)
  const { schema_sync: sync } = await context.admin.describeLink(link)
  const rows = await context.admin.listSubjects(link, { state })
  const none = state ? `No subjects are ${state}.` : 'No subjects are known.'
  const empty = sync ? none : 'The link does not sync schemas. See schema.sync.enable.'
  printRows(context, rows, { columns: COLUMNS, empty })
  if (!sync || context.format !== 'human') return
  const time = sync.last_sync_time_ms === null ? 'none' : `${dateText(sync.last_sync_time_ms)} UTC`
  printText(context.terminal, `\nLast complete sync: ${time}`)
  if (sync.reason !== null) printWarnings(context, [`The last round has no result: ${sync.reason}`])
}
