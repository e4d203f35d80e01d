/** Translates MirrorMaker's lists of Java regular expressions into name filters that match the same names. */
import { ConfigValueError } from '../../core/config-rows.ts'
import type { NameFilter } from '../../link/config/name-filters.ts'
import { compileNameRegex } from '../../link/config/name-regex.ts'

export type NamePattern = Pick<NameFilter, 'name' | 'patternType'>

/** Quoted text, an escape, a character class, the start of a group, a repeat count or one character. */
const TOKEN =
  /\\Q.*?(?:\\E|$)|\\[pPx]\{[^}]*\}|\\u[\da-fA-F]{4}|\\.|\[\^?\]?(?:\\Q.*?\\E|\\.|[^\]\\])*\]|\(\?(?:<[a-zA-Z]\w*>|[a-zA-Z-]*[:)])|\{\d+(?:,\d*)?\}|./gsu
const ESCAPE = /\\Q.*?(?:\\E|$)|\\[pPx]\{[^}]*\}|\\u[\da-fA-F]{4}|\\./gsu
const POSIX_CLASS = /^\\([pP])\{(Lower|Upper|ASCII|Alpha|Digit|Alnum|Punct|Graph|Print|Blank|Cntrl|XDigit|Space)\}$/
/** Escapes that mean the same in both syntaxes, and back-references, which `compileNameRegex` explains. */
const SHARED_ESCAPE = /^\\([^a-zA-Z0]|[dDwWsSbBAztnrfaxkpP]|x\{\w+\}|[pP]\{[LMNPSZ][a-z]?\})$/
const FLAGS = /^\(\?([a-zA-Z-]+)[:)]$/
const LITERAL = /^([^\\.[\](){}*+?^$|]|\\[^a-zA-Z\d])$/u

/** A property takes 100 expressions of 1,000 characters and 32 KiB of JSON, for inclusions and exclusions together. */
const EXPRESSIONS_MAX = 30
const LIST_LENGTH_MAX = 8000
const JOINED_LENGTH_MAX = 900

export const quoted = (text: string): string => text.replace(/[\\.[\](){}*+?^$|]/g, '\\$&')

/**
 * MirrorMaker splits the list at every comma, joins the items with `|` and matches whole names. A group or a flag can
 * therefore span items. Each problem is a sentence about an alternative that is missing from the patterns.
 */
export function translatePatterns(
  list: string,
  { dropsRepeatedItems }: { readonly dropsRepeatedItems: boolean },
): { patterns: NamePattern[]; problems: string[] } {
  const items = list.trim().split(/\s*,\s*/)
  const joined = (dropsRepeatedItems ? [...new Set(items)] : items).join('|')
  const patterns: NamePattern[] = []
  const problems: string[] = []
  let flags = ''
  for (const tokens of alternativesOf(joined.match(TOKEN) ?? [])) {
    try {
      if (tokens.length > 0) patterns.push(patternOf(flags, tokens))
    } catch (error) {
      if (!(error instanceof ConfigValueError)) throw error
      problems.push(`The pattern '${tokens.join('').slice(0, 200)}' ${error.message}.`)
    }
    flags += tokens.filter((token, index) => /^\(\?[ism-]+\)$/.test(token) && depthAt(tokens, index) === 0).join('')
  }
  return { patterns, problems }
}

const depthChange = (token: string): number => (token === ')' ? -1 : /^\((.*[^)])?$/.test(token) ? 1 : 0)

const depthAt = (tokens: readonly string[], end: number): number =>
  tokens.slice(0, end).reduce((depth, token) => depth + depthChange(token), 0)

function alternativesOf(tokens: readonly string[]): string[][] {
  const alternatives: string[][] = [[]]
  let depth = 0
  for (const token of tokens) {
    depth += depthChange(token)
    if (token === '|' && depth === 0) alternatives.push([])
    else alternatives.at(-1)?.push(token)
  }
  return alternatives.flatMap(unwrapped)
}

/** Opens a long `^(a|b|…)$`, which could exceed the length of one expression. */
function unwrapped(tokens: string[]): string[][] {
  if (tokens.length < JOINED_LENGTH_MAX / 2) return [tokens]
  const [open, ...inner] = withoutAnchors(tokens)
  const isGroup = (open === '(' || open === '(?:') && inner.indexOf(')') === inner.length - 1
  return isGroup && !inner.some(token => token.startsWith('(')) ? alternativesOf(inner.slice(0, -1)) : [tokens]
}

const withoutAnchors = (tokens: readonly string[]): string[] =>
  tokens.slice(tokens[0] === '^' ? 1 : 0, tokens.at(-1) === '$' ? -1 : undefined)

