/**
 * Turns filters into names that a link can request, to learn what it may not describe. Kafka omits such topics and groups
 * from a listing without an error, but refuses a request that names one, whether or not it exists.
 */
import type { NamePattern } from '../../../core/filter-edits.ts'
import { type Grant, grantOptions } from '../../../core/grant-options.ts'
import { validProbeName } from '../../../core/probe-names.ts'
import { shellWord } from '../../../core/shell-words.ts'
import type { NameFilter } from '../../config/name-filters.ts'
import { regexSamples } from '../../config/regex-samples.ts'
import type { AclBinding } from '../../ports/index.ts'

type Filter = Pick<NameFilter, 'name' | 'patternType'>

export interface NameProbe {
  /** The empty prefix stands for all names. */
  readonly pattern: NamePattern
  /** A selected name within the pattern. */
  readonly example: string
  /** The example, and a name that stands for the whole pattern. The pattern is hidden if the source refuses all of them. */
  readonly names: readonly string[]
}

export function nameProbes(
  filters: readonly Filter[],
  isSelected: (name: string) => boolean,
  acls: readonly AclBinding[] = [],
): NameProbe[] {
  const probes = new Map<string, NameProbe>()
  for (const { sample, ...pattern } of filters.flatMap(patternsOf)) {
    const whole = isPrefix(pattern) ? validProbeName(pattern.name, acls) : pattern.name
    const example = [whole, sample].find(name => name && isSelected(name))
    if (example) probes.set(patternText(pattern), { pattern, example, names: [...new Set([whole, example])] })
  }
  return [...probes.values()]
}

function patternsOf({ name, patternType }: Filter): (NamePattern & { readonly sample?: string })[] {
  if (patternType !== 'REGEX')
    return [name === '*' && patternType === 'LITERAL' ? { name: '', patternType: 'PREFIXED' } : { name, patternType }]
  return regexSamples(name).map(({ start, isLiteral, name: sample }) => ({
    name: start,
    patternType: isLiteral ? 'LITERAL' : 'PREFIXED',
    sample,
  }))
}

/** The probes that the source has refused, without those that a shorter prefix covers. */
export function widestHidden(probes: readonly NameProbe[], refused: ReadonlySet<string>): NameProbe[] {
  const denied = probes.filter(({ names }) => names.every(name => refused.has(name)))
  const prefixes = denied.map(({ pattern }) => pattern).filter(isPrefix)
  return denied.filter(
    ({ pattern }) => !prefixes.some(other => other !== pattern && pattern.name.startsWith(other.name)),
  )
}

export const isPrefix = ({ patternType }: NamePattern): boolean => patternType === 'PREFIXED'
export const patternText = (pattern: NamePattern): string => (isPrefix(pattern) ? `${pattern.name}*` : pattern.name)

/** The source denies the whole pattern already, so this grant locks out no other client. */
export function remedyFor(grant: Grant, user = 'LINK_USER'): string {
  const [options] = grantOptions([grant.name === '' ? { ...grant, name: '*', patternType: 'LITERAL' } : grant])
  const command =
    'kafka-acls.sh --bootstrap-server SOURCE --command-config ADMIN_FILE ' +
    `--add --allow-principal ${shellWord(`User:${user}`)} ${options}`
  return `Narrow the selection, or remove any DENY ACL of the link and run "${command}".`
}
