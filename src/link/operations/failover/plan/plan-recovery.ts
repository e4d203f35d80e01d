/**
 * Chooses the offsets from which the groups resume after a failover, once for all topics of the request. It never waits
 * for a mirror to catch up.
 */

import { withDeadline } from '../../../../core/async/time-limit.ts'
import { listed } from '../../../../core/listed.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import { linkError } from '../../../api/errors.ts'
import { REWIND_KEY, takesRecoveryPoints } from '../../../config/recovery-configs.ts'
import type { OperationContext } from '../../../runtime/operation-context.ts'
import type { FailoverRecoveryRecord } from '../../../state/records/failover-record.ts'
import { hasSourceOffsets } from '../../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import { type ChosenPoint, choosePoint, type RecoveryRequest } from '../../../tasks/groups/choose-point.ts'
import type { RecoveryPoint } from '../../../tasks/recovery/round-list.ts'
import { NAMED_TOPICS_MAX } from '../../../views/recovery-view.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'clock' | 'runtime'>

export interface RecoveryPlan {
  readonly point: RecoveryPoint
  readonly protects: ChosenPoint['protects']
  /** What the failover records with one of its mirrors. */
  of(record: MirrorRecord): FailoverRecoveryRecord
}

/** A log that has not responded by then counts with what was last known of it. */
const CHECK_MS = 400

/** False for a partition that the kill switch or an operator has reassigned, because the groups may be running here. */
export const isRewindable = (
  { fence }: Context['destination'],
  record: MirrorRecord | undefined,
  partition: number,
): boolean => record !== undefined && hasSourceOffsets(record) && !fence?.isTakenAway(record.topicId, partition)

/** Resolves to undefined if the link takes no recovery points. Rejects only if this node is not running the link. */
export async function planRecovery(
  context: Context,
  linkId: Uuid,
  request: RecoveryRequest,
): Promise<RecoveryPlan | undefined> {
  const { clock, runtime, desired } = context
  const { configs, groupStates } = runtime(linkId) ?? {}
  // The recovery points are unknown, not absent. The next link coordinator has them.
  if (!configs && desired.link(linkId) && desired.problemOf(linkId) === undefined)
    throw linkError('COORDINATOR_NOT_AVAILABLE', { reason: 'this node is starting or stopping' })
  if (!configs || !groupStates || !takesRecoveryPoints(configs)) return undefined
  const { points } = groupStates
  const { topics, useLatestOffsets } = request
  const names = new Set(topics)
  const members = points.members()
  const mirrors = members.filter(({ mirrorTopic }) => names.has(mirrorTopic))
  const stopped = members.filter(({ mirrorTopic, state }) => state === 'STOPPED' && !names.has(mirrorTopic))
  await points.dropLostRounds(mirrors, { isDryRun: request.previews !== undefined })
  await withDeadline(clock, CHECK_MS, () => points.check([...mirrors, ...stopped])).catch(() => {})
  const chosen = choosePoint(context, { linkId, configs, groupStates }, request)
  const { choice, heldBackBy, givenUp, rewindMs } = chosen
  const pointMs = choice?.pointMs
  const { timeMs: olderMs = 0, heldBackBy: lagging } = points.pointOf(givenUp ? stopped : [...mirrors, ...stopped])
  const earlier =
    olderMs < (pointMs ?? 0) ? lagging.filter(topic => stopped.some(each => each.mirrorTopic === topic)) : []
  const ofRequest = {
    choice,
    usesLatestOffsets: useLatestOffsets === true,
    heldBackBy: heldBackBy.slice(0, NAMED_TOPICS_MAX),
    heldBackCount: heldBackBy.length,
    givenUp: givenUp && { names: listed(givenUp.topics), sinceMs: givenUp.sinceMs },
    stoppedBefore: earlier.length > 0 ? { names: listed(earlier), sinceMs: olderMs } : undefined,
    newer: listed(mirrors.flatMap(each => (choice && points.isNewer(each, choice.pointMs) ? each.mirrorTopic : []))),
    rewindMs,
    rewindMaxMs: configs.must(REWIND_KEY),
    offsetSyncMs: configs.must('consumer.offset.sync.ms'),
    omitsUnreplicated: points.omitsUnreplicated(pointMs ?? 0),
  }
  return {
    point: { timeMs: pointMs, heldBackBy },
    protects: chosen.protects,
    of: record => ({ ...ofRequest, setsOffsets: hasSourceOffsets(record) }),
  }
}
