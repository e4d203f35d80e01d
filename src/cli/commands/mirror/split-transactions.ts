/** The table of transactional producers whose transactions a failover may have split. */
import { listed } from '../../../core/listed.ts'
import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import type { SplitTransactionsData } from '../../../rest/schemas/recovery.ts'
import type { CommandContext } from '../../context.ts'
import { type Column, printRows, printText } from '../../output.ts'
import { counted, orUnknown } from '../../words.ts'

type Row = SplitTransactionsData['producers'][number] & { readonly topic: string }

const COLUMNS: readonly Column<Row>[] = [
  {
    heading: 'Transactional ID',
    key: 'transactional_id',
    fit: 'name',
    value: row => row.transactional_id ?? 'unknown',
  },
  { heading: 'Producer ID', key: 'producer_id', value: row => row.producer_id },
  { heading: 'Topic Name', key: 'topic_name', value: row => row.topic },
  { heading: 'Partition', key: 'partition', value: row => row.partition },
  { heading: 'First Offset', key: 'first_offset', value: row => orUnknown(row.first_offset, String) },
  { heading: 'Last Offset', key: 'last_offset', value: row => orUnknown(row.last_offset, String) },
  { heading: 'Aborted From', key: 'aborted_offset', value: row => row.aborted_offset ?? '' },
]

const ROWS_MAX = 50

export function printSplitTransactions(
  context: CommandContext,
  results: readonly Pick<AlterRow, 'mirror_topic_name' | 'split_transactions'>[],
): void {
  const { terminal } = context
  const rows = results
    .flatMap(({ mirror_topic_name: topic, split_transactions: split }) =>
      (split?.producers ?? []).map(producer => ({ ...producer, topic })),
    )
    .sort((a, b) => a.producer_id - b.producer_id)
  if (rows.length > 0) {
    terminal.out('\n')
    printText(terminal, 'Transactions of these producers may be split across partitions:')
    printRows(context, rows.slice(0, ROWS_MAX), { columns: COLUMNS, empty: '' })
  }
  if (rows.length > ROWS_MAX) printText(terminal, `-o json lists ${counted(rows.length - ROWS_MAX, 'more row')}.`)
  const unknown = results.filter(row => row.split_transactions?.is_complete === false)
  if (unknown.length === 0) return
  terminal.out('\n')
  const topics = listed(unknown.map(row => row.mirror_topic_name))
  printText(terminal, `Not all recent transactional producers of these topics are known: ${topics}.`)
}
