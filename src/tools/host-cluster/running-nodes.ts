/** Checks that no Lockstep node is running. A running node would undo the work of the kill switch or `uninstall`. */

import { clientStateTopicName } from '../../adapters/destination/client/members/names.ts'
import { stateTopicName } from '../../adapters/destination/state-topic.ts'
import { messageOf } from '../../core/errors.ts'
import { REST_URL_CONFIG } from '../../kafka/network/rest-discovery.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { SourceError } from '../../link/ports/index.ts'
import { type HostCluster, type HostTopic, transientError } from './host-cluster.ts'

const REMEDY = 'Use `lockstep mirror failover`, or stop all Lockstep nodes first.'

/** Waits until the controller has fenced nodes that have just died, and returns all topics. Rejects if a node runs. */
export async function topicsWithoutRunningNodes(
  cluster: HostCluster,
  named: readonly string[],
  remedy: string = REMEDY,
): Promise<HostTopic[]> {
  // Not retried, so that a wrong address or password is reported at once.
  await cluster.topics([])
  return await cluster.retrying(async () => {
    const topics = await cluster.topics()
    refuseClientMode(topics.map(({ name }) => name))
    const { brokerIds } = cluster
    await Promise.all(brokerIds.map(id => requireKafkaBroker(cluster, id, remedy)))
    for (const topic of topics)
      if (topic.name === stateTopicName || named.includes(topic.name)) requireNoHiddenReplica(topic, brokerIds, remedy)
    return topics
  })
}

/** The brokers do not show whether a node in client mode is running, and its mirrors have another fence. */
export function refuseClientMode(topicNames: readonly string[]): void {
  if (topicNames.includes(clientStateTopicName) && !topicNames.includes(stateTopicName))
    throw new Error(
      'the kill switch is for joined mode, and this cluster is a destination in client mode. ' +
        'Start a node with the same secret key, and use `lockstep mirror failover`.',
    )
}

/** Clients cannot see broker registrations. But only a Lockstep node has a logger "link"; Kafka uses class names. */
async function requireKafkaBroker(cluster: HostCluster, id: number, remedy: string): Promise<void> {
  const isNode = await isLockstepNode(cluster, id).catch(error => {
    if (!(error instanceof SourceError)) throw error
    throw new SourceError(
      error.failure,
      `cannot check whether broker ${id} is a running Lockstep node: ${messageOf(error)}`,
    )
  })
  if (isNode) throw new Error(`Lockstep node ${id} is running. ${remedy}`)
}

async function isLockstepNode(cluster: HostCluster, id: number): Promise<boolean> {
  try {
    return (await cluster.configs(id, 'logger', String(id))).has('link')
  } catch (error) {
    // Kafka 4.0 cannot describe its loggers unless its logging backend is Log4j 2.
    if (!(error instanceof Error && error.cause === ErrorCode.UNKNOWN_SERVER_ERROR)) throw error
    return (await cluster.configs(id, 'broker', String(id), [REST_URL_CONFIG])).has(REST_URL_CONFIG)
  }
}

/** A node that lacks the client's listener is missing from the broker list, but it still leads or is in the ISR. */
function requireNoHiddenReplica({ name, partitions }: HostTopic, brokerIds: readonly number[], remedy: string): void {
  for (const { errorCode, leaderId, isrNodes } of partitions) {
    const hidden = isrNodes.find(id => !brokerIds.includes(id))
    if (hidden !== undefined && (leaderId >= 0 || errorCode === ErrorCode.LISTENER_NOT_FOUND))
      throw transientError(`node ${hidden} is running without this listener and replicates "${name}". ${remedy}`)
  }
}
