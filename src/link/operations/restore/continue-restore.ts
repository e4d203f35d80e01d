/**
 * The steps of an accepted restore: fence the topic, find and record the truncation offsets, truncate, and start
 * mirroring. Every step can be repeated, and the reconciler resumes them after a crash.
 */

import { mapAll } from '../../../core/async/bounded-work.ts'
import type { Phase } from '../../../core/async/phases.ts'
import { messageOf, OperationalError } from '../../../core/errors.ts'
import { listed } from '../../../core/listed.ts'
import type { Acceptance } from '../../../core/vocabulary/losses.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import type { ExportedRange, RecopyView } from '../../api/engine-api.ts'
import { linkError } from '../../api/errors.ts'
import { assertAccepted } from '../../api/unaccepted-loss.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { adoptRestored, takeoverOf } from '../../state/abilities.ts'
import { isReturning } from '../../state/fenced-mirror.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import { phaseOf } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord, TruncationRecord } from '../../state/records/mirror-record.ts'
import { settleGroups } from '../../tasks/groups/settle-groups.ts'
import { withHistoryEnds } from '../../tasks/reversal/kept-history.ts'
import { finishGivingBack } from '../../tasks/reversal/return-source.ts'
import { finishGivingUp, giveUpRestore } from './give-up-restore.ts'
import { assertNoTransactions, endTransactions, endTransactionsInLogs } from './open-transactions.ts'
import { missingExport } from './plan-recopy.ts'
import { planRestore, type RestorePlan } from './plan-restore.ts'
import { replaceWriteBlock } from './replace-write-block.ts'
import { exportNotes, exportPaths, truncateTails } from './truncate-tails.ts'

export type RestoreContext = Pick<
  OperationContext,
  | 'desired'
  | 'journal'
  | 'changes'
  | 'linkChanges'
  | 'destination'
  | 'admin'
  | 'topicConfigs'
  | 'tailExports'
  | 'incidents'
  | 'clock'
  | 'logger'
  | 'runtime'
  | 'published'
  | 'undisturbed'
>

/** The truncations that a restore has decided on. */
export interface DecidedRestore {
  readonly truncations: readonly TruncationRecord[]
  readonly warnings: readonly Warning[]
  readonly recopy?: RecopyView
}

/** The operator's consent to a new copy. It is not stored, so a restore that the reconciler continues has none. */
export interface RecopyConsent extends Acceptance {
  readonly recopy?: boolean | undefined
  readonly paused?: boolean | undefined
  readonly awaitExport?: boolean | undefined
  readonly exported?: readonly ExportedRange[] | undefined
}

export interface Recopier extends RecopyConsent {
  /** Deletes the fenced topic, once the intent of its new mirror is durable. */
  replace(plan: RestorePlan): Promise<void>
}

/** Throws unless the plan needs no new copy, or the operator has asked for one. A dry run needs no export. */
export function assertConsent(
  { topic, recopy }: Pick<RestorePlan, 'topic' | 'recopy'>,
  consent: RecopyConsent,
  { isDryRun = false } = {},
): void {
  if (!recopy) return
  if (!consent.recopy) throw linkError('MIRROR_NEEDS_RECOPY', { topic: topic.name, reason: recopy.reason })
  const reason = 'a new copy cannot begin as a paused mirror. Leave out --paused'
  if (consent.paused) throw linkError('MIRROR_CANNOT_RESTORE', { topic: topic.name, reason })
  const missing = !isDryRun && !consent.awaitExport && missingExport(recopy.view, consent.exported ?? [])
  assertAccepted(
    consent,
    coded('RECORDS_NOT_EXPORTED', missing && `A recopy deletes topic '${topic.name}'. ${missing}`),
  )
}

export const isRestoring = (record: MirrorRecord): boolean =>
  record.state === 'PENDING_SETUP_FOR_RESTORE' || phaseOf(record) === 'truncating'

export const awaitsExport = ({ state, restore, reversal }: MirrorRecord): boolean =>
  state === 'PENDING_SETUP_FOR_RESTORE' &&
  restore?.awaitsExport === true &&
  (restore.givenUp ?? reversal?.givenUp) === undefined

export const AWAITING_EXPORT = 'read-only until truncate-and-restore --recopy replaces it; a failover makes it writable'

/** The caller holds the mirror's queue. Rejects with the current blocker, and the reconciler then retries. */
export async function continueRestore(context: RestoreContext, id: MirrorId, phase: Phase): Promise<void> {
  const record = context.desired.mirror(id.linkId, id.mirrorTopic)
  if (!record || record.topicId !== (id.topicId ?? record.topicId) || !isRestoring(record)) return
  if (context.desired.isBeingReplaced(record)) return
  try {
    if (isReturning(record)) return await finishGivingBack(context, id)
    if (record.restore?.givenUp !== undefined) return await finishGivingUp(context, id)
    if (awaitsExport(record)) return
    if (record.state === 'PENDING_SETUP_FOR_RESTORE') await decideRestore(context, id, phase)
    await finishRestore(context, id, phase)
  } catch (error) {
    await reportReason(context, id, messageOf(error))
    throw error
  }
}

/**
 * Finds the truncation offsets again, now that clients can no longer write, and records them durably. If the topic
 * cannot be restored, this cancels the restore and rejects with MIRROR_CANNOT_RESTORE.
 */
