/** The types that the parts of the fetch path share. */
import type { Uuid } from '../../core/uuid.ts'
import type { Partition } from './partition.ts'
import type { Replica } from './replica.ts'
import type { FollowerSegments } from './replica-peers.ts'
import type { ResponseMemory } from './response-memory.ts'
import type { ReplayTurns } from './tail/replay-turns.ts'

export interface FetchTarget {
  readonly topicId: Uuid
  readonly partition: number
  readonly fetchOffset: number
  /** -1 if the request omits it. */
  readonly currentLeaderEpoch: number
  /** The leader epoch of the fetcher's last record, for the divergence check of KIP-595. -1 if omitted. */
  readonly lastFetchedEpoch: number
  readonly partitionBytesMax: number
}

export interface FetchQuery {
  /** -1 = a consumer, -2 = a debugging tool, otherwise the id of a follower. */
  readonly replicaId: number
  /** The follower's broker epoch (KIP-903). Absent or -1 if the request omits it. */
  readonly brokerEpoch?: number
  /** True if a follower may serve this consumer, up to the follower's high watermark (KIP-392). */
  readonly fromAnyReplica?: boolean
  readonly isolation: 'read_uncommitted' | 'read_committed'
  readonly maxWaitMs: number
  readonly minBytes: number
  /** The limit of the whole response. The first non-empty partition may exceed it by one batch. */
  readonly bytesMax: number
  readonly targets: readonly FetchTarget[]
  /** The memory budget for records. Unlimited if absent. */
  readonly memory?: ResponseMemory
  /** Ends the wait when the client disconnects. */
  readonly signal: AbortSignal
  /** Set if the session has more partitions than `targets`. It ends the wait when one of those changes. */
  readonly onWake?: ((listener: () => void) => () => void) | undefined
}

/** Implemented by ReplicaSet. */
export interface PartitionSource {
  /** Returns a partition that this node leads. Throws PartitionUnavailable. */
  lookup(topicId: Uuid, index: number): Partition
  /** Returns a replica that this node leads or follows. Throws PartitionUnavailable. */
  lookupReplica(topicId: Uuid, index: number): Replica
  /**
   * Replaces `lookup` for a follower. Also throws PartitionUnavailable if a response could destroy committed records.
   */
  lookupForFollower?(target: FetchTarget, follower: FollowerId): Partition
  /** If absent, followers have this node's `segment.bytes`. */
  readonly followerSegments?: FollowerSegments | undefined
  /** Absent if the node keeps its logs in full. */
  readonly tails?: { readonly replays: ReplayTurns } | undefined
  /** Reports a log that cannot be read or written. */
  storageFailed(replica: Replica, error: unknown): void
}

/** The state of the partition when it was read, so that a waiting fetch sees what has changed. */
export interface ReadSnapshot {
  readonly partition: Replica
  /** The same object as `partition`, if the fetch is a follower's. */
  readonly led: Partition | undefined
  readonly fetchOffset: number
  readonly leaderEpoch: number
  readonly highWatermark: number
  readonly logStartOffset: number
  readonly appendedBytes: number
  /** End of what the fetch may see. */
  readonly bound: number
  /** Set while a follower's records are being read from a Kafka broker. */
  readonly isReadReady?: () => boolean
}

/**
 * End of what this fetch may see: followers all that is not held back, consumers up to the high watermark or the last stable offset.
 */
export function boundOf(partition: Replica, query: Pick<FetchQuery, 'replicaId' | 'isolation'>): number {
  if (ofFollower(query)) return partition.visibleEnd
  return query.isolation === 'read_committed' ? partition.lastStableOffset : partition.highWatermark
}

export type FollowerId = Required<Pick<FetchQuery, 'replicaId' | 'brokerEpoch'>>

export const followerOf = ({ replicaId, brokerEpoch = -1 }: FetchQuery): FollowerId => ({ replicaId, brokerEpoch })

export const ofFollower = ({ replicaId }: Pick<FetchQuery, 'replicaId'>): boolean => replicaId >= 0
