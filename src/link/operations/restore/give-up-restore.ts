/**
 * Cancels a restore before its truncation is decided. The topic becomes writable again with all its records. The
 * reconciler completes an interrupted cancellation.
 */

import { textsOf } from '../../../core/vocabulary/warnings.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import { keptFenceAcls } from '../../tasks/acls/fence-acls.ts'

type Context = Pick<OperationContext, 'desired' | 'changes' | 'destination' | 'admin' | 'logger' | 'undisturbed'>

/** The caller holds the mirror's queue. If removing the external fence fails, the reconciler retries it. */
export async function giveUpRestore(context: Context, id: MirrorId, reason: string): Promise<void> {
  if ((await decideToGiveUp(context, id, reason)) === 'fenced') await finishGivingUp(context, id)
}

/**
 * Durably records that the topic will not be truncated. After `fenced`, `finishGivingUp` must still remove the external
 * fence. `too-late` means that the truncation was decided first, and nothing was changed.
 */
export async function decideToGiveUp(
  context: Pick<OperationContext, 'changes' | 'destination'>,
  id: MirrorId,
  reason: string,
): Promise<'ordinary' | 'fenced' | 'too-late'> {
  const { changes, destination } = context
  if (!destination.fence || changes.current(id).restore === undefined) {
    await changes.transition(id, { event: 'failover', reason })
    return 'ordinary'
  }
  const { restore } = await changes.update(id, record =>
    record.state === 'PENDING_SETUP_FOR_RESTORE' && record.restore
      ? { ...record, reason, restore: { ...record.restore, givenUp: record.restore.givenUp ?? reason } }
      : record,
  )
  return restore?.givenUp === undefined ? 'too-late' : 'fenced'
}

/** Removes the fence and ends the restore. The caller holds the mirror's queue. Safe to repeat after a rejection. */
export async function finishGivingUp(context: Context, id: MirrorId): Promise<void> {
  const { changes, desired, admin, logger } = context
  const record = desired.mirror(id.linkId, id.mirrorTopic)
  if (record?.restore?.givenUp === undefined) return
  const { topicId, trueConfigs: configs } = record
  const { plan, givenUp } = record.restore
  const keptAcls = keptFenceAcls(desired, record)
  const request = { topicId, action: 'failover', plan, endOffsets: [], configs, keptAcls } as const
  // A deposed coordinator's request to fence the topic would otherwise keep clients out for good.
  await context.undisturbed()
  const reason = [givenUp, ...textsOf(await admin().handOver.complete(request))].join('; ')
  await changes.transition(id, { event: 'failover', reason })
  logger.info('a restore was cancelled', { topic: id.mirrorTopic, reason })
}
