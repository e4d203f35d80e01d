/**
 * What the sites of both modes share. The destination is like a customer's: three Kafka brokers with SASL, an
 * authorizer and `min.insync.replicas=2`. Suites that use a site need `skipWithout('java', 'namespaces')`.
 */
import type { ClientSecurity } from '../clients/client-record.ts'
import { JavaDriver } from '../java/driver.ts'
import { type ClusterOptions, KafkaCluster, shortSession } from '../kafka/cluster.ts'
import { destinationVersion, NEWEST_KAFKA } from '../kafka/jars.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import { Opened } from '../opened.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import type { Acl } from '../security/acls-in-force.ts'
import { authOf, grant, securityOf } from '../security/plain-cluster.ts'
import { NetworkPaths, type Verdict } from './network-paths.ts'

export const LINK = 'twin'
/** In client mode these are only names, because a node derives its id from its address. */
export const NODE_IDS = [1001, 1002] as const
export type NodeId = (typeof NODE_IDS)[number]

/** `source` is the source's brokers and its node. */
export type Sender = NodeId | 'brokers' | 'source'
export type Receiver = Sender | 'controller' | { readonly broker: number }

/** Which node is the link coordinator when a round begins. */
export interface Roles {
  readonly coordinator: NodeId
  readonly other: NodeId
}

export interface Site {
  readonly cluster: KafkaCluster
  readonly source: KafkaCluster
  readonly nodes: Readonly<Record<NodeId, LockstepNode>>
  /** The other side of the bidirectional link. */
  readonly sourceNode: LockstepNode
  /** The destination, through a Java client that is a super user. */
  readonly here: TopicSide
  /** The destination, through a Java client that the write fence keeps out. */
  readonly application: TopicSide
  readonly there: TopicSide
  /** Waits until the site is fully replicated and has a link coordinator. */
  readonly roles: () => Promise<Roles>
  /** The id under which the CLI lists a node. */
  readonly listedId: (node: NodeId) => number
  /** Drops the traffic of the connections that `from` opens to `to`. The test's own clients are not affected. */
  readonly cut: (from: Sender, to: Receiver, verdict?: Verdict) => void
  readonly healPaths: () => void
  /** Restores all paths, and starts or thaws every process that is not running. */
  readonly heal: () => Promise<void>
  readonly close: () => Promise<void>
}

/** Failures are detected within seconds, but a busy machine that misses a heartbeat is not one. */
export const DETECTION = {
  ...shortSession,
  'broker.session.timeout.ms': '6000',
  'replica.lag.time.max.ms': '8000',
}

export const LINK_CONFIGS = {
  'metadata.max.age.ms': '1000',
  'request.timeout.ms': '8000',
  'default.api.timeout.ms': '12000',
}

/** Closes what `start` has opened if it fails. */
export async function openSite<S extends Site>(start: (opened: Opened) => Promise<S>): Promise<S> {
  const opened = new Opened()
  try {
    return await start(opened)
  } catch (error) {
    await opened.close()
    throw error
  }
}

interface Clusters extends Pick<Site, 'cluster' | 'source' | 'here' | 'application' | 'there'> {
  readonly paths: NetworkPaths
}

interface ClustersOptions {
  readonly brokers: NonNullable<ClusterOptions['brokers']>
  /** Further properties of the destination. */
  readonly properties?: Readonly<Record<string, string>>
  readonly sourceBrokers: number
  readonly permissions: readonly Acl[]
}

export async function startClusters(opened: Opened, options: ClustersOptions): Promise<Clusters> {
  const paths = await opened.add(NetworkPaths.open())
  const [cluster, source, driver] = await opened.all<[KafkaCluster, KafkaCluster, JavaDriver]>([
    KafkaCluster.start({
      version: destinationVersion() ?? NEWEST_KAFKA,
      host: paths.hostOf('brokers'),
      brokers: options.brokers,
      properties: {
        ...securityOf('broker'),
        ...DETECTION,
        'default.replication.factor': '3',
        'offsets.topic.replication.factor': '3',
        'min.insync.replicas': '2',
        ...options.properties,
      },
    }),
    KafkaCluster.start({
      version: '4.3.1',
      host: paths.hostOf('source'),
      brokers: { combined: 1, more: options.sourceBrokers - 1 },
      properties: { ...DETECTION, 'default.replication.factor': String(options.sourceBrokers) },
    }),
    JavaDriver.start({ version: '4.3.1' }),
  ])
  const sideOf = (of: KafkaCluster, auth?: ClientSecurity) => {
    const { address, dataDirectory } = of.node(1)
    // Broker 1 is never stopped if it is also the controller.
    const bootstrap = of.nodes.length === of.brokers.length ? address : of.bootstrap
    return new TopicSide(driver, { bootstrap, dataDirectory, ...(auth && { auth }) })
  }
  const here = sideOf(cluster, authOf('admin'))
  await grant(cluster, here, options.permissions)
  return { paths, cluster, source, here, application: sideOf(cluster, authOf('app')), there: sideOf(source) }
}

/** The members of a site that break and heal it. */
export function faultsOf(
  { paths, cluster, source }: Clusters,
  nodes: Site['nodes'],
  sourceNodes: readonly LockstepNode[],
): Pick<Site, 'cut' | 'healPaths' | 'heal'> {
  const addresses: Record<Exclude<Receiver, object>, string> = {
    1001: `${nodes[1001].bootstrap},${nodes[1001].rest.origin}`,
    1002: `${nodes[1002].bootstrap},${nodes[1002].rest.origin}`,
    brokers: cluster.bootstrap,
    controller: cluster.controllerAddresses,
    source: [source, ...sourceNodes].map(({ bootstrap }) => bootstrap).join(','),
  }
  const portsOf = (to: Receiver) =>
    (typeof to === 'object' ? cluster.node(to.broker).address : addresses[to])
      .split(',')
      .map(address => Number(address.split(':').at(-1)))
  return {
    cut: (from, to, verdict) => paths.cut(String(from), portsOf(to), verdict),
    healPaths: () => paths.heal(),
    async heal() {
      paths.heal()
      for (const node of Object.values(nodes)) node.thaw()
      const processes = [...cluster.nodes, ...source.nodes, ...Object.values(nodes), ...sourceNodes]
      await Promise.all(processes.filter(({ pid }) => pid === undefined).map(stopped => stopped.start()))
    },
  }
}
