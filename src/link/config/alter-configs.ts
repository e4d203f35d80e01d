/** Validates and applies changes to a link's properties. Pure. */

import { keyOf, unknownProperty } from '../../kafka/client/properties/client-properties.ts'
import type { LinkConfigChange } from '../api/engine-api.ts'
import { linkError } from '../api/errors.ts'
import type { SecretBox } from '../ports/index.ts'
import { filtersOfFeature, isLinkConfigKey, type LinkConfigKey, linkConfigRows } from './link-config-rows.ts'
import { type LinkConfigs, parseLinkConfigs } from './link-configs.ts'
import { linkSchema } from './link-schema.ts'

export interface AlteredConfigs {
  readonly configs: LinkConfigs
  readonly warnings: readonly string[]
  /** Filter properties that were removed because their feature was disabled. */
  readonly cleared: readonly string[]
}

/** Throws OperationalError for unknown, unsupported or immutable properties and for bad values. */
export function alterConfigs(
  current: LinkConfigs,
  changes: readonly LinkConfigChange[],
  secrets?: SecretBox,
): AlteredConfigs {
  const kept = new Map(current.overrides)
  const given = new Map<string, string>()
  const named = new Set<string>()
  for (const { name, operation, value } of changes) {
    const key = keyOf(name, linkSchema) ?? name
    if (named.has(key)) throw linkError('LINK_CONFIG_INVALID', { key, problem: 'is given twice' })
    named.add(key)
    kept.delete(key)
    if (operation === 'DELETE') {
      if (!isLinkConfigKey(key)) throw unknownProperty(name, linkSchema)
    } else if (value === null) throw linkError('LINK_CONFIG_INVALID', { key, problem: 'needs a value' })
    else given.set(name, value)
  }
  const cleared = clearFilters(named, { kept, given })
  const { configs, warnings } = parseLinkConfigs(given, secrets, kept)
  for (const key of named)
    if (isLinkConfigKey(key) && !linkConfigRows[key].mutable && textOf(configs, key) !== textOf(current, key))
      throw linkError('LINK_CONFIG_READ_ONLY', { key })
  return { configs, warnings: named.size === 0 ? [] : warnings, cleared }
}

/** Switching a feature off clears its filters, as existing tools expect. */
function clearFilters(
  named: ReadonlySet<string>,
  { kept, given }: { kept: Map<string, string>; given: Map<string, string> },
): string[] {
  const cleared: string[] = []
  for (const [feature, filters] of Object.entries(filtersOfFeature)) {
    const isOff = (given.get(feature) ?? 'false').trim().toLowerCase() === 'false'
    if (named.has(feature) && isOff && (kept.delete(filters) || given.delete(filters))) cleared.push(filters)
  }
  return cleared
}

const textOf = (configs: LinkConfigs, key: LinkConfigKey): string | undefined => {
  const value = configs.value(key)
  return value === undefined ? undefined : (linkConfigRows[key].format as (value: unknown) => string)(value)
}
