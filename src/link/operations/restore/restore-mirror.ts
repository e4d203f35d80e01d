/**
 * Truncate-and-restore: a former source becomes a mirror of the topic that replaced it. The reconciler completes it.
 */

import type { Phase, Phases } from '../../../core/async/phases.ts'
import { messageOf, OperationalError } from '../../../core/errors.ts'
import type { MirrorActionOptions } from '../../../core/vocabulary/mirror-actions.ts'
import { linkError } from '../../api/errors.ts'
import { assertAccepted } from '../../api/unaccepted-loss.ts'
import { assertTransition, type OperationContext, topicNameQueue } from '../../runtime/operation-context.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'
import type { MirrorRecord, RestoreRecord, TruncationRecord } from '../../state/records/mirror-record.ts'
import { entryState } from '../../state/transition.ts'
import { operatorAclsOf } from '../../tasks/acls/fence-acls.ts'
import type { ActionResult } from '../stop/mirror-positions.ts'
import {
  AWAITING_EXPORT,
  assertConsent,
  awaitsExport,
  type DecidedRestore,
  decideRestore,
  type Recopier,
  type RecopyConsent,
  type RestoreContext,
  sum,
} from './continue-restore.ts'
import { type KeepingRequest, lastingMembersLoss } from './keep-offsets.ts'
import { assertNoTransactions } from './open-transactions.ts'
import { planRestore, type RestorePlan } from './plan-restore.ts'
import { previewRepair, repairMirror } from './repair-mirror.ts'
import { markAsWriteBlock } from './replace-write-block.ts'
import { exportLoss, primaryLoss, retentionLoss } from './restore-losses.ts'

type Context = RestoreContext & Pick<OperationContext, 'operations' | 'chains' | 'reconcile'>

/** The operator's consent and export are not stored, so the reconciler cancels the restore. */
const NOT_CONTINUED =
  '. The node cancels a recopy that has not deleted its topic. Repeat the request when the topic is writable again'

export interface RestoreOptions extends MirrorActionOptions<'truncate-and-restore'>, RecopyConsent, KeepingRequest {
  readonly phases: Phases
  /** Rejects if the topic could not be replaced. */
  assertReplaceable(plan: RestorePlan): Promise<void>
}

interface PreparedRestore extends RestorePlan {
  /** False only if the node cannot export, and the request has accepted that. */
  readonly exportsTail: boolean
}

/**
 * Resolves when the truncation offsets are durable. The reconciler does the rest. A rejection with
 * MIRROR_CANNOT_RESTORE leaves no lasting change. MIRROR_BUSY means that the restore was accepted and is retried.
 */
export async function restoreMirror(
  context: Context,
  id: MirrorId,
  options: RestoreOptions & Recopier,
): Promise<ActionResult> {
  if (hasFailed(context, id)) return resultOf(await repairMirror(context, id, options))
  // The plan is made outside the queues, so that no other action waits for an unresponsive source. A refusal at this
  // point changes nothing.
  const plan = await options.phases.run(phase => prepare(context, id, phase, options).finally(phase.barrier))
  assertConsent(plan, options)
  const decided = await context.operations.run(topicNameQueue(id.mirrorTopic), () =>
    context.operations.run(mirrorQueue(id), () =>
      options.phases.run(async phase => {
        await accept(context, id, { found: plan, options })
        return await decide(context, id, phase, {
          ...options,
          isRecopy: plan.recopy !== undefined && !options.awaitExport,
        })
      }),
    ),
  )
  void context.reconcile()
  // The plan under the fence no longer sees the DENY as an operator's.
  const early = plan.warnings.filter(({ code }) => code === 'DENY_REPLACED')
  return resultOf({ ...decided, warnings: [...early, ...decided.warnings] })
}

/** What a restore would truncate now. Changes nothing. */
export async function previewRestore(context: Context, id: MirrorId, options: RestoreOptions): Promise<ActionResult> {
  if (hasFailed(context, id)) return resultOf(await previewRepair(context, id, options))
  const plan = await options.phases.run(phase => prepare(context, id, phase, options))
  assertConsent(plan, options, { isDryRun: true })
  return resultOf({
    truncations: plan.truncations,
    warnings: plan.warnings,
    ...(plan.recopy && { recopy: plan.recopy.view }),
  })
}

const hasFailed = ({ desired }: Context, { linkId, mirrorTopic }: MirrorId): boolean =>
  desired.mirror(linkId, mirrorTopic)?.state === 'FAILED'

async function prepare(
  context: Context,
  id: MirrorId,
  phase: Phase,
  options: RestoreOptions,
): Promise<PreparedRestore> {
  const { recopy: mayRecopy = false } = options
  const link = context.desired.link(id.linkId)
  if (!link) throw linkError('LINK_NOT_FOUND', { link: id.linkId })
  assertRestorable(context, id)
  const plan = await planRestore(context, link, { name: id.mirrorTopic, phase, mayRecopy })
  const unexported = await exportLoss(context, plan)
  assertAccepted(options, [...primaryLoss(plan), ...unexported, ...(await retentionLoss(context, link, plan))])
  if (!plan.recopy)
    assertAccepted(
      options,
      await lastingMembersLoss(options, { topic: id.mirrorTopic, isMirror: false }, plan.truncations),
    )
  if (!mayRecopy && !plan.recopy)
    await assertNoTransactions(context, plan.topic).catch(error => {
      if (error instanceof OperationalError) throw error
      throw linkError('MIRROR_CANNOT_RESTORE', { topic: id.mirrorTopic, reason: `${messageOf(error)}. Try again` })
    })
  if (mayRecopy && plan.recopy) await options.assertReplaceable(plan)
  return { ...plan, exportsTail: unexported.length === 0 }
}

