/**
 * The only functions that remove records from the log of a replica. Each checks its evidence first, rejects with
 * MissingEvidence, and records what it has removed. Call them in the replica's write queue.
 */
import assert from 'node:assert/strict'
import type { DeletionLog } from '../../core/deletion-log.ts'
import {
  checkReplicaRemoval,
  checkStart,
  checkTruncation,
  type DropEvidence,
  type ReplicaEvidence,
  type StartEvidence,
  type TruncationEvidence,
} from '../../core/vocabulary/evidence.ts'
import type { LogStore } from '../log/log-store.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { TailStart } from '../log/truncate-log.ts'

export interface ReplicaLog {
  readonly name: string
  readonly log: PartitionLog
  readonly deletions: DeletionLog
}

/** Never lowers the log start offset. Rejects with LogError above the log end. */
export async function deleteBelow(replica: ReplicaLog, offset: number, evidence: StartEvidence): Promise<void> {
  const { name, log, deletions } = replica
  const from = log.logStartOffset
  if (offset <= from) return
  checkStart(name, offset, evidence)
  await log.raiseLogStartOffset(offset)
  deletions.record(name, { from, to: offset }, evidence)
}

/** Deletes a log that ends below `offset`, and begins there. */
export async function restartAbove(replica: ReplicaLog, offset: number, evidence: StartEvidence): Promise<void> {
  const { name, log, deletions } = replica
  const { logStartOffset: from, logEndOffset: to } = log
  checkStart(name, Math.max(offset, to), evidence)
  await log.truncateFullyAndStartAt(offset)
  deletions.record(name, { from, to }, evidence)
}

/** Needs no evidence, because it removes no record. */
export async function restartEmpty({ name, log }: ReplicaLog, offset: number): Promise<void> {
  assert(log.logStartOffset === log.logEndOffset, `${name} has records`)
  await log.truncateFullyAndStartAt(offset)
}

/**
 * Removes the records from `offset` on, with the whole batch that contains it. A leader passes its epoch, and the log
 * stores the decision for the followers. `batchStart` is the base offset of that batch, if the log may not have it.
 */
export async function truncateFrom(
  { name, log, deletions }: ReplicaLog,
  offset: number,
  evidence: TruncationEvidence,
  asLeader?: { readonly leaderEpoch: number; readonly batchStart?: number },
): Promise<void> {
  const { logStartOffset, logEndOffset: to } = log
  if (offset < to) checkTruncation(name, offset, evidence)
  if (asLeader) await log.truncateAsLeader(asLeader.batchStart ?? offset, asLeader.leaderEpoch)
  else await log.truncateTo(offset)
  deletions.record(name, { from: Math.max(logStartOffset, log.logEndOffset), to }, evidence)
}

/** Returns the offset to which a follower that ends at `followerEnd` is told to truncate: the log start offset. */
export function rewindFollower(replica: ReplicaLog, followerEnd: number, evidence: TruncationEvidence): number {
  const { name, log, deletions } = replica
  checkTruncation(name, log.logStartOffset, evidence)
  deletions.record(name, { from: log.logStartOffset, to: followerEnd }, evidence)
  return log.logStartOffset
}

/** Deletes the oldest local segments below the high watermark, until they amount to `bytes`. */
export async function dropSegments(replica: ReplicaLog, bytes: number, evidence: DropEvidence): Promise<void> {
  const { name, log, deletions } = replica
  const from = log.tail.startOffset
  checkStart(name, evidence.highWatermark, evidence)
  await log.tail.drop({ limit: evidence.highWatermark, bytes })
  deletions.record(name, { from, to: log.tail.startOffset }, evidence)
}

/** Deletes all local segments, and continues at the end of a history that the Kafka brokers have. */
export async function dropAndSkip(replica: ReplicaLog, start: TailStart, evidence: DropEvidence): Promise<void> {
  const { name, log, deletions } = replica
  const range = { from: log.tail.startOffset, to: log.logEndOffset }
  checkStart(name, Math.max(start.offset, range.to), evidence)
  await log.tail.startAt(start)
  deletions.record(name, range, evidence)
}

/** `log` is undefined if the replica is offline. Its offsets are then unknown, and not counted. */
export async function deleteReplicaLog(
  node: { readonly brokerId: number; readonly logs: Pick<LogStore, 'deleteLog'>; readonly deletions: DeletionLog },
  replica: { readonly topic: string; readonly topicId: string; readonly index: number; log: PartitionLog | undefined },
  evidence: ReplicaEvidence,
): Promise<void> {
  const { topic, topicId, index, log } = replica
  const name = `${topic}-${index}`
  const range = log && { from: log.tail.startOffset, to: log.logEndOffset }
  checkReplicaRemoval({ name, topicId, brokerId: node.brokerId }, evidence)
  await node.logs.deleteLog(topic, index)
  if (range) node.deletions.record(name, range, evidence)
}
