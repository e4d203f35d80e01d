/** The table that every verb on mirrors prints: a row per partition, or one row with -1 for a refused topic. */
import { isStillRunning } from '../../../admin/start-mirror-action.ts'
import { listed } from '../../../core/listed.ts'
import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import { endsAtCut } from '../../../rest/text/consistency-text.ts'
import type { CommandContext } from '../../context.ts'
import { type Column, printRows, printText, printWarnings } from '../../output.ts'
import { byteText, counted } from '../../words.ts'
import { dryRunWarnings } from '../mirror-warnings.ts'
import { printGroupAges } from './group-ages.ts'
import { printSplitTransactions } from './split-transactions.ts'

export const isRefused = (row: AlterRow): boolean => (row.error_code ?? 0) !== 0

interface Row {
  readonly topic: string
  readonly partition: number
  readonly lag: number | null
  readonly lastSourceFetchOffset: number
  readonly endOffset: number | null
  readonly waitingFor: string
  readonly errorMessage: string
  readonly errorCode: string
}

/** The first six are known from elsewhere; ours follow. */
const COLUMNS: readonly Column<Row>[] = [
  { heading: 'Mirror Topic Name', key: 'mirror_topic_name', value: row => row.topic },
  { heading: 'Partition', key: 'partition', value: row => row.partition },
  { heading: 'Partition Mirror Lag', key: 'partition_mirror_lag', value: row => row.lag },
  { heading: 'Last Source Fetch Offset', key: 'last_source_fetch_offset', value: row => row.lastSourceFetchOffset },
  { heading: 'Error Message', key: 'error_message', value: row => row.errorMessage },
  { heading: 'Error Code', key: 'error_code', value: row => row.errorCode },
  { heading: 'End Offset', key: 'end_offset', value: row => row.endOffset },
  { heading: 'Waiting For', key: 'waiting_for', value: row => row.waitingFor },
]

export function printAlterRows(context: CommandContext, result: readonly AlterRow[], isDry: boolean): void {
  const columns = context.format === 'human' ? COLUMNS : [...COLUMNS, ...topicColumns(result)]
  const rows = result.flatMap(rowsOf)
  printRows(context, context.format === 'human' ? rows.map(withoutRepetition) : rows, {
    columns,
    empty: 'No mirror topic matched.',
  })
  if (context.format !== 'human') return
  printGroupAges(context, result)
  printSplitTransactions(context, result)
  for (const note of notesOf(result, isDry)) {
    context.terminal.out('\n')
    printText(context.terminal, note)
  }
  printWarnings(context, dryRunWarnings(result))
}

/** All partitions of a topic wait for its producers, and that reason takes seven lines of a narrow screen. */
function withoutRepetition(row: Row, index: number, rows: readonly Row[]): Row {
  const above = rows[index - 1]
  const isRepeated = row.waitingFor !== '' && above?.topic === row.topic && above.waitingFor === row.waitingFor
  return isRepeated ? { ...row, waitingFor: '(as above)' } : row
}

/** JSON and YAML have no notes below the table, so each row carries its topic's findings, if there are any. */
function topicColumns(results: readonly AlterRow[]): Column<Row>[] {
  const byTopic = new Map(results.map(result => [result.mirror_topic_name, result]))
  const lists = (['group_offsets', 'warnings', 'health_reasons'] as const)
    .filter(key => results.some(result => (result[key]?.length ?? 0) > 0))
    .map((key): Column<Row> => ({ heading: key, key, value: row => byTopic.get(row.topic)?.[key] ?? [] }))
  // Each row gets a copy, because YAML would print a shared object as an alias.
  const objects = (['recovery_point', 'split_transactions', 'consistency'] as const)
    .filter(key => results.some(result => result[key]))
    .map(
      (key): Column<Row> => ({
        heading: key,
        key,
        value: row => structuredClone(byTopic.get(row.topic)?.[key] ?? null),
      }),
    )
  return [...lists, ...objects]
}

