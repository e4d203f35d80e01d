/** Prints the result of a failover or its dry run on a screen: what is lost, repeated and at risk, and the next step. */

import type { AlterRow } from '../../../rest/schemas/mirrors.ts'
import type { SetOutcome } from '../../../rest/text/consistency-text.ts'
import { failoverSummary, type Risk } from '../../../rest/text/failover-text.ts'
import type { CommandContext } from '../../context.ts'
import { styled } from '../../printable-terminal.ts'
import { singleLine, wrapText } from '../../text-width.ts'
import { counted } from '../../words.ts'

/** The command can print two more lines: the announcement of a dry run, and an error. */
const LINES_MAX = 23
const SET_LINES_MAX = 8
const INPUT_LINES_MAX = 6
/** What a shortened first finding leaves for the others. */
const OTHER_LINES_MIN = 2
const INDENT = ' '.repeat(10)

export const showsSummary = ({ format, terminal }: CommandContext, details: boolean | undefined): boolean =>
  format === 'human' && terminal.outIsScreen && !details

interface Frame {
  readonly headline: string
  readonly sets: readonly SetOutcome[]
  readonly next: string
  /** How to see the details. A command stays on one line, so that it can be copied. */
  readonly details: string
}

export function printFailoverSummary({ terminal }: CommandContext, rows: readonly AlterRow[], frame: Frame): void {
  const wrap = (text: string, margin: number): string[] =>
    wrapText(singleLine(text), Math.max(20, terminal.columns() - margin)).split('\n')
  const section = (heading: string, lines: readonly string[]): string[] =>
    lines.map((line, index) => (index === 0 ? styled(terminal, 'bold', heading.padEnd(INDENT.length)) : INDENT) + line)
  const text = (heading: string, value: string): string[] => section(heading, wrap(value, INDENT.length))
  const item = (value: string): string[] =>
    wrap(value, INDENT.length + 2).map((line, index) => (index === 0 ? '- ' : '  ') + line)
  const { lost, repeated, risks } = failoverSummary(rows)
  const hasEffect = rows.some(row => !row.error_code && row.partitions.length > 0)
  const before = [
    ...wrap(frame.headline, 0),
    ...section('Sets', fitted(frame.sets, SET_LINES_MAX, item)),
    ...(hasEffect ? [...text('Lost', lost), ...text('Repeated', repeated)] : []),
  ]
  // The screen itself wraps a command.
  const height = (lines: readonly string[]): number =>
    lines.reduce((sum, line) => sum + Math.max(1, Math.ceil((INDENT.length + line.length) / terminal.columns())), 0)
  const commands = frame.sets.flatMap(({ writeBack }) =>
    writeBack ? [...wrap(writeBack.text, INDENT.length), singleLine(writeBack.command)] : [],
  )
  const inputs =
    height(commands) > INPUT_LINES_MAX
      ? wrap('The details have the command that writes the exported inputs back.', INDENT.length)
      : commands
  const after = [...text('Next', frame.next), ...section('Details', [singleLine(frame.details)])]
  const listed = fitted(risks, LINES_MAX - before.length - height(inputs) - after.length, item)
  terminal.out(`${[...before, ...section('Check', listed), ...section('Inputs', inputs), ...after].join('\n')}\n`)
}

/** Names as many risks as fit, and then gives the most serious ones their full text. */
function fitted(risks: readonly Risk[], linesMax: number, item: (text: string) => string[]): string[] {
  const forms = risks.map(({ brief, full }) => ({ brief: item(brief), full: item(full) }))
  const shown = forms.map(({ brief, full }) => (full.length <= brief.length ? full : brief))
  const rest = (): string[] =>
    shown.length < risks.length ? item(`${counted(risks.length - shown.length, 'more finding')} in the details.`) : []
  const lines = (): string[] => [...shown.flat(), ...rest()]
  // The most serious risk keeps its remedy, even if less serious ones have to go.
  const first = forms[0]?.full ?? []
  const room = linesMax - Math.min(OTHER_LINES_MIN, shown.slice(1).flat().length)
  if (first.length > 0 && first.length < linesMax) shown[0] = first
  else if (first.length > room && room > 2) shown[0] = [...first.slice(0, room - 1), '  … The details have the rest.']
  while (shown.length > 0 && lines().length > linesMax) shown.pop()
  for (const [index, brief] of shown.entries()) {
    const full = forms[index]?.full ?? brief
    if (lines().length - brief.length + full.length <= linesMax) shown[index] = full
  }
  return lines()
}
