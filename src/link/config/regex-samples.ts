/** Derives names from a REGEX filter, so that a link can check its permissions for the names that the filter selects. */

export interface RegexSample {
  /** The literal text that the alternative begins with. */
  readonly start: string
  /** True if the alternative is only that text. */
  readonly isLiteral: boolean
  /** A guess at a name that the alternative matches. The caller must test it against the filter. */
  readonly name: string
}

/** Nested groups multiply the alternatives, and each one costs a request. */
const ALTERNATIVES_MAX = 100
const INNERMOST_GROUP = /\((?:\?(?:[a-zA-Z-]*:?|P?<\w+>)(?!P?<))?([^()]*)\)(?:([?*])|\+|\{[\d,]+\})?/
const TERM = /(\[.+?\]|\\.|.)([*?+]|\{(\d+)[\d,]*\})?\??/g
/** An unescaped dot is usually meant as a dot. */
const LITERAL = /^(?:[\w.-]|\\[.-])$/
const CHARACTERS = [...'QZXJKVWYBFGHMPUCDLNRSTAEIOqzxjkvwybfghmpucdlnrstaeio9876543210_-.']

export const regexSamples = (regex: string): RegexSample[] => alternativesOf(regex).map(sampleOf)

function alternativesOf(regex: string): string[] {
  let texts = [regex]
  while (texts.some(text => INNERMOST_GROUP.test(text)))
    texts = [...new Set(texts.flatMap(withoutOneGroup))].slice(0, ALTERNATIVES_MAX)
  return [...new Set(texts.flatMap(text => text.split('|')))].slice(0, ALTERNATIVES_MAX)
}

function withoutOneGroup(text: string): string[] {
  const [group, body = '', optional] = INNERMOST_GROUP.exec(text) ?? []
  if (group === undefined) return [text]
  return [...body.split('|'), ...(optional ? [''] : [])].map(choice => text.replace(INNERMOST_GROUP, () => choice))
}

function sampleOf(alternative: string): RegexSample {
  let [start, name, isLiteral] = ['', '', true]
  for (const [, atom = '', quantifier, count = 1] of alternative.replace(/^\^|\$$/g, '').matchAll(TERM)) {
    const isFixed = quantifier === undefined && LITERAL.test(atom)
    name += isFixed ? atom.slice(-1) : characterOf(atom).repeat(Number(count))
    isLiteral &&= isFixed
    if (isLiteral) start = name
  }
  return { start, isLiteral, name }
}

function characterOf(atom: string): string {
  try {
    const pattern = new RegExp(atom)
    return CHARACTERS.find(character => pattern.test(character)) ?? atom.slice(-1)
  } catch {
    return ''
  }
}
