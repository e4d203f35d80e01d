/** Compiles the expressions of REGEX filters. They have RE2 syntax, so a match takes time linear in the name. */
import { RE2JS, RE2JSSyntaxException } from 're2js'
import { ConfigValueError } from '../../core/config-rows.ts'
import { isTooLargeToCompile } from '../../core/regex-steps.ts'

const LENGTH_MAX = 1000
/** Bounds the work per character of a name. */
const INSTRUCTIONS_MAX = 2000
const CACHED_MAX = 1000

/** Tasks parse their filters in every round, so compiled expressions are kept by their text. */
const cache = new Map<string, RE2JS>()

/** Throws ConfigValueError. */
export function nameRegex(pattern: string): RE2JS {
  const cached = cache.get(pattern)
  if (cached) return cached
  const regex = compileNameRegex(pattern)
  if (typeof regex === 'string') {
    const shown = pattern.length > 80 ? `${pattern.slice(0, 80)}…` : pattern
    throw new ConfigValueError(`has the REGEX filter '${shown}', which ${regex}`)
  }
  if (cache.size >= CACHED_MAX) cache.clear()
  cache.set(pattern, regex)
  return regex
}

/** Returns the problem and its remedy, as a phrase that follows "which", if a filter cannot use the expression. */
export function compileNameRegex(pattern: string): RE2JS | string {
  if (pattern.length > LENGTH_MAX) return `is longer than ${LENGTH_MAX} characters. Split it into several filters`
  const unsupported = unsupportedSyntax(pattern)
  if (unsupported) return unsupported
  const tooLarge = 'is too large when compiled. Replace repeat counts with * or +, or split it into several filters'
  if (isTooLargeToCompile(pattern)) return tooLarge
  try {
    const regex = RE2JS.compile(pattern)
    return regex.programSize() > INSTRUCTIONS_MAX ? tooLarge : regex
  } catch (error) {
    if (!(error instanceof RE2JSSyntaxException)) throw error
    const remedy = /(^|[|(])\*/.test(pattern)
      ? 'Write .* to match any text'
      : 'Use RE2 syntax, and put a backslash before a special character to match it literally'
    return `is not a valid regular expression (${error.getDescription()}). ${remedy}`
  }
}

/** One token: quoted text, an escape, a character class, the start of a special group, or a possessive quantifier. */
const TOKEN = /\\Q.*?(?:\\E|$)|\\[pPx]\{\w*\}|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*|\(\?(?:<?[=!]|>)|[*+?}]\+/gs

/** Finds Java syntax that RE2 lacks. RE2 would accept some of it with another meaning, such as `[a&&b]` and `\12`. */
function unsupportedSyntax(pattern: string): string | undefined {
  for (const [token] of pattern.matchAll(TOKEN)) {
    const uses = (what: string, remedy: string) => `uses ${what}. RE2 syntax does not support that. ${remedy}`
    if (token === '(?>') return uses("the atomic group '(?>'", "Write '(?:' instead")
    if (token.startsWith('('))
      return uses(
        `the look-around '${token}'`,
        'Match the names with an INCLUDE filter and the exceptions with EXCLUDE',
      )
    if (/^\\[1-9k]$/.test(token)) return uses(`the back-reference '${token}'`, 'List the alternatives instead')
    if (/^[*+?}]/.test(token)) return uses(`the possessive quantifier '${token}'`, "Remove the last '+'")
    if (token.startsWith('[') && /\[|&&/.test(token.slice(1).replace(/\\.|\[:\^?\w+:\]/gs, '_')))
      return uses('a nested or intersected character class', 'List the characters in one class, and escape [ and &')
  }
  return undefined
}
