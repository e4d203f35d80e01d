/**
 * `truncate-and-restore --recopy`. The old primary's applications may still be running, so the command fences the topics
 * before it exports them. It then has the nodes replace them.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { AlterMirrorsOptions } from '../../../admin/admin-client.ts'
import { retryWhileAway } from '../../../admin/retry-while-away.ts'
import type { TopicSelection } from '../../../admin/topic-selection.ts'
import { listed } from '../../../core/listed.ts'
import { hasCompleted } from '../../../core/vocabulary/mirror-actions.ts'
import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import type { CommandContext } from '../../context.ts'
import { Interrupted, PartlyFailed } from '../../failure.ts'
import { printWarnings } from '../../output.ts'
import { ProgressLines } from '../../progress-lines.ts'
import { isRefused, refusalText, warningsOf } from './alter-rows.ts'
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
  /** Resolves to true if it has shown a prompt. */
  readonly confirm: (preview: readonly AlterRow[]) => Promise<boolean>
  /** Undefined without `--wait`. The command then returns as soon as all replacements are recorded. */
  readonly timeoutMs: number | undefined
  readonly includePartitions?: boolean | undefined
  /** The rows of a dry run that the caller has sent. Only their topics are restored. */
  readonly rehearsed?: readonly AlterRow[]
  /** Replaces the table of results. */
  readonly report?: (rows: readonly AlterRow[], files: readonly ExportedFile[]) => void
}

/** Above the default `transaction.timeout.ms`, for nodes that may not abort a transaction. */
const FENCE_MS = 90_000
const RETRY_MS = 1000
/** The error code of a row whose action was interrupted, or is waiting for a transaction. */
const UNAVAILABLE = 50003
const BAD_REQUEST = 400

const namesOf = (rows: readonly AlterRow[]): string[] => rows.map(row => row.mirror_topic_name)
const accepted = (rows: readonly AlterRow[]): AlterRow[] => rows.filter(row => !isRefused(row))

const isUnfinished = (row: AlterRow): boolean =>
  row.error_code === UNAVAILABLE && row.error_name !== 'SOURCE_NOT_AVAILABLE'

/** The end of the message, because a line of progress is cut at the width of the screen. */
const causeOf = (row: AlterRow): string => (row.error_message ?? '').replace(/^.*? has not finished \(.*?\): /, '')

/** Throws PartlyFailed if some topics were refused, and an Error if all were. */
export async function runRecopy(context: CommandContext, recopy: Recopy): Promise<void> {
  const dryRun = recopy.rehearsed ?? (await recopy.request({ validateOnly: true }))
  printRecopies(context, dryRun)
  const preview = dryRun.map(row => refusedForHistory(row, recopy))
  const history = historyRefusal(dryRun, recopy)
  const chosen = accepted(preview)
  if (history !== undefined && chosen.length === 0) throw new Error(history)
  // The warnings name clients that the operator must stop, so they cannot wait for the result.
  const shown = new Set(chosen.flatMap(row => row.warnings))
  if (!(await recopy.confirm(chosen))) printWarnings(context, warningsOf(chosen))
  await checkExportDirectory(recopy)
  // An export has the mirror's name, and its records belong in the source's topic.
  const configs = await context.admin.describeLinkConfigs(recopy.link)
  const prefix = configs.find(({ name }) => name === 'cluster.link.prefix')?.value ?? ''

  const run = new Run(context, recopy, preview)
  try {
    await context.terminal.interruptible(signal =>
      run.restoreAll(signal).catch(async error => {
        await run.keepOnlyMirrors()
        if (!signal.aborted || error instanceof Interrupted) throw error
        throw new Interrupted('\nStopped. The copies that have begun continue.')
      }),
    )
  } finally {
    const rows = run.results.map(row => ({ ...row, warnings: row.warnings.filter(text => !shown.has(text)) }))
    if (recopy.report) recopy.report(rows, run.files)
    else if (rows.length > 0 || preview.length === 0)
      printRestoreRows(context, rows, { byPartition: recopy.includePartitions, files: run.files })
    printTailCommands(context, run.files, { isRepeated: run.isRepeated, prefix })
    warnOfUnreplaced(context, [...run.unreplaced])
  }
  const refusal = refusalText(run.results)
  if (refusal) throw accepted(run.results).length === 0 ? new Error(refusal) : new PartlyFailed(refusal)
}

/** A topic whose history needs consent holds up no other. */
function refusedForHistory(row: AlterRow, recopy: Recopy): AlterRow {
  const reason = historyRefusal([row], recopy)
  return reason === undefined
    ? row
    : {
        ...row,
        error_code: BAD_REQUEST,
        error_message: `The topic was left out, because ${reason}.`,
        messages_truncated: -1,
        warnings: [],
      }
}

class Run {
  readonly files: ExportedFile[] = []
  /** The topics that may be read-only, and are no mirrors yet. */
  readonly unreplaced = new Set<string>()
  isRepeated = false
  readonly #context: CommandContext
  readonly #recopy: Recopy
  readonly #preview: readonly AlterRow[]
  readonly #rows = new Map<string, AlterRow>()
  readonly #timeMs = Date.now()

