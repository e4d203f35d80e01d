/**
 * The clusters of the forwarding proof, both with SASL and an authorizer: a source of two brokers, and a destination of
 * three brokers and two joined nodes from the installed package. In both, broker 1 is also the controller.
 * Sessions have Kafka's default length: with short ones, a busy machine would fence the standby while a node is down.
 * The proof allows no producer error, which is promised only with a standby in sync. The degraded matrix covers the
 * loss of the standby, in its column `node-to-node`.
 */
import { javaProperties } from '../clients/client-security.ts'
import { PERMISSIONS } from '../degraded/joined-site.ts'
import { LINK_CONFIGS } from '../degraded/site.ts'
import { installedPackage } from '../installed-package.ts'
import { JavaDriver } from '../java/driver.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import { destinationVersion, NEWEST_KAFKA } from '../kafka/jars.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import type { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { eagerCleaner } from '../scenarios/compacted-topic.ts'
import { MirrorLink } from '../scenarios/mirror-link.ts'
import { TopicSide } from '../scenarios/topic-side.ts'
import { authOf, grant, SUPER_USERS, securityOf } from '../security/plain-cluster.ts'
import { writeSecretKey } from '../security/secret-key-file.ts'
import { allow, CLUSTER } from '../security/secured-cluster.ts'
import { PARTITIONS } from './forwarding-load.ts'

export interface ForwardingSite {
  readonly cluster: KafkaCluster
  readonly source: KafkaCluster
  readonly nodes: readonly [LockstepNode, LockstepNode]
  /** Through the first node. It syncs the ACLs of `app`, and does not forward yet. */
  readonly link: MirrorLink
  /** Creates a further link to the source, without syncs. */
  readonly addLink: (name: string, configs: Readonly<Record<string, string>>) => Promise<MirrorLink>
  /** The destination and the source, through a super user. */
  readonly here: TopicSide
  readonly there: TopicSide
  /** The destination, through the user `app`. */
  readonly application: TopicSide
  /** The destination, through the user `peer`. It may write the topics whose names start with `SIDE_PREFIX`. */
  readonly visitor: TopicSide
}

export const SIDE_PREFIX = 'side-'

const OF_LINK = [
  ...allow('peer', ['TOPIC', '*'], 'READ', 'WRITE', 'DESCRIBE_CONFIGS'),
  ...allow('peer', ['GROUP', '*'], 'DESCRIBE'),
  ...allow('peer', CLUSTER, 'DESCRIBE', 'ALTER'),
]

/** `app` may write only these topics, and only by literal ACLs, so a DENY on them would also deny InitProducerId. */
export async function startForwardingSite(opened: Opened, topics: readonly string[]): Promise<ForwardingSite> {
  const { root } = await installedPackage()
  const secured = securityOf('broker')
  const replicated = { 'default.replication.factor': '3', 'offsets.topic.replication.factor': '3' }
  const [cluster, source, driver] = await opened.all<[KafkaCluster, KafkaCluster, JavaDriver]>([
    KafkaCluster.start({
      version: destinationVersion() ?? NEWEST_KAFKA,
      brokers: { combined: 1, more: 2 },
      properties: { ...secured, ...replicated, ...eagerCleaner, 'min.insync.replicas': '2' },
    }),
    KafkaCluster.start({ version: '4.3.1', brokers: { combined: 1, more: 1 }, properties: secured }),
    JavaDriver.start({ version: '4.3.1' }),
  ])
  const sideOf = (of: KafkaCluster, user: 'admin' | 'app' | 'peer') =>
    new TopicSide(driver, { bootstrap: of.bootstrap, dataDirectory: of.node(1).dataDirectory, auth: authOf(user) })
  const [here, there] = [sideOf(cluster, 'admin'), sideOf(source, 'admin')]
  await grant(cluster, here, [...PERMISSIONS, ...allow('peer', ['TOPIC', SIDE_PREFIX, 'PREFIXED'], 'WRITE')])
  await grant(source, there, [...OF_LINK, ...topics.flatMap(topic => allow('app', ['TOPIC', topic], 'WRITE'))])
  const assignments = Array.from({ length: PARTITIONS }, (_, partition) => (partition % 2 === 0 ? [2, 1] : [1, 2]))
  for (const topic of topics) await there.createTopic(topic, { assignments })

  const properties = {
    ...securityOf('lockstep'),
    'rest.allow.anonymous': 'true',
    'super.users': `${SUPER_USERS};User:ANONYMOUS`,
    'lockstep.secret.key.file': await writeSecretKey(opened),
  }
  const joinAs = (nodeId: number) => startJoinedNode(cluster, { nodeId, root, properties })
  const nodes = await opened.all<[LockstepNode, LockstepNode]>([joinAs(1001), joinAs(1002)])
  const addLink: ForwardingSite['addLink'] = (name, more) => {
    const configs = { ...LINK_CONFIGS, ...javaProperties(authOf('peer')), ...more }
    const remote = { bootstrap: source.bootstrap, clusterId: source.clusterId, configs }
    return MirrorLink.create(nodes[0], name, remote)
  }
  const link = await addLink('old', aclSyncOf('User:app'))
  for (const topic of topics) await link.mirror(topic)
  const [application, visitor] = [sideOf(cluster, 'app'), sideOf(cluster, 'peer')]
  return { cluster, source, nodes, link, addLink, here, there, application, visitor }
}

/** The properties of a link that syncs the ACLs of one principal. */
export const aclSyncOf = (principal: string): Record<string, string> => ({
  'acl.sync.enable': 'true',
  'acl.sync.scope': 'ALL',
  'acl.sync.ms': '1000',
  'acl.filters': JSON.stringify({ aclFilters: [{ accessFilter: { principal } }] }),
})
