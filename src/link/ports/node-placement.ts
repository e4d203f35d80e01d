/** Which node mirrors which partition. The balancer reads and changes that through this port. */
import type { Uuid } from '../../core/uuid.ts'

export interface PartitionPlace {
  /** The node that mirrors the partition now. Undefined if no node does. */
  readonly leader: number | undefined
  /** Only in joined mode, like `pinnedTo`. */
  readonly standby?: number | undefined
  /** The node that the operator has chosen. */
  readonly pinnedTo?: number | undefined
  /** `moving`: a change of its nodes is in progress. `fixed`: a move would be unsafe, or could not finish. */
  readonly state: 'movable' | 'moving' | 'fixed'
}

export interface PartitionMove {
  readonly topicId: Uuid
  readonly partition: number
  readonly role: 'leader' | 'standby'
  readonly to: number
}

export interface NodePlacement {
  /** The nodes that share the partitions, by ascending id. */
  nodes(): readonly number[]
  /** The number of nodes that `nodes` omits because the operator has drained them. */
  drainedCount(): number
  /** Index = partition. */
  placesOf(topicId: Uuid): readonly PartitionPlace[]
  /** Why the nodes cannot exchange partitions now. */
  blocker(): Promise<string | undefined>
  /** Takes the next step of each move. The caller repeats a move until `placesOf` shows its result. */
  advance(moves: readonly PartitionMove[]): Promise<void>
}
