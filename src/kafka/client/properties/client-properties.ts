/** Translates Java or librdkafka client properties into the keys of a schema, before their values are checked. */

import { nearestKey } from '../../../core/config-rows.ts'
import type { ConfigRows } from '../../../core/config-values.ts'
import { formatJaas } from '../../../core/jaas.ts'
import type { ClientConfigKey } from './client-config-rows.ts'
import { clientOnlyKeys, isClientOnly } from './client-only-keys.ts'

/** The properties that a client or a link accepts, and its errors for them. */
export interface PropertySchema<Key extends string, Problem extends Error = Error> {
  readonly rows: ConfigRows<Key>
  readonly synonyms: Readonly<Record<string, Key>>
  unknown(detail: { key: string; nearest: string | undefined }): Problem
  invalid(detail: { key: string; problem: string }): Problem
  unsupported(detail: { key: string; value: string; reason: string }): Problem
}

export interface TranslatedProperties<Key, Problem> {
  readonly properties: ReadonlyMap<Key, string>
  /** The name under which a property was given. */
  readonly givenNames: ReadonlyMap<Key, string>
  readonly problems: readonly Problem[]
  /** The names of the properties that have no effect. */
  readonly ignored: readonly string[]
  readonly warnings: readonly string[]
}

/** librdkafka keeps the key and its certificate in two PEM files. */
const PEM_FILES: ReadonlyMap<string, ClientConfigKey> = new Map([
  ['ssl.key.location', 'ssl.keystore.key'],
  ['ssl.certificate.location', 'ssl.keystore.certificate.chain'],
])

/** librdkafka's properties that Java has as JAAS options. */
const JAAS_PARTS: readonly string[] = [
  'sasl.username',
  'sasl.password',
  'sasl.kerberos.principal',
  'sasl.kerberos.keytab',
  'sasl.oauthbearer.extensions',
]

/** Restrictions that a link cannot enforce. */
const UNENFORCEABLE: readonly string[] = [
  'ssl.engine.factory.class',
  'ssl.crl.location',
  'ssl.curves.list',
  'ssl.sigalgs.list',
  'topic.blacklist',
]

/** A file that holds no properties at all has an unknown key on every line. */
export const PROBLEMS_MAX = 50

export function translateProperties<Key extends string, Problem extends Error>(
  given: ReadonlyMap<string, string>,
  schema: PropertySchema<Key | ClientConfigKey, Problem>,
): TranslatedProperties<Key | ClientConfigKey, Problem> {
  const properties = new Map<Key | ClientConfigKey, string>()
  const givenNames = new Map<Key | ClientConfigKey, string>()
  const problems: Problem[] = []
  const ignored: string[] = []
  const refuse = (key: string, problem: string): void => {
    problems.push(schema.invalid({ key, problem }))
  }
  const set = (name: string, key: Key | ClientConfigKey, value: string): void => {
    if (properties.has(key) && properties.get(key) !== value)
      refuse(name, `is given twice: ${givenNames.get(key)} means the same`)
    properties.set(key, value)
    givenNames.set(key, name)
  }
  for (const [name, text] of given) {
    if (problems.length >= PROBLEMS_MAX) break
    const key = keyOf(name, schema)
    const refusal = refusalOf(name, text)
    if (refusal !== undefined) refuse(name, refusal)
    else if (key !== undefined && !meansDefault(name, text))
      set(name, key, translatedValue(name, schema.rows[key], text))
    else if (key !== undefined || isClientOnly(name)) ignored.push(name)
    else if (!JAAS_PARTS.includes(name)) problems.push(unknownProperty(name, schema))
  }
  const part = JAAS_PARTS.find(name => given.has(name))
  if (part !== undefined) set(part, 'sasl.jaas.config', jaasOf(given, properties.get('sasl.mechanism')))
  if (given.has('sasl.username') !== given.has('sasl.password'))
    refuse(part ?? '', 'is incomplete: set sasl.username and sasl.password together')
  // GSSAPI is the default of both clients, so Kerberos files often omit the mechanism.
  if (!properties.has('sasl.mechanism') && properties.get('sasl.jaas.config')?.includes('Krb5LoginModule'))
    properties.set('sasl.mechanism', 'GSSAPI')
  const warning = `Ignored client properties that a link does not need: ${ignored.join(', ')}.`
  return { properties, givenNames, problems, ignored, warnings: ignored.length > 0 ? [warning] : [] }
}

/** The key that a name stands for, if any. */
export function keyOf<Key extends string>(name: string, { rows, synonyms }: PropertySchema<Key>): Key | undefined {
  const key = synonyms[name] ?? PEM_FILES.get(name) ?? name
  return Object.hasOwn(rows, key) ? (key as Key) : undefined
}

export function unknownProperty<Problem extends Error>(name: string, schema: PropertySchema<string, Problem>): Problem {
  const known = [...Object.keys(schema.rows), ...Object.keys(schema.synonyms), ...PEM_FILES.keys(), ...JAAS_PARTS]
  const key = name.slice(0, 200)
  return schema.unknown({ key, nearest: nearestKey(key.toLowerCase(), [...known, ...clientOnlyKeys]) })
}

function translatedValue(name: string, row: ConfigRows[string], text: string): string {
  if (PEM_FILES.has(name)) return `\${file:${text.trim()}}`
  return row.sensitive || row.type === 'json' ? text : text.trim()
}

const meansDefault = (name: string, text: string): boolean => name === 'ssl.ca.location' && text.trim() === 'probe'

function refusalOf(name: string, text: string): string | undefined {
  if (UNENFORCEABLE.includes(name)) return 'cannot be enforced by Lockstep; remove it to connect without it'
  if (name === 'enable.ssl.certificate.verification' && text.trim().toLowerCase() !== 'true')
    return "must be true: Lockstep always verifies certificates; set ssl.truststore.location to the cluster's CA"
  return undefined
}

function jaasOf(given: ReadonlyMap<string, string>, mechanism = ''): string {
  const [username, password, principal, keyTab, extensions] = JAAS_PARTS.map(name => given.get(name))
  if (username !== undefined || password !== undefined) {
    const module = /^SCRAM/i.test(mechanism) ? 'scram.ScramLoginModule' : 'plain.PlainLoginModule'
    return formatJaas(`org.apache.kafka.common.security.${module}`, { username, password })
  }
  if (extensions === undefined) {
    const source = keyTab === undefined ? { useTicketCache: 'true' } : { useKeyTab: 'true', keyTab }
    return formatJaas('com.sun.security.auth.module.Krb5LoginModule', { ...source, principal })
  }
  const options = extensions.split(',').map(pair => {
    const [name = '', ...value] = pair.split('=')
    return [`extension_${name.trim()}`, value.join('=').trim()]
  })
  return formatJaas('org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule', Object.fromEntries(options))
}