/** What holds for the topics as a whole. */
function notesOf(result: readonly AlterRow[], isDry: boolean): string[] {
  const aborted = result.reduce((sum, row) => sum + row.open_transactions, 0)
  const topicsAtRisk = result.filter(row => row.retention_bytes_at_risk).map(row => row.mirror_topic_name)
  const atRisk = result.reduce((sum, row) => sum + (row.retention_bytes_at_risk ?? 0), 0)
  const deleted = result.flatMap(row => row.partitions).reduce((sum, part) => sum + (part.deleted_at_source ?? 0), 0)
  const named = (field: 'groups_behind' | 'groups_in_use') => [...new Set(result.flatMap(row => row[field]))]
  const [behind, inUse] = [named('groups_behind'), named('groups_in_use')]
  const unknown = result
    .filter(row => !isRefused(row))
    .flatMap(row => row.mirror_lags.filter(({ lag }) => lag === null))
  return [
    ...(unknown.length > 0
      ? [
          `The lag of ${counted(unknown.length, 'partition')} is unknown: ` +
            'the source may hold records that are missing here.',
        ]
      : []),
    ...(behind.length > 0 ? [`Groups whose offsets are not in sync yet: ${behind.join(', ')}`] : []),
    ...(inUse.length > 0
      ? [`Groups with active members on this cluster, whose offsets are not changed: ${inUse.join(', ')}`]
      : []),
    ...(deleted > 0
      ? [`Offsets deleted at the source: ${deleted}. Only a mirror with independent retention keeps its copies.`]
      : []),
    ...(aborted > 0 ? [`Open transactions ${isDry ? 'that would be ' : ''}aborted: ${aborted}`] : []),
    ...(atRisk > 0
      ? [`${byteText(atRisk)} of old data will soon be deleted by the restored retention: ${listed(topicsAtRisk)}.`]
      : []),
    ...warningsOf(result),
  ]
}

/** Each warning once. It names its topics, unless it does so itself or applies to all of them. */
export function warningsOf(rows: readonly AlterRow[]): string[] {
  const all = rows.flatMap(row => row.warnings.map(text => ({ topic: row.mirror_topic_name, text })))
  return [...Map.groupBy(all, ({ text }) => text)].map(([text, same]) => {
    const topics = [...new Set(same.map(({ topic }) => topic))]
    const isClear = topics.length === rows.length || topics.every(topic => text.split(/[^\w.-]+/).includes(topic))
    return isClear ? text : `${listed(topics)}: ${text}`
  })
}

/** The same rows for `warningsOf`, where a refusal replaces the warnings of its topic. */
export const withRefusals = (rows: readonly AlterRow[]): AlterRow[] =>
  rows.map(row => (isRefused(row) ? { ...row, warnings: [row.error_message ?? ''] } : row))

/** The records that a failover leaves at the source. The lag excludes writes after the source's last response. */
export function lossOf(rows: readonly AlterRow[], isDry: boolean): string[] {
  return [...Map.groupBy(rows, endsAtCut)].flatMap(([isAtCut, some]) => {
    const lags = some.map(row => row.partitions.reduce((sum, part) => sum + (part.last_known_lag ?? 0), 0))
    const records = lags.reduce((sum, lag) => sum + lag, 0)
    if (records === 0) return []
    const loss = `${counted(records, 'record')} of ${counted(lags.filter(lag => lag > 0).length, 'topic')}`
    const verb = isDry ? 'would leave' : 'left'
    return isAtCut
      ? `At the last known lag, the failover ${verb} up to ${loss} beyond the cut.`
      : `The failover ${verb} at least ${loss} unmirrored.`
  })
}

function rowsOf(row: AlterRow): Row[] {
  const isFailed = isRefused(row)
  const shared = {
    topic: row.mirror_topic_name,
    errorMessage: row.error_message ?? '',
    errorCode: isFailed ? String(row.error_code) : '',
  }
  // Of an ordinary topic, such as one that a failover gave back, there is nothing to tell by partition.
  if (isFailed || row.mirror_lags.length === 0)
    return [{ ...shared, partition: -1, lag: -1, lastSourceFetchOffset: -1, endOffset: -1, waitingFor: '' }]
  const parts = new Map(row.partitions.map(part => [part.partition, part]))
  return row.mirror_lags
    .toSorted((a, b) => a.partition - b.partition)
    .map(lag => ({
      ...shared,
      partition: lag.partition,
      lag: lag.lag,
      lastSourceFetchOffset: lag.last_source_fetch_offset,
      endOffset: parts.get(lag.partition)?.end_offset ?? null,
      waitingFor: parts.get(lag.partition)?.waiting_for ?? '',
    }))
}

/** Says how many were refused, if any; undefined = none. */
export function refusalText(result: readonly AlterRow[]): string | undefined {
  const failed = result.filter(isRefused)
  if (failed.length === 0) return undefined
  const [was, has] = failed.length === 1 ? ['was', 'has'] : ['were', 'have']
  const outcome = failed.every(isStillRunning) ? `${has} not finished` : `${was} refused`
  return `${failed.length} of ${counted(result.length, 'topic')} ${outcome}`
}
