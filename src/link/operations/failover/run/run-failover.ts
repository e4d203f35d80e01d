/** Failover: makes a mirror writable at once, with the records that it has. The reconciler resumes it after a crash. */

import type { Phase, Phases } from '../../../../core/async/phases.ts'
import { messageOf } from '../../../../core/errors.ts'
import type { MirrorActionOptions } from '../../../../core/vocabulary/mirror-actions.ts'
import { coded, type Warning } from '../../../../core/vocabulary/warnings.ts'
import { linkError } from '../../../api/errors.ts'
import { AS_REQUESTED, decideCut } from '../../../consistency/cut-decision.ts'
import { assertCanEndAtCut } from '../../../consistency/cut-guards.ts'
import { uncheckedGapsWarning } from '../../../mirror/gaps/gap-checkpoint.ts'
import { assertTransition, type OperationContext } from '../../../runtime/operation-context.ts'
import { type MirrorId, mirrorQueue } from '../../../state/mirror-changes.ts'
import { type FailoverRecord, storable } from '../../../state/records/failover-record.ts'
import { hasStopped, isStopping } from '../../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../../state/records/mirror-record.ts'
import { isOrdinaryLog } from '../../../state/records/mirror-topic-state.ts'
import { withHistory } from '../../../state/transition.ts'
import { keptDenyText, writeDeniedTopics } from '../../../tasks/acls/fence-acls.ts'
import { cancelReplacement } from '../../mirrors/cancel-replacement.ts'
import { awaitClosedSource, type TakeOver, withdrawReverse } from '../../mirrors/withdraw-reverse.ts'
import { decideToGiveUp, finishGivingUp } from '../../restore/give-up-restore.ts'
import { continueStop } from '../../stop/continue-stop.ts'
import type { ActionResult } from '../../stop/mirror-positions.ts'
import type { StopContext } from '../../stop/stop-mirror.ts'
import { keepsRetention } from '../../stop/stop-retention.ts'
import { observeGroups } from './observe-groups.ts'

export type FailoverContext = StopContext & Pick<OperationContext, 'incidents' | 'journal'>

export interface FailoverOptions extends MirrorActionOptions<'failover'> {
  readonly phases: Phases
  /** What the plan has found for this mirror. */
  readonly plan: FailoverRecord
  /** All topics of the request. Absent if the link is being deleted, which fails all its mirrors over. */
  readonly topics?: readonly string[]
  /** Do not contact the peer about a reverse in progress, because the link is being deleted. */
  readonly alone?: boolean
}

/** `cancelled`: the topic was only becoming a mirror, and the failover has cancelled that restore or reverse. */
export type FailoverOutcome =
  | { readonly kind: 'stopped'; readonly record: MirrorRecord }
  | { readonly kind: 'cancelled'; readonly result: ActionResult }

/**
 * Resolves when the topic is STOPPED and writable. Rejects if the mirror's state forbids a failover. A rejection with
 * MIRROR_BUSY means that the failover was accepted, and the reconciler retries it until it succeeds.
 */
export async function failOverMirror(
  context: FailoverContext,
  id: MirrorId,
  options: FailoverOptions,
): Promise<FailoverOutcome> {
  const first = context.changes.current(id)
  if (context.desired.isBeingReplaced(first) && (await cancelReplacement(context, first))) {
    // The reconciler may have cancelled the recopy first, and released the topic.
    const { state = 'STOPPED' } = context.desired.mirror(id.linkId, id.mirrorTopic) ?? {}
    if (state === 'STOPPED') return { kind: 'cancelled', result: { partitions: [], openTransactions: 0 } }
  }
  // This runs outside the mirror's queue, whose current job may be waiting for the peer. That job sees the cancellation
  // at its next step.
  if (isOrdinaryLog(context.changes.current(id).state)) {
    const givenUp = await giveUp(context, id, options)
    if (givenUp) return { kind: 'cancelled', result: givenUp }
  }
  // The deletion of a link has checked its mirrors before it was accepted.
  if (!options.alone) await assertAcceptable(context, context.changes.current(id), options)
  const takeOver = options.alone ? undefined : await awaitClosedSource(context, id)
  if (takeOver?.mayDiverge) context.incidents.count('fork')
  const notes = notesOf(context, id, takeOver)
  const unchecked = uncheckedGapsWarning(context.desired, context.changes.current(id))
  notes.push(...coded('COPY_UNCHECKED', unchecked))
  const stopped = await context.operations.run(mirrorQueue(id), () =>
    options.phases.run(async phase => {
      const keeps = keepsRetention(context, id, options)
      // After a crash, an accepted failover would use the cut unless this is recorded first.
      const record = options.useLatestOffsets ? assertTransition(context, id, 'failover') : undefined
      if (record && !record.stopping?.handOver) await decideCut(context, record, AS_REQUESTED)
      const plan = { ...options.plan, notes }
      const isRepeated = isStopping(context.changes.current(id))
      const { topicId } = await accept(context, id, { ...options, keeps, takeOver, plan })
      return finishStop(context, { ...id, topicId }, phase, isRepeated ? undefined : plan)
    }),
  )
  return { kind: 'stopped', record: stopped }
}

