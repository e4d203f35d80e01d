/** Describes the recovery point of a link's running mirrors, and the transactions that a failover has left beyond it. */

import { durationText } from '../../core/duration-text.ts'
import { listed } from '../../core/listed.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { RecoveryPointView, SplitTransactions } from '../api/recovery-api.ts'
import { OBJECTIVE_KEY, takesRecoveryPoints } from '../config/recovery-configs.ts'
import type { OperationContext } from '../runtime/operation-context.ts'
import { isFollowing, isStopping } from '../state/records/mirror-phase.ts'
import type { StopPointRecord } from '../state/records/mirror-record.ts'
import { isFollowedProgress } from '../tasks/recovery/recovery-points.ts'

export const NAMED_TOPICS_MAX = 10

/** Undefined if the link takes no recovery points, or has no running mirror. */
export function recoveryPointView(
  { runtime: runtimeOf, desired, clock }: Pick<OperationContext, 'runtime' | 'desired' | 'clock'>,
  linkId: Uuid,
): RecoveryPointView | undefined {
  const runtime = runtimeOf(linkId)
  if (!runtime || !takesRecoveryPoints(runtime.configs)) return undefined
  const { points } = runtime.groupStates
  const mirrors = points.members().filter(({ state }) => state !== 'STOPPED')
  if (mirrors.length === 0) return undefined
  const { timeMs: pointMs = 0, heldBackBy: lagging } = points.pointOf(mirrors)
  // The point says nothing of a mirror in its first copy, or of a progress topic that is not fetched.
  const uncovered = [
    ...mirrors.filter(record => pointMs > 0 && points.isNewer(record, pointMs)),
    ...desired
      .mirrorsOf(linkId)
      .filter(record => isFollowedProgress(runtime.configs, record) && !isFollowing(record) && !isStopping(record)),
  ]
  const heldBackBy = [...new Set([...lagging, ...uncovered.map(({ mirrorTopic }) => mirrorTopic)])].sort()
  const syncedMs = runtime.groupStates.syncedUpTo(pointMs)
  const timeMs = syncedMs === 0 || uncovered.length > 0 ? undefined : syncedMs
  return {
    timeMs: timeMs ?? null,
    ageMs: timeMs === undefined ? null : Math.max(0, Math.round(clock.nowMs() - timeMs)),
    objectiveMs: runtime.configs.value(OBJECTIVE_KEY) ?? null,
    heldBackBy: heldBackBy.slice(0, NAMED_TOPICS_MAX),
    ...(syncedMs < pointMs && { awaitsGroups: true }),
    error: runtime.task('RecoveryPoints')?.errors[0]?.message ?? null,
  }
}

/** Undefined unless the link states an objective and is not known to meet it. */
export function missedObjective(point: RecoveryPointView): string | undefined {
  const { ageMs, objectiveMs, heldBackBy, awaitsGroups, error } = point
  if (objectiveMs === null || (ageMs !== null && ageMs <= objectiveMs)) return undefined
  const age = ageMs === null ? 'there is no recovery point yet' : `the recovery point is ${durationText(ageMs)} old`
  const sentences = [
    `${age}, and the objective is ${durationText(objectiveMs)}`,
    heldBackBy.length > 0 &&
      `Check the lag and the open transactions of the mirrors that hold it back: ${listed(heldBackBy)}`,
    awaitsGroups && 'The offset sync fails for at least one group',
    heldBackBy.length === 0 &&
      error === null &&
      !awaitsGroups &&
      'It advances once per consumer.offset.sync.ms, which must be lower',
    error !== null && `The source's end offsets cannot be read: ${error}`,
  ]
  return sentences.filter(Boolean).join('. ')
}

/** The field for a view, or none if no transaction can have been split. */
export function splitTransactionsOf(points: readonly StopPointRecord[]): { splitTransactions?: SplitTransactions } {
  const known = (offset: number): number | null => (offset < 0 ? null : offset)
  const producers = points.flatMap(({ partition, splitWriters = [] }) =>
    splitWriters.map(({ producerId, transactionalId, firstOffset, lastOffset, abortedOffset }) => ({
      producerId: Number(producerId),
      transactionalId: transactionalId ?? null,
      partition,
      firstOffset: firstOffset ?? null,
      lastOffset: known(lastOffset),
      abortedOffset: known(abortedOffset),
    })),
  )
  producers.sort((a, b) => a.producerId - b.producerId || a.partition - b.partition)
  const isComplete = !points.some(({ hasUnknownWriters }) => hasUnknownWriters)
  return producers.length === 0 && isComplete ? {} : { splitTransactions: { producers, isComplete } }
}
