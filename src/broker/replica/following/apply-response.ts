/** Applies a leader's Fetch response to one followed partition, by the rules of Kafka's replica fetcher. */
import { offsetFromWire } from '../../../core/offset.ts'
import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { readBatchHeader } from '../../../kafka/protocol/batches/batch-header.ts'
import { verifyBatch, verifyBatchAt } from '../../../kafka/protocol/batches/verify-batch.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { PartitionUnavailable } from '../partition-unavailable.ts'
import type { PartitionResponse, RequestedPartition } from './follow-request.ts'
import type { FollowedPartition, LeaderLog } from './followed-partition.ts'

export interface LeaderRequests {
  /** Lists an offset of the leader's log. `latest` is the log end offset, not the high watermark. */
  offset(requested: RequestedPartition, which: 'earliest' | 'latest'): Promise<number>
  /** Reads batches that the leader has moved to tiered storage. */
  readTiered(requested: RequestedPartition): Promise<Buffer>
  /** Suspends the fetches of the partition until this work has ended. It must not delay the other partitions. */
  suspend(work: Promise<void>): void
}

/** Kafka's undefined epoch and offset. */
const UNKNOWN = -1

/**
 * Appends to, truncates or restarts the log, and resolves to the number of bytes appended. Rejects with
 * PartitionUnavailable if the leader returns an error or the epoch has changed, with BatchError for corrupt records,
 * with LogError, or with the error of a ListOffsets request.
 */
export async function applyResponse(
  requested: RequestedPartition,
  response: PartitionResponse,
  requests: LeaderRequests,
): Promise<number> {
  const { partition, from } = requested
  if (response.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
    await moveIntoRange(requested, requests)
    return 0
  }
  if (response.errorCode === ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE) {
    requests.suspend(passRemoteTier(requested, leaderLogOf(response), requests))
    return 0
  }
  if (response.errorCode !== ErrorCode.NONE)
    throw new PartitionUnavailable(response.errorCode, `the leader returned ${errorName(response.errorCode)}`)
  const { epoch, endOffset } = response.divergingEpoch
  if (epoch !== UNKNOWN || endOffset !== -1n) {
    await truncateDivergent(requested, { epoch, endOffset: offsetFromWire(endOffset) })
    const leader = leaderLogOf(response)
    if (endsAtStartOf(partition, leader) && partition.leaderEpoch === from.leaderEpoch)
      await partition.startAt(leader.logStartOffset, partition.position)
    return 0
  }
  const records = response.records ?? EMPTY
  const leader = leaderLogOf(response)
  // A log that certainly agrees must not restart, because it would forget a transaction that is open on all replicas.
  const mayHaveDiverged = from.lastFetchedEpoch < from.leaderEpoch && partition.highWatermark < from.fetchOffset
  if (mayHaveDiverged && endsAtStartOf(partition, leader)) {
    await partition.startAt(leader.logStartOffset, from)
    return 0
  }
  const { highWatermark } = leader
  const { bytes, nextOffset } = verified(records)
  const backlogBytes = bytes > 0 ? (bytes * (highWatermark - nextOffset)) / (nextOffset - from.fetchOffset) : undefined
  if (partition.shouldSkip(leader, backlogBytes)) {
    requests.suspend(partition.skipToTail(leader, from))
    return 0
  }
  const hasRoom = await appendIfRoom(requested, records.subarray(0, bytes), leader)
  if (!hasRoom) requests.suspend(partition.tails?.limit.afterSweep(partition) ?? Promise.resolve())
  return hasRoom ? bytes : 0
}

const EMPTY = Buffer.alloc(0)

const leaderLogOf = (response: PartitionResponse): LeaderLog => ({
  highWatermark: offsetFromWire(response.highWatermark),
  logStartOffset: offsetFromWire(response.logStartOffset),
})

/**
 * The leader has no epochs below its log start offset, so such a log cannot be compared with it. Its records could leave
 * a transaction open that the leader has ended or has never seen.
 */
