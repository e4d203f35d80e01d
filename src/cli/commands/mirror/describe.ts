/** `lockstep mirror describe` */

import { durationText } from '../../../core/duration-text.ts'
import { CHOOSE_STANDBY, RETRIED_RECORDS } from '../../../core/vocabulary/mirror-actions.ts'
import type { MirrorData } from '../../../rest/schemas/mirrors.ts'
import { isCatchingUp, reasonText } from '../../../rest/text/health-text.ts'
import { trafficText } from '../../../rest/text/traffic-text.ts'
import type { CommandAction } from '../../command-row.ts'
import { type Column, printFacts, printRows, printText } from '../../output.ts'
import { catchUpDetails, counted, dateText, grouped } from '../../words.ts'
import { warnOfUnfenced } from '../mirror-warnings.ts'
import { lagText } from './list.ts'
import { printSplitTransactions } from './split-transactions.ts'
import { peerText } from './wait.ts'

interface Row {
  readonly mirror: MirrorData
  /** Undefined where nothing is known of partitions: a row for the topic alone. */
  readonly lag: MirrorData['mirror_lags'][number] | undefined
}

const COLUMNS: readonly Column<Row>[] = [
  { heading: 'Link Name', key: 'link_name', value: row => row.mirror.link_name },
  { heading: 'Mirror Topic Name', key: 'mirror_topic_name', value: row => row.mirror.mirror_topic_name },
  { heading: 'Source Topic Name', key: 'source_topic_name', value: row => row.mirror.source_topic_name },
  { heading: 'Mirror Status', key: 'mirror_status', value: row => row.mirror.mirror_status },
  { heading: 'Mirror Topic Error', key: 'mirror_topic_error', value: row => row.mirror.mirror_topic_error },
  {
    heading: 'Since (UTC)',
    key: 'status_time_ms',
    value: row => row.mirror.state_time_ms,
    text: row => dateText(row.mirror.state_time_ms),
  },
  { heading: 'Partition', key: 'partition', value: row => row.lag?.partition },
  {
    heading: 'Partition Mirror Lag',
    key: 'partition_mirror_lag',
    value: row => row.lag?.lag,
    text: row => lagText(row.mirror, row.lag?.lag, grouped),
  },
  {
    heading: 'Last Source Fetch Offset',
    key: 'last_source_fetch_offset',
    value: row => row.lag?.last_source_fetch_offset,
  },
]

const TIME_LAG: Column<Row> = {
  heading: 'Time Lag',
  key: 'lag_ms',
  value: row => row.lag?.lag_ms,
  text: row => lagText(row.mirror, row.lag?.lag_ms, durationText),
}

const STRANDED: Column<Row> = {
  heading: 'Stranded Records',
  key: 'stranded_records',
  value: ({ mirror, lag }) => {
    const range = mirror.stranded?.partitions.find(({ partition }) => partition === lag?.partition)
    return range ? range.end_offset - range.start_offset : 0
  },
}

/** Each row gets a copy, because YAML would print a shared object as an alias. */
const CATCH_UP: Column<Row> = { heading: 'Catch-up', key: 'catch_up', value: row => ({ ...row.mirror.catch_up }) }

const TRAFFIC: Column<Row> = {
  heading: 'Produce Traffic',
  key: 'produce_traffic',
  value: row => ({ ...row.mirror.produce_traffic }),
}

const RETENTION: Column<Row> = { heading: 'Retention', key: 'retention', value: row => ({ ...row.mirror.retention }) }

const HEALTH: readonly Column<Row>[] = [
  { heading: 'Health', key: 'health', value: row => row.mirror.health },
  { heading: 'Reasons', key: 'health_reasons', value: row => structuredClone(row.mirror.health_reasons) },
]

export const describeMirror: CommandAction<{ link: string }> = async (context, [topic = ''], { link }) => {
  const mirror = await context.admin.describeMirror(link, topic)
  const lags = mirror.mirror_lags.toSorted((a, b) => a.partition - b.partition)
  const rows: Row[] = lags.length === 0 ? [{ mirror, lag: undefined }] : lags.map(lag => ({ mirror, lag }))
  const columns = mirror.stranded?.records ? [...COLUMNS, STRANDED] : [...COLUMNS]
  if (context.format === 'human') columns.push(TIME_LAG)
  if (mirror.catch_up && context.format !== 'human') columns.push(CATCH_UP)
  if (mirror.produce_traffic && context.format !== 'human') columns.push(TRAFFIC)
  if (mirror.retention && context.format !== 'human') columns.push(RETENTION)
  if (context.format !== 'human') columns.push(...HEALTH)
  printRows(context, rows, { columns, empty: '' })
  if (context.format !== 'human') return warnOfUnfenced(context, [mirror])
  const note = (text: string) => {
    context.terminal.out('\n')
    printText(context.terminal, text)
  }
  const { health, health_reasons: reasons } = mirror
  context.terminal.out('\n')
  printFacts(context.terminal, [
    ['Health', isCatchingUp(reasons, mirror.catch_up) ? `${health} until it has caught up` : health],
    ...reasons.map(reason => [reason.code, reasonText(reason)] as const),
  ])
  const isShown = (text: string): boolean =>
    reasons.some(({ message }) => message.includes(text) || text.includes(message))
  if (mirror.retention) note(`Retention: ${mirror.retention.description}`)
  if (mirror.catch_up) note(`Catch-up: ${catchUpDetails(mirror.catch_up)}`)
  if (mirror.produce_traffic) note(trafficText(mirror.produce_traffic))
  for (const { partition, reason } of lags)
    if (reason !== null && !mirror.reason?.includes(reason) && !isShown(reason))
      note(`Partition ${partition}: ${reason}`)
  if (mirror.reason !== null && !isShown(mirror.reason)) note(`Reason: ${mirror.reason}`)
  if (mirror.stranded?.records) {
    const { records, checked_time_ms: checkedMs, partitions } = mirror.stranded
    note(
      `Warning: ${counted(records, 'record')} stranded at the source as of ${dateText(checkedMs)} UTC. ` +
        (mirror.stranded.both_stopped
          ? `${CHOOSE_STANDBY}. Only the source has these offsets:`
          : 'Move the remaining producers to this cluster, then copy these offsets:'),
    )
    for (const range of partitions)
      context.terminal.out(`  Partition ${range.partition}: ${range.start_offset} to ${range.end_offset - 1}\n`)
    if (mirror.stranded.may_be_retried) note(`${RETRIED_RECORDS}.`)
  }
  printSplitTransactions(context, [mirror])
  if (mirror.write_fence_warning !== undefined) note(`Warning: ${mirror.write_fence_warning}`)
  if (mirror.reversal) note(reversalText(mirror.reversal))
  note(`Allowed actions: ${mirror.allowed_actions.join(', ') || 'nothing'}`)
  for (const [reason, refused] of Map.groupBy(mirror.refused_actions ?? [], each => each.reason))
    note(`Not possible: ${refused.map(({ action }) => action).join(', ')}, because ${reason}.`)
}

function reversalText(reversal: NonNullable<MirrorData['reversal']>): string {
  const { read_only_ms: ms, aborted_transactions: aborted } = reversal
  const window =
    ms === null ? '' : `. Writes were blocked for ${durationText(ms)}; ${counted(aborted, 'transaction')} aborted.`
  return `Remote cluster: ${peerText(reversal)}${window}`
}
