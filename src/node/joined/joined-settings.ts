/**
 * What the properties file says about the cluster that a node joins: its controllers, and how to connect to them and to
 * the other brokers. Called by settings when process.roles=broker.
 */

import type { QuorumAddresses } from '../../broker/controller/joined/active-controller.ts'
import type { QuorumSecurity, ServerPlace } from '../../broker/controller/joined/quorum-connection.ts'
import { messageOf } from '../../core/errors.ts'
import { parseJaas } from '../../core/jaas.ts'
import { usesDelegationToken } from '../../core/jaas-options.ts'
import { itemsOf } from '../../core/properties.ts'
import { isScram } from '../../kafka/network/sasl/scram.ts'
import { verifiesHost } from '../../kafka/network/tls/client-tls.ts'
import { loadTlsMaterial } from '../../kafka/network/tls/tls-material.ts'
import { protocolNamed, type SecurityProtocol } from '../listeners.ts'
import { listenerProperties } from '../security/listener-properties.ts'

/** A listener of others that this node connects to. */
export interface PeerListener {
  readonly name: string
  readonly protocol: SecurityProtocol
  readonly sasl: QuorumSecurity['sasl']
}

export interface JoinedSettings {
  readonly addresses: QuorumAddresses
  /** `controller.listener.names`. */
  readonly controllers: PeerListener
  /** `inter.broker.listener.name`. */
  readonly brokers: PeerListener
  /** `controller.quorum.request.timeout.ms`. */
  readonly requestTimeoutMs: number
}

const PLACE = /^(?:(\d{1,10})@)?(\[[0-9a-fA-F:]+\]|[^:@/\s]+):(\d{1,5})$/
const REQUEST_TIMEOUT_MS_DEFAULT = 2000

/** Every problem is pushed. Secrets are not repeated. */
export function joinedSettings(properties: ReadonlyMap<string, string>, problems: string[]): JoinedSettings {
  if (!properties.has('node.id') && !properties.has('broker.id'))
    problems.push('node.id: a node that joins a cluster needs an id that no other broker or controller has')
  const withSasl = ({ name, protocol }: Omit<PeerListener, 'sasl'>, mechanismProperty: string): PeerListener => ({
    name,
    protocol,
    sasl: protocol.startsWith('SASL_')
      ? saslOf(properties, { listener: name, mechanismProperty }, problems)
      : undefined,
  })
  return {
    addresses: addressesOf(properties, problems),
    controllers: withSasl(controllerListenerOf(properties, problems), 'sasl.mechanism.controller.protocol'),
    brokers: withSasl(brokerListenerOf(properties, problems), 'sasl.mechanism.inter.broker.protocol'),
    requestTimeoutMs: Number(properties.get('controller.quorum.request.timeout.ms') ?? REQUEST_TIMEOUT_MS_DEFAULT),
  }
}

/** Reads key and trust stores; the login is already checked. Rejects with TlsMaterialError. */
export async function peerSecurity(
  { name, protocol, sasl }: PeerListener,
  properties: ReadonlyMap<string, string>,
): Promise<QuorumSecurity> {
  if (protocol !== 'SSL' && protocol !== 'SASL_SSL') return { tls: undefined, sasl }
  const { value } = listenerProperties(properties, name)
  const { options } = await loadTlsMaterial(value, { key: false })
  return { tls: { options, checksHost: verifiesHost(value('ssl.endpoint.identification.algorithm')) }, sasl }
}

function addressesOf(properties: ReadonlyMap<string, string>, problems: string[]): QuorumAddresses {
  const placesOf = (property: string) =>
    itemsOf(properties.get(property)).flatMap(text => placeOf(property, text, problems))
  const bootstrap = placesOf('controller.quorum.bootstrap.servers').map(({ place }) => place)
  const voters = new Map<number, ServerPlace>()
  for (const { id, place } of placesOf('controller.quorum.voters')) {
    if (id === undefined) problems.push('controller.quorum.voters must look like 3000@host:9093')
    else voters.set(id, place)
  }
  if (bootstrap.length === 0 && voters.size === 0)
    problems.push(
      'process.roles=broker joins an Apache Kafka cluster: ' +
        'controller.quorum.bootstrap.servers (or controller.quorum.voters) must name its controllers',
    )
  return { bootstrap, voters }
}

function placeOf(property: string, text: string, problems: string[]): { id: number | undefined; place: ServerPlace }[] {
  const [, id, host = '', port] = PLACE.exec(text) ?? []
  if (port === undefined || Number(port) > 65_535 || Number(port) === 0) {
    problems.push(`${property}: "${text}" must look like host:9093`)
    return []
  }
  const place = { host: host.replace(/^\[|\]$/g, ''), port: Number(port) }
  return [{ id: id === undefined ? undefined : Number(id), place }]
}

function controllerListenerOf(properties: ReadonlyMap<string, string>, problems: string[]): Omit<PeerListener, 'sasl'> {
  const name = itemsOf(properties.get('controller.listener.names'))[0]?.toUpperCase()
  if (name === undefined) {
    problems.push('controller.listener.names must name the controller listener, as on the brokers')
    return { name: '', protocol: 'PLAINTEXT' }
  }
  const protocol = protocolNamed(name, properties.get('listener.security.protocol.map'))
  if (protocol === undefined)
    problems.push(`controller.listener.names: ${name} has no entry in listener.security.protocol.map`)
  return { name, protocol: protocol ?? 'PLAINTEXT' }
}

/** Under which brokers reach each other, and so we them. Without a name it is called like its protocol, as in Kafka. */
function brokerListenerOf(properties: ReadonlyMap<string, string>, problems: string[]): Omit<PeerListener, 'sasl'> {
  const given = properties.get('inter.broker.listener.name')?.trim().toUpperCase()
  const name = given ?? properties.get('security.inter.broker.protocol')?.trim().toUpperCase() ?? 'PLAINTEXT'
  const protocol = protocolNamed(name, properties.get('listener.security.protocol.map'))
  if (protocol === undefined)
    problems.push(`inter.broker.listener.name: ${name} has no entry in listener.security.protocol.map`)
  return { name, protocol: protocol ?? 'PLAINTEXT' }
}

function saslOf(
  properties: ReadonlyMap<string, string>,
  { listener, mechanismProperty }: { readonly listener: string; readonly mechanismProperty: string },
  problems: string[],
): QuorumSecurity['sasl'] {
  const { value } = listenerProperties(properties, listener)
  const mechanism = (properties.get(mechanismProperty) ?? 'GSSAPI').toUpperCase()
  if (mechanism !== 'PLAIN' && !isScram(mechanism)) {
    problems.push(`${mechanismProperty}: ${mechanism} is not supported; use PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512`)
    return undefined
  }
  try {
    const { options } = parseJaas(value('sasl.jaas.config', mechanism) ?? '')
    const user = options.get('username')
    const password = options.get('password')
    if (user !== undefined && password !== undefined)
      return { mechanism, user, password, ...(usesDelegationToken(options) && { isToken: true }) }
    problems.push(`sasl.jaas.config of ${listener} must have the options username and password`)
  } catch (error) {
    problems.push(`sasl.jaas.config of ${listener} ${messageOf(error)}`)
  }
  return undefined
}
