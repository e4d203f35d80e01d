/** Maps the partition-level error codes of Fetch and OffsetForLeaderEpoch to the fetcher's reaction. */
import { ErrorCode } from '../../../kafka/protocol/errors.ts'

/**
 * The reactions:
 * - `leader`: refresh the metadata, because the leader has changed or is about to.
 * - `topic`: refresh the metadata, because the topic may be deleted or recreated.
 * - `range`: list the bounds of the source log.
 * - `authorization`, `corrupt`: report that error to the sink.
 * - `retry`: report the source as unreachable.
 */
export type PartitionReaction = 'leader' | 'topic' | 'range' | 'authorization' | 'corrupt' | 'retry'

const reactions: ReadonlyMap<number, PartitionReaction> = new Map([
  [ErrorCode.NOT_LEADER_OR_FOLLOWER, 'leader'],
  [ErrorCode.LEADER_NOT_AVAILABLE, 'leader'],
  [ErrorCode.REPLICA_NOT_AVAILABLE, 'leader'],
  [ErrorCode.FENCED_LEADER_EPOCH, 'leader'],
  [ErrorCode.UNKNOWN_LEADER_EPOCH, 'leader'],
  [ErrorCode.OFFSET_NOT_AVAILABLE, 'leader'],
  [ErrorCode.KAFKA_STORAGE_ERROR, 'leader'],
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'topic'],
  [ErrorCode.UNKNOWN_TOPIC_ID, 'topic'],
  [ErrorCode.INCONSISTENT_TOPIC_ID, 'topic'],
  [ErrorCode.OFFSET_OUT_OF_RANGE, 'range'],
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED, 'authorization'],
  [ErrorCode.CORRUPT_MESSAGE, 'corrupt'],
])

export const reactionTo = (errorCode: number): PartitionReaction => reactions.get(errorCode) ?? 'retry'