export async function decideRestore(
  context: RestoreContext,
  id: MirrorId,
  phase: Phase,
  recopier?: Recopier,
): Promise<DecidedRestore> {
  const { topicId, linkId, mirrorTopic } = context.changes.current(id)
  const link = context.desired.link(linkId)
  const topic = context.destination.topicById(topicId)
  if (!link || !topic) throw linkError('MIRROR_NOT_FOUND', { topic: mirrorTopic, link: link?.name ?? linkId })
  // A late request of the topic's last release would remove the new fence, so that clients write to a mirror.
  if (context.destination.fence) await context.undisturbed()
  await phase.barrier()
  // The peer's ACL sync must know that the ACLs which appear now belong to a fence.
  if (takeoverOf(context).adoption) await context.published()
  await takeoverOf(context).takeOver(topicId)
  await mapAll([...Array(topic.partitions).keys()], async partition => {
    const log = await context.destination.openNodeLog(topicId, partition)
    // Writes to a log are serial, so this waits for any append that was in flight when the topic was fenced.
    await log.settle()
    await log.flush()
  })
  await phase.barrier()
  // The peer may be restoring the same topic, and two mirrors of each other would have no writer. Each cluster
  // publishes its state before it reads the other's, so at least one of them sees the conflict.
  await context.published()
  try {
    const mayRecopy = recopier?.recopy === true
    if (!mayRecopy) await assertNoTransactions(context, topic)
    const hasHangingTransaction = mayRecopy && (await endTransactions(context, topic))
    const plan = await planRestore(context, link, { name: mirrorTopic, phase, mayRecopy, hasHangingTransaction })
    const { truncations, warnings, rebatchedEnds, recopy } = plan
    await phase.barrier()
    assertConsent(plan, recopier ?? {})
    if (recopy) {
      if (recopier?.awaitExport)
        await endTransactionsInLogs(
          context,
          topic,
          plan.partitions.map(({ log }) => log),
        )
      else await recopier?.replace(plan)
      return { truncations, warnings, recopy: recopy.view }
    }
    const records = sum(truncations)
    const reason = `${records} record(s) that the remote cluster does not have are being truncated`
    const decided = await context.changes.transition(id, { event: 'caughtUp', reason }, record => {
      const givenUp = record.restore?.givenUp ?? record.reversal?.givenUp
      if (givenUp !== undefined) throw new Error(`the restore was cancelled: ${givenUp}`)
      if (!record.restore) return record
      const restore = { ...record.restore, truncations }
      return {
        ...withHistoryEnds(record, plan.historyEnds),
        startOffsets: starts(record, truncations),
        restore,
        ...(rebatchedEnds.length > 0 && { rebatchedEnds }),
      }
    })
    return { truncations, warnings: [...warnings, ...coded('TRUNCATION', ...exportNotes(context, decided))] }
  } catch (error) {
    const isFinal = error instanceof OperationalError && !error.row.retriable
    if (isFinal) await stayAsBefore(context, id, `not restored: ${error.message}`)
    throw error
  }
}

/** Cancels the restore. The source of a reverse returns to that reverse, and stays read-only. */
async function stayAsBefore(context: RestoreContext, id: MirrorId, reason: string): Promise<void> {
  const { changes } = context
  if (changes.current(id).reversal) await changes.transition(id, { event: 'peerReverses', reason })
  else await giveUpRestore(context, id, reason)
}

/** One start offset for each current partition, including those added since the mirror stopped. */
const starts = ({ startOffsets }: MirrorRecord, truncations: readonly TruncationRecord[]): number[] =>
  truncations.map(({ partition }) => startOffsets[partition] ?? 0)

async function finishRestore(context: RestoreContext, id: MirrorId, phase: Phase): Promise<void> {
  const record = context.changes.current(id)
  if (record.state !== 'PENDING_RESTORE' || !record.restore) return
  const { paused, truncations } = record.restore
  // A Kafka broker may have become the leader since the truncation was decided.
  if (takeoverOf(context).transfer) await takeoverOf(context).takeOver(record.topicId)
  await adoptRestored(context, record)
  await replaceWriteBlock(context, record.mirrorTopic)
  await truncateTails(context, record, phase)
  const groups = await phase.once(settleGroups, context, record)
  if (sum(truncations) > 0) context.incidents.count('fork')
  const places = truncations.map(
    ({ partition, offset, messages }) => `${messages} record(s) of partition ${partition} from offset ${offset}`,
  )
  const paths = exportPaths(context, record)
  const exported = paths.length === 0 ? '' : `; exported to ${listed(paths, 20)}`
  const reason = `restored, truncated ${listed(places, 20)}${exported}${groups}`
  await context.changes.transition(id, { event: 'caughtUp', reason, paused }, next => ({ ...next, stopPoints: [] }))
  context.logger.info('restored a topic as a mirror', { topic: id.mirrorTopic, recordsCut: sum(truncations) })
}

export const sum = (truncations: readonly TruncationRecord[]): number =>
  truncations.reduce((total, { messages }) => total + messages, 0)

async function reportReason(context: RestoreContext, id: MirrorId, reason: string): Promise<void> {
  const record = context.desired.mirror(id.linkId, id.mirrorTopic)
  if (!record || !isRestoring(record) || record.reason === reason) return
  await context.changes.update(id, current => (isRestoring(current) ? { ...current, reason } : current))
}
