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
