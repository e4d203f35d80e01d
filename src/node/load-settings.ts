/** Turns a node's properties into settings, with their references resolved; called by `lockstep server`. */

import { judgeProperty } from '../broker/metadata/broker-configs.ts'
import { printableLine } from '../core/printable.ts'
import { holdsSecret, type Reference, resolveConfig, withoutValues } from './config-providers.ts'
import { isOwnProperty } from './own-properties.ts'
import { type NodeSettings, parseSettings } from './settings.ts'
import { SettingsError } from './settings-error.ts'

export interface LoadedSettings {
  readonly settings: NodeSettings
  /** Removes the values of references from an error message. */
  readonly redact: (message: string) => string
}

/** Rejects with one SettingsError that lists the unresolved references, or else all other problems. */
export async function loadSettings(
  given: ReadonlyMap<string, string>,
  { configFile, environment }: { readonly configFile?: string | undefined; readonly environment: NodeJS.ProcessEnv },
): Promise<LoadedSettings> {
  const { properties, references, failures } = await resolveConfig(given, environment)
  const problems = failures.flatMap(({ property, message }) => (hasEffect(property) ? message : []))
  problems.push(...references.flatMap(reference => emptyProblem(reference, properties)))
  if (problems.length > 0) throw new SettingsError(problems.map(printableLine))
  const redact = (message: string): string => withoutValues(message, references)
  try {
    const settings = parseSettings(properties, configFile)
    const warnings = [...settings.warnings.map(redact), ...shellSyntaxWarnings(given, references)]
    return { settings: { ...settings, warnings, linkAccess: withoutNodeSecrets(settings, references) }, redact }
  } catch (error) {
    throw error instanceof SettingsError ? new SettingsError(error.problems.map(redact)) : error
  }
}

const hasEffect = (property: string): boolean => isOwnProperty(property) || judgeProperty(property).kind !== 'accepted'

/** An empty value of these properties lifts a restriction. */
const RESTRICTION = /authorizer\.class\.name$|ssl\.(endpoint\.identification|truststore\.location|cipher)|\.expected\./

/** An empty file or variable is an accident where it would give an empty password or an open listener. */
function emptyProblem({ property, text, value }: Reference, properties: ReadonlyMap<string, string>): string[] {
  const isEmpty = property.endsWith('sasl.jaas.config')
    ? value === ''
    : RESTRICTION.test(property) && properties.get(property) === ''
  return isEmpty ? [`${property}: ${text} resolves to an empty value`] : []
}

/** Whatever a link can read, its creator can send to any server. Certificates are public. */
function withoutNodeSecrets(
  { linkAccess }: NodeSettings,
  references: readonly Reference[],
): NodeSettings['linkAccess'] {
  const sources = references.flatMap(({ property, source }) =>
    holdsSecret(property) && !property.includes('.certificate') ? source : [],
  )
  return {
    ...linkAccess,
    nodeKeyStores: [...linkAccess.nodeKeyStores, ...sources.flatMap(source => ('file' in source ? source.file : []))],
    nodeVariables: sources.flatMap(source => ('variable' in source ? source.variable : [])),
  }
}

/** Syntax of a shell, which a properties file takes literally. */
function shellSyntaxWarnings(given: ReadonlyMap<string, string>, references: readonly Reference[]): string[] {
  const warning = (pattern: RegExp, text: string): string[] => {
    const names = [...given].flatMap(([name, value]) => {
      const literal = references.reduce((rest, reference) => rest.replace(reference.text, ''), value)
      return pattern.test(holdsSecret(name) ? literal.replaceAll('#', '') : literal) && hasEffect(name) ? name : []
    })
    return names.length === 0 ? [] : [`${text}: ${names.join(', ')}`]
  }
  return [
    ...warning(
      /\$\{.*\}|\$\(\w+\)|^\$[A-Z_]+(\/|$)|^~\//,
      `variables and ~ are not expanded, except for references such as \${env:NAME}`,
    ),
    ...warning(/\s#/, 'a comment needs its own line, or it is part of the value'),
  ]
}