const endsAtStartOf = ({ log }: FollowedPartition, { logStartOffset }: LeaderLog): boolean =>
  log.logEndOffset === logStartOffset && log.logStartOffset < logStartOffset

/** A node that is full still needs the high watermark, which lets it drop segments. */
async function appendIfRoom(
  { partition, from }: RequestedPartition,
  batches: Buffer,
  leader: LeaderLog,
): Promise<boolean> {
  const hasRoom = batches.length === 0 || (partition.tails?.limit.mayFollow(partition, batches.length) ?? true)
  if (batches.length > 0 && hasRoom) await partition.append(batches, from)
  await partition.heard(leader, from)
  return hasRoom
}

/**
 * Starts at the tail, or copies the next tiered batches. The log must not simply begin at the leader's first local
 * offset: as the next leader, this node would report that as its log start offset, and Kafka would delete the rest.
 */
async function passRemoteTier(
  requested: RequestedPartition,
  leader: LeaderLog,
  requests: LeaderRequests,
): Promise<void> {
  const { partition, from } = requested
  if (partition.shouldSkip(leader, Number.POSITIVE_INFINITY)) return await partition.skipToTail(leader, from)
  const records = await requests.readTiered(requested)
  if (!(await appendIfRoom(requested, records.subarray(0, verified(records).bytes), leader)))
    await partition.tails?.limit.afterSweep(partition)
}

/** The length and the end of the whole batches. A partial batch at the end is left for the next fetch. Throws BatchError. */
function verified(records: Buffer): { readonly bytes: number; readonly nextOffset: number } {
  const cursor = new BatchCursor()
  let at = 0
  let nextOffset = -1
  for (;;) {
    const state = cursor.moveTo(records, at)
    if (state === 'short' || state === 'partial') return { bytes: at, nextOffset }
    if (state === 'invalid') verifyBatch(records, readBatchHeader(records, at))
    verifyBatchAt(cursor)
    at += cursor.sizeBytes
    nextOffset = cursor.lastOffset + 1
  }
}

/**
 * The logs agree up to the end of the largest epoch that both have. If this log lacks the leader's epoch, it truncates
 * to the end of its next smaller one, and the next fetch continues the comparison.
 */
async function truncateDivergent(
  { partition, from }: RequestedPartition,
  leader: { readonly epoch: number; readonly endOffset: number },
): Promise<void> {
  const { log } = partition
  const ours = leader.epoch === UNKNOWN ? undefined : log.endOffsetForEpoch(leader.epoch)
  const isKnown = ours !== undefined && ours.epoch !== UNKNOWN && ours.endOffset !== UNKNOWN
  const localEpochEnd = isKnown ? Math.min(ours.endOffset, log.logEndOffset) : log.logEndOffset
  const offset = isKnown && ours.epoch !== leader.epoch ? localEpochEnd : Math.min(leader.endOffset, localEpochEnd)
  const evidence = { reason: 'leader_divergence', leaderEpochEnd: leader.endOffset, localEpochEnd } as const
  await partition.truncate(offset, evidence, from)
}

/** Truncates a log that ends above the leader's end. Restarts one that ends below the leader's start at that offset. */
async function moveIntoRange(requested: RequestedPartition, requests: LeaderRequests): Promise<void> {
  const { partition, from } = requested
  const end = await requests.offset(requested, 'latest')
  if (end < partition.log.logEndOffset)
    return await partition.truncate(end, { reason: 'leader_log_end', leaderLogEnd: end }, from)
  const start = await requests.offset(requested, 'earliest')
  if (start > partition.log.logEndOffset) return await partition.startAt(start, from)
  // The leader's log may have changed since the fetch, which explains one refusal.
  if (++partition.refusals === 1) return
  throw new PartitionUnavailable(
    ErrorCode.OFFSET_OUT_OF_RANGE,
    `the leader refuses offset ${from.fetchOffset} of ${partition.name}, although its log spans offsets ${start} to ${end}`,
  )
}
