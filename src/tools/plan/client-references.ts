/** Takes the security properties from a client file. A secret stays in that file, and the plan refers to it. */
import { resolve } from 'node:path'
import { formatJaas, parseJaas } from '../../core/jaas.ts'
import { keyOf, translateProperties } from '../../kafka/client/properties/client-properties.ts'
import { clientSchema } from '../../kafka/client/properties/parse-client-properties.ts'
import type { NodeIdentity } from '../../kafka/client/security/link-access.ts'
import { resolveProperties } from '../../kafka/client/security/resolved-properties.ts'
import { nodeIdentityOf } from '../../kafka/client/security/sasl-mechanism.ts'
import { REFERENCE, resolveReferences } from '../../kafka/client/security/secret-references.ts'
import { PUBLIC_OPTION } from '../../link/config/declared-configs.ts'

type Properties = ReadonlyMap<string, string>

export const PATH_PROPERTY = /\.(location|keytab|file)$/

export const hasReference = (text: string): boolean => text.search(REFERENCE) >= 0

/**
 * `given` is the file as written. `used` is what `readCommandConfig` makes of it, in which a secret is either as
 * written or resolved. Throws RangeError if a secret cannot be referenced.
 */
export function referencedSecurity(file: string, given: Properties, used: Properties): Map<string, string> {
  const { ignored } = translateProperties(used, clientSchema)
  const security = new Map<string, string>()
  for (const [name, value] of used) {
    if (!/^(security|sasl|ssl)\./.test(name) || ignored.includes(name)) continue
    const key = keyOf(name, clientSchema)
    const written = given.get(name) ?? ''
    const isSecret = name === 'sasl.password' || (key && clientSchema.rows[key].sensitive) || /:\/\/[^/]*@/.test(value)
    const reference = `\${file:${file}:${name}}`
    if (PATH_PROPERTY.test(name)) security.set(name, hasReference(value) || value === '' ? value : resolve(value))
    else if (name === 'sasl.jaas.config')
      security.set(name, withoutSecrets(value) ?? wholeReference(written, reference))
    else if (!isSecret || value === '' || hasReference(value)) security.set(name, value)
    else security.set(name, hasReference(written) ? written : reference)
  }
  return security
}

/** Undefined if the entry has a literal secret. Formatting drops comments, which may hold an old password. */
function withoutSecrets(jaas: string): string | undefined {
  if (jaas.replace(REFERENCE, '') === '') return jaas
  const { module, options } = parseJaas(jaas)
  const isPublic = [...options].every(
    ([name, value]) => PUBLIC_OPTION.test(name) || value.replace(REFERENCE, '') === '',
  )
  return isPublic ? formatJaas(module, Object.fromEntries(options)) : undefined
}

/** A reference is resolved once, so it cannot lead to another one. */
function wholeReference(written: string, reference: string): string {
  if (!hasReference(written)) return reference
  throw new RangeError(
    'sasl.jaas.config has both a reference and a literal secret. Make every secret in it a reference',
  )
}

/** The files and variables that the properties need. */
export function dependenciesOf(properties: Properties): { files: string[]; variables: string[] } {
  const files = new Set<string>()
  const variables = new Set<string>()
  for (const [name, value] of properties) {
    if (PATH_PROPERTY.test(name) && value.startsWith('/')) files.add(value)
    const keytab = name.endsWith('jaas.config') ? /keyTab="([^"$]+)"/.exec(value)?.[1] : undefined
    if (keytab) files.add(keytab)
    for (const [, provider, path, last = ''] of value.matchAll(REFERENCE))
      if (provider === 'env') variables.add(last)
      else files.add(path ?? last)
  }
  return { files: [...files], variables: [...variables] }
}

/**
 * The files that the properties name once their references are resolved, such as a trust store in a JAAS config that
 * has a secret. A node lets a link open them only if its allow-list has them. Rejects if a reference cannot be resolved.
 */
export async function storesOf(properties: Properties): Promise<string[]> {
  const settings: (readonly [name: string, value: string])[] = []
  for (const [name, value] of properties) {
    const isJaas = name === 'sasl.jaas.config' && value !== ''
    if (!isJaas && !PATH_PROPERTY.test(name)) continue
    const { text } = await resolveReferences(value, {})
    settings.push(...(isJaas ? parseJaas(text).options : [[name, text] as const]))
  }
  return settings
    .filter(([name]) => PATH_PROPERTY.test(name) || name === 'keyTab' || name === 'ticketCache')
    .map(([, path]) => path.trim().replace(/^FILE:/, ''))
    .filter(path => path.startsWith('/'))
}

/** The identity of its node that a link with these properties needs. Rejects if a reference cannot be resolved. */
export const identityOf = async (properties: Properties): Promise<NodeIdentity | undefined> =>
  nodeIdentityOf(
    (await resolveProperties(new Map([...properties].filter(([name]) => name.startsWith('sasl.'))), {})).texts,
  )
