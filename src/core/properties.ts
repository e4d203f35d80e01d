/** Parses Java properties, with line numbers; used for node files, link files and `${file:...}` references. */
import { type Pair, parse, parseLines } from 'dot-properties'

export interface Property {
  readonly name: string
  /** Without surrounding blanks, as Kafka reads it. */
  readonly value: string
  /** The line on which the property begins, counted from 1. */
  readonly line: number
}

/**
 * The properties of a text from `decodeUserText`, in order, repeated names included. Unlike in Java, a JSON filter,
 * a JAAS entry or a PEM block may span several lines without backslashes, because that is how people paste them.
 */
export function parseProperties(text: string): Property[] {
  const entries: { name: string; lines: string[]; line: number }[] = []
  let line = 1
  let counted = 0
  for (const node of parseLines(text, true)) {
    if (node.type !== 'PAIR') continue
    const { key, value, range } = node as Required<Pair>
    for (; counted < range[0]; counted++) if (text[counted] === '\n') line++
    const source = text.slice(range[0], range[3])
    const previous = entries.at(-1)
    if (previous && continues(previous, source)) previous.lines.push(String(parse(`_=${source}`)['_']).trim())
    else entries.push({ name: key.trim(), lines: [value.trim()], line })
  }
  return entries
    .map(({ name, lines, line }) => ({ name, value: lines.join('\n').trim(), line }))
    .filter(({ name, value }) => name !== '' || value !== '')
}

/** True if the line `source` cannot be a property of its own, and belongs to the value before it. */
function continues({ name, lines }: { name: string; lines: readonly string[] }, source: string): boolean {
  const last = lines.at(-1) ?? ''
  if (name.endsWith('.filters')) return /^[[\]{}",]/.test(source)
  if (name.endsWith('sasl.jaas.config')) {
    if (last === '') return /^[\w.]+LoginModule\b/.test(source)
    return !/[;}]$/.test(last) && /^(;|required\b|[\w.-]+\s*=\s*["']|[\w.-]+=\S*;\s*$|[a-z]+[A-Z]\w*=)/.test(source)
  }
  if (/^-----(BEGIN|END)/.test(source)) return true
  const isPem = lines.slice(0, 2).some(line => line.startsWith('-----BEGIN '))
  return isPem && !/-----END [A-Z0-9 ]+-----$/.test(last) && /^[A-Za-z0-9+/=\\\s]+$/.test(source)
}

/** The items of a comma-separated value, trimmed and without empty ones. */
export const itemsOf = (text: string | undefined): string[] =>
  (text ?? '').split(',').flatMap(item => item.trim() || [])
