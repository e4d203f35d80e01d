/** The properties of a plan's nodes. */
import { join } from 'node:path'
import { itemsOf } from '../../../core/properties.ts'
import { isLoopback } from '../../../node/own-properties.ts'
import { dependenciesOf, hasReference } from '../client-references.ts'
import type { PlanDraft } from '../plan.ts'
import type { NodeAddress } from '../plan-request.ts'
import { type ClusterScan, hasHadNodes } from '../scan/cluster-scan.ts'
import { BROKER_FILE, METRICS_PASSWORD_FILE, type PlanPlace } from './plan-place.ts'
import { isSecuredStandalone, standaloneSecurity } from './standalone-security.ts'

type Entries = (readonly [string, string])[]

const PROTOCOL_MAP = 'listener.security.protocol.map'

/** What a node must share with the brokers. */
const SHARED =
  /^(listener\.name\.|ssl\.|sasl\.)|^(listener\.security\.protocol\.map|inter\.broker\.listener\.name|security\.inter\.broker\.protocol|authorizer\.class\.name|super\.users|allow\.everyone\.if\.no\.acl\.found|connections\.max\.reauth\.ms|broker\.rack|controller\.listener\.names)$/

export const brokerValue = ({ brokerConfig }: ClusterScan, name: string): string => brokerConfig?.get(name)?.value ?? ''

export const controllersOf = (destination: ClusterScan): string[] =>
  itemsOf(
    brokerValue(destination, 'controller.quorum.bootstrap.servers') ||
      brokerValue(destination, 'controller.quorum.voters'),
  ).map(voter => voter.replace(/^\d+@/, ''))

export interface BrokerListener {
  readonly name: string
  readonly protocol: string
  /** The one with which a node authenticates is first. */
  readonly mechanisms: readonly string[]
}

/** The inter-broker listener is first. */
export function listenersOf(destination: ClusterScan): { controller: BrokerListener; listeners: BrokerListener[] } {
  const value = (name: string): string => brokerValue(destination, name)
  const protocols = new Map(
    itemsOf(value(PROTOCOL_MAP).toUpperCase()).map(item => [item.split(':')[0], item.split(':')[1]]),
  )
  const listener = (name: string, own?: string): BrokerListener => {
    // Without a map, Kafka takes a controller listener of any name for PLAINTEXT.
    const protocol = protocols.get(name) ?? 'PLAINTEXT'
    const enabled = itemsOf(
      value(`listener.name.${name.toLowerCase()}.sasl.enabled.mechanisms`) || value('sasl.enabled.mechanisms'),
    )
    return {
      name,
      protocol,
      mechanisms: protocol.startsWith('SASL') ? [...new Set([...(own ? [own] : []), ...enabled])] : [],
    }
  }
  const controllers = itemsOf(value('controller.listener.names').toUpperCase())
  const first = (value('inter.broker.listener.name') || value('security.inter.broker.protocol')).toUpperCase()
  const others = itemsOf(value('listeners').toUpperCase())
    .map(address => address.split(':')[0] ?? '')
    .filter(name => name !== first && !controllers.includes(name))
  return {
    controller: listener(controllers[0] ?? '', value('sasl.mechanism.controller.protocol')),
    listeners: [listener(first, value('sasl.mechanism.inter.broker.protocol')), ...others.map(name => listener(name))],
  }
}

export const brokerReference = ({ directory }: PlanPlace, name: string): string =>
  `\${file:${join(directory, BROKER_FILE)}:${name}}`

