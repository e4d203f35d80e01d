/** Failover: makes a mirror writable at once, with the records that it has. The reconciler resumes it after a crash. */

import type { Phase, Phases } from '../../../core/async/phases.ts'
import { messageOf } from '../../../core/errors.ts'
import { firstLosses, keepsHistory, stopEffectText, stopLossText } from '../../../core/vocabulary/lost-range.ts'
import type { MirrorActionOptions } from '../../../core/vocabulary/mirror-actions.ts'
import { coded, type Warning, warned } from '../../../core/vocabulary/warnings.ts'
import { linkError } from '../../api/errors.ts'
import { NodeUnreachable } from '../../api/node-api.ts'
import { LinkConfigs } from '../../config/link-configs.ts'
import { AS_REQUESTED, cutRemedy, decideCut } from '../../consistency/cut-decision.ts'
import { assertCanEndAtCut } from '../../consistency/cut-guards.ts'
import { uncheckedGapsWarning } from '../../mirror/gaps/gap-checkpoint.ts'
import { type FinalLog, MirrorLogConflict, type MirrorLogState } from '../../ports/index.ts'
import { assertTransition, type OperationContext } from '../../runtime/operation-context.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'
import {
  disturbedPartitions,
  forwardingKeyOf,
  type MirrorRecord,
  type RecoveryChoice,
  type StopPointRecord,
} from '../../state/records/mirror-record.ts'
import { isOrdinaryLog } from '../../state/records/mirror-topic-state.ts'
import { withHistory } from '../../state/transition.ts'
import { keptDenyText, writeDeniedTopics } from '../../tasks/acls/fence-acls.ts'
import { previewHandOver } from '../../tasks/promotion/hand-over-preview.ts'
import { splitTransactionsOf } from '../../views/recovery-view.ts'
import { decideToGiveUp, finishGivingUp } from '../restore/give-up-restore.ts'
import { endMarkerWarnings, plannedMarkerWarnings } from '../stop/end-markers.ts'
import { type ActionResult, mirrorPositions } from '../stop/mirror-positions.ts'
import { ownPartitions, type StopContext, stopMirror, stopPointsOf } from '../stop/stop-mirror.ts'
import { withRetentionAtRisk } from '../stop/stop-retention.ts'
import { awaitClosedSource, type TakeOver, withdrawalPreview, withdrawReverse } from './withdraw-reverse.ts'

type Context = StopContext & Pick<OperationContext, 'incidents'>

/** How long the nodes may take to agree on a new leader. */
const leaderChangeMs = 3000

export interface FailoverOptions extends MirrorActionOptions<'failover'> {
  readonly phases: Phases
  readonly recovery?: RecoveryChoice | undefined
  /** All topics of the request. Absent if the link is being deleted, which fails all its mirrors over. */
  readonly topics?: readonly string[]
  /** Do not contact the peer about a reverse in progress, because the link is being deleted. */
  readonly alone?: boolean
}

/**
 * Resolves when the topic is STOPPED and writable. Rejects if the mirror's state forbids a failover. A rejection with
 * MIRROR_BUSY means that the failover was accepted, and the reconciler retries it until it succeeds.
 */
export async function failOverMirror(context: Context, id: MirrorId, options: FailoverOptions): Promise<ActionResult> {
  // This runs outside the mirror's queue, whose current job may be waiting for the peer. That job sees the cancellation
  // at its next step.
  if (isOrdinaryLog(context.changes.current(id).state)) {
    const givenUp = await giveUp(context, id, options)
    if (givenUp) return givenUp
  }
  // The deletion of a link has checked its mirrors before it was accepted.
  if (!options.alone && !options.acceptFillers) await assertStoppable(context, context.changes.current(id))
  if (options.topics && !options.useLatestOffsets)
    await assertCanEndAtCut(context, context.changes.current(id), options.topics)
  const takeOver = options.alone ? undefined : await awaitClosedSource(context, id)
  if (takeOver?.mayDiverge) context.incidents.count('fork')
  const notes = notesOf(context, id, takeOver)
  const unchecked = uncheckedGapsWarning(context.desired, context.changes.current(id))
  notes.push(...coded('COPY_UNCHECKED', unchecked))
  const result = await context.operations.run(mirrorQueue(id), () =>
    options.phases.run(async phase => {
      const keeps = keepsRetention(context, id, options)
      // After a crash, an accepted failover would use the cut unless this is recorded first.
      const record = options.useLatestOffsets ? assertTransition(context, id, 'failover') : undefined
      if (record && !record.stopping?.handOver) await decideCut(context, record, AS_REQUESTED)
      const { topicId } = await accept(context, id, { keeps, takeOver, recovery: options.recovery })
      return continueStop(context, { ...id, topicId }, phase)
    }),
  )
  return { ...result, warnings: [...notes, ...(result.warnings ?? [])] }
}

