/** What commands print: tables for people, or JSON or YAML of the same facts. Called by every command. */
import type { CommandContext } from './context.ts'
import { styled } from './printable-terminal.ts'
import { type Fit, GAP, type Layout, layOut, type TextColumn } from './table-layout.ts'
import type { Terminal } from './terminal.ts'
import { displayWidth, padEnd, padStart, singleLine, wrapMessage, wrapText } from './text-width.ts'

/** One column: heading for people, key for machines. */
export interface Column<Row> {
  readonly heading: string
  readonly key: string
  readonly value: (row: Row) => unknown
  /** What people see, where that is not the value as it is. */
  readonly text?: (row: Row) => string
  /** Left out of JSON and YAML when the value is empty. */
  readonly optional?: boolean
  readonly fit?: Fit
}

/** Prints rows; an empty list says so to people and is [] for machines. */
export function printRows<Row>(
  context: CommandContext,
  rows: readonly Row[],
  view: { columns: readonly Column<Row>[]; empty: string },
): void {
  const { columns } = view
  if (context.format !== 'human') {
    const records = rows.map(row => record(row, columns))
    return printData(context, records)
  }
  if (rows.length === 0) return context.terminal.out(`${view.empty}\n`)
  printTable(
    context.terminal,
    columns.map(column => textColumn(column, rows)),
  )
}

/** Prints one thing, a line per fact. */
export function printOne<Row>(context: CommandContext, row: Row, columns: readonly Column<Row>[]): void {
  if (context.format !== 'human') return printData(context, record(row, columns))
  printFacts(
    context.terminal,
    columns.map(column => [column.heading, cell(column, row)]),
  )
}

/** Prints data as JSON or YAML; of a human format, as JSON. */
export function printData(context: CommandContext, data: unknown): void {
  context.terminal.out(context.toYaml ? context.toYaml(data) : `${JSON.stringify(data, null, 2)}\n`)
}

/** The node repeats in its responses what client mode guarantees. That needs no action, so people read it in the plan. */
export const needsAttention = (code: string | undefined): boolean => code !== 'MODE_LIMIT' && code !== 'MIRROR_EXACT'

/**
 * Prints what a command did: sentences for people, the same as data for machines. Warnings are told apart for people.
 */
export function printReport(
  context: CommandContext,
  report: {
    readonly lines: readonly string[]
    readonly data: object
    readonly warnings?: readonly string[] | undefined
    /** The codes of the first warnings. */
    readonly codes?: readonly string[] | undefined
  },
): void {
  const { lines, data, warnings = [], codes = [] } = report
  if (context.format !== 'human') return printData(context, { ...data, warnings })
  for (const line of lines) context.terminal.out(`${wrapMessage(line, context.terminal.columns())}\n`)
  const shown = warnings.filter((_, index) => needsAttention(codes[index]))
  printWarnings(context, shown)
}

/** Prints to standard error, for people only. Standard output keeps its format. */
export function printWarnings(context: CommandContext, warnings: readonly string[]): void {
  printLabelled(context, 'Warning', warnings)
}

/** Like warnings, for facts that need no action. */
export function printNotes(context: CommandContext, notes: readonly string[]): void {
  printLabelled(context, 'Note', notes)
}

function printLabelled({ format, terminal }: CommandContext, label: string, texts: readonly string[]): void {
  if (format !== 'human') return
  for (const text of texts) terminal.err(`${wrapText(`${label}: ${singleLine(text)}`, terminal.columns())}\n`)
}

/** Prints to standard error. Only a screen gets it wrapped. */
export function printError(terminal: Terminal, text: string): void {
  terminal.err(terminal.errIsScreen ? wrapMessage(text, terminal.columns()) : text)
}

/** Precedes a table that would otherwise look like the result of a real run. Standard output keeps its format. */
export function announceDryRun({ terminal }: CommandContext): void {
  terminal.err('[DRY RUN] Nothing was changed. This is what the command would do:\n')
}

/** A heading and a value a line. */
export function printFacts(terminal: Terminal, facts: readonly (readonly [string, string])[]): void {
  const width = Math.max(...facts.map(([heading]) => heading.length))
  const indent = ' '.repeat(width + GAP)
  for (const [heading, value] of facts) {
    const text = wrapText(singleLine(value), Math.max(1, terminal.columns() - indent.length)).replaceAll(
      '\n',
      `\n${indent}`,
    )
    terminal.out(`${`${styled(terminal, 'bold', heading.padEnd(width))}  ${paint(terminal, text)}`.trimEnd()}\n`)
  }
}

/** Prints a sentence, wrapped on a screen. */
export function printText(terminal: Terminal, text: string): void {
  terminal.out(`${wrapText(text, terminal.columns())}\n`)
}

const COMMANDS_SHOWN = 10

/** Prints shell commands so that they can be pasted. `where` says where to find those that are left out. */
export function printCommands(terminal: Terminal, commands: readonly string[], where: string): void {
  for (const command of commands.slice(0, COMMANDS_SHOWN))
    terminal.out(`${continued(singleLine(command), terminal.columns())}\n`)
  if (commands.length > COMMANDS_SHOWN) terminal.out(`… and ${commands.length - COMMANDS_SHOWN} more ${where}\n`)
}

