/** Checks the properties of a Java or librdkafka client, by the same rules as those of a link. */
import { type ClientConfigKey, clientConfigRows, clientConfigSynonyms } from './client-config-rows.ts'
import { type PropertySchema, translateProperties } from './client-properties.ts'
import { type ClientSettings, clientSettings } from './client-settings.ts'
import { checkedValue, listProblems } from './property-checks.ts'
import { incompleteSecurity, missingProtocol } from './security-checks.ts'

export const clientSchema: PropertySchema<ClientConfigKey> = {
  rows: clientConfigRows,
  synonyms: clientConfigSynonyms,
  unknown: ({ key, nearest }) =>
    new Error(`'${key}' is not a client property${nearest ? `; did you mean '${nearest}'?` : '.'}`),
  invalid: ({ key, problem }) => new Error(`Client property '${key}' ${problem}.`),
  unsupported: ({ key, value, reason }) => new Error(`Client property '${key}' cannot be '${value}': ${reason}.`),
}

/** Throws one error that lists every problem. */
export function parseClientProperties(given: ReadonlyMap<string, string>, defaultClientId: string): ClientSettings {
  const { overrides, problems } = checkClientProperties(given, clientSchema)
  if (problems.length > 0) throw new Error(listProblems('client', problems))
  return clientSettings(overrides, defaultClientId)
}

/** `overrides` are the valid values by key. `schema` words the problems. */
export function checkClientProperties(
  given: ReadonlyMap<string, string>,
  schema: PropertySchema<ClientConfigKey>,
): { overrides: ReadonlyMap<string, string>; problems: readonly Error[]; ignored: readonly string[] } {
  const { properties, givenNames, ignored, ...translated } = translateProperties(given, schema)
  const problems = [...translated.problems]
  const overrides = new Map<string, string>()
  const refused = new Set<string>()
  for (const [key, text] of properties) {
    if (text === '' && /^ssl\..*\.password$/.test(key)) continue
    try {
      overrides.set(key, checkedValue({ key, name: givenNames.get(key) ?? key, text }, schema))
    } catch (error) {
      problems.push(error as Error)
      refused.add(key)
    }
  }
  const noServers = overrides.has('bootstrap.servers')
    ? undefined
    : { key: 'bootstrap.servers', problem: 'is required' }
  for (const conflict of [noServers, missingProtocol(properties, overrides), incompleteSecurity(overrides)])
    if (conflict && !refused.has(conflict.key)) problems.push(schema.invalid(conflict))
  return { overrides, problems, ignored }
}
