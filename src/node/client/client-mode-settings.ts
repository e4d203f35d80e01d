/** The properties of a node in client mode, which has no disk and reaches its destination through the client port. */

import type { FillPolicy } from '../../adapters/destination/client/append/writer-ports.ts'
import type { UnsignedPolicy } from '../../adapters/destination/client/members/signed-state.ts'
import { type Authorizer, allowAll } from '../../broker/metadata/authorizer.ts'
import type { ClientConfigKey } from '../../kafka/client/properties/client-config-rows.ts'
import { keyOf, type PropertySchema } from '../../kafka/client/properties/client-properties.ts'
import { type ClientSettings, clientSettings } from '../../kafka/client/properties/client-settings.ts'
import { checkClientProperties, clientSchema } from '../../kafka/client/properties/parse-client-properties.ts'
import { securityWarnings } from '../../kafka/client/properties/security-checks.ts'
import { superUsersOf } from '../authorizer-settings.ts'
import type { OwnPropertyName, OwnPropertyValue } from '../own-properties.ts'
import { clientModeProperties } from './client-mode-properties.ts'

export interface ClientModeSettings {
  readonly destination: ClientSettings
  /** Undefined if the credentials name it. */
  readonly principal: string | undefined
  /** Undefined if the file does not state it. */
  readonly allowsIfNoAcl: boolean | undefined
  readonly hasAclFence: boolean
  readonly unsignedPolicy: UnsignedPolicy
  readonly appender: {
    readonly fillPolicy: FillPolicy
    readonly fillOffsetsPerSecond: number
    readonly markersPerSecond: number
    readonly producerIdExpirationMs: number
  }
  readonly sessionTimeoutMs: number
  readonly statusTopic: string
}

type Properties = ReadonlyMap<string, string>

/** Returns undefined for an invalid value, which it reports. */
type OwnValues = <N extends OwnPropertyName>(name: N) => OwnPropertyValue<N> | undefined

interface Findings {
  readonly problems: string[]
  readonly warnings: string[]
}

const PREFIX = 'destination.'
const SELECTOR = `${PREFIX}bootstrap.servers`

/** A Kafka client property with the prefix. Any of them selects client mode. */
export const isDestinationProperty = (name: string): boolean =>
  name.startsWith(PREFIX) && !Object.hasOwn(clientModeProperties, name)

export function isDestinationSecret(name: string): boolean {
  if (!isDestinationProperty(name)) return false
  const key = keyOf(name.slice(PREFIX.length), clientSchema)
  return key === undefined ? name.endsWith('.password') : clientSchema.rows[key].sensitive === true
}

/** Gives the client properties in a message the names that they have in the node's file. */
export const withDestinationPrefix = (message: string): string =>
  message.replace(/(?<![\w./-])(?=(ssl|sasl)\.[a-z]|security\.protocol)/g, PREFIX)

const destinationSchema: PropertySchema<ClientConfigKey> = {
  ...clientSchema,
  unknown: ({ key, nearest }) =>
    new Error(`unknown property "${PREFIX}${key}"${nearest ? `; did you mean "${PREFIX}${nearest}"?` : ''}`),
  invalid: ({ key, problem }) => new Error(`${PREFIX}${key} ${withDestinationPrefix(problem)}`),
  unsupported: ({ key, value, reason }) => new Error(`${PREFIX}${key} cannot be "${value}": ${reason}`),
}

/** Ignoring one of these would turn the file of a broker into a node that serves no clients, or checks no ACLs. */
const REFUSED: ReadonlyMap<string, string> = new Map([
  ['process.roles', 'the node is not a broker'],
  ['listeners', 'Kafka clients connect to the destination itself'],
  ['controller.quorum.voters', 'the node does not contact the controllers'],
  ['controller.quorum.bootstrap.servers', 'the node does not contact the controllers'],
  ['authorizer.class.name', 'ACLs do not apply to the REST API. Name its administrators in super.users'],
])

const APPLIED =
  /^(rest\.|ssl\.|listener\.name\.rest\.|config\.providers|org\.apache\.kafka\.sasl\.|lockstep\.(client|schema)\.)|^(cluster\.id|destination\.principal|allow\.everyone\.if\.no\.acl\.found|super\.users|lockstep\.(fetch\.max\.in\.flight\.bytes|secret\.key\.file|tls\.reload\.interval\.ms|log\.level))$/

