/** Measures, wraps, truncates and pads text in terminal columns. */
import truncatedWidth from 'fast-string-truncated-width'
import stringWidth from 'fast-string-width'
import { wrapAnsi } from 'fast-wrap-ansi'
import { printableLine, printableText } from '../core/printable.ts'

export const displayWidth = (text: string): number => stringWidth(text)

/** Text as the terminal will show it on one line, so that it can be measured. */
export const singleLine = (text: string): string => printableLine(text.replace(/[\t\n]+/g, ' '))

export function truncateText(text: string, width: number): string {
  const { index, ellipsed } = truncatedWidth(text, { limit: width, ellipsis: '…' })
  return text.slice(0, index) + (ellipsed ? '…' : '')
}

export const longestWord = (text: string): number => Math.max(...text.split(' ').map(displayWidth))

/** A line that fits keeps its indentation, and a prompt keeps its trailing space. */
export const wrapText = (text: string, width: number): string =>
  printableText(text).replace(/^.*\S/gm, line =>
    displayWidth(line) <= width ? line : wrapAnsi(line, width, { hard: true }),
  )

/** A command in backticks, or one that runs to the end of its sentence. */
const COMMAND = /`[^`\n]+`|\b(?:lockstep|kafka-[\w-]+\.sh) .*?(?=\. |$)/gm
/** A private-use character that stands for a space at which no line may break. */
const GLUE = '\ue000'

/** Wraps between words only. A long word or a command stays on one line, so that it can be copied. */
export const wrapMessage = (text: string, width: number): string =>
  printableText(text).replace(/^.*\S/gm, line => {
    if (displayWidth(line) <= width) return line
    const glued = line.replace(COMMAND, command => command.replaceAll(' ', GLUE))
    const indent = ' '.repeat(line.search(/\S/))
    return wrapAnsi(glued, Math.max(1, width - indent.length))
      .replaceAll(GLUE, ' ')
      .replace(/^/gm, indent)
  })

const padding = (text: string, width: number): string => ' '.repeat(Math.max(0, width - displayWidth(text)))
export const padStart = (text: string, width: number): string => padding(text, width) + text
export const padEnd = (text: string, width: number): string => text + padding(text, width)
