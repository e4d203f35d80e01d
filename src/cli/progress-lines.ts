/**
 * Progress on standard error: on a screen a line for each thing, written over; elsewhere a line for each change. Used
 * by --wait and verify.
 */

import { control } from './printable-terminal.ts'
import type { Terminal } from './terminal.ts'
import { singleLine, truncateText, wrapText } from './text-width.ts'

export interface ProgressLine {
  readonly name: string
  readonly text: string
}

/** More lines than this are not written over: they would not fit the screen. */
const MARGIN_ROWS = 2
/** A retry cycles through a few states. A line is not repeated while it is among the last ones of its subject. */
const RECENT_LINES = 4

export class ProgressLines {
  readonly #terminal: Terminal
  readonly #shown = new Map<string, readonly string[]>()
  #height = 0
  #truncated: readonly ProgressLine[] = []

  constructor(terminal: Terminal) {
    this.#terminal = terminal
  }

  show(lines: readonly ProgressLine[]): void {
    const { columns, rows, errIsScreen, outIsScreen } = this.#terminal
    // Only a screen whose size is known can be written over.
    if (errIsScreen && outIsScreen && lines.length <= rows() - MARGIN_ROWS) this.#overwrite(lines, columns())
    else this.#append(lines)
  }

  /** What was shown stays. */
  end(): void {
    this.#height = 0
  }

  /** Repeats, in full, the lines of the last `show` that did not fit the screen. */
  finish(): void {
    for (const { name, text } of this.#truncated)
      this.#terminal.err(`${wrapText(`${name}: ${singleLine(text)}`, this.#terminal.columns())}\n`)
  }

  #append(lines: readonly ProgressLine[]): void {
    for (const { name, text } of lines) {
      const recent = this.#shown.get(name) ?? []
      if (recent.includes(text)) continue
      this.#shown.set(name, [...recent, text].slice(-RECENT_LINES))
      this.#terminal.err(`${name}: ${singleLine(text)}\n`)
    }
  }

  /** One write, so that nothing flickers. */
  #overwrite(lines: readonly ProgressLine[], columns: number): void {
    const width = Math.max(...lines.map(({ name }) => name.length))
    const up = this.#height > 0 ? control(`${this.#height}A`) : ''
    const whole = (line: ProgressLine): string => singleLine(`${line.name.padEnd(width)}  ${line.text}`)
    const text = lines.map(line => `${truncateText(whole(line), columns)}${control('K')}\n`).join('')
    this.#truncated = lines.filter(line => truncateText(whole(line), columns) !== whole(line))
    this.#height = lines.length
    this.#terminal.err(`${up}${text}`)
  }
}
