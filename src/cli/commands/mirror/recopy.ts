/** The steps of `truncate-and-restore --recopy` around its request: the preview, the export, and the next steps. */
import { join } from 'node:path'
import { retryWhileAway } from '../../../admin/retry-while-away.ts'
import { durationText } from '../../../core/duration-text.ts'
import { messageOf } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import { shellWord } from '../../../core/shell-words.ts'
import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import type { ExportedRange, RecopyData } from '../../../rest/schemas/recopy.ts'
import type { CommandContext } from '../../context.ts'
import { Interrupted } from '../../failure.ts'
import { type Column, printCommands, printRows, printText } from '../../output.ts'
import { ProgressLines } from '../../progress-lines.ts'
import { UsageError } from '../../usage-error.ts'
import { byteText, counted, grouped, orUnknown } from '../../words.ts'
import { exportDirectoryName, exportPath } from '../tail/export-layout.ts'
import { createDirectory, exportRange, type FetchBatches } from '../tail/export-range.ts'

export interface RecopyOptions {
  readonly link: string
  readonly recopy?: boolean | undefined
  readonly exportDir?: string
  readonly exportHistory?: boolean
  readonly dryRun?: boolean
}

type Kind = RecopyData['ranges'][number]['kind']
type Replaced = RecopyData & { readonly topic: string }

export interface ExportedFile {
  readonly topic: string
  readonly kind: Kind
  readonly path: string
  readonly range: ExportedRange
  /** A shell pattern for the files of this run and kind, given one for their topics. */
  readonly pattern: (topics: string) => string
}

/** How long a read is repeated while a leader or the link coordinator changes. */
const RETRY_MS = 60_000
const FILES_SHOWN = 20

export function checkRecopyOptions({ recopy, exportDir, exportHistory, dryRun }: RecopyOptions): void {
  if (!recopy && (exportDir !== undefined || exportHistory))
    throw new UsageError('--export-dir and --export-history need --recopy. The node exports a truncation itself')
  if (recopy && !dryRun && !exportDir)
    throw new UsageError('--recopy needs --export-dir, where it saves the records that only this cluster has')
}

const replacedOf = (rows: readonly AlterRow[]): Replaced[] =>
  rows.flatMap(({ recopy, error_code: code, mirror_topic_name: topic }) =>
    recopy && !code ? { ...recopy, topic } : [],
  )

const offsetsOf = ({ ranges }: RecopyData, kind: Kind): number =>
  ranges.reduce((sum, range) => sum + (range.kind === kind ? range.to_offset - range.from_offset : 0), 0)

const COLUMNS: readonly Column<Replaced>[] = [
  { heading: 'Replaced Topic', key: 'topic', value: row => row.topic },
  { heading: 'To Copy', key: 'bytes', value: row => orUnknown(row.bytes, byteText) },
  { heading: 'Time', key: 'time', value: row => orUnknown(row.seconds, seconds => durationText(seconds * 1000)) },
  { heading: 'Stranded Offsets', key: 'stranded', value: row => offsetsOf(row, 'stranded') },
  { heading: 'History Offsets', key: 'history', value: row => offsetsOf(row, 'history') },
]

/** JSON and YAML have these facts in the rows of the restore. */
export function printRecopies(context: CommandContext, rows: readonly AlterRow[]): void {
  const replaced = replacedOf(rows)
  if (context.format !== 'human' || replaced.length === 0) return
  printRows(context, replaced, { columns: COLUMNS, empty: '' })
  context.terminal.out('\n')
  printText(
    context.terminal,
    'The size and the time are estimates. The stranded and history offsets are exported first.',
  )
  context.terminal.out('\n')
}

/** Undefined if the export may begin. */
export function historyRefusal(rows: readonly AlterRow[], { exportHistory }: RecopyOptions): string | undefined {
  const topics = replacedOf(rows).flatMap(row => (offsetsOf(row, 'history') > 0 ? row.topic : []))
  if (exportHistory || topics.length === 0) return undefined
  return `a recopy would delete old records of ${listed(topics)} that the other cluster does not have. Add --export-history to export them too`
}

/** A mistyped directory is found before any topic is fenced. */
export async function checkExportDirectory({ exportDir = '' }: RecopyOptions): Promise<void> {
  await createDirectory(exportDir).catch(cause => {
    throw new Error(`the export to ${exportDir} has failed, and no topic was changed: ${messageOf(cause)}`, { cause })
  })
}

