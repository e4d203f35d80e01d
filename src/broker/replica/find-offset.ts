/** ListOffsets for one partition: finds the offset for a timestamp, or for one of Kafka's special timestamps. */
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { Partition } from './partition.ts'
import { PartitionUnavailable } from './partition-unavailable.ts'
import type { Replica } from './replica.ts'

/** The special timestamps of ListOffsets. */
export const offsetSpec = {
  latest: -1n,
  earliest: -2n,
  /** KIP-734: the record with the largest timestamp. */
  maxTimestamp: -3n,
  /** KIP-405: the same as earliest without tiered storage. */
  earliestLocal: -4n,
  /** KIP-1005: none without tiered storage. */
  latestTiered: -5n,
  /** KIP-1023: none without tiered storage. */
  earliestPendingUpload: -6n,
} as const

export interface OffsetQuery {
  /** A special timestamp, or milliseconds since 1970. */
  readonly timestamp: bigint
  /** 'log_end' for followers and debugging tools, which see all that is not held back. */
  readonly visibility: 'read_uncommitted' | 'read_committed' | 'log_end'
  /** -1 if the request omits it. */
  readonly currentLeaderEpoch: number
}

export interface FoundOffset {
  /** -1 = nothing matches. */
  readonly offset: number
  /** -1 if the lookup was not by timestamp, or nothing matches. */
  readonly timestamp: bigint
  /** -1 = unknown. */
  readonly leaderEpoch: number
}

const NOTHING: FoundOffset = { offset: -1, timestamp: -1n, leaderEpoch: -1 }

/**
 * Throws PartitionUnavailable on a leader epoch mismatch, and with OFFSET_NOT_AVAILABLE while a new leader's high
 * watermark may be below its predecessor's (KIP-207).
 */
export async function findOffset(partition: Replica, request: OffsetQuery): Promise<FoundOffset> {
  const epochError = partition.leaderEpochError(request.currentLeaderEpoch)
  if (epochError !== ErrorCode.NONE)
    throw new PartitionUnavailable(epochError, `${partition.name} is at leader epoch ${partition.leaderEpoch}`)
  const { log, whole } = partition
  const end = visibleEnd(partition, request)
  const isEndKnown = request.visibility === 'log_end' || !(partition instanceof Partition) || partition.knowsEnd
  const visible = (found: FoundOffset | undefined): FoundOffset => {
    if (found !== undefined && found.offset < end) return found
    if (!isEndKnown) throw endUnknown(partition)
    // An offset beyond the client's visible end counts as no match.
    return NOTHING
  }
  switch (request.timestamp) {
    case offsetSpec.latest:
      if (!isEndKnown) throw endUnknown(partition)
      return { offset: end, timestamp: -1n, leaderEpoch: partition.leaderEpoch }
    case offsetSpec.earliest:
    case offsetSpec.earliestLocal:
      return { offset: log.logStartOffset, timestamp: -1n, leaderEpoch: log.epochAt(log.logStartOffset) ?? -1 }
    case offsetSpec.latestTiered:
    case offsetSpec.earliestPendingUpload:
      return NOTHING
    case offsetSpec.maxTimestamp:
      return visible(await whole.maxTimestamp())
    default:
      return visible(await whole.offsetForTimestamp(request.timestamp))
  }
}

function visibleEnd(partition: Replica, { visibility }: OffsetQuery): number {
  if (visibility === 'log_end') return partition.visibleEnd
  return visibility === 'read_committed' ? partition.lastStableOffset : partition.highWatermark
}

const endUnknown = ({ name }: Replica) =>
  new PartitionUnavailable(
    ErrorCode.OFFSET_NOT_AVAILABLE,
    `${name} has a new leader whose high watermark has not caught up yet`,
  )
