/** Helpers that parse the JSON of filter properties, with errors that name the mistake. */
import { ConfigValueError } from '../../core/config-rows.ts'
import { messageOf } from '../../core/errors.ts'

/** Throws ConfigValueError. */
export function parsedJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    throw new ConfigValueError(`must be JSON, but ${syntaxProblem(text)}`)
  }
}

/** JSON.parse omits the position of some errors, so this searches for the longest prefix that is merely incomplete. */
function syntaxProblem(text: string): string {
  let at = 0
  for (let end = text.length; at < end;) {
    const middle = Math.ceil((at + end) / 2)
    if (isJsonPrefix(text.slice(0, middle))) at = middle
    else end = middle - 1
  }
  if (at === text.length) return `it ends at position ${at}, before all quotes and brackets are closed`
  const before = text.slice(0, at).split('\n')
  const column = (before.at(-1)?.length ?? 0) + 1
  const place = text.includes('\n') ? `line ${before.length}, column ${column}` : `position ${column}`
  const isTrailingComma = text.slice(0, at).trimEnd().endsWith(',') && /[\]}]/.test(text.charAt(at))
  const problem = `has an unexpected '${text.charAt(at)}' at ${place} of the value`
  if (text.charAt(at - 1) === '\\')
    return `${problem}; write a backslash as \\\\ in JSON, and as \\\\\\\\ in a properties file`
  return isTrailingComma ? `${problem}; remove the comma before it` : problem
}

function isJsonPrefix(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch (error) {
    const message = messageOf(error)
    return message.startsWith('Unexpected end') || message.includes(` at position ${text.length} `)
  }
}

/** Returns the fields of an object, and throws ConfigValueError for unknown ones. `what` names it in errors. */
export function fieldsOf(value: unknown, known: readonly string[], what: string): Record<string, unknown> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new ConfigValueError(`must be JSON in which ${what} is an object`)
  const unknown = Object.keys(value).find(key => !known.includes(key))
  if (unknown !== undefined)
    throw new ConfigValueError(`has the unknown field "${unknown}"; ${what} may have ${known.join(', ')}`)
  return value as Record<string, unknown>
}

/** Returns the non-empty list of filters under `name`. Throws ConfigValueError. */
export function filterList(text: string, name: string): readonly unknown[] {
  const json = parsedJson(text)
  if (Array.isArray(json)) throw new ConfigValueError(`is a plain list, which belongs under ${name}: {"${name}":[…]}`)
  const filters = fieldsOf(json, [name], 'the filters')[name]
  if (!Array.isArray(filters) || filters.length === 0)
    throw new ConfigValueError(`must have a list "${name}" of at least one filter`)
  return filters
}

/** Matches one of the allowed words, ignoring case. Throws ConfigValueError. */
export function oneOf<T extends string>(value: unknown, allowed: readonly T[], field: string): T {
  if (value === undefined) throw new ConfigValueError(`has a filter without ${field} (${allowed.join(' or ')})`)
  const upper = typeof value === 'string' ? value.toUpperCase() : value
  const found = allowed.find(one => one === upper)
  if (found === undefined)
    throw new ConfigValueError(`has ${field} ${JSON.stringify(value)}, which must be ${allowed.join(' or ')}`)
  return found
}
