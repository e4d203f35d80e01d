/** One cluster of a bidirectional link, in any mode, with SASL, an authorizer and only the documented permissions. */
import { strictEqual } from 'node:assert/strict'
import { rm } from 'node:fs/promises'
import { lockstepAt } from '../../../src/cli/fakes/run-command.ts'
import { messageOf } from '../../../src/core/errors.ts'
import { clientNodeProperties, NODE_PERMISSIONS } from '../client-mode/client-fixture.ts'
import { javaProperties } from '../clients/client-security.ts'
import { PERMISSIONS as JOINED_PERMISSIONS } from '../degraded/joined-site.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-port.ts'
import { startSlowLine } from '../hostile/slow-line.ts'
import type { JavaDriver } from '../java/driver.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import { destinationVersion, NEWEST_KAFKA } from '../kafka/jars.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import { LockstepNode } from '../lockstep-process.ts'
import { startManagedDestination } from '../managed/managed-destination.ts'
import type { Service } from '../managed/services.ts'
import type { Opened } from '../opened.ts'
import { eagerCleaner } from '../scenarios/compacted-topic.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import { type Acl, areInForce } from '../security/acls-in-force.ts'
import { authOf, SUPER_USERS, securityOf } from '../security/plain-cluster.ts'
import { writeSecretKey } from '../security/secret-key-file.ts'
import { allow, CLUSTER } from '../security/secured-cluster.ts'

export const LINK = 'twin'

type Properties = Readonly<Record<string, string>>

export interface RegionShape {
  /** Default: client. */
  readonly mode?: 'client' | 'standalone' | 'joined'
  /** Three brokers with `min.insync.replicas=2`, and two nodes. Default: one of each. */
  readonly isLarge?: boolean
  /** The rules of a managed service, which also say whether access needs an ACL. */
  readonly service?: Service
  /** The other cluster's nodes reach the one broker with this latency. */
  readonly roundTripMs?: number
  /** With an empty `authorizer.class.name`, the cluster has no ACLs. */
  readonly brokerProperties?: Properties
  readonly nodeProperties?: Properties
  readonly nodeEnv?: Properties
}

/** The table in docs/production.md. */
const PEER_PERMISSIONS = [
  ...allow('peer', ['TOPIC', '*'], 'READ', 'DESCRIBE_CONFIGS'),
  ...allow('peer', ['GROUP', '*'], 'DESCRIBE', 'DESCRIBE_CONFIGS'),
  ...allow('peer', CLUSTER, 'DESCRIBE', 'ALTER'),
]

/** What a reverse and a restore need in client mode, besides the permissions of mirroring. */
const TAKEOVER_PERMISSIONS = allow('lockstep', ['TRANSACTIONAL_ID', '*'], 'DESCRIBE')

export const CLIENT_PERMISSIONS = [...NODE_PERMISSIONS, ...TAKEOVER_PERMISSIONS, ...PEER_PERMISSIONS]

/** A wrong retention or cleanup policy deletes records at once. */
const BROKER_PROPERTIES = {
  ...eagerCleaner,
  'log.retention.check.interval.ms': '200',
  'log.initial.task.delay.ms': '0',
  'group.min.session.timeout.ms': '1000',
}

const LARGE_CLUSTER = {
  // A busy machine must not end a broker's session.
  'broker.session.timeout.ms': '20000',
  'default.replication.factor': '3',
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.replication.factor': '3',
  'min.insync.replicas': '2',
}

/** REST has no authentication here. */
const ANONYMOUS_REST = { 'super.users': `${SUPER_USERS};User:ANONYMOUS` }

interface Parts {
  readonly nodes: readonly LockstepNode[]
  readonly cluster: KafkaCluster | undefined
  /** Where all clients but the super user connect. */
  readonly bootstrap: string
  /** Where the other cluster's nodes connect, if that is elsewhere. */
  readonly distantBootstrap?: string | undefined
}

export class Region {
  readonly name: string
  readonly shape: RegionShape
  readonly nodes: readonly LockstepNode[]
  readonly bootstrap: string
  /** As a super user. */
  readonly admin: TopicSide
  /** As the user `app`, whom a write fence keeps out. */
  readonly application: TopicSide
  readonly #cluster: KafkaCluster | undefined
  readonly #linkBootstrap: string