/** The record that becomes a mirror again, or undefined if the current topic of this name has none. */
function assertRestorable(context: Context, id: MirrorId): MirrorRecord | undefined {
  const record = context.desired.mirror(id.linkId, id.mirrorTopic)
  const topic = context.destination.topic(id.mirrorTopic)
  if (!record || (topic && record.topicId !== topic.topicId)) return undefined
  if (record.state === 'FAILED')
    throw linkError('MIRROR_CANNOT_RESTORE', { topic: id.mirrorTopic, reason: 'its state has just changed. Try again' })
  return awaitsExport(record) ? record : assertTransition(context, id, 'restore')
}

async function accept(
  context: Context,
  id: MirrorId,
  { found, options }: { readonly found: PreparedRestore; readonly options: RestoreOptions },
): Promise<void> {
  await context.journal.certain()
  const { linkId, mirrorTopic } = id
  const link = context.desired.link(linkId)
  if (!link || link.deletingSinceMs !== undefined) throw linkError('LINK_BEING_DELETED', { link: link?.name ?? linkId })
  const { topic, sourceTopic, chain, exportsTail } = found
  const timeMs = context.clock.nowMs()
  const { paused = false, recopy = false } = options
  const known = assertRestorable(context, id)
  const isFenced = known && awaitsExport(known)
  const isAwaited = recopy && options.awaitExport === true
  const reason = isAwaited ? AWAITING_EXPORT : 'truncate-and-restore requested'
  if (isFenced)
    return void (await context.changes.update(id, record =>
      isAwaited || !record.restore
        ? record
        : { ...record, reason, restore: { ...record.restore, awaitsExport: false } },
    ))
  if (found.replacesDeny) await markAsWriteBlock(context, mirrorTopic)
  const plan = context.admin().handOver.plan(topic.topicId)
  const restore: RestoreRecord = {
    paused,
    exportsTail,
    sinceMs: timeMs,
    truncations: [],
    plan,
    givenUp: undefined,
    awaitsExport: isAwaited,
  }
  const trueConfigs = context.topicConfigs.keptOf(topic.topicId)
  const source = {
    sourceTopic: sourceTopic.name,
    sourceTopicId: sourceTopic.topicId,
    sourceClusterId: link.remoteClusterId ?? '',
  }
  const operatorAcls = operatorAclsOf(context, mirrorTopic)
  if (assertRestorable(context, id))
    await context.changes.transition(id, { event: 'restore', reason }, record => {
      return { ...record, ...source, operatorAcls, ...closedFor(record, { restore, trueConfigs }) }
    })
  else {
    const startOffsets = Array.from({ length: topic.partitions }, () => 0)
    const entered = entryState('restore', { reason, timeMs })
    const record = { linkId, mirrorTopic, topicId: topic.topicId, createdTimeMs: timeMs, startOffsets }
    await context.changes.create({ ...record, ...source, ...entered, restore, trueConfigs, operatorAcls }, [])
  }
  context.chains.learn(context.changes.current(id), chain)
}

/**
 * The source of a reverse may be fenced already. Its original assignment and configs must then come from its record, or
 * the fence's values would be restored later.
 */
function closedFor(
  { reversal, trueConfigs, state }: MirrorRecord,
  found: { readonly restore: RestoreRecord; readonly trueConfigs: MirrorRecord['trueConfigs'] },
): Partial<MirrorRecord> {
  if (state !== 'PENDING_SETUP_FOR_RESTORE' || !reversal || reversal.plan === '') return found
  const restore = { ...found.restore, plan: reversal.plan }
  const isFenced = reversal.writers !== 'admitted'
  return {
    restore,
    trueConfigs: isFenced ? trueConfigs : found.trueConfigs,
    reversal: { ...reversal, writers: 'refused' },
  }
}

async function decide(
  context: Context,
  id: MirrorId,
  phase: Phase,
  recopier: Recopier & { readonly isRecopy: boolean },
): Promise<DecidedRestore> {
  try {
    return await decideRestore(context, id, phase, recopier)
  } catch (error) {
    if (error instanceof OperationalError && !error.row.retriable) throw error
    const reason = messageOf(error) + (recopier.isRecopy ? NOT_CONTINUED : '')
    const details = { action: 'truncate-and-restore', step: 'find the last common offset', reason }
    throw linkError('MIRROR_BUSY', { topic: id.mirrorTopic, ...details }, error)
  }
}

export function resultOf({ truncations, warnings, recopy }: DecidedRestore): ActionResult {
  return {
    partitions: truncations.map(({ partition, offset }) => ({
      partition,
      endOffset: offset,
      stopOffset: null,
      lastKnownLag: null,
      waitingFor: null,
    })),
    openTransactions: 0,
    warnings,
    messagesTruncated: sum(truncations),
    truncation: truncations.map(truncationOf),
    ...(recopy && { recopy }),
  }
}

const truncationOf = ({ partition, offset, endOffset, messages }: TruncationRecord) => ({
  partition,
  offsetTruncatedTo: offset < endOffset ? offset : -1,
  messagesTruncated: messages,
})
