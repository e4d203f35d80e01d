/**
 * Stops a mirror, for both failover and promote. Every step is idempotent, because after a crash the whole procedure
 * runs again from the durable record.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import { firstLosses } from '../../../core/vocabulary/lost-range.ts'
import { coded, distinct, textsOf } from '../../../core/vocabulary/warnings.ts'
import { SETS_KEY } from '../../config/consistency-configs.ts'
import { consistencyOf, cutWarnings } from '../../consistency/cut-report.ts'
import { commitsOfStop, dropBeyondCut, setGroupsToCut } from '../../consistency/end-at-cut.ts'
import { NotLinkCoordinator, type StopPhase } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { adoptRestored } from '../../state/abilities.ts'
import { isReleased, RELEASED_WARNING } from '../../state/fenced-mirror.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import { type FailoverRecord, storable } from '../../state/records/failover-record.ts'
import {
  forwardingKeyOf,
  type HandOverRecord,
  type MirrorRecord,
  type StopPointRecord,
} from '../../state/records/mirror-record.ts'
import { keptDenyWarnings, keptFenceAcls } from '../../tasks/acls/fence-acls.ts'
import { pointText } from '../../tasks/recovery/round-list.ts'
import { clampGroupOffsets } from './clamp-group-offsets.ts'
import { passEndMarkers } from './end-markers.ts'
import { partitionsToKeep } from './retry-window.ts'
import { recordStopPoints } from './stop-points.ts'
import {
  holdRetention,
  protectRetention,
  recheckRetention,
  retentionAtRisk,
  unprotectedWarnings,
} from './stop-retention.ts'

export type StopContext = Pick<
  OperationContext,
  | 'desired'
  | 'changes'
  | 'journal'
  | 'operations'
  | 'tailExports'
  | 'linkChanges'
  | 'destination'
  | 'admin'
  | 'topicConfigs'
  | 'nodes'
  | 'clock'
  | 'logger'
  | 'runtime'
  | 'undisturbed'
>

/** Runs once the groups are set, and resolves to the failover's facts, which are recorded with the handover. */
export type StopObserver = (record: MirrorRecord) => Promise<FailoverRecord | undefined>

type TopicMirrorId = Required<MirrorId>

/** Runs the steps from `stopping` (durable) to STOPPED (durable). All mirrors of the set belong to one link. */
export async function stopMirror(
  context: StopContext,
  mirror: MirrorId,
  phase: StopPhase,
  observe: StopObserver,
): Promise<MirrorRecord> {
  const id = { ...mirror, topicId: context.changes.current(mirror).topicId }
  const { topicId } = id
  if (context.changes.current(id).stopping?.handOver) await withdrawLostHandOver(context, id)
  // An earlier attempt's record of STOPPED can still be committed after its append has failed.
  const isStopped = (): boolean => context.changes.current(id).state === 'STOPPED'
  if (isStopped()) return context.changes.current(id)
  const begun = context.changes.current(id).stopping
  // Never repeat the preparation once the handover is recorded: clients may have written to the log since.
  const handOver = begun?.handOver ?? (await prepareHandOver(context, id, phase, observe))
  const { stopResult: prepared } = context.changes.current(id)
  const retentionBytesAtRisk = begun?.handOver
    ? await recheckRetention(context, context.changes.current(id))
    : prepared?.retentionBytesAtRisk

  await phase.barrier()
  const keptPartitions = await partitionsToKeep(context, context.changes.current(id))

  await phase.begin('release')
  if (isStopped()) return context.changes.current(id)
  const { trueConfigs: configs, stopping, stopPoints, reversal } = context.changes.current(id)
  const action = stopping?.action ?? 'failover'
  const { plan, endOffsets } = handOver
  const withOpenTransactions = new Set(stopPoints.flatMap(point => (point.openTransactions > 0 ? point.partition : [])))
  const keptAcls = keptFenceAcls(context.desired, context.changes.current(id))
  const request = { topicId, action, plan, endOffsets, configs, withOpenTransactions, keptAcls, keptPartitions }
  const noticed = await context.admin().handOver.complete(request)

  await phase.begin('record STOPPED')
  const retryWindow = keptPartitions.size > 0 ? { plan, sinceMs: context.clock.nowMs() } : undefined
  const denied = keptDenyWarnings(context.desired, context.destination.fence, context.changes.current(id))
  const unprotected =
    begun?.handOver && begun.keepsRetention ? unprotectedWarnings(context, context.changes.current(id)) : []
  const earlier = prepared?.warnings ?? coded('RECORDED_EARLIER', ...handOver.warnings)
  const warnings = distinct([...earlier, ...unprotected, ...noticed, ...coded('WRITES_REFUSED', ...denied)])
  const point = stopping?.recovery?.rewinds ? ` with the recovery point of ${pointText(stopping.recovery.pointMs)}` : ''
  const suffix = warnings.length === 0 ? '' : `; ${textsOf(warnings).join('; ')}`
  const record = await context.changes.transition(
    id,
    {
      event: action === 'promote' ? 'caughtUp' : 'failover',
      reason: `stopped by ${reversal && action === 'promote' ? 'reverse' : action}${point}${overlaps(stopPoints)}${suffix}`,
    },
    stopped => ({
      ...stopped,
      stopResult: { endOffsets, warnings, retentionBytesAtRisk },
      ...(retryWindow && { retryWindow }),
    }),
  )
  if (!record) throw new TypeError('a stop leads to STOPPED')
  context.logger.info('mirror topic stopped', { topic: id.mirrorTopic, stopPoints: record.stopPoints.length })
  return record
}