/** Undefined if the properties do not select client mode. */
export function clientModeSettings(
  properties: Properties,
  own: OwnValues,
  { problems, warnings }: Findings,
): ClientModeSettings | undefined {
  const names = [...properties.keys()]
  const given = [...properties].filter(([name]) => isDestinationProperty(name))
  if (given.length === 0) {
    const unused = names.filter(name => Object.hasOwn(clientModeProperties, name))
    if (unused.length > 0) warnings.push(`these properties have no effect without ${SELECTOR}: ${unused.join(', ')}`)
    return undefined
  }
  const unprefixed = new Map(given.map(([name, value]) => [name.slice(PREFIX.length), value]))
  const checked = checkClientProperties(unprefixed, destinationSchema)
  if (checked.problems.length === 0)
    warnings.push(...securityWarnings(unprefixed, checked.overrides).map(withDestinationPrefix))
  problems.push(...checked.problems.map(({ message }) => message))
  for (const [name, reason] of REFUSED)
    if (properties.has(name))
      problems.push(`${name} cannot be used in client mode, which ${SELECTOR} selects: ${reason}`)
  if (!properties.has('lockstep.secret.key.file'))
    problems.push(
      'lockstep.secret.key.file is required in client mode, with the same key on all nodes. Create one with: openssl rand -base64 32',
    )
  const allowsIfNoAcl = properties.get('allow.everyone.if.no.acl.found')?.toLowerCase()
  if (allowsIfNoAcl !== undefined && allowsIfNoAcl !== 'true' && allowsIfNoAcl !== 'false')
    warnings.push(`allow.everyone.if.no.acl.found is "${allowsIfNoAcl}", which counts as false`)
  const ignored = names.filter(name => !APPLIED.test(name) && !isDestinationProperty(name) && !REFUSED.has(name))
  ignored.push(...checked.ignored.map(name => PREFIX + name))
  if (ignored.length > 0) warnings.push(`these properties have no effect in client mode: ${ignored.sort().join(', ')}`)
  return {
    destination: clientSettings(checked.overrides, 'lockstep'),
    principal: own('destination.principal'),
    allowsIfNoAcl: allowsIfNoAcl === undefined ? undefined : allowsIfNoAcl === 'true',
    hasAclFence: own('lockstep.client.acl.fence.enable') ?? true,
    unsignedPolicy: own('lockstep.client.unsigned.state.policy') ?? 'refuse',
    appender: {
      fillPolicy: {
        gaps: own('lockstep.client.gap.fill') ?? 'none',
        tombstones: own('lockstep.client.gap.tombstones.enable') ?? false,
        acceptsFillers: own('lockstep.client.accept.fillers') ?? false,
      },
      fillOffsetsPerSecond: own('lockstep.client.fill.offsets.per.second') ?? 0,
      markersPerSecond: own('lockstep.client.markers.per.second') ?? 0,
      producerIdExpirationMs: own('lockstep.client.producer.id.expiration.ms') ?? 0,
    },
    sessionTimeoutMs: own('lockstep.client.session.timeout.ms') ?? 0,
    statusTopic: own('lockstep.client.status.topic') ?? '',
  }
}

/** The files with the node's credentials for the destination, which links must never read. */
export function credentialFiles(properties: Properties): string[] {
  const files =
    /^destination\.(ssl\.key\.location|sasl\.kerberos\.keytab|sasl\.oauthbearer\.assertion\.(private\.key\.)?file)$/
  return [...properties].flatMap(([name, value]) => {
    if (files.test(name)) return value
    if (name === `${PREFIX}sasl.jaas.config`) return /keyTab\s*=\s*"?([^"\s;]+)/.exec(value)?.[1] ?? []
    if (name === `${PREFIX}sasl.oauthbearer.token.endpoint.url`) return /^file:(?:\/\/)?(.+)/.exec(value)?.[1] ?? []
    return []
  })
}

/**
 * The access rule of REST: `super.users` may do everything, and others may only describe. Unset, it restricts nobody.
 */
export function restAuthorizer(properties: Properties, problems: string[]): Authorizer {
  const text = properties.get('super.users')
  if (text === undefined) return allowAll
  const superUsers = superUsersOf(text, problems)
  const allows: Authorizer['allowsSome'] = (_image, { principal }, { operation }) =>
    operation === 'DESCRIBE' || operation === 'DESCRIBE_CONFIGS' || superUsers.has(principal)
  return { allows, allowsSome: allows }
}
