/** The view of a joined cluster, from its metadata image. */
import {
  isActiveBroker,
  isLockstepNode,
  javaBrokers,
  lockstepNode,
  lockstepNodes,
  restUrlOf,
} from '../../../broker/metadata/lockstep-nodes.ts'
import { type MetadataImage, topicByName } from '../../../broker/metadata/metadata-image.ts'
import type { CoordinatorMetadata } from '../../../kafka/client/group-listing.ts'
import type { ClusterView } from '../cluster-view.ts'
import { stateTopicName } from '../state-topic.ts'

export const joinedView = (image: () => MetadataImage): ClusterView => ({
  kafkaBrokers: () => javaBrokers(image()).filter(isActiveBroker),
  liveNodes: () => lockstepNodes(image()).flatMap(({ brokerId, isActive }) => (isActive ? brokerId : [])),
  restUrlOf(nodeId) {
    const node = lockstepNode(image(), nodeId)
    return node && restUrlOf(node)
  },
  coordinatorId: () => topicByName(image(), stateTopicName)?.partitions[0]?.leader ?? -1,
  leadingNodes(topicId) {
    const leaders = new Set(
      image()
        .topics.get(topicId)
        ?.partitions.map(({ leader }) => leader),
    )
    return [...leaders].filter(id => isLockstepNode(image(), id))
  },
})

/** Unlike a Metadata request, the image needs no permission on the coordinators' topics. */
export const joinedCoordinatorMetadata =
  (image: () => MetadataImage) =>
  async (names: readonly string[]): Promise<CoordinatorMetadata> => ({
    brokers: joinedView(image).kafkaBrokers(),
    topics: new Map(
      names.map(name => {
        const topic = topicByName(image(), name)
        return [name, topic ? { kind: 'present', topic } : { kind: 'missing' }]
      }),
    ),
  })
