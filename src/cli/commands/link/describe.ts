/** `lockstep link describe` */

import { durationText } from '../../../core/duration-text.ts'
import type { LinkData } from '../../../rest/schemas/links.ts'
import type { RecoveryPointData } from '../../../rest/schemas/recovery.ts'
import { isStalled, setDetails } from '../../../rest/text/consistency-text.ts'
import { isProgress } from '../../../rest/text/health-text.ts'
import { recoveryNotes } from '../../../rest/text/recovery-text.ts'
import type { CommandAction } from '../../command-row.ts'
import { type Column, printOne } from '../../output.ts'
import { catchUpDetails, counted, orUnknown } from '../../words.ts'
import { warnOfLinkProblems } from '../mirror-warnings.ts'
import { healthColumns, linkColumns } from './list.ts'

const STATES: Column<{ link: LinkData; topic: undefined }> = {
  heading: 'Mirror Partition States Count',
  key: 'mirror_partition_states_count',
  value: row => row.link.category_counts.map(({ state_category, count }) => `${state_category}: ${count}`).join(', '),
  optional: true,
}

const FOR_PEOPLE: readonly Column<{ link: LinkData }>[] = [
  {
    heading: 'Bootstrap Servers',
    key: 'bootstrap_servers',
    value: row => row.link.bootstrap_servers.join(', '),
  },
  { heading: 'Max Lag', key: 'max_lag', value: row => orUnknown(row.link.max_lag, lag => counted(lag, 'record')) },
  {
    heading: 'Max Time Lag',
    key: 'max_lag_ms',
    value: ({ link }) =>
      orUnknown(link.max_lag_ms, durationText) +
      (link.active_lag ? ` (active mirrors: ${orUnknown(link.active_lag.max_lag_ms, durationText)})` : ''),
  },
]

const WITH_ROWS = ['CUTOVER_IN_PROGRESS', 'NO_CONSISTENT_CUT', 'CUT_STALLED']

function ageText(point: RecoveryPointData): string {
  const notes = recoveryNotes(point)
  return orUnknown(point.age_ms, durationText) + (notes.length > 0 ? ` (${notes.join('; ')})` : '')
}

export const describeLink: CommandAction = async (context, [name = '']) => {
  const link = await context.admin.describeLink(name)
  const { catch_up: catchUp, cutover, recovery_point: point, consistency_sets: sets } = link
  const columns = [...linkColumns, ...healthColumns(context), STATES, ...(context.format === 'human' ? FOR_PEOPLE : [])]
  if (point)
    columns.push({
      heading: 'Recovery Point Age',
      key: 'recovery_point',
      value: () => point,
      text: () => ageText(point),
    })
  if (context.format === 'human')
    for (const set of sets ?? [])
      columns.push({
        heading: 'Consistency Set',
        key: '',
        value: () => `${set.name}: ${isStalled(set) ? 'STALLED' : set.state} (${setDetails(set)})`,
      })
  else if (sets) columns.push({ heading: 'Consistency Sets', key: 'consistency_sets', value: () => sets })
  if (catchUp)
    columns.push({ heading: 'Catch-up', key: 'catch_up', value: () => catchUp, text: () => catchUpDetails(catchUp) })
  if (cutover) columns.push({ heading: 'Cutover', key: 'cutover', value: () => cutover, text: () => cutover.message })
  printOne(context, { link, topic: undefined }, columns)
  // The cutover, the sets and the catch-up have rows of their own.
  const reasons = link.health_reasons.filter(
    reason => !WITH_ROWS.includes(reason.code) && !(catchUp && isProgress(reason, catchUp)),
  )
  warnOfLinkProblems(context, { ...link, health_reasons: reasons })
}
