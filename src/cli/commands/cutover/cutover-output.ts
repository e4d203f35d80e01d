/** Prints the readiness report and the result of a cutover. */

import { durationText } from '../../../core/duration-text.ts'
import { remedyCommands } from '../../../core/vocabulary/findings.ts'
import { RESTART_CLIENTS } from '../../../core/vocabulary/mirror-actions.ts'
import type { CutoverData, ReadinessData } from '../../../rest/schemas/cutover.ts'
import { blockText, writableText } from '../../../rest/text/cutover-text.ts'
import type { CommandContext } from '../../context.ts'
import { printCommands, printData, printRows, printText, printWarnings } from '../../output.ts'
import { counted } from '../../words.ts'

type Finding = ReadinessData['checks'][number]['findings'][number]

const FINDINGS_SHOWN = 5
const GRANTING =
  "To grant access, set DESTINATION to the brokers' address, ADMIN_FILE to an administrator's client file and PRINCIPAL to an application's User:NAME:"

const findingText = ({ subject, message }: Finding): string => `${subject}: ${message}`

/** A screen omits the INFO findings, among which a warning would be lost. Piped output is complete. */
export function printReadiness(
  context: CommandContext,
  { kind: _, metadata: __, ...report }: ReadinessData,
  { details = false }: { readonly details?: boolean },
): void {
  if (context.format !== 'human') return printData(context, report)
  const isBrief = context.terminal.outIsScreen && !details
  const isShown = ({ status }: Finding): boolean => !isBrief || status !== 'INFO'
  const shownMax = details ? Number.POSITIVE_INFINITY : FINDINGS_SHOWN
  const rows = report.checks.flatMap(({ name, status, findings: all }) => {
    const findings = all.filter(isShown)
    if (findings.length === 0) return [{ name, status, text: '' }]
    const more = `${findings.length - shownMax} more; ${isBrief ? '--details' : '--dry-run -o json'} lists all.`
    return findings.slice(0, shownMax + 1).map((finding, index) => ({
      name,
      status: finding.status,
      text: index < shownMax ? findingText(finding) : more,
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
  const findings = report.checks.flatMap(check => check.findings)
  const hidden = findings.filter(finding => !isShown(finding)).length
  if (hidden > 0) printText(context.terminal, `\n--details shows ${counted(hidden, 'INFO finding')}.`)
  const grants = remedyCommands(findings)
  if (grants.length > 0) {
    printText(context.terminal, `\n${GRANTING}`)
    printCommands(context.terminal, grants, 'with --dry-run -o json')
  }
  if (report.ready) context.terminal.out(`\nReady to cut over ${counted(report.mirror_topic_names.length, 'topic')}.\n`)
}

/** For the lines above the prompt, because the report may have scrolled away, and other formats do not print it. */
export function readinessWarnings({ checks }: ReadinessData): string[] {
  const warnings = checks.flatMap(({ findings }) => findings.filter(({ status }) => status === 'WARNING'))
  const more = warnings.length - FINDINGS_SHOWN
  return [
    ...warnings.slice(0, FINDINGS_SHOWN).map(finding => `Warning: ${findingText(finding)}`),
    ...(more > 0 ? [`… and ${more} more; --dry-run --details lists all.`] : []),
  ]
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
