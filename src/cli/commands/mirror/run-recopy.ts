/**
 * `truncate-and-restore --recopy`. The old primary's applications may still be running, so the command fences the topics
 * before it exports them. It then has the nodes replace them.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { AlterMirrorsOptions } from '../../../admin/admin-client.ts'
import { RestFailure } from '../../../admin/rest-failure.ts'
import { retryWhileAway } from '../../../admin/retry-while-away.ts'
import type { TopicSelection } from '../../../admin/topic-selection.ts'
import { listed } from '../../../core/listed.ts'
import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import type { CommandContext } from '../../context.ts'
import { Interrupted, PartlyFailed } from '../../failure.ts'
import { printWarnings } from '../../output.ts'
import { ProgressLines } from '../../progress-lines.ts'
import { isRefused, refusalText } from './alter-rows.ts'
import {
  checkExportDirectory,
  type ExportedFile,
  exportRecopies,
  historyRefusal,
  printRecopies,
  printTailCommands,
  type RecopyOptions,
} from './recopy.ts'
import { waitForCopies, wavesOf } from './recopy-waves.ts'
import { printRestoreRows } from './restore-rows.ts'
import { waitUntil } from './wait.ts'

export type Request = (more: AlterMirrorsOptions, selection?: TopicSelection) => Promise<AlterRow[]>

export interface Recopy extends RecopyOptions {
  readonly request: Request
  readonly confirm: (preview: readonly AlterRow[]) => Promise<void>
  /** Undefined without `--wait`. The command then returns as soon as all replacements are recorded. */
  readonly timeoutMs: number | undefined
  readonly includePartitions?: boolean | undefined
}

/** Above the default `transaction.timeout.ms`, for nodes that may not abort a transaction. */
const FENCE_MS = 90_000
const RETRY_MS = 1000
/** The error code of a row whose action was interrupted, or is waiting for a transaction. */
const UNAVAILABLE = 50003

const namesOf = (rows: readonly AlterRow[]): string[] => rows.map(row => row.mirror_topic_name)
const accepted = (rows: readonly AlterRow[]): AlterRow[] => rows.filter(row => !isRefused(row))

/** Throws PartlyFailed if some topics were refused, and an Error if all were. */
export async function runRecopy(context: CommandContext, recopy: Recopy): Promise<void> {
  const { request, link, timeoutMs } = recopy
  const preview = await request({ validateOnly: true })
  printRecopies(context, preview)
  // A topic whose history needs consent holds up no other.
  const history = historyRefusal(preview, recopy)
  const chosen = accepted(preview).filter(row => historyRefusal([row], recopy) === undefined)
  if (history !== undefined && chosen.length === 0) throw new Error(history)
  await recopy.confirm(chosen)
  await checkExportDirectory(recopy)

  const rows = new Map<string, AlterRow>()
  const fenced = new Set(namesOf(chosen.filter(row => row.recopy)))
  let files: ExportedFile[] = []
  try {
    const planned = await fence(context, recopy, namesOf(chosen)).catch(error => {
      if (error instanceof RestFailure && error.message.includes('"await_export"')) return unfenced(recopy, chosen)
      throw error
    })
    const { diverged = [], others = [] } = Object.groupBy(planned, row => (row.recopy ? 'diverged' : 'others'))
    for (const name of namesOf(diverged)) fenced.add(name)
    const keep = (results: readonly AlterRow[]): void => {
      for (const row of results) {
        const ofFence = diverged.find(({ mirror_topic_name: name }) => name === row.mirror_topic_name)?.warnings ?? []
        rows.set(row.mirror_topic_name, { ...row, warnings: [...ofFence, ...row.warnings] })
        if (!isRefused(row)) fenced.delete(row.mirror_topic_name)
      }
    }
    keep([...others, ...preview.filter(isRefused)])
    files = await exportRecopies(context, diverged, recopy)
    const waves = timeoutMs === undefined && diverged.length > 0 ? [namesOf(diverged)] : wavesOf(diverged)
    for (const wave of waves) await replace(context, recopy, { wave, files, keep })
    const resumed = namesOf(accepted(others))
    if (timeoutMs !== undefined && resumed.length > 0)
      await waitUntil(context, resumed, { link, action: 'truncate-and-restore', timeoutMs, startMs: performance.now() })
  } finally {
    if (rows.size > 0 || preview.length === 0)
      printRestoreRows(
        context,
        namesOf(preview).flatMap(name => rows.get(name) ?? []),
        { byPartition: recopy.includePartitions, files },
      )
    printTailCommands(context, files)
    warnOfUnreplaced(context, [...fenced])
  }
  const refusal = [refusalText([...rows.values()]), history].filter(Boolean).join(', and ')
  if (refusal) throw accepted([...rows.values()]).length === 0 ? new Error(refusal) : new PartlyFailed(refusal)
}