  private constructor(name: string, shape: RegionShape, driver: JavaDriver, parts: Parts) {
    const { nodes, cluster, bootstrap, distantBootstrap = bootstrap } = parts
    this.#linkBootstrap = distantBootstrap
    this.name = name
    this.shape = shape
    this.nodes = nodes
    this.bootstrap = bootstrap
    this.#cluster = cluster
    this.admin = sideOf(driver, cluster?.bootstrap ?? bootstrap, 'admin')
    this.application = sideOf(driver, bootstrap, 'app')
  }

  static async start(opened: Opened, driver: JavaDriver, name: string, shape: RegionShape): Promise<Region> {
    return new Region(name, shape, driver, await startParts(opened, driver, shape))
  }

  get isClientMode(): boolean {
    return (this.shape.mode ?? 'client') === 'client'
  }

  /** A node that runs, if there is one. */
  get node(): LockstepNode {
    const node = this.nodes.find(({ pid }) => pid !== undefined) ?? this.nodes[0]
    if (!node) throw new Error(`${this.name} has no node`)
    return node
  }

  get link(): MirrorLink {
    return MirrorLink.of(this.node, LINK)
  }

  /** Creates this cluster's half of the link. */
  async linkTo(other: Region, more: Properties): Promise<void> {
    const configs = { ...javaProperties(authOf('peer')), ...more }
    const remote = { bootstrap: other.#linkBootstrap, clusterId: other.node.clusterId, configs }
    // The other cluster's status topic may not be published yet.
    await eventually(() => MirrorLink.createSide(this.node, LINK, remote), { intervalMs: 300 })
  }

  /** Runs the CLI on the link, in this process. */
  async attempt(line: string): Promise<{ readonly code: number; readonly output: string }> {
    const { code, out, err } = await lockstepAt(this.node.rest.origin, [...line.split(' '), '--link', LINK])
    return { code, output: out + err }
  }

  /** As `attempt`, for a command that must succeed. Resolves to its output. */
  async run(line: string): Promise<string> {
    const { code, output } = await this.attempt(line)
    strictEqual(code, 0, `${this.name}: lockstep ${line}\n${output}`)
    return output
  }

  grant(acls: readonly Acl[]): Promise<void> {
    return grant(this.admin, acls)
  }

  /** The ACLs whose text has this part. */
  async acls(part: string): Promise<string[]> {
    const all = await this.admin.call<string[]>('admin-security', { op: 'acls', filter: [] })
    return all.filter(text => text.includes(part))
  }

  /** What the running nodes have mirrored into the topic since they started. */
  async mirroredBytes(topic: string): Promise<number> {
    const pages = await Promise.all(this.nodes.map(async ({ rest }) => (await rest.request('GET', '/metrics')).body))
    const samples = pages.join('\n').matchAll(/^lockstep_mirror_bytes_total\{.*topic="([^"]+)".*\} (\S+)$/gm)
    return samples.reduce((sum, [, name, bytes]) => sum + (name === topic ? Number(bytes) : 0), 0)
  }

  /** Kills all processes at once. */
  async kill(): Promise<void> {
    await Promise.all([...this.nodes, ...(this.#cluster?.nodes ?? [])].map(process => process.kill()))
  }

  async restart(): Promise<void> {
    await Promise.all(this.#cluster?.nodes.map(broker => broker.start()) ?? [])
    await Promise.all(this.nodes.map(node => node.start()))
  }

  /** Kafka returns empty under its old cluster id, with only the grants of the peer's link. The nodes stay down. */
  async loseDisks(): Promise<void> {
    await this.kill()
    const brokers = this.#cluster?.nodes ?? []
    await Promise.all(brokers.map(({ dataDirectory }) => rm(dataDirectory, { recursive: true })))
    await Promise.all(brokers.map(broker => broker.start()))
    await eventually(() => this.grant(PEER_PERMISSIONS), { timeoutMs: 60_000 })
  }

  async diagnosis(): Promise<string> {
    const mirrors = await this.attempt('mirror list').then(({ output }) => output, messageOf)
    return [`--- ${this.name}\n${mirrors}`, ...this.nodes.map(({ output }) => output.slice(-5000))].join('\n')
  }
}

const sideOf = (driver: JavaDriver, bootstrap: string, user: 'admin' | 'app'): TopicSide =>
  new TopicSide(driver, { bootstrap, dataDirectory: '', auth: authOf(user) })

async function grant(admin: TopicSide, acls: readonly Acl[]): Promise<void> {
  await admin.call('admin-security', { op: 'create-acls', acls })
  await areInForce(acls, admin.bootstrap.split(','), authOf('admin'))
}

async function startParts(opened: Opened, driver: JavaDriver, shape: RegionShape): Promise<Parts> {
  const { mode = 'client', isLarge = false, service, nodeProperties = {}, nodeEnv: env = {} } = shape
  if (service) {
    const acls = service.allowsEveryone ? [] : CLIENT_PERMISSIONS
    const managed = await opened.add(startManagedDestination(driver, service, { acls, properties: BROKER_PROPERTIES }))
    const nodes = [await managed.startNode(nodeProperties)]
    return { nodes, cluster: managed.cluster, bootstrap: managed.application.bootstrap }
  }
  const secretKeyFile = await writeSecretKey(opened)
  const ofBrokerNode = { ...ANONYMOUS_REST, 'lockstep.secret.key.file': secretKeyFile, ...nodeProperties }
  if (mode === 'standalone') {
    const properties = { ...securityOf('broker'), 'group.initial.rebalance.delay.ms': '0', ...ofBrokerNode }
    const node = await opened.add(LockstepNode.start({ properties }))
    await grant(sideOf(driver, node.bootstrap, 'admin'), PEER_PERMISSIONS)
    return { nodes: [node], cluster: undefined, bootstrap: node.bootstrap }
  }
  const distant = shape.roundTripMs === undefined ? undefined : await startDistantListener(opened, shape.roundTripMs)
  const cluster = await opened.add(
    KafkaCluster.start({
      ...distant,
      version: destinationVersion() ?? NEWEST_KAFKA,
      brokers: { combined: 1, more: isLarge ? 2 : 0 },
      properties: {
        ...securityOf('broker'),
        ...BROKER_PROPERTIES,
        ...(isLarge && LARGE_CLUSTER),
        ...distant?.properties,
        ...shape.brokerProperties,
      },
    }),
  )
  const { bootstrap, clusterId } = cluster
  const permissions = mode === 'joined' ? [...JOINED_PERMISSIONS, ...PEER_PERMISSIONS] : CLIENT_PERMISSIONS
  if (shape.brokerProperties?.['authorizer.class.name'] !== '')
    await grant(sideOf(driver, bootstrap, 'admin'), permissions)
  if (mode === 'joined') {
    const properties = { ...securityOf('lockstep'), ...ofBrokerNode }
    return { nodes: [await opened.add(startJoinedNode(cluster, { properties }))], cluster, bootstrap }
  }
  const properties = { ...clientNodeProperties(cluster, 'lockstep', secretKeyFile), ...nodeProperties }
  const starts = Array.from({ length: isLarge ? 2 : 1 }, () => LockstepNode.start({ clusterId, properties, env }))
  return {
    nodes: await opened.all<LockstepNode[]>(starts),
    cluster,
    bootstrap,
    distantBootstrap: distant?.advertised.WAN,
  }
}

/** Resolves to the cluster options of a listener that is advertised behind a slow line. */
async function startDistantListener(opened: Opened, roundTripMs: number) {
  const [near = 0, port = 0] = await freePorts(2)
  await opened.add(startSlowLine(near, port, { roundTripMs, bytesPerSecond: 125e6 }))
  const security = securityOf('broker')
  return {
    listeners: { WAN: port },
    advertised: { WAN: `127.0.0.1:${near}` },
    properties: {
      'listener.security.protocol.map': `${security['listener.security.protocol.map']},WAN:SASL_PLAINTEXT`,
      'listener.name.wan.plain.sasl.jaas.config': security['listener.name.plaintext.plain.sasl.jaas.config'] ?? '',
    },
  }
}