function patternOf(flags: string, tokens: readonly string[]): NamePattern {
  const bare = withoutAnchors(tokens)
  const isPrefix = bare.at(-2) === '.' && bare.at(-1) === '*'
  const start = isPrefix ? bare.slice(0, -2) : bare
  if (flags === '' && start.every(token => LITERAL.test(token))) {
    const name = start.map(token => token.replace(/^\\/, '')).join('')
    if (isPrefix) return name === '' ? { name: '*', patternType: 'LITERAL' } : { name, patternType: 'PREFIXED' }
    if (name !== '' && name !== '*') return { name, patternType: 'LITERAL' }
  }
  const name = flags + tokens.map(translatedToken).join('')
  if (/\(\?[a-z]*i/.test(name) && /[^ -~]/.test(name))
    throw new ConfigValueError('ignores the case of letters outside ASCII in RE2, but not in Java. Remove the flag i')
  const regex = compileNameRegex(name)
  if (typeof regex === 'string') throw new ConfigValueError(regex)
  return { name, patternType: 'REGEX' }
}

function translatedToken(token: string): string {
  if (token === '{')
    throw new ConfigValueError('is invalid in Java too. MirrorMaker splits the list at every comma, also in {1,3}')
  if (/[^ism-]/.test(FLAGS.exec(token)?.[1] ?? '')) throw unsupported(`the flags ${token}`)
  if (token.startsWith('(?<')) return '(?:'
  if (token.startsWith('\\')) return translatedEscape(token, false)
  if (!token.startsWith('[')) return token
  // Java reads [[:alpha:]] as a nested class of five characters.
  if (token.slice(1).replace(ESCAPE, '').includes('[')) throw unsupported('a nested character class')
  return token.replace(ESCAPE, text => translatedEscape(text, true))
}

function translatedEscape(text: string, isInClass: boolean): string {
  if (text.startsWith('\\Q')) return text.replace(/^\\Q|\\E$/g, '').replace(/[^\w\u0080-\uffff]/g, '\\$&')
  if (/^\\u.{4}$/.test(text)) return `\\x{${text.slice(2)}}`
  if (text === '\\Z') return '\\z'
  const [, sign, name] = POSIX_CLASS.exec(text) ?? []
  if (name) {
    const posix = `[:${sign === 'P' ? '^' : ''}${name.toLowerCase()}:]`
    return isInClass ? posix : `[${posix}]`
  }
  if (SHARED_ESCAPE.test(text)) return text
  throw unsupported(text)
}

const unsupported = (what: string): ConfigValueError =>
  new ConfigValueError(`uses ${what}, which RE2 syntax lacks or reads differently. Write the pattern without it`)

export const isEveryName = ({ name, patternType }: NamePattern): boolean => name === '*' && patternType === 'LITERAL'

/** The one name that the user means, if any. The pattern `shop.orders` also matches names such as `shop-orders`. */
export function listedName(pattern: NamePattern): string | undefined {
  const { name, patternType } = pattern
  if (patternType === 'REGEX') return /^\^?([\w-]+(?:\\?\.[\w-]+)+)\$?$/.exec(name)?.[1]?.replaceAll('\\', '')
  return patternType === 'LITERAL' && !isEveryName(pattern) ? name : undefined
}

/** Joins the items of a long list into few expressions that match the same names. */
export function compacted(patterns: readonly NamePattern[]): NamePattern[] {
  const expressionCount = patterns.filter(({ patternType }) => patternType === 'REGEX').length
  const isLong = JSON.stringify(patterns).length > LIST_LENGTH_MAX
  if (!isLong && expressionCount <= EXPRESSIONS_MAX) return [...patterns]
  const isJoined = (pattern: NamePattern): boolean => (isLong ? !isEveryName(pattern) : pattern.patternType === 'REGEX')
  const groups: string[][] = []
  for (const expression of patterns.filter(isJoined).map(expressionOf).sort()) {
    const last = groups.at(-1)
    if (last && last.join('|').length + expression.length < JOINED_LENGTH_MAX) last.push(expression)
    else groups.push([expression])
  }
  return [
    ...patterns.filter(pattern => !isJoined(pattern)),
    ...groups.map((group): NamePattern => ({ name: alternationOf(group), patternType: 'REGEX' })),
  ]
}

function expressionOf({ name, patternType }: NamePattern): string {
  if (patternType === 'REGEX') return name.includes('(?') ? `(?:${name})` : name
  return quoted(name) + (patternType === 'PREFIXED' ? '.*' : '')
}

/** Writes the start that the expressions share only once, as in `shop.(?:orders|payments)`. */
function alternationOf(expressions: readonly string[]): string {
  const starts = expressions.map(expression => /^(?:(?:[\w.-]|\\\.)(?![*+?{]))*/.exec(expression)?.[0] ?? '')
  let shared = starts.length > 1 ? (starts[0] ?? '') : ''
  while (!starts.every(start => start.startsWith(shared))) shared = shared.replace(/\\?.$/, '')
  const rest = expressions.map(expression => expression.slice(shared.length)).join('|')
  return shared === '' ? rest : `${shared}(?:${rest})`
}
