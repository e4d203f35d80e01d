/** The table that `lockstep mirror truncate-and-restore` prints. */
import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import type { CommandContext } from '../../context.ts'
import { type Column, printError, printRows } from '../../output.ts'
import { isRefused, warningsOf } from './alter-rows.ts'
import type { ExportedFile } from './recopy.ts'

interface Row {
  readonly topic: string
  readonly partition: number
  readonly errorMessage: string
  readonly errorCode: string
  readonly truncated: number | null
  readonly truncatedTo: string
}

const TOPIC: Column<Row> = { heading: 'Mirror Topic Name', key: 'mirror_topic_name', value: row => row.topic }
const PARTITION: Column<Row> = { heading: 'Partition', key: 'partition', value: row => row.partition }
const REST: readonly Column<Row>[] = [
  { heading: 'Error Message', key: 'error_message', value: row => row.errorMessage },
  { heading: 'Error Code', key: 'error_code', value: row => row.errorCode },
  { heading: 'Messages Truncated', key: 'messages_truncated', value: row => row.truncated },
]
const TRUNCATED_TO: Column<Row> = {
  heading: 'Offset Truncated To',
  key: 'offset_truncated_to',
  value: row => row.truncatedTo,
}

export function printRestoreRows(
  context: CommandContext,
  rows: readonly AlterRow[],
  {
    byPartition = false,
    files,
  }: { readonly byPartition?: boolean | undefined; readonly files: readonly ExportedFile[] },
): void {
  const more =
    context.format !== 'human' && rows.some(row => row.recopy || files.length > 0) ? recopyColumns(rows, files) : []
  if (byPartition) printPartitions(context, rows, more)
  else printTopics(context, rows, more)
  if (context.format !== 'human') return
  for (const warning of warningsOf(rows)) printError(context.terminal, `${warning}\n`)
}

/** Each row gets a copy, because YAML would print a shared object as an alias. */
function recopyColumns(rows: readonly AlterRow[], files: readonly ExportedFile[]): Column<Row>[] {
  const recopies = new Map(rows.map(row => [row.mirror_topic_name, row.recopy]))
  const byTopic = Map.groupBy(files, file => file.topic)
  return [
    { heading: 'Recopy', key: 'recopy', value: row => structuredClone(recopies.get(row.topic)) },
    {
      heading: 'Exported Files',
      key: 'exported_files',
      value: row => (byTopic.get(row.topic) ?? []).map(({ path }) => path),
    },
  ]
}

function printTopics(context: CommandContext, rows: readonly AlterRow[], more: readonly Column<Row>[]): void {
  printRows(
    context,
    rows.map(row => ({ ...sharedOf(row), partition: -1, truncatedTo: '', truncated: row.messages_truncated })),
    { columns: [TOPIC, ...REST, ...more], empty: 'No topic matched.' },
  )
}

function printPartitions(context: CommandContext, result: readonly AlterRow[], more: readonly Column<Row>[]): void {
  const rows = result.flatMap((row): Row[] =>
    isRefused(row)
      ? [{ ...sharedOf(row), partition: -1, truncated: -1, truncatedTo: '' }]
      : row.partition_level_truncation_data.map(part => ({
          ...sharedOf(row),
          partition: part.partition_id,
          truncated: part.messages_truncated,
          truncatedTo: part.offset_truncated_to < 0 ? '' : String(part.offset_truncated_to),
        })),
  )
  printRows(context, rows, { columns: [TOPIC, PARTITION, ...REST, TRUNCATED_TO, ...more], empty: 'No topic matched.' })
}

const sharedOf = (row: AlterRow) => ({
  topic: row.mirror_topic_name,
  errorMessage: row.error_message ?? '',
  errorCode: isRefused(row) ? String(row.error_code) : '',
})