/**
 * Completes an accepted failover or a decided promote. The caller holds the mirror's queue. The request that was accepted
 * passes its `plan`, so that the resulting record also has the groups that were too many to store.
 */
export async function finishStop(
  context: FailoverContext,
  id: MirrorId,
  phase: Phase,
  plan?: FailoverRecord,
): Promise<MirrorRecord> {
  let observed: FailoverRecord | undefined
  const stopped = await continueStop(context, id, phase, async record => {
    const failover = plan ?? record.failover
    const ends = new Map(record.stopPoints.map(({ partition, stopOffset }) => [partition, stopOffset]))
    observed = failover && (await phase.once(observeGroups, context, { record, failover, ends }))
    return observed
  })
  return observed ? { ...stopped, failover: observed } : stopped
}

/** The refusals that a failover and its dry run share. */
export async function assertAcceptable(
  context: FailoverContext,
  record: MirrorRecord,
  options: FailoverOptions,
): Promise<void> {
  if (!options.acceptFillers) await assertStoppable(context, record)
  if (options.topics && !options.useLatestOffsets) await assertCanEndAtCut(context, record, options.topics)
}

/** Throws MIRROR_CANNOT_STOP if the destination refuses a stop that has not been accepted yet. */
export async function assertStoppable(
  { destination }: Pick<FailoverContext, 'destination'>,
  record: MirrorRecord,
): Promise<void> {
  if (hasStopped(record)) return
  const reason = await destination.handOver.refusal(record.topicId)
  if (reason === undefined) return
  const override = 'To accept them, fail the mirror over with --accept-fillers (accept_fillers)'
  throw linkError('MIRROR_CANNOT_STOP', { topic: record.mirrorTopic, reason: `${reason}. ${override}` })
}

export function notesOf(
  { changes, runtime }: FailoverContext,
  id: MirrorId,
  takeOver: TakeOver | undefined,
): Warning[] {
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
  context: FailoverContext,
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

/** Records `stopping` and the plan before the stop has any effect. The mirror is then never fetched again. */
function accept(
  context: FailoverContext,
  id: MirrorId,
  options: Pick<FailoverOptions, 'plan' | 'alone'> & { keeps: boolean; takeOver: TakeOver | undefined },
): Promise<MirrorRecord> {
  const { keeps, takeOver, plan } = options
  return context.changes.update(id, record => {
    assertTransition(context, id, 'failover')
    if (record.stopping) {
      const isFirst = record.stopping.action === 'promote' && !record.failover
      // A decided promote rewinds no group, but it is reported like the other topics of the request.
      const reported = isFirst
        ? { ...record, failover: storable({ ...plan, recovery: undefined }) }
        : withConsent(record, options)
      return keeps ? { ...reported, stopping: { ...record.stopping, keepsRetention: true } } : reported
    }
    const sinceMs = context.clock.nowMs()
    const recovery = plan.recovery?.choice
    const stopping = {
      action: 'failover',
      sinceMs,
      keepsRetention: keeps,
      handOver: undefined,
      ...(recovery && { recovery }),
    } as const
    const accepted = {
      ...record,
      stopping,
      failover: storable(plan),
      stopPoints: [],
      cutEnding: undefined,
      reason: 'failover in progress',
    }
    return takeOver?.mayDiverge
      ? withHistory(accepted, { event: 'fork', reason: takeOver.note, timeMs: sinceMs })
      : accepted
  })
}

/**
 * A repeated request keeps the first one's plan, but decides again whether the set may fall back. The deletion of a link
 * leaves that decision as it is.
 */
function withConsent(record: MirrorRecord, { plan, alone }: Pick<FailoverOptions, 'plan' | 'alone'>): MirrorRecord {
  const { failover } = record
  const requiresCut = plan.set?.requiresCut ?? false
  if (alone || !failover?.set || failover.set.requiresCut === requiresCut) return record
  return { ...record, failover: { ...failover, set: { ...failover.set, requiresCut } } }
}
