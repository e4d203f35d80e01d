/** `lockstep mirror failover-report`, and the output of `lockstep mirror failover`. */
import { isStillRunning } from '../../../admin/start-mirror-action.ts'
import { listed } from '../../../core/listed.ts'
import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import { type SetOutcome, setOutcomes, withoutSetWarnings } from '../../../rest/text/consistency-text.ts'
import { estimateText, hadStopped } from '../../../rest/text/failover-text.ts'
import type { CommandAction } from '../../command-row.ts'
import type { CommandContext } from '../../context.ts'
import { printData, printText, printWarnings } from '../../output.ts'
import { singleLine } from '../../text-width.ts'
import { counted, dateText } from '../../words.ts'
import { isRefused, lossOf, printAlterRows } from './alter-rows.ts'
import { printFailoverSummary, showsSummary } from './failover-summary.ts'

interface Options {
  readonly link: string
  readonly details?: boolean
}

const MOVE_CLIENTS = 'Stop the clients, then change their address to this cluster, then start them.'
export const AWAIT_END = 'The failover has not finished. Move the clients only once its report has all their topics.'

/** A client that joins a group of a set too early keeps the failover from setting its offsets. */
const lastStep = (rows: readonly AlterRow[], sets: readonly SetOutcome[]): string =>
  rows.some(isStillRunning) || sets.some(set => set.isUnfinished) ? AWAIT_END : MOVE_CLIENTS

const detailsCommand = (link: string): string => `lockstep mirror failover-report --link ${link} --details`

export function printFailover(
  context: CommandContext,
  rows: readonly AlterRow[],
  options: Options & { readonly isDry: boolean },
): void {
  const { link, details, isDry } = options
  if (!showsSummary(context, details) || rows.length === 0) return printDetails(context, rows, Date.now(), isDry)
  const sets = setOutcomes(rows, Date.now())
  const accepted = rows.filter(row => !isRefused(row))
  const finished = accepted.filter(row => isDry || !isStillRunning(row))
  const isAtRisk = accepted.some(row => row.retention_bytes_at_risk)
  const hasBegun = accepted.length > 0 || rows.some(isStillRunning)
  const steps = [
    rows.some(row => isRefused(row) && !isStillRunning(row) && !hadStopped(row)) &&
      'Fix the cause of each refusal, and repeat the command for those topics.',
    rows.some(hadStopped) && 'If an earlier failover has stopped a mirror, its report has the result.',
    accepted.length > 0 && isDry && 'Stop the clients that still reach the source, and run this without --dry-run.',
    isAtRisk &&
      (isDry ? 'Add --keep-retention to keep the old data.' : 'To keep the old data, raise the retention now.'),
    hasBegun && !isDry && lastStep(rows, sets),
  ]
  printFailoverSummary(context, rows, {
    headline: `${isDry ? 'Would fail' : 'Failed'} over ${finished.length} of ${counted(rows.length, 'topic')} of link "${link}".`,
    sets,
    next: steps.filter(Boolean).join(' '),
    details: !isDry && (accepted.length > 0 || rows.some(hadStopped)) ? detailsCommand(link) : 'Add --details.',
  })
}

export function printDetails(context: CommandContext, rows: readonly AlterRow[], atMs: number, isDry: boolean): void {
  if (context.format !== 'human') return printAlterRows(context, rows, isDry)
  printAlterRows(context, rows.map(withoutSetWarnings), isDry)
  for (const { full, writeBack } of setOutcomes(rows, atMs, Infinity)) {
    context.terminal.out('\n')
    printText(context.terminal, writeBack ? `${full} ${writeBack.text}` : full)
    if (writeBack) context.terminal.out(`${singleLine(writeBack.command)}\n`)
  }
  const estimate = estimateText(rows)
  printWarnings(context, [...lossOf(rows, isDry), ...(estimate ? [`Also repeated: ${estimate}`] : [])])
}

export const showFailoverReport: CommandAction<Options> = async (context, _args, { link, details }) => {
  const { time_ms: timeMs, data: rows, unfinished_topics: unfinished } = await context.admin.describeFailover(link)
  if (context.format !== 'human')
    return printData(context, { time_ms: timeMs, topics: rows, ...(unfinished && { unfinished_topics: unfinished }) })
  if (timeMs === null && unfinished)
    return printText(
      context.terminal,
      `The failover has not finished for ${listed(unfinished)}. lockstep mirror describe shows what it waits for.`,
    )
  if (timeMs === null) return printText(context.terminal, `No mirror topic of link "${link}" is failed over.`)
  const headline = `Failed over ${counted(rows.length, 'topic')} of link "${link}" by ${dateText(timeMs)} UTC.`
  const sets = setOutcomes(rows, timeMs)
  if (!details)
    return printFailoverSummary(context, rows, {
      headline,
      sets,
      next: unfinished ? AWAIT_END : lastStep(rows, sets),
      details: detailsCommand(link),
    })
  printText(context.terminal, `${headline}\n`)
  printDetails(context, rows, timeMs, false)
}