/**
 * Kafka brokers that lose records after the handover was recorded can never reach its end offsets. The stop then begins
 * again, but only while the whole topic is fenced, so that no client can have written to it.
 */
async function withdrawLostHandOver(context: StopContext, id: TopicMirrorId): Promise<void> {
  const { destination, changes } = context
  const record = changes.current(id)
  const partitions = ownPartitions(context, record)
  const isFenced = destination.fence?.forwarding?.hasSizeLimit(id.mirrorTopic) === true
  if (!isFenced || partitions.length < record.startOffsets.length) return
  const isLost = await mapAll(partitions, partition =>
    destination.openLog(id.topicId, partition).then(
      log => log.state().lostRange !== undefined,
      // The handover reports a leader that does not respond.
      () => false,
    ),
  )
  if (isLost.includes(true))
    await changes.update(id, now =>
      now.stopping ? { ...now, stopping: { ...now.stopping, handOver: undefined } } : now,
    )
}

/** Runs the steps that need the log to be fenced, then durably records the handover so that they never run again. */
async function prepareHandOver(
  context: StopContext,
  id: TopicMirrorId,
  phase: StopPhase,
  observe: StopObserver,
): Promise<HandOverRecord> {
  const { topicId } = id
  await phase.begin('stop fetching')
  await context.runtime(id.linkId)?.stopFetching(id.mirrorTopic)
  await phase.barrier()
  await stopOtherNodes(context, id)
  await phase.once(awaitWritesInFlight, context, id)

  if (context.desired.link(id.linkId)?.configs.get(SETS_KEY) || context.desired.cutsOf(id.linkId).length > 0) {
    await phase.begin('end at the consistent cut')
    await dropBeyondCut(context, id)
  }

  await phase.begin('flush')
  const { admin, clock, logger } = context
  const record = context.changes.current(id)
  const { mirrorTopic: topic, startOffsets } = record
  const partitions = ownPartitions(context, record)
  await adoptRestored(context, record)
  const prepared = await admin().handOver.prepare({
    topic,
    topicId,
    action: record.stopping?.action,
    forwardingKey: forwardingKeyOf(record),
    startOffsets,
    partitions,
    committed: commitsOfStop(context, record),
    recordStopPoints: logs => phase.begin('record stop points').then(() => recordStopPoints(context, id, logs)),
    assertCoordinator: admin,
    phase,
    clock,
    logger,
  })

  await phase.begin('clamp group offsets')
  const endOffsets = startOffsets.map((_, partition) => prepared.endOffsets.get(partition) ?? -1)
  const { action, recovery } = record.stopping ?? {}
  const pointMs = recovery?.rewinds ? recovery.pointMs : undefined
  const logStartOffsets = new Map(context.changes.current(id).stopPoints.map(at => [at.partition, at.logStartOffset]))
  const ofGroups = await phase.once(clampGroupOffsets, context, { ...id, endOffsets, logStartOffsets, pointMs })
  await setGroupsToCut(context, id)
  const ofMarkers = await phase.once(passEndMarkers, context, { ...id, endOffsets })

  const warnings = [
    ...coded('RECORDS_LOST', ...firstLosses(context.changes.current(id).milestones.stopLosses)),
    ...cutWarnings(action === 'failover' ? consistencyOf(context, context.changes.current(id)) : undefined),
    ...prepared.warnings,
    ...coded('GROUPS_NOT_SYNCED', ...ofGroups),
    ...ofMarkers,
  ]
  const taken = startOffsets.length - partitions.length
  if (taken > 0)
    warnings.push(
      ...coded(
        'ALREADY_RELEASED',
        `${taken} of ${startOffsets.length} partitions of '${id.mirrorTopic}' were reassigned away from the ` +
          'Lockstep nodes. Their logs are left unchanged',
      ),
    )

  await phase.begin('keep retention')
  await protectRetention(context, context.changes.current(id))
  warnings.push(...(await holdRetention(context, context.changes.current(id))))

  await phase.barrier()
  // The nodes may no longer have the logs after the release.
  const { retentionBytesAtRisk } = await retentionAtRisk(context, context.changes.current(id))
  const observed = await observe(context.changes.current(id))

  await phase.begin('record the handover')
  // The release restores the configs before it deletes the ACLs. After a crash, only this record therefore shows
  // whether the ACLs of a topic without the fence's configs are its users'.
  const wasReleased = isReleased(context.destination.fence, context.changes.current(id))
  if (wasReleased) warnings.push(...coded('ALREADY_RELEASED', RELEASED_WARNING))
  const kept = wasReleased && ({ operatorAcls: ['allow', 'deny'] } as const)
  const handOver = { plan: admin().handOver.plan(topicId), endOffsets, warnings: [] }
  const found = {
    stopResult: { endOffsets, warnings, retentionBytesAtRisk },
    ...(observed && { failover: storable(observed) }),
  }
  await context.changes.update(id, now =>
    now.stopping ? { ...now, ...kept, ...found, stopping: { ...now.stopping, handOver } } : now,
  )
  return handOver
}