/** Throws MIRROR_CANNOT_STOP if the destination refuses a stop that has not been accepted yet. */
export async function assertStoppable(
  { destination }: Pick<Context, 'destination'>,
  record: MirrorRecord,
): Promise<void> {
  if (record.stopping || record.state === 'STOPPED') return
  const reason = await destination.handOver.refusal(record.topicId)
  if (reason === undefined) return
  const override = 'To accept them, fail the mirror over with --accept-fillers (accept_fillers)'
  throw linkError('MIRROR_CANNOT_STOP', { topic: record.mirrorTopic, reason: `${reason}. ${override}` })
}

function notesOf({ changes, runtime }: Context, id: MirrorId, takeOver: TakeOver | undefined): Warning[] {
  if (takeOver) return coded('REVERSE', takeOver.note)
  const { state } = changes.current(id)
  const isPaused = state === 'PAUSED' || runtime(id.linkId)?.configs.must('cluster.link.paused')
  const cause = state === 'FAILED' ? 'the mirror has failed' : isPaused && 'mirroring was paused'
  return coded(
    'LAG_OUTDATED',
    cause && `${cause}, so the last known lag omits the records that the source received since`,
  )
}

/** Cancels the restore or reverse that is making the topic a mirror. Resolves to undefined if it is too late. */
async function giveUp(
  context: Context,
  id: MirrorId,
  { alone = false }: FailoverOptions,
): Promise<ActionResult | undefined> {
  if (context.changes.current(id).reversal) return await withdrawReverse(context, id, { alone })
  const wasAwaited = context.changes.current(id).restore?.awaitsExport
  const decided = await decideToGiveUp(context, id, 'cancelled before any data was changed')
  if (decided === 'too-late') return undefined
  if (decided === 'fenced')
    await context.operations.run(mirrorQueue(id), async () => {
      try {
        await finishGivingUp(context, id)
      } catch (error) {
        const details = { action: 'failover', step: 'release', reason: messageOf(error) }
        throw linkError('MIRROR_BUSY', { topic: id.mirrorTopic, ...details }, error)
      }
    })
  const isDenied = writeDeniedTopics(context.destination, [id.mirrorTopic]).length > 0
  const warnings = [
    ...coded(
      'LAG_OUTDATED',
      wasAwaited && 'the topic was not copied again, so it lacks the records that the other cluster has accepted',
    ),
    ...coded('WRITES_REFUSED', isDenied && keptDenyText('the topic')),
  ]
  return { partitions: [], openTransactions: 0, ...(warnings.length > 0 && { warnings }) }
}

export const keepsRetention = (
  { desired }: Pick<Context, 'desired'>,
  { linkId }: Pick<MirrorId, 'linkId'>,
  { keepRetention }: MirrorActionOptions<'failover'>,
): boolean => {
  const link = desired.link(linkId)
  return keepRetention ?? (link ? new LinkConfigs(link.configs).must('mirror.keep.retention.on.failover') : false)
}

/** Completes an accepted stop. The caller holds the mirror's queue. */
export async function continueStop(context: Context, id: MirrorId, phase: Phase): Promise<ActionResult> {
  let step = 'stop fetching'
  const begin = (name: string): Promise<void> => {
    step = name
    return phase.barrier()
  }
  try {
    const { record, endOffsets, ...report } = await acrossLeaderChanges(context, phase, () =>
      stopMirror(context, id, { ...phase, begin }),
    )
    context.runtime(id.linkId)?.stopBlockers.delete(record.topicId)
    const marked = record.stopPoints.flatMap(({ partition, stopOffset }) =>
      (endOffsets[partition] ?? -1) > stopOffset && !disturbedPartitions(record).includes(partition) ? partition : [],
    )
    return { ...resultOf(record.stopPoints, endOffsets), ...warned(report, endMarkerWarnings(marked)) }
  } catch (error) {
    // If the topic was deleted meanwhile, this throws that the mirror does not exist, which is the better error.
    const record = context.changes.current(id)
    const reason = messageOf(error) + cutRemedy(context, record)
    const action = record.stopping?.action ?? 'failover'
    context.runtime(id.linkId)?.stopBlockers.set(record.topicId, reason)
    throw linkError('MIRROR_BUSY', { topic: id.mirrorTopic, action, step, reason }, error)
  }
}

/** Repeats a stop whose partitions change their leader meanwhile, as they do after the restart of a node. */
async function acrossLeaderChanges<T>({ clock }: Context, phase: Phase, stop: () => Promise<T>): Promise<T> {
  let untilMs: number | undefined
  for (;;) {
    try {
      return await stop()
    } catch (error) {
      untilMs ??= clock.monotonicMs() + leaderChangeMs
      if (!(error instanceof MirrorLogConflict) || clock.monotonicMs() >= untilMs) throw error
    }
    await phase.poll()
  }
}

