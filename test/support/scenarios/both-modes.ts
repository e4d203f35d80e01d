/** A standalone destination, a joined one and one in client mode, for suites that run each case in several modes. */
import type { JavaDriver } from '../java/driver.ts'
import { KafkaCluster } from '../kafka/cluster.ts'
import { startJoinedNode } from '../kafka/joined-node.ts'
import { LockstepNode } from '../lockstep-process.ts'
import type { Opened } from '../opened.ts'
import { writeSecretKey } from '../security/secret-key-file.ts'
import { TopicSide } from './topic-side.ts'

export interface ModeDestination {
  readonly mode: 'standalone' | 'joined' | 'client'
  readonly node: LockstepNode
  /** The broker that leads a topic after a promote. */
  readonly side: TopicSide
}

/** Only the Kafka broker gets `brokerProperties`. The node that joins it keeps its defaults. */
export async function startBothModes(
  opened: Opened,
  driver: JavaDriver,
  brokerProperties: Readonly<Record<string, string>> = {},
): Promise<readonly ModeDestination[]> {
  const properties = {
    'offsets.topic.num.partitions': '4',
    'transaction.state.log.num.partitions': '4',
    'group.initial.rebalance.delay.ms': '0',
  }
  const [standalone, cluster] = await opened.all<[LockstepNode, KafkaCluster]>([
    LockstepNode.start({ properties }),
    KafkaCluster.start({ version: '4.3.1', properties: brokerProperties }),
  ])
  const joined = await opened.add(startJoinedNode(cluster))
  return [
    { mode: 'standalone', node: standalone, side: new TopicSide(driver, standalone) },
    { mode: 'joined', node: joined, side: kafkaSide(driver, cluster) },
  ]
}

/** One node, and one Kafka broker without an authorizer. */
export async function startClientMode(opened: Opened, driver: JavaDriver): Promise<ModeDestination> {
  const cluster = await opened.add(KafkaCluster.start({ version: '4.3.1' }))
  const properties = {
    'destination.bootstrap.servers': cluster.bootstrap,
    // After a crash, the node waits for the session and the requests of its previous incarnation.
    'destination.request.timeout.ms': '8000',
    'lockstep.client.session.timeout.ms': '6000',
    'lockstep.secret.key.file': await writeSecretKey(opened),
  }
  const node = await opened.add(LockstepNode.start({ clusterId: cluster.clusterId, properties }))
  return { mode: 'client', node, side: kafkaSide(driver, cluster) }
}

export const kafkaSide = (driver: JavaDriver, cluster: KafkaCluster): TopicSide =>
  new TopicSide(driver, { bootstrap: cluster.bootstrap, dataDirectory: cluster.node(1).dataDirectory })