/** Waits for writes that the link's syncs, or an earlier link coordinator, began before the stop was recorded. */
async function awaitWritesInFlight(
  { runtime, undisturbed }: Pick<OperationContext, 'runtime' | 'undisturbed'>,
  ids: readonly MirrorId[],
): Promise<undefined[]> {
  if (ids[0]) await runtime(ids[0].linkId)?.syncsSettled()
  await undisturbed()
  return ids.map(() => undefined)
}

/** The partitions that still belong to the mirror. */
export function ownPartitions({ destination }: StopContext, { topicId, startOffsets }: MirrorRecord): number[] {
  return [...startOffsets.keys()].filter(partition => !destination.fence?.isTakenAway(topicId, partition))
}

/** A node that does not confirm the stop loses its leaderships. It can commit nothing in its old leader epochs. */
async function stopOtherNodes({ nodes, admin, logger }: StopContext, id: TopicMirrorId): Promise<void> {
  try {
    await nodes.stopFetching(id)
  } catch (error) {
    if (error instanceof NotLinkCoordinator) throw error
    logger.warn('replacing a leader that did not confirm a stop', { topic: id.mirrorTopic, error: messageOf(error) })
    await admin().handOver.deposeOtherNodes(id.topicId)
    await nodes.stopFetching(id)
  }
}

/**
 * Warns of local producers that got their ids before the id barrier. A source producer may have had the same id,
 * although the log no longer holds its state.
 */
function overlaps(stopPoints: readonly StopPointRecord[]): string {
  const ids = [...new Set(stopPoints.flatMap(({ overlappingProducerIds }) => overlappingProducerIds))]
  return ids.length === 0 ? '' : `; producers on both clusters may use the same id (${ids.slice(0, 20).join(', ')})`
}