/** The result that a failover would return now. Changes nothing. */
export async function previewFailover(context: Context, id: MirrorId, options: FailoverOptions): Promise<ActionResult> {
  const record = assertTransition(context, id, 'failover')
  if (isOrdinaryLog(record.state)) {
    const warnings = record.reversal ? coded('REVERSE', await withdrawalPreview(context, record)) : []
    return { partitions: [], openTransactions: 0, warnings }
  }
  if (!options.acceptFillers) await assertStoppable(context, record)
  if (options.topics && !options.useLatestOffsets) await assertCanEndAtCut(context, record, options.topics)
  const takeOver = await awaitClosedSource(context, id, 0)
  const { partitions, warnings = [], losses, ...ends } = await previewLogs(context, record, options)
  const lost = [...losses].flatMap(([partition, { lostRange }]) => (lostRange ? partition : []))
  const { blockers, warnings: ofHandOver } = await previewHandOver(context, record, 'failover', lost)
  const waitingFor = (partition: number): string | null =>
    (lost.includes(partition) ? undefined : losses.get(partition)?.loss) ?? blockers.get(partition) ?? null
  const preview = {
    ...ends,
    partitions: partitions.map(row => ({ ...row, waitingFor: waitingFor(row.partition) })),
    warnings: [
      ...coded('RECORDS_LOST', ...firstLosses([...losses].flatMap(lossWarning))),
      ...notesOf(context, id, takeOver),
      ...ofHandOver,
      ...warnings,
    ],
  }
  return keepsRetention(context, id, options)
    ? { ...preview, retentionBytesAtRisk: 0 }
    : await withRetentionAtRisk(context, record, preview)
}

function lossWarning([partition, state]: readonly [number, MirrorLogState]): string[] {
  const { lostRange, missingRange } = state
  if (lostRange) return [`partition ${partition}: ${stopLossText(lostRange, state)}`]
  if (!missingRange) return []
  return [
    `partition ${partition}: the end offset depends on the brokers that are down. If they lack offset ` +
      `${missingRange.from} too, ${stopEffectText(missingRange, state)}`,
  ]
}

/** Where the logs would end. An unreachable leader does not block a failover, so it causes only a warning. */
async function previewLogs(
  context: Context,
  record: MirrorRecord,
  { recovery }: FailoverOptions,
): Promise<ActionResult & { readonly losses: ReadonlyMap<number, MirrorLogState> }> {
  const losses = new Map<number, MirrorLogState>()
  try {
    const { logs: present, warnings } = await context.destination.handOver.previewLogs(
      record.topicId,
      ownPartitions(context, record),
      forwardingKeyOf(record),
    )
    const logs = present.map(final => ({ ...final, mirroredEnd: brokersEndOf(final) ?? final.mirroredEnd }))
    const points = await stopPointsOf(context, record, logs, { recovery, isPreview: true })
    const endOffsets: number[] = []
    for (const [index, final] of logs.entries()) {
      const { partition, log, markers } = final
      const state = log.state()
      const end = brokersEndOf(final) ?? Math.max(points[index]?.stopOffset ?? 0, state.logEndOffset)
      endOffsets[partition] = end + markers
      if (state.loss !== undefined) losses.set(partition, state)
    }
    return { ...resultOf(points, endOffsets), warnings: [...warnings, ...plannedMarkerWarnings(logs)], losses }
  } catch (error) {
    if (!(error instanceof NodeUnreachable)) throw error
    const warning =
      `The end offsets and open transactions are unknown, because ${error.message}. ` +
      `The failover takes over that node's partitions, with the records that the Kafka brokers have.`
    return { ...mirrorPositions(context, record), warnings: coded('END_UNKNOWN', warning), losses }
  }
}

/** Undefined unless a failover would truncate the log to what the Kafka brokers have. */
function brokersEndOf({ log }: FinalLog): number | undefined {
  const state = log.state()
  return state.lostRange && keepsHistory(state.lostRange, state) ? state.lostRange.from : undefined
}

/** Records `stopping` before the stop has any effect. The mirror is then never fetched again, even after a crash. */
function accept(
  context: Context,
  id: MirrorId,
  { keeps, takeOver, recovery }: Pick<FailoverOptions, 'recovery'> & { keeps: boolean; takeOver: TakeOver | undefined },
): Promise<MirrorRecord> {
  return context.changes.update(id, record => {
    assertTransition(context, id, 'failover')
    if (record.stopping) return keeps ? { ...record, stopping: { ...record.stopping, keepsRetention: true } } : record
    const sinceMs = context.clock.nowMs()
    const stopping = {
      action: 'failover',
      sinceMs,
      keepsRetention: keeps,
      handOver: undefined,
      ...(recovery && { recovery }),
    } as const
    const accepted = { ...record, stopping, stopPoints: [], cutEnding: undefined, reason: 'failover in progress' }
    return takeOver?.mayDiverge
      ? withHistory(accepted, { event: 'fork', reason: takeOver.note, timeMs: sinceMs })
      : accepted
  })
}

function resultOf(points: readonly StopPointRecord[], endOffsets: readonly number[]): ActionResult {
  return {
    partitions: points.map(point => ({
      partition: point.partition,
      endOffset: endOffsets[point.partition] ?? null,
      stopOffset: point.stopOffset,
      lastKnownLag: point.lag ?? null,
      waitingFor: null,
    })),
    openTransactions: points.reduce((sum, point) => sum + point.openTransactions, 0),
    overlappingProducerIds: [...new Set(points.flatMap(point => point.overlappingProducerIds))].map(Number),
    ...splitTransactionsOf(points),
  }
}
