/** Resolves Kafka's `${provider:[path:]key}` references in a node's properties and in `--command-config` files. */

import { brokerConfig } from '../broker/metadata/broker-configs.ts'
import { messageOf } from '../core/errors.ts'
import { printableLine } from '../core/printable.ts'
import { REFERENCE, readReferencedFile } from '../kafka/client/security/secret-references.ts'
import { isDestinationSecret } from './client/client-mode-settings.ts'

type Properties = ReadonlyMap<string, string>

/** Where a value comes from. Without `key`, it is the whole file. */
type Source = { readonly variable: string } | { readonly file: string; readonly key?: string }

export interface Reference {
  readonly property: string
  /** The reference as the file has it. */
  readonly text: string
  readonly source: Source
  readonly value: string
}

export interface ResolvedConfig {
  /** A reference that could not be resolved stays as it is, as in Kafka. */
  readonly properties: Map<string, string>
  readonly references: readonly Reference[]
  /** The messages name the property and the reference, and never a value. */
  readonly failures: readonly { readonly property: string; readonly message: string }[]
}

/** Unlike in Kafka, these two providers need no declaration. */
const DEFAULT_CLASSES: Properties = new Map([
  ['file', 'FileConfigProvider'],
  ['env', 'EnvVarConfigProvider'],
])

export const holdsSecret = (property: string): boolean =>
  brokerConfig(property)?.row.sensitive === true ||
  property === 'lockstep.bootstrap.scram.users' ||
  isDestinationSecret(property)

/** Resolves once: a value that looks like a reference is not resolved again. */
export async function resolveConfig(given: Properties, environment: NodeJS.ProcessEnv): Promise<ResolvedConfig> {
  const properties = new Map<string, string>()
  const references: Reference[] = []
  const failures: { property: string; message: string }[] = []
  for (const [property, original] of given) {
    const values = new Map<string, string>()
    for (const [text, provider = '', path = '', key = ''] of original.matchAll(REFERENCE)) {
      const className = given.get(`config.providers.${provider}.class`) ?? DEFAULT_CLASSES.get(provider)
      // A literal password may look like a reference. In a list of users, it is more likely an undeclared provider.
      if (className === undefined && !/jaas\.config$|scram\.users$/.test(property)) continue
      try {
        const source = sourceOf(className, { text, provider, path, key })
        const value = await readValue(source, text, environment)
        references.push({ property, text, source, value })
        values.set(text, value)
      } catch (error) {
        failures.push({ property, message: `${property}: ${messageOf(error)}` })
      }
    }
    properties.set(property, original.replace(REFERENCE, text => values.get(text) ?? text).trim())
  }
  return { properties, references, failures }
}

function sourceOf(
  className: string | undefined,
  { text, provider, path, key }: Readonly<Record<'text' | 'provider' | 'path' | 'key', string>>,
): Source {
  switch (className?.split('.').at(-1)) {
    case undefined:
      throw new Error(`${text} would be taken for the password, because config.providers.${provider}.class is not set`)
    case 'FileConfigProvider':
      return path === '' ? { file: key } : { file: path, key }
    case 'DirectoryConfigProvider':
      if (path === '' || key.includes('/')) throw new Error(`${text} must look like \${${provider}:DIRECTORY:FILE}`)
      return { file: `${path}/${key}` }
    case 'EnvVarConfigProvider':
      if (path !== '') throw new Error(`${text} must look like \${${provider}:NAME}, without a path or default value`)
      return { variable: key }
    default:
      throw new Error(
        `${text} needs ${className}, but Lockstep cannot load Java classes. ` +
          `Use Kafka's FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider`,
      )
  }
}

async function readValue(source: Source, text: string, environment: NodeJS.ProcessEnv): Promise<string> {
  if ('file' in source) return await readReferencedFile(source.file, source.key, text)
  const value = environment[source.variable]
  if (typeof value !== 'string') throw new Error(`${text}: the environment variable is not set`)
  return value
}

/**
 * Shows references in place of their values in a message about their property. Errors never quote a password
 * property, but they do quote a password or a key that was referenced from the wrong property.
 */
export function withoutValues(message: string, references: readonly Reference[]): string {
  const texts = new Map<string, string>()
  for (const { property, text, value } of references) {
    if (holdsSecret(property) || !message.includes(brokerConfig(property)?.name ?? property)) continue
    // A message may quote one line or one list item.
    for (const part of [value, ...value.split(/[\p{Cc},;]/u)])
      for (const shown of [part, printableLine(part)]) texts.set(shown.trim().toLowerCase(), text)
  }
  texts.delete('')
  if (texts.size === 0) return message
  // A short value, such as a node id, also occurs inside other words and numbers.
  const patterns = [...texts.keys()]
    .sort((a, b) => b.length - a.length)
    .map(part => (part.length < 12 ? `(?<![\\w.])${RegExp.escape(part)}(?!\\.?\\w)` : RegExp.escape(part)))
  return message.replace(new RegExp(patterns.join('|'), 'gi'), part => texts.get(part.toLowerCase()) ?? '[hidden]')
}