/** A row with `recopy` is that of a fenced topic whose ranges are final. The other topics resume, or are refused. */
async function fence(
  { terminal }: CommandContext,
  { request, timeoutMs }: Recopy,
  topics: readonly string[],
): Promise<AlterRow[]> {
  const lines = new ProgressLines(terminal)
  const deadlineMs = performance.now() + (timeoutMs ?? FENCE_MS)
  const rows = new Map<string, AlterRow>()
  for (let pending = topics; pending.length > 0; ) {
    const send = (): Promise<AlterRow[]> => request({ awaitExport: true }, pending)
    const response = await (timeoutMs === undefined ? send() : retryWhileAway(send, { deadlineMs }))
    for (const row of response) rows.set(row.mirror_topic_name, row)
    const unfinished = response.filter(
      row => row.error_code === UNAVAILABLE && row.error_name !== 'SOURCE_NOT_AVAILABLE',
    )
    if (unfinished.length === 0 || performance.now() > deadlineMs) break
    lines.show(unfinished.map(row => ({ name: row.mirror_topic_name, text: row.error_message ?? '' })))
    pending = namesOf(unfinished)
    await delay(RETRY_MS)
  }
  return [...rows.values()]
}

/** A node of 0.5.0 cannot fence a topic for its export. It refuses to replace a topic that has grown since the preview. */
async function unfenced({ request, timeoutMs }: Recopy, preview: readonly AlterRow[]): Promise<AlterRow[]> {
  const resuming = namesOf(preview.filter(row => !row.recopy))
  const resumed = resuming.length > 0 ? await request({ retryTimeoutMs: timeoutMs }, resuming) : []
  return [...preview.filter(row => row.recopy), ...resumed]
}

interface Wave {
  readonly wave: readonly string[]
  readonly files: readonly ExportedFile[]
  /** Receives the rows before the copies are complete. */
  readonly keep: (rows: readonly AlterRow[]) => void
}

async function replace(
  context: CommandContext,
  { request, link, timeoutMs }: Recopy,
  { wave, files, keep }: Wave,
): Promise<void> {
  const exported = files.flatMap(({ topic, range }) => (wave.includes(topic) ? range : []))
  const rows = await request({ exported, retryTimeoutMs: timeoutMs }, wave)
  keep(rows)
  if (timeoutMs === undefined) return
  await context.terminal.interruptible(signal =>
    waitForCopies(context, namesOf(accepted(rows)), { link, timeoutMs, signal }).catch(error => {
      throw signal.aborted ? new Interrupted('\nStopped waiting. The copies that have begun continue.') : error
    }),
  )
}

function warnOfUnreplaced(context: CommandContext, topics: readonly string[]): void {
  if (topics.length === 0) return
  printWarnings(context, [
    `The command has not replaced ${listed(topics)}. Such a topic keeps its records, and may stay read-only. ` +
      'To continue, repeat the command. To make the topic writable instead, run lockstep mirror failover.',
  ])
}
