/** The configs of one link: validated text overrides, with typed values and defaults. */

import { ConfigValues } from '../../core/config-values.ts'
import { OperationalError } from '../../core/errors.ts'
import { printableLine } from '../../core/printable.ts'
import { translateProperties } from '../../kafka/client/properties/client-properties.ts'
import { checkedValue, type GivenProperty, listProblems } from '../../kafka/client/properties/property-checks.ts'
import { incompleteSecurity, missingProtocol, securityWarnings } from '../../kafka/client/properties/security-checks.ts'
import type { LinkConfigView } from '../api/engine-api.ts'
import { linkError } from '../api/errors.ts'
import { isSealed, type SecretBox } from '../ports/index.ts'
import { configWarnings } from './config-warnings.ts'
import { setsConflict, setWarnings } from './consistency-configs.ts'
import { type LinkConfigKey, linkConfigKeys, linkConfigRows } from './link-config-rows.ts'
import { linkSchema } from './link-schema.ts'
import { includesType, parseNameFilters, TEXT_BYTES_MAX } from './name-filters.ts'
import { schemaSyncConflict, schemaSyncWarnings } from './schema-config-rows.ts'
import { impossibleDayProblem, START_KEY, startWarnings, withZone } from './start-offset-spec.ts'
import { isInbound, tunnelConflict } from './tunnel-configs.ts'

/** Immutable. */
export class LinkConfigs extends ConfigValues<typeof linkConfigRows> {
  /** Takes overrides that were checked when they were written (a state record, or `parseLinkConfigs`). */
  constructor(overrides: ReadonlyMap<string, string>) {
    super(linkConfigRows, overrides)
  }

  /** Every property as listed by describe, in the order of their names. */
  views(): LinkConfigView[] {
    return [...linkConfigKeys].sort().map(name => {
      const row = linkConfigRows[name]
      const listed = (value: unknown) =>
        row.sensitive || value === undefined ? null : (row.format as (value: unknown) => string)(value)
      return {
        name,
        value: listed(this.value(name)),
        isDefault: !this.overrides.has(name),
        isReadOnly: !row.mutable,
        isSensitive: row.sensitive === true,
        type: row.type,
        defaultValue: listed(row.default),
        allowed: row.allowed ?? null,
        documentation: row.doc,
      }
    })
  }
}

/**
 * Checks the properties in `given` and adds them to those that a link already has. Throws one OperationalError that
 * lists every problem on a line of its own. Secrets are sealed, which needs `secrets`.
 *
 * `accepted` are the link's present properties, if `given` repeats them. An earlier release may have stored them under
 * looser rules, which still apply as long as they do not change.
 */
export function parseLinkConfigs(
  given: ReadonlyMap<string, string>,
  secrets?: SecretBox,
  existing: ReadonlyMap<string, string> = new Map(),
  accepted: ReadonlyMap<string, string> = new Map(),
): { configs: LinkConfigs; warnings: string[] } {
  const translated = translateProperties(given, linkSchema)
  const problems = [...translated.problems]
  const overrides = new Map(existing)
  const refused = new Set<string>()
  const changed = new Map([...translated.properties].filter(([key, text]) => accepted.get(key) !== text))
  for (const [key, text] of translated.properties) {
    try {
      if (!changed.has(key) && !linkConfigRows[key].sensitive) overrides.set(key, text)
      else if (text === '' && /(^|\.)ssl\..*\.password$/.test(key)) overrides.delete(key)
      else overrides.set(key, storedValue({ key, name: translated.givenNames.get(key) ?? key, text }, secrets))
    } catch (error) {
      if (!(error instanceof OperationalError)) throw error
      problems.push(error)
      refused.add(key)
    }
  }
  const needingProtocol = accepted.has('security.protocol') ? translated.properties : changed
  const conflicts = [
    overrides.has('bootstrap.servers') || isInbound(overrides)
      ? undefined
      : { key: 'bootstrap.servers', problem: 'is required' },
    isInbound(overrides) ? undefined : missingProtocol(needingProtocol, overrides),
    incompleteSecurity(overrides),
    tunnelConflict(overrides),
    misusedPrefix(overrides),
    misusedTopicTypes(overrides),
    schemaSyncConflict(overrides),
    setsConflict(overrides),
  ]
  for (const conflict of conflicts)
    if (conflict && !refused.has(conflict.key)) problems.push(linkError('LINK_CONFIG_INVALID', conflict))
  throwProblems(problems)
  const warnings = [
    ...securityWarnings(translated.properties, overrides),
    ...configWarnings(overrides),
    ...schemaSyncWarnings(overrides),
    ...setWarnings(overrides),
    ...startWarnings(translated.properties.get(START_KEY) ?? ''),
    ...translated.warnings,
  ]
  return { configs: new LinkConfigs(overrides), warnings: warnings.map(printableLine) }
}

function throwProblems(problems: readonly OperationalError[]): void {
  const [first] = problems
  if (first)
    throw new OperationalError(first.code, first.row, { message: listProblems('link', problems), hint: undefined })
}

function storedValue(given: GivenProperty<LinkConfigKey>, secrets: SecretBox | undefined): string {
  const { key, name } = given
  const value = checkedValue(given, linkSchema)
  if (key === START_KEY) {
    const problem = impossibleDayProblem(value)
    if (problem !== undefined) throw linkSchema.invalid({ key: name, problem })
    return withZone(value)
  }
  const stored = !linkConfigRows[key].sensitive || isSealed(value) ? value : secrets?.seal(key, value)
  if (stored === undefined)
    throw linkSchema.unsupported({ key, value: '(hidden)', reason: 'this node cannot store secrets' })
  const bytes = Buffer.byteLength(stored)
  if (bytes <= TEXT_BYTES_MAX) return stored
  const remedy = key.startsWith('ssl.') ? 'Put it in a file on the nodes, and refer to that' : 'Shorten it'
  throw linkSchema.invalid({ key: name, problem: `takes ${bytes} bytes (limit ${TEXT_BYTES_MAX}). ${remedy}` })
}

function misusedPrefix(overrides: ReadonlyMap<string, string>): { key: string; problem: string } | undefined {
  const key = 'consumer.group.prefix.enable'
  const hasPrefix = (overrides.get('cluster.link.prefix') ?? '') !== ''
  if (hasPrefix && overrides.get('acl.sync.enable') === 'true')
    return { key: 'acl.sync.enable', problem: 'cannot be true together with cluster.link.prefix' }
  if (overrides.get(key) !== 'true') return undefined
  if (overrides.get('link.mode') === 'BIDIRECTIONAL') return { key, problem: 'cannot be true on a bidirectional link' }
  return hasPrefix ? undefined : { key, problem: 'needs cluster.link.prefix' }
}

function misusedTopicTypes(overrides: ReadonlyMap<string, string>): { key: string; problem: string } | undefined {
  const key = 'consumer.offset.group.filters'
  if (overrides.get('link.mode') === 'BIDIRECTIONAL') return undefined
  const filters = parseNameFilters(overrides.get(key) ?? '', 'groupFilters')
  return includesType(filters, 'REMOTE_MIRROR')
    ? { key, problem: 'has topicTypes REMOTE_MIRROR, which needs a bidirectional link' }
    : undefined
}