/** Breaks a command between its words, in a way that a shell accepts. */
function continued(command: string, columns: number): string {
  const lines = ['']
  for (const word of command.match(/(?:'[^']*'|"[^"]*"|\\.|\S)+/g) ?? []) {
    const last = lines.pop()
    if (!last) lines.push(word)
    else lines.push(...(`${last} ${word} \\`.length > columns ? [last, `  ${word}`] : [`${last} ${word}`]))
  }
  return lines.join(' \\\n')
}

function printTable(terminal: Terminal, all: readonly TextColumn[]): void {
  const layout = layOut(all, terminal.columns())
  const { columns, facts = [], dropped = [] } = layout
  const [first] = all
  if (columns.length === 0) {
    first?.cells.forEach((_, index) => {
      if (index > 0) terminal.out('\n')
      printFacts(
        terminal,
        all.map(({ heading, cells }) => [heading, cells[index] ?? ''] as const).filter(([, value]) => value !== ''),
      )
    })
    return
  }
  if (facts.length > 0) {
    printFacts(
      terminal,
      facts.map(({ heading, cells }) => [heading, cells[0] ?? '']),
    )
    terminal.out('\n')
  }
  terminal.out(`${tableLines(terminal, layout).join('\n')}\n`)
  if (dropped.length > 0)
    printText(terminal, `\nHidden at this width: ${dropped.map(({ heading }) => heading).join(', ')}.`)
}

function tableLines(terminal: Terminal, { columns, sections = [], notes = [] }: Layout): string[] {
  const widths = columns.map(({ heading, cells }) =>
    [heading, ...cells].flatMap(text => text.split('\n')).reduce((most, line) => Math.max(most, displayWidth(line)), 0),
  )
  const rowLines = (texts: readonly string[]): string[] => {
    const cells = texts.map(text => text.split('\n'))
    return Array.from({ length: Math.max(...cells.map(({ length }) => length)) }, (_, line) =>
      columns
        .map(({ numeric }, index) => (numeric ? padStart : padEnd)(cells[index]?.[line] ?? '', widths[index] ?? 0))
        .join(' '.repeat(GAP))
        .trimEnd(),
    )
  }
  const labelled = ({ heading, cells }: TextColumn, row: number, indent: string): string =>
    wrapText(`${heading}: ${cells[row]}`, terminal.columns() - indent.length).replace(/^/gm, indent)
  // The rows of a section need not be adjacent in the list.
  const bySection = Map.groupBy(columns[0]?.cells.keys() ?? [], row =>
    sections.map(({ cells }) => cells[row]).join('\n'),
  )
  const order = [...bySection.values()].flat()
  const body = order.flatMap((row, index) => [
    ...sections
      .filter(({ cells }) => cells[row] !== cells[order[index - 1] ?? -1])
      .map(section => `\n${styled(terminal, 'bold', labelled(section, row, ''))}`),
    ...rowLines(columns.map(({ cells }) => paint(terminal, cells[row] ?? ''))),
    ...notes.filter(({ cells }) => cells[row] !== '').map(note => labelled(note, row, '  ')),
  ])
  return [...rowLines(columns.map(({ heading }) => styled(terminal, 'bold', heading))), ...body]
}

function textColumn<Row>(column: Column<Row>, rows: readonly Row[]): TextColumn {
  const values = rows.map(row => column.value(row))
  const numeric =
    values.some(value => typeof value === 'number') &&
    values.every(value => typeof value === 'number' || value === null || value === undefined)
  return { heading: column.heading, numeric, fit: column.fit, cells: rows.map(row => cell(column, row)) }
}

function record<Row>(row: Row, columns: readonly Column<Row>[]): Record<string, unknown> {
  return Object.fromEntries(
    columns
      .map(column => [column.key, column.value(row), column.optional === true] as const)
      .filter(([, value, optional]) => !(optional && (value === null || value === undefined || value === '')))
      .map(([key, value]) => [key, value ?? null]),
  )
}

function cell<Row>(column: Column<Row>, row: Row): string {
  const value = column.text ? column.text(row) : column.value(row)
  if (value === null || value === undefined) return ''
  return singleLine(typeof value === 'object' ? JSON.stringify(value) : String(value)).trim()
}

const GOOD = /^(ACTIVE|PASSED|YES|SYNCED|HEALTHY|INCLUDE|EQUAL)$/
const BAD = /^(FAILED|IN_ERROR|LINK_FAILED|UNAVAILABLE|SOURCE_UNAVAILABLE|CONFLICT|NO|DIFFERENT|UNHEALTHY)$/
const NOTED =
  /^(PAUSED|LINK_PAUSED|DEGRADED|PENDING_\w+|WARNING|UNKNOWN|NOT_TESTED|WAITING|SKIPPED|IN_USE|STALE|CLAMPED|INCOMPLETE)$/

/** Colours a text that consists of states, such as "ACTIVE (DEGRADED)". */
export function paint(terminal: Terminal, text: string): string {
  if (!/^[A-Z_\s()]+$/.test(text)) return text
  return text.replace(/\w+/g, state => {
    const colour = GOOD.test(state) ? 'green' : BAD.test(state) ? 'red' : NOTED.test(state) ? 'yellow' : undefined
    return colour === undefined ? state : styled(terminal, colour, state)
  })
}
