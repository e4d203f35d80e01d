/** The properties of a plan's nodes. */
import { join } from 'node:path'
import { itemsOf } from '../../core/properties.ts'
import { dependenciesOf } from '../client-references.ts'
import type { Plan } from '../plan.ts'
import type { NodeAddress } from '../plan-request.ts'
import type { ClusterScan } from '../scan/cluster-scan.ts'

type Entries = (readonly [string, string])[]

export interface PlanPlace {
  /** Absolute. */
  readonly directory: string
  /** The REST user. The nodes make it a super user, so no Kafka user may have its name. */
  readonly user: string
}

export const BROKER_FILE = 'broker.properties'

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
    itemsOf(value('listener.security.protocol.map').toUpperCase()).map(item => [
      item.split(':')[0],
      item.split(':')[1],
    ]),
  )
  const listener = (name: string, own?: string): BrokerListener => {
    const protocol = protocols.get(name) ?? name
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

/** The brokers' security settings. Those that they hide refer to a copy of a broker's file. */
export function sharedWithBrokers(destination: ClusterScan, { directory, user }: PlanPlace): Map<string, string> {
  const reference = (name: string): string => `\${file:${join(directory, BROKER_FILE)}:${name}}`
  const shared = new Map<string, string>()
  for (const [name, { value, isSet }] of destination.brokerConfig ?? [])
    if (isSet && SHARED.test(name)) shared.set(name, value ?? reference(name))
  // Brokers can also take their own credentials from a JAAS file of the JVM.
  const { controller, listeners } = listenersOf(destination)
  for (const {
    name,
    mechanisms: [mechanism],
  } of [controller, ...listeners.slice(0, 1)]) {
    const key = `listener.name.${name}.${mechanism}.sasl.jaas.config`.toLowerCase()
    if (mechanism !== undefined && !shared.has(key)) shared.set(key, reference(key))
  }
  if (shared.get('authorizer.class.name'))
    shared.set('super.users', [shared.get('super.users') ?? [], `User:${user}`].flat().join(';'))
  return new Map([...shared].sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** What the destination needs to be reached in client mode, without the address. */
export const destinationSecurity = ({ access }: ClusterScan): Map<string, string> =>
  new Map([...access.security].map(([name, value]) => [`destination.${name}`, value]))

/** Links may read and call only what this plan's link needs. */
export function linkAllowLists(link: ReadonlyMap<string, string>): Entries {
  const { files, variables } = dependenciesOf(link)
  return [
    ['config.providers.file.param.allowed.paths', files.join(',')],
    ['config.providers.env.param.allowlist.pattern', ['LINK_.*', ...variables].join('|')],
  ]
}

export function tokenUrls({ source, destination }: Plan): Entries {
  const urls = [source, destination].flatMap(
    scan => scan?.access.security.get('sasl.oauthbearer.token.endpoint.url') ?? [],
  )
  // A URL with credentials is a reference, which the node resolves here too.
  return [['org.apache.kafka.sasl.oauthbearer.allowed.urls', [...new Set(urls)].join(',')]]
}

const addressOf = (host: string, port: number): string => `${host.includes(':') ? `[${host}]` : host}:${port}`

/** A single node is managed from its own host. */
export const restUrlOf = ({ nodes }: Plan, { host, restPort }: NodeAddress): string =>
  `http://${addressOf(nodes.length === 1 ? '127.0.0.1' : host, restPort)}`

export const kafkaAddressOf = ({ host, restPort }: NodeAddress, index = 0): string =>
  addressOf(host, restPort + 1 + index)

export function nodeProperties(plan: Plan, node: NodeAddress, place: PlanPlace): Map<string, string> {
  const { directory } = place
  return new Map([
    ...ofMode(plan, node, place),
    ['rest.listeners', restUrlOf(plan, node)],
    ['rest.users', join(directory, 'users')],
    ['lockstep.secret.key.file', join(directory, 'secret.key')],
    ...linkAllowLists(plan.source.access.security),
    ...tokenUrls(plan),
    ['lockstep.schema.registry.allowed.urls', ''],
  ])
}

function ofMode(plan: Plan, node: NodeAddress, place: PlanPlace): Entries {
  const { destination, choice, estimates } = plan
  const nodeId = plan.nodeIds[plan.nodes.indexOf(node)]
  const data = ['log.dirs', join(place.directory, `data-${nodeId}`)] as const
  if (!destination) return [['node.id', String(nodeId)], ['listeners', `PLAINTEXT://${kafkaAddressOf(node)}`], data]
  if (choice.mode === 'client')
    return [['destination.bootstrap.servers', destination.access.bootstrapServers], ...destinationSecurity(destination)]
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