/** The brokers' security settings. Those that they hide refer to a copy of a broker's file. */
export function sharedWithBrokers(destination: ClusterScan, place: PlanPlace): Map<string, string> {
  const shared = new Map<string, string>()
  // A reference from a cluster would make the plan and the nodes read any file of their host.
  for (const [name, { value, isSet }] of destination.brokerConfig ?? [])
    if (isSet && SHARED.test(name))
      shared.set(name, value === null || hasReference(value) ? brokerReference(place, name) : value)
  const { controller, listeners } = listenersOf(destination)
  if (!shared.has(PROTOCOL_MAP))
    shared.set(PROTOCOL_MAP, [controller, ...listeners].map(({ name, protocol }) => `${name}:${protocol}`).join(','))
  // Brokers can also take their own credentials and the users of PLAIN from a JAAS file of the JVM.
  const needed = [
    ...[controller, ...listeners.slice(0, 1)].flatMap(({ name, mechanisms }) =>
      mechanisms.slice(0, 1).map(own => `${name}.${own}`),
    ),
    ...listeners.flatMap(({ name, mechanisms }) => (mechanisms.includes('PLAIN') ? `${name}.PLAIN` : [])),
  ]
  for (const key of needed.map(prefix => `listener.name.${prefix}.sasl.jaas.config`.toLowerCase()))
    if (!shared.has(key)) shared.set(key, brokerReference(place, key))
  if (shared.get('authorizer.class.name'))
    shared.set('super.users', [shared.get('super.users') ?? [], `User:${place.user}`].flat().join(';'))
  return new Map([...shared].sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** What a node needs in client mode, without the destination's address. */
export function clientModeEntries(destination: ClusterScan, place: PlanPlace): Map<string, string> {
  const { access, principal, defaultUser, usesIam, lacksAclChanges } = destination
  const entries = new Map([...access.security].map(([name, value]) => [`destination.${name}`, value]))
  // ACLs do not bind an IAM identity, so any name serves.
  const name = principal ?? (usesIam ? 'User:lockstep' : undefined)
  if (name !== undefined && name !== `User:${defaultUser ?? 'ANONYMOUS'}`) entries.set('destination.principal', name)
  if (lacksAclChanges) entries.set('lockstep.client.acl.fence.enable', 'false')
  if (hasHadNodes(destination, 'joined')) entries.set('lockstep.client.status.topic', '__lockstep_client_status')
  // Without it, every REST user would be an administrator.
  return entries.set('super.users', `User:${place.user}`)
}

/** Links may read and call only what this plan's link needs. */
export function linkAllowLists(link: ReadonlyMap<string, string>, stores: readonly string[] = []): Entries {
  const { files, variables } = dependenciesOf(link)
  return [
    ['config.providers.file.param.allowed.paths', [...new Set([...files, ...stores])].join(',')],
    ['config.providers.env.param.allowlist.pattern', ['LINK_.*', ...variables].join('|')],
  ]
}

export const linkIdentities = ({ source: { access } }: PlanDraft): Entries =>
  access.identity ? [['lockstep.link.allowed.identities', access.identity]] : []

export function tokenUrls({ source, destination }: PlanDraft): Entries {
  const urls = [source, destination].flatMap(
    scan => scan?.access.security.get('sasl.oauthbearer.token.endpoint.url') ?? [],
  )
  // A URL with credentials is a reference, which the node resolves here too.
  return [['org.apache.kafka.sasl.oauthbearer.allowed.urls', [...new Set(urls)].join(',')]]
}

const addressOf = (host: string, port: number): string => `${host.includes(':') ? `[${host}]` : host}:${port}`

/** Without TLS, the REST API listens only on loopback, so that no password crosses the network. */
export const restUrlOf = ({ request }: PlanDraft, { host, restPort }: NodeAddress): string =>
  request.restTls
    ? `https://${addressOf(host, restPort)}`
    : `http://${addressOf(request.nodes.length > 1 && isLoopback(host) ? host : '127.0.0.1', restPort)}`

/** A joined node's REST API would otherwise demand client certificates if the brokers do. */
export const NO_CLIENT_CERTIFICATE = ['listener.name.rest.ssl.client.auth', 'none'] as const

function restEntries({ request: { restTls } }: PlanDraft): Entries {
  return restTls
    ? [
        ['listener.name.rest.ssl.keystore.location', restTls.keyStore],
        ['listener.name.rest.ssl.keystore.type', 'PEM'],
        NO_CLIENT_CERTIFICATE,
      ]
    : []
}

/** Each node has its own directory below this one. */
export const dataRootOf = ({ request, place }: PlanDraft): string => request.dataDirectory ?? place.directory

export const kafkaAddressOf = ({ host, restPort }: NodeAddress, index = 0): string =>
  addressOf(host, restPort + 1 + index)

export function nodeProperties(plan: PlanDraft, node: NodeAddress): Map<string, string> {
  const { directory } = plan.place
  return new Map([
    ...ofMode(plan, node),
    ['rest.listeners', restUrlOf(plan, node)],
    ...restEntries(plan),
    ['rest.users', join(directory, 'users')],
    ['rest.metrics.password.file', join(directory, METRICS_PASSWORD_FILE)],
    ['lockstep.secret.key.file', join(directory, 'secret.key')],
    ...linkAllowLists(plan.source.access.security, plan.source.access.stores),
    ...linkIdentities(plan),
    ...tokenUrls(plan),
    ['lockstep.schema.registry.allowed.urls', ''],
  ])
}

function ofMode(plan: PlanDraft, node: NodeAddress): Entries {
  const { destination, choice, estimates, place } = plan
  const nodeId = plan.nodeIds[plan.nodes.indexOf(node)]
  const data = ['log.dirs', join(dataRootOf(plan), `data-${nodeId}`)] as const
  if (!destination) {
    const [protocol, security] = isSecuredStandalone(plan) ? ['SASL_SSL', standaloneSecurity(plan)] : ['PLAINTEXT', []]
    return [['node.id', String(nodeId)], ['listeners', `${protocol}://${kafkaAddressOf(node)}`], data, ...security]
  }
  if (choice.mode === 'client')
    return [
      ['destination.bootstrap.servers', destination.access.bootstrapServers],
      ...clientModeEntries(destination, place),
    ]
  const listeners = listenersOf(destination).listeners.map(
    ({ name }, index) => `${name}://${kafkaAddressOf(node, index)}`,
  )
  return [
    ['process.roles', 'broker'],
    ['node.id', String(nodeId)],
    ['cluster.id', destination.clusterId],
    ['controller.quorum.bootstrap.servers', controllersOf(destination).join(',')],
    ['listeners', listeners.join(',')],
    data,
    ['lockstep.log.local.max.bytes', String(estimates.localBytes)],
    ...sharedWithBrokers(destination, place),
  ]
}

const ESCAPES: Readonly<Record<string, string>> = { '\\': '\\\\', '\n': '\\n', '\r': '\\r' }

/** Names and values can come from a cluster, so none may start a line of its own. */
export const propertiesText = (properties: ReadonlyMap<string, string>): string =>
  [...properties].map(entry => `${entry.join('=').replace(/[\\\n\r]/g, found => ESCAPES[found] ?? '')}\n`).join('')
