/** `lockstep mirror promote`, `failover` and the other mirror actions: confirm, run, print and optionally wait. */

import { lacksResult, withStoredResults } from '../../../admin/start-mirror-action.ts'
import {
  type MirrorAction,
  type MirrorActionOptions,
  mirrorActions,
  RESTART_CLIENTS,
} from '../../../core/vocabulary/mirror-actions.ts'
import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import { setOutcomes, withoutSetWarnings } from '../../../rest/text/consistency-text.ts'
import type { CommandAction } from '../../command-row.ts'
import { type CommandContext, confirm } from '../../context.ts'
import { PartlyFailed } from '../../failure.ts'
import { lengthOfTime } from '../../number-option.ts'
import { announceDryRun, printWarnings } from '../../output.ts'
import { wrapText } from '../../text-width.ts'
import { UsageError } from '../../usage-error.ts'
import { dryRunWarnings } from '../mirror-warnings.ts'
import { isRefused, printAlterRows, refusalText } from './alter-rows.ts'
import { printFailover } from './failover-report.ts'
import { showsSummary } from './failover-summary.ts'
import { PROMPTS } from './prompts.ts'
import { checkRecopyOptions, historyRefusal, printRecopies, type RecopyOptions } from './recopy.ts'
import { printRestoreRows } from './restore-rows.ts'
import { type Request, runRecopy } from './run-recopy.ts'
import { waitUntil } from './wait.ts'

interface Options extends MirrorActionOptions, RecopyOptions {
  readonly pattern?: string
  readonly force?: boolean
  /** Empty for the default timeout. */
  readonly wait?: string
  readonly includePartitions?: boolean
  readonly details?: boolean
}

/** The command throws PartlyFailed if some topics were refused, and an Error if all were. */
export function mirrorActionCommand(action: MirrorAction): CommandAction<Options> {
  return async (context, topics, options) => {
    const { link, pattern, dryRun = false, wait } = options
    const timeoutMs = wait === undefined ? undefined : lengthOfTime('--wait', wait || '5m')
    if (topics.length > 0 === (pattern !== undefined)) throw new UsageError('specify topic names or --pattern')
    checkRecopyOptions(options)
    const request: Request = (more, selection = pattern === undefined ? topics : { pattern }) =>
      context.admin.alterMirrors(link, action, selection, {
        ...options,
        ...more,
        onUnavailable: error => context.terminal.err(`Retrying: ${error.message}\n`),
      })

    if (options.recopy && !dryRun) {
      const confirmRecopy = (preview: readonly AlterRow[]) =>
        confirmAction(context, action, options, async () => [...preview])
      return await runRecopy(context, { ...options, request, timeoutMs, confirm: confirmRecopy })
    }
    if (!dryRun) await confirmAction(context, action, options, () => request({ validateOnly: true }))
    const startMs = performance.now()
    const response = await request({ validateOnly: dryRun, retryTimeoutMs: dryRun ? undefined : timeoutMs })
    // The summary has the next step, and a line for each topic would push it off the screen.
    const isQuiet = action === 'failover' && showsSummary(context, options.details)
    const names = accepted(response).map(row => row.mirror_topic_name)
    const waitForAll = async (): Promise<void> => {
      if (timeoutMs !== undefined && !dryRun && names.length > 0)
        await waitUntil(context, names, { link, action, timeoutMs, startMs, isQuiet })
    }
    // A failover that needs a retry has its warnings only once it has finished.
    const waited = action === 'failover' && response.some(lacksResult) ? waitForAll() : undefined
    await waited?.catch(() => {})
    const rows = waited ? await withStoredResults(response, () => context.admin.describeFailover(link)) : response
    if (dryRun) announceDryRun(context)
    if (dryRun) printRecopies(context, rows)
    if (action === 'truncate-and-restore')
      printRestoreRows(context, rows, { byPartition: options.includePartitions, files: [] })
    else if (action === 'failover') printFailover(context, rows, { ...options, isDry: dryRun })
    else printAlterRows(context, rows, dryRun)
    const history = dryRun ? historyRefusal(rows, options) : undefined
    if (history !== undefined) printWarnings(context, [`${history}.`])
    await (waited ?? waitForAll())
    if (mirrorActions[action].movesClients && !dryRun && names.length > 0 && !isQuiet)
      printNextStep(context, wait !== undefined)
    const refusal = refusalText(rows)
    if (refusal !== undefined) throw names.length === 0 ? new Error(refusal) : new PartlyFailed(refusal)
  }
}

async function confirmAction(
  context: CommandContext,
  action: MirrorAction,
  options: Options,
  dryRun: () => Promise<AlterRow[]>,
): Promise<boolean> {
  const prompt = PROMPTS[action]
  if (!prompt || options.force || !context.terminal.interactive) return false
  const preview = accepted(await dryRun()).map(withoutSetWarnings)
  const sets = setOutcomes(preview, Date.now()).map(({ full }) => full)
  const warnings = new Set([
    ...sets,
    ...dryRunWarnings(preview).map(asSentence),
    ...preview.flatMap(row => row.warnings),
  ])
  const impact = prompt(preview, options).filter(Boolean).join(' ')
  const question = [impact, ...warnings, 'Continue?'].join(warnings.size > 0 ? '\n' : ' ')
  if (preview.length > 0) await confirm(context, false, async () => question)
  return preview.length > 0
}

function printNextStep({ format, terminal }: CommandContext, hasWaited: boolean): void {
  if (format !== 'human') return
  const text = hasWaited ? RESTART_CLIENTS : `When the action has completed: ${RESTART_CLIENTS}`
  terminal.err(`${wrapText(text, terminal.columns())}\n`)
}

const asSentence = (text: string): string => text.replace(/\.?$/, '.')

const accepted = (rows: readonly AlterRow[]): AlterRow[] => rows.filter(row => !isRefused(row))