  constructor(context: CommandContext, recopy: Recopy, preview: readonly AlterRow[]) {
    this.#context = context
    this.#recopy = recopy
    this.#preview = preview
    this.#keep(preview.filter(isRefused))
  }

  get results(): AlterRow[] {
    return namesOf(this.#preview).flatMap(name => this.#rows.get(name) ?? [])
  }

  /** A topic that waits for an open transaction holds up no other. */
  async restoreAll(signal: AbortSignal): Promise<void> {
    const { link, timeoutMs } = this.#recopy
    const lines = new ProgressLines(this.#context.terminal)
    let pending = accepted(this.#preview)
    if (pending.length > 0) await this.#joinEarlierRun(signal)
    const deadlineMs = performance.now() + (timeoutMs ?? FENCE_MS)
    while (pending.length > 0) {
      const isLast = performance.now() > deadlineMs
      const rows = await this.#fence(pending, signal)
      pending = isLast ? [] : rows.filter(isUnfinished)
      this.#keep(rows.filter(row => !row.recopy))
      const diverged = rows.filter(row => row.recopy)
      if (diverged.length > 0) {
        lines.end()
        await this.#replace(diverged, signal)
      } else if (pending.length > 0) {
        lines.show(pending.map(row => ({ name: row.mirror_topic_name, text: `waiting, ${causeOf(row)}` })))
        await delay(RETRY_MS, undefined, { signal })
      }
    }
    signal.throwIfAborted()
    const resumed = namesOf(accepted(this.results).filter(row => !row.recopy))
    if (timeoutMs !== undefined && resumed.length > 0)
      await waitUntil(this.#context, resumed, {
        link,
        action: 'truncate-and-restore',
        timeoutMs,
        startMs: performance.now(),
      })
  }

  /** After a failure, the acceptance of a restore does not prove that the topic has become a mirror. */
  async keepOnlyMirrors(): Promise<void> {
    const rows = accepted(this.results)
    if (rows.length === 0) return
    const mirrors = await this.#context.admin.listMirrors(this.#recopy.link).catch(() => [])
    const restored = new Set(
      mirrors.flatMap(mirror => (hasCompleted('truncate-and-restore', mirror) ? mirror.mirror_topic_name : [])),
    )
    const unfinished = {
      error_code: UNAVAILABLE,
      error_message: 'The restore was accepted, but the topic is not known to be a mirror yet.',
    }
    this.#keep(rows.filter(row => !restored.has(row.mirror_topic_name)).map(row => ({ ...row, ...unfinished })))
  }

  /** A pattern also selects the mirrors that an interrupted run has created. Their copies may still be incomplete. */
  async #joinEarlierRun(signal: AbortSignal): Promise<void> {
    if (this.#rows.size === 0) return
    const mirrors = await this.#context.admin.listMirrors(this.#recopy.link)
    const earlier = mirrors.flatMap(({ mirror_topic_name: name, mirror_status: status }) =>
      status === 'ACTIVE' && this.#rows.has(name) ? name : [],
    )
    this.isRepeated = earlier.length > 0
    for (const name of earlier) this.#rows.delete(name)
    await this.#awaitCopies(earlier, signal)
  }

  /** A row with `recopy` is that of a fenced topic whose ranges are final. The other topics resume, or are refused. */
  async #fence(pending: readonly AlterRow[], signal: AbortSignal): Promise<AlterRow[]> {
    const { request, timeoutMs = 0 } = this.#recopy
    for (const name of namesOf(pending)) this.unreplaced.add(name)
    const send = (): Promise<AlterRow[]> => request({ awaitExport: true }, namesOf(pending))
    return await (timeoutMs > 0 ? retryWhileAway(send, { deadlineMs: performance.now() + timeoutMs, signal }) : send())
  }

  async #replace(diverged: readonly AlterRow[], signal: AbortSignal): Promise<void> {
    const { request, timeoutMs } = this.#recopy
    this.files.push(
      ...(await exportRecopies(this.#context, diverged, { ...this.#recopy, timeMs: this.#timeMs, signal })),
    )
    for (const wave of timeoutMs === undefined ? [namesOf(diverged)] : wavesOf(diverged)) {
      signal.throwIfAborted()
      const exported = this.files.flatMap(({ topic, range }) => (wave.includes(topic) ? range : []))
      const rows = await request({ exported, retryTimeoutMs: timeoutMs }, wave)
      this.#keep(rows)
      await this.#awaitCopies(namesOf(accepted(rows)), signal)
    }
  }

  async #awaitCopies(topics: readonly string[], signal: AbortSignal): Promise<void> {
    const { link, timeoutMs } = this.#recopy
    if (timeoutMs !== undefined && topics.length > 0)
      await waitForCopies(this.#context, topics, { link, timeoutMs, signal })
  }

  #keep(rows: readonly AlterRow[]): void {
    for (const row of rows) this.#rows.set(row.mirror_topic_name, row)
    for (const name of namesOf(accepted(rows))) this.unreplaced.delete(name)
  }
}

function warnOfUnreplaced(context: CommandContext, topics: readonly string[]): void {
  if (topics.length === 0) return
  printWarnings(context, [
    `The command has not replaced ${listed(topics)}. Such a topic keeps its records, and may stay read-only. ` +
      'To continue, repeat the command. To make the topic writable instead, run lockstep mirror failover.',
  ])
}
