/**
 * Whether a node may use its id. The controller gives a fenced broker's id to whoever asks for it. The node would then
 * lead that broker's partitions with empty logs, and keep the broker from starting.
 */
import type { Uuid } from '../../../core/uuid.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { DescribeQuorumApi } from '../../../kafka/protocol/messages/55-describe-quorum.ts'
import { isJavaBroker } from '../../metadata/lockstep-nodes.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../../metadata/metadata-image.ts'
import { missingPermission } from '../../metadata/missing-permission.ts'
import type { ControllerRequests } from './controller-requests.ts'
import { QUORUM_OPTIONS, QUORUM_REQUEST, quorumIn } from './describe-quorum.ts'
import { joinedError } from './joined-errors.ts'
import { carriesFence, isOwnTopic } from './placement/topic-owner.ts'

export interface NodeIdClaim {
  readonly nodeId: number
  /** Undefined if the data directory has no id yet. */
  readonly directoryId: Uuid | undefined
}

const REMEDY = 'Set node.id to an id that no broker or controller of this cluster has had'

/** The cause and the remedy, or undefined if the id is unused or a node's. */
export function nodeIdProblem(image: MetadataImage, claim: NodeIdClaim): string | undefined {
  const { nodeId } = claim
  const registered = registeredIdProblem(image, nodeId)
  if (registered !== undefined || image.brokers.has(nodeId)) return registered
  const partition = partitionOfBroker(image, claim)
  if (partition === undefined) return undefined
  return (
    `node.id ${nodeId} may belong to an unregistered Kafka broker, because ${partition} has a replica with this id ` +
    `in another data directory. ${REMEDY}. If the id was a node's, you can also reassign its replicas first`
  )
}

/** Enough for a process that has had the id, whose replicas are its own. */
export function registeredIdProblem(image: MetadataImage, nodeId: number): string | undefined {
  if (image.controllers.has(nodeId) || image.controllerId === nodeId) return controllerIdProblem(nodeId)
  if (!isJavaBroker(image, nodeId)) return undefined
  const state = image.brokers.get(nodeId)?.fenced ? 'is stopped or restarting' : 'is running'
  return `node.id ${nodeId} belongs to a Kafka broker, which ${state}. ${REMEDY}`
}

/**
 * A controller that has not started yet has no registration. A static quorum would count the node's metadata fetches
 * as that voter's, and commit records that too few controllers have. Rejects if the voters cannot be read.
 */
export async function voterProblem(requests: ControllerRequests, nodeId: number): Promise<string | undefined> {
  const { response } = await requests.send(DescribeQuorumApi, QUORUM_REQUEST, QUORUM_OPTIONS)
  if (response.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    return `node.id ${nodeId} may belong to a controller: ${missingPermission({ operation: 'DESCRIBE', resource: 'CLUSTER' })}`
  const isVoter = quorumIn(response).currentVoters.some(({ replicaId }) => replicaId === nodeId)
  return isVoter ? controllerIdProblem(nodeId) : undefined
}

const controllerIdProblem = (nodeId: number): string => `node.id ${nodeId} belongs to a controller. ${REMEDY}`

export const displacedBrokerProblem = (nodeId: number): string =>
  `node.id ${nodeId} belongs to a Kafka broker, which registered at the same time as this node. ${REMEDY}, ` +
  'and restart that broker'

export function refuseNodeId(problem: string | undefined): void {
  if (problem !== undefined) throw joinedError('NODE_ID_TAKEN', { problem })
}

interface Replica {
  readonly topic: TopicImage
  readonly index: number
  readonly partition: PartitionImage
}

/**
 * Without a registration, only its replicas show whose id it was. They are a node's if they are in this data
 * directory, or if they are where only nodes are placed: in Lockstep's topics, ahead of the Kafka brokers.
 */
function partitionOfBroker(image: MetadataImage, { nodeId, directoryId }: NodeIdClaim): string | undefined {
  const elsewhere = [...image.topics.values()].flatMap(topic =>
    topic.partitions.flatMap((partition, index): Replica[] => {
      const at = partition.replicas.indexOf(nodeId)
      const isHere = directoryId !== undefined && partition.directories[at] === directoryId
      return at < 0 || isHere ? [] : [{ topic, index, partition }]
    }),
  )
  const firstBrokerIn = ({ replicas }: PartitionImage): number => replicas.findIndex(id => isJavaBroker(image, id))
  const ofBroker = elsewhere.find(
    ({ topic, partition }) => !(isOwnTopic(topic) || carriesFence(image, topic)) || firstBrokerIn(partition) < 0,
  )
  // A reassignment can put a node behind a broker for a while, but only a node is a mirror's preferred leader.
  const behindBroker = elsewhere.some(({ partition }) => partition.replicas[0] === nodeId)
    ? undefined
    : elsewhere.find(
        ({ partition }) =>
          firstBrokerIn(partition) < partition.replicas.indexOf(nodeId) && !partition.removingReplicas.includes(nodeId),
      )
  const found = ofBroker ?? behindBroker
  return found && `${found.topic.name}-${found.index}`
}
