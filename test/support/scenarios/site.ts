/** The fixture from which a new suite starts: one cluster with a node, by mode, number of brokers and security. */
import { repositoryRoot } from '../cache.ts'
import { NODE_PERMISSIONS as CLIENT_PERMISSIONS } from '../client-mode/client-fixture.ts'
import { javaProperties } from '../clients/client-security.ts'
import { PERMISSIONS as JOINED_PERMISSIONS } from '../degraded/joined-site.ts'
import type { JavaDriver } from '../java/driver.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { authOf, grant, SUPER_USERS, securityOf } from '../security/plain-cluster.ts'
import { writeSecretKey } from '../security/secret-key-file.ts'
import { TopicSide } from './topic-side.ts'

export const MODES = ['standalone', 'joined', 'client'] as const
export const BROKER_COUNTS = [1, 3] as const
export const SECURITIES = ['PLAINTEXT', 'SASL_PLAINTEXT'] as const
export type Mode = (typeof MODES)[number]

type Properties = Readonly<Record<string, string>>

export interface KafkaOptions {
  /** Default: 1. Three brokers have `min.insync.replicas=2`. Broker 1 is also the controller. */
  readonly brokers?: (typeof BROKER_COUNTS)[number]
  /**
   * Default: PLAINTEXT. With SASL, the cluster has the users of `plain-cluster.ts` and denies access without an ACL. A
   * node then has only the documented permissions.
   */
  readonly security?: (typeof SECURITIES)[number]
  /** Of the Kafka brokers, or of a standalone node. */
  readonly brokerProperties?: Properties
}

export interface SiteOptions extends KafkaOptions {
  readonly mode: Mode
  /** The source tree or installed package that the node runs. Default: this clone. */
  readonly root?: string
}

export interface KafkaSite {
  readonly cluster: KafkaCluster
  /** A super user's view, with the logs of broker 1. */
  readonly side: TopicSide
}

export interface Site {
  readonly mode: Mode
  /** Its REST API needs no authentication. */
  readonly node: LockstepNode
  /** A super user's view of the brokers that lead a topic after a promote. */
  readonly side: TopicSide
  /** Absent in standalone mode. */
  readonly cluster?: KafkaCluster
}

const THREE_BROKERS: Properties = {
  // A busy machine must not end a broker's session.
  'broker.session.timeout.ms': '30000',
  'default.replication.factor': '3',
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.replication.factor': '3',
  'min.insync.replicas': '2',
}
const QUICK_COORDINATORS: Properties = {
  'offsets.topic.num.partitions': '4',
  'transaction.state.log.num.partitions': '4',
  'group.initial.rebalance.delay.ms': '0',
}

const isSecured = ({ security = 'PLAINTEXT' }: KafkaOptions): boolean => security !== 'PLAINTEXT'

const nodeSecurity = (options: KafkaOptions): Properties =>
  isSecured(options) ? { ...securityOf('lockstep'), 'super.users': `${SUPER_USERS};User:ANONYMOUS` } : {}

/** A Kafka cluster without a node, such as a source. */
export async function startKafka(opened: Opened, driver: JavaDriver, options: KafkaOptions = {}): Promise<KafkaSite> {
  const { brokers = 1, brokerProperties } = options
  const properties = {
    ...(brokers > 1 && THREE_BROKERS),
    ...(isSecured(options) && securityOf('broker')),
    ...brokerProperties,
  }
  const shape = brokers > 1 ? { combined: 1, more: brokers - 1 } : 'combined'
  const cluster = await opened.add(KafkaCluster.start({ version: '4.3.1', brokers: shape, properties }))
  const auth = isSecured(options) ? authOf('admin') : undefined
  const { dataDirectory } = cluster.node(1)
  return { cluster, side: new TopicSide(driver, { bootstrap: cluster.bootstrap, dataDirectory, auth }) }
}

export async function startSite(opened: Opened, driver: JavaDriver, options: SiteOptions): Promise<Site> {
  const { mode, root = repositoryRoot } = options
  if (mode === 'standalone') return await startStandalone(opened, driver, options)
  const { cluster, side } = await startKafka(opened, driver, options)
  if (isSecured(options)) await grant(cluster, side, mode === 'joined' ? JOINED_PERMISSIONS : CLIENT_PERMISSIONS)
  const starting =
    mode === 'joined'
      ? startJoinedNode(cluster, { root, properties: nodeSecurity(options) })
      : LockstepNode.start({
          root,
          clusterId: cluster.clusterId,
          properties: await clientMode(opened, cluster, options),
        })
  return { mode, node: await opened.add(starting), side, cluster }
}

async function startStandalone(opened: Opened, driver: JavaDriver, options: SiteOptions): Promise<Site> {
  const { mode, brokers = 1, root = repositoryRoot, brokerProperties } = options
  if (brokers > 1) throw new RangeError('a standalone node is the only broker of its cluster')
  const properties = { ...QUICK_COORDINATORS, ...nodeSecurity(options), ...brokerProperties }
  const node = await opened.add(LockstepNode.start({ root, properties }))
  const { bootstrap, dataDirectory } = node
  const auth = isSecured(options) ? authOf('admin') : undefined
  return { mode, node, side: new TopicSide(driver, { bootstrap, dataDirectory, auth }) }
}

async function clientMode(opened: Opened, { bootstrap }: KafkaCluster, options: KafkaOptions): Promise<Properties> {
  const security = isSecured(options) ? Object.entries(javaProperties(authOf('lockstep'))) : []
  return {
    ...Object.fromEntries(security.map(([name, value]) => [`destination.${name}`, value])),
    'destination.bootstrap.servers': bootstrap,
    // After a crash, the node waits for the session and the requests of its previous incarnation.
    'destination.request.timeout.ms': '8000',
    'lockstep.client.session.timeout.ms': '6000',
    'lockstep.secret.key.file': await writeSecretKey(opened),
  }
}
