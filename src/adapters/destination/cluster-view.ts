/**
 * What group requests and calls between nodes need to know of the destination cluster. A Metadata response and the
 * members of a group suffice for it, so a node needs no metadata log.
 */
import type { Uuid } from '../../core/uuid.ts'

export interface ClusterView {
  /** The live brokers that can coordinate groups. `epoch`, if known, changes when a broker restarts. */
  kafkaBrokers(): readonly { readonly id: number; readonly epoch?: number }[]
  /** The ids of the live Lockstep nodes, including this one. */
  liveNodes(): readonly number[]
  /** The origin of a node's REST API. Undefined if the id is not that of a node. */
  restUrlOf(nodeId: number): string | undefined
  /** The id of the link coordinator, or -1. It need not be that of a node. */
  coordinatorId(): number
  /** The nodes that append to partitions of the topic. */
  leadingNodes(topicId: Uuid): readonly number[]
}
