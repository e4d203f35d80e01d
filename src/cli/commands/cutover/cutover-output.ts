/** Prints the readiness report and the result of a cutover. */

import { durationText } from '../../../core/duration-text.ts'
import { remedyCommands } from '../../../core/vocabulary/findings.ts'
import { RESTART_CLIENTS } from '../../../core/vocabulary/mirror-actions.ts'
import type { CutoverData, ReadinessData } from '../../../rest/schemas/cutover.ts'
import { blockText, writableText } from '../../../rest/text/cutover-text.ts'
import type { CommandContext } from '../../context.ts'
import { printCommands, printData, printRows, printText, printWarnings } from '../../output.ts'
import { counted } from '../../words.ts'

const FINDINGS_SHOWN = 5
const GRANTING =
  "To grant access, set DESTINATION to the brokers' address, ADMIN_FILE to an administrator's client file and PRINCIPAL to an application's User:NAME:"

export function printReadiness(context: CommandContext, { kind: _, metadata: __, ...report }: ReadinessData): void {
  if (context.format !== 'human') return printData(context, report)
  const rows = report.checks.flatMap(({ name, status, findings }) => {
    if (findings.length === 0) return [{ name, status, text: '' }]
    const more = `${findings.length - FINDINGS_SHOWN} more; --dry-run -o json lists all.`
    return findings.slice(0, FINDINGS_SHOWN + 1).map((finding, index) => ({
      name,
      status: finding.status,
      text: index < FINDINGS_SHOWN ? `${finding.subject}: ${finding.message}` : more,
    }))
  })
  printRows(context, rows, {
    columns: [
      { heading: 'Check', key: 'check', value: row => row.name },
      { heading: 'Status', key: 'status', value: row => row.status },
      { heading: 'Finding', key: 'finding', value: row => row.text },
    ],
    empty: '',
  })
  const grants = remedyCommands(report.checks.flatMap(({ findings }) => findings))
  if (grants.length > 0) {
    printText(context.terminal, `\n${GRANTING}`)
    printCommands(context.terminal, grants, 'with --dry-run -o json')
  }
  if (report.ready) context.terminal.out(`\nReady to cut over ${counted(report.mirror_topic_names.length, 'topic')}.\n`)
}

export function printCutover(context: CommandContext, { kind: _, metadata: __, ...cutover }: CutoverData): void {
  if (context.format !== 'human') return printData(context, cutover)
  const { terminal } = context
  if (cutover.state === 'COMPLETED') {
    printRows(context, cutover.topics, {
      columns: [
        { heading: 'Topic', key: 'topic', value: topic => topic.mirror_topic_name },
        { heading: 'End Offsets by Partition', key: 'end_offsets', value: topic => topic.end_offsets.join(' ') },
      ],
      empty: '',
    })
    terminal.out(`\nTime without writers: ${durationText(cutover.time_without_writers_ms ?? 0)}\n`)
    printText(terminal, `${writableText(cutover)} ${RESTART_CLIENTS} ${blockText(cutover)}`.trimEnd())
  }
  printWarnings(context, cutover.warnings)
}
