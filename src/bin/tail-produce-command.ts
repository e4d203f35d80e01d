/** `lockstep tail produce` */
import { resolve } from 'node:path'
import type { CommandAction } from '../cli/command-row.ts'
import { filesOfOneExport } from '../cli/commands/tail/export-layout.ts'
import { type ExportedRecords, openExport } from '../cli/commands/tail/exported-records.ts'
import type { CommandContext } from '../cli/context.ts'
import { Interrupted, PartlyFailed } from '../cli/failure.ts'
import { announceDryRun, type Column, printReport, printRows, printWarnings } from '../cli/output.ts'
import { UsageError } from '../cli/usage-error.ts'
import { counted } from '../cli/words.ts'
import { type Produced, produceExports } from '../tools/tail-produce/produce-exports.ts'
import { type ClusterOptions, withCluster } from './open-cluster.ts'

interface Options extends ClusterOptions {
  readonly topic?: string
  readonly overwriteNewerValues?: boolean
  readonly repeatUncertain?: boolean
  readonly skipTransactions?: boolean
  readonly except?: string
  readonly dryRun?: boolean
}

type Row = Produced & { readonly file: ExportedRecords }

const undecidedIn = ({ file }: Row): number => file.undecided.reduce((sum, { records }) => sum + records, 0)

const COLUMNS: readonly Column<Row>[] = [
  { heading: 'Topic', key: 'topic_name', value: row => row.topic },
  { heading: 'Partition', key: 'partition', value: row => row.file.origin.partition },
  { heading: 'From Offset', key: 'from_offset', value: row => row.file.origin.fromOffset },
  { heading: 'Produced', key: 'produced', value: row => row.produced },
  { heading: 'Present', key: 'present', value: row => row.present },
  { heading: 'Aborted', key: 'aborted', value: row => row.file.abortedRecords },
  { heading: 'Undecided', key: 'undecided', value: undecidedIn },
]

export const produceTails: CommandAction<Options> = async (context, args, options) => {
  const { topic, dryRun = false, overwriteNewerValues = false, repeatUncertain = false } = options
  const except = parseExcept(options)
  const paths = (await Promise.all(args.map(filesOfOneExport))).flat()
  const files: ExportedRecords[] = []
  for (const path of new Map(paths.map(given => [resolve(given), given])).values()) files.push(await openExport(path))
  // Within one export, history precedes the stranded records. The names of later exports sort after earlier ones.
  files.sort((a, b) => resolve(a.path).localeCompare(resolve(b.path), 'en', { numeric: true }))
  const choices = {
    topic,
    dryRun,
    overwritesNewerValues: overwriteNewerValues,
    repeatsUncertain: repeatUncertain,
    skipsTransactions: options.skipTransactions,
    except,
  }
  const { results, warnings } = await withCluster(options, cluster =>
    context.terminal.interruptible(signal =>
      produceExports(cluster, files, { ...choices, signal }).catch(error => {
        throw signal.aborted ? new Interrupted('Interrupted. Run the command again to continue.') : error
      }),
    ),
  )
  const rows = files.flatMap((file, index) => (results[index] ? { ...results[index], file } : []))
  print(context, rows, { dryRun, warnings: [...warnings, ...rows.flatMap(leftOut)] })
  const uncertain = rows.reduce((sum, row) => sum + row.uncertain, 0)
  if (uncertain > 0)
    throw new PartlyFailed(
      `${counted(uncertain, 'record')} may be missing. Use --repeat-uncertain if duplicates are acceptable`,
    )
}

function parseExcept({ except, skipTransactions }: Options): ReadonlySet<string> {
  if (except === undefined) return new Set()
  if (!skipTransactions) throw new UsageError('--except needs --skip-transactions')
  if (!/^\d+:\d+(,\d+:\d+)*$/.test(except))
    throw new UsageError('--except takes producer ids with their epochs, such as 1004:17,1004:18')
  return new Set(except.split(','))
}

function print(context: CommandContext, rows: readonly Row[], report: { dryRun: boolean; warnings: string[] }): void {
  const { dryRun, warnings } = report
  if (context.format !== 'human')
    return printReport(context, { lines: [], data: { dry_run: dryRun, files: rows.map(dataOf) }, warnings })
  if (dryRun) announceDryRun(context)
  printRows(context, rows, { columns: COLUMNS, empty: 'No files.' })
  printWarnings(context, warnings)
}

const dataOf = (row: Row): object => ({
  file: row.file.path,
  ...Object.fromEntries(COLUMNS.map(({ key, value }) => [key, value(row)])),
  uncertain: row.uncertain,
  undecided_transactions: row.file.undecided.map(({ producerId, firstOffset, lastOffset, records }) => ({
    producer_id: String(producerId),
    first_offset: firstOffset,
    last_offset: lastOffset,
    records,
  })),
})

function leftOut({ file, uncertain, uncertainOffsets: offsets }: Row): string[] {
  const describe = (records: number, first: number, last: number): string =>
    `Left out ${counted(records, 'record')} of ${file.origin.topic}-${file.origin.partition} at ` +
    (first === last ? `offset ${first}` : `offsets ${first} to ${last}`)
  return [
    ...file.undecided.map(
      ({ producerId, firstOffset, lastOffset, records }) =>
        `${describe(records, firstOffset, lastOffset)}, because the export has no marker for the transaction of ` +
        `producer ${producerId}.`,
    ),
    ...(offsets
      ? [
          `${describe(uncertain, offsets.first, offsets.last)}, which an interrupted run may have written. ` +
            'The topic no longer has the offsets that would show it.',
        ]
      : []),
  ]
}