/** Resolves when every range of these rows is durable. The cluster is not changed. */
export async function exportRecopies(
  context: CommandContext,
  rows: readonly AlterRow[],
  { link, exportDir = '', timeMs, signal }: RecopyOptions & { readonly timeMs: number; readonly signal: AbortSignal },
): Promise<ExportedFile[]> {
  const files: ExportedFile[] = []
  try {
    for (const row of replacedOf(rows))
      for (const [kind, ranges] of Map.groupBy(row.ranges, range => range.kind)) {
        // Consumers have read the history long ago, so a pattern for the stranded records must not select it.
        const parent = kind === 'history' ? join(exportDir, 'history') : exportDir
        files.push(...(await exportTopic(context, { ...row, ranges }, { link, parent, timeMs, signal })))
      }
    signal.throwIfAborted()
  } catch (cause) {
    if (signal.aborted) throw new Interrupted('The export was interrupted. Its topics were not deleted.')
    throw new Error(`the export to ${exportDir} has failed, so its topics were not deleted: ${messageOf(cause)}`, {
      cause,
    })
  }
  printFiles(context, files)
  return files
}

async function exportTopic(
  { admin, rest, terminal }: CommandContext,
  { topic, topic_id: topicId, ranges }: Replaced,
  { link, parent, timeMs, signal }: { link: string; parent: string; timeMs: number; signal: AbortSignal },
): Promise<ExportedFile[]> {
  const clusterId = await rest.clusterId()
  const directory = join(parent, exportDirectoryName(topic, timeMs))
  const pattern = (topics: string): string => `${shellWord(parent)}/${exportDirectoryName(topics, timeMs)}/*/*.log`
  await createDirectory(directory, { isNew: true })
  const progress = terminal.errIsScreen && terminal.outIsScreen ? new ProgressLines(terminal) : undefined
  const files: ExportedFile[] = []
  let bytes = 0
  for (const { kind, ...offsets } of ranges) {
    const { partition, from_offset: fromOffset, to_offset: toOffset } = offsets
    const range = { ...offsets, topic_id: topicId }
    const fetch: FetchBatches = async (from, to) => {
      const read = () => admin.readBatches(link, topic, { ...range, from_offset: from, to_offset: to }, { signal })
      const response = await retryWhileAway(read, { deadlineMs: performance.now() + RETRY_MS, signal })
      bytes += Buffer.byteLength(response.batches, 'base64')
      progress?.show([{ name: topic, text: `exporting ${kind} records, ${byteText(bytes)} read` }])
      return response
    }
    const origin = { topic, partition, fromOffset, toOffset, clusterId, topicId }
    const path = exportPath(directory, origin)
    await exportRange(path, origin, fetch)
    files.push({ topic, kind, path, range, pattern })
  }
  return files
}

function printFiles({ terminal }: CommandContext, files: readonly ExportedFile[]): void {
  if (files.length === 0) return
  const more = files.length > FILES_SHOWN ? [`and ${grouped(files.length - FILES_SHOWN)} more`] : []
  const lines = [...files.slice(0, FILES_SHOWN).map(({ path }) => path), ...more]
  terminal.err(`Wrote and checked ${counted(files.length, 'file')}:\n${lines.map(line => `  ${line}\n`).join('')}\n`)
}

export function printTailCommands(
  { terminal, format }: CommandContext,
  files: readonly ExportedFile[],
  { isRepeated, prefix }: { readonly isRepeated: boolean; readonly prefix: string },
): void {
  if (format !== 'human') return
  const [stranded, history] = ['stranded', 'history'].map(kind => files.find(file => file.kind === kind)?.pattern)
  const steps = [
    stranded && ['Read the stranded records:', `read ${stranded('*')}`],
    stranded && [
      'Write each input topic to the new primary. Applications repeat their output.',
      `produce ${stranded(`${prefix}TOPIC`)}${prefix && ' --topic TOPIC'} --bootstrap-server HOST:PORT --command-config FILE`,
    ],
    history && ['Read the history:', `read ${history('*')}`],
  ]
  for (const [text, command] of steps.flatMap(step => (step ? [step] : []))) {
    terminal.out(`\n${text}\n`)
    printCommands(terminal, [`lockstep tail ${command}`], '')
  }
  if (isRepeated) terminal.out('\nThe exports of an earlier run have another time in their directory names.\n')
}
