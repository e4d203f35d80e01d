/**
 * Truncate-and-restore of a mirror that has failed with FOREIGN_WRITE. The mirror stays FAILED and fenced while the
 * operator exports what only this cluster has, and a second request replaces it. There is thus nothing to cancel.
 */

import { type OperationContext, topicNameQueue } from '../../runtime/operation-context.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'
import { isDamaged } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import { assertConsent, type RecopyConsent } from '../restore/continue-restore.ts'
import type { KeepingRequest } from '../restore/keep-offsets.ts'
import { type DamagePlan, planDamaged } from '../restore/plan-damaged.ts'
import { resultOf } from '../restore/restore-mirror.ts'
import type { ActionResult } from '../stop/mirror-positions.ts'
import { finishMirrorCreation } from './create-mirror.ts'
import { assertReplaceable, replaceTopic } from './replace-topic.ts'

type Request = RecopyConsent & KeepingRequest

const HALTED = 'stopped, so that its log end offset does not move before truncate-and-restore replaces the topic'

export const hasDamage = ({ desired }: OperationContext, { linkId, mirrorTopic }: MirrorId): boolean =>
  isDamaged(desired.mirror(linkId, mirrorTopic))

export async function previewDamaged(context: OperationContext, id: MirrorId, consent: Request): Promise<ActionResult> {
  const plan = await planDamaged(context, context.changes.current(id))
  assertConsent(plan, consent, { isDryRun: true })
  await assertReplaceable(context, id, plan, consent)
  return resultOfPlan(plan)
}

/** With `awaitExport`, it resolves to the ranges to export. Otherwise it resolves when the new mirror exists. */
export async function recopyDamaged(context: OperationContext, id: MirrorId, consent: Request): Promise<ActionResult> {
  const record = context.changes.current(id)
  // A refusal at this point leaves the other partitions mirroring.
  if (record.failures.length < record.startOffsets.length) {
    const first = await planDamaged(context, record)
    assertConsent(first, consent)
    await assertReplaceable(context, id, first, consent)
    await haltAll(context, record)
  }
  const plan = await planDamaged(context, record)
  assertConsent(plan, consent)
  if (!consent.awaitExport) await replace(context, record, plan, consent)
  return resultOfPlan(plan)
}

async function haltAll({ changes, reconcile }: OperationContext, record: MirrorRecord): Promise<void> {
  await changes.fail(
    record,
    record.startOffsets.map((_, partition) => ({ partition, error: 'UNKNOWN', reason: HALTED })),
  )
  await reconcile()
}

async function replace(
  context: OperationContext,
  record: MirrorRecord,
  plan: DamagePlan,
  request: Request,
): Promise<void> {
  const { desired, operations } = context
  const { mirrorTopic: topic, topicId } = record
  const finish = async (): Promise<void> => {
    const creation = desired.creationOf(topic)
    if (creation) await finishMirrorCreation(context, creation)
  }
  try {
    await operations.run(topicNameQueue(topic), async () => {
      // An earlier request may have left its intent.
      await finish()
      if (desired.mirror(record.linkId, topic)?.topicId !== topicId) return
      await operations.run(mirrorQueue(record), () => replaceTopic(context, record, plan, request))
      await finish()
    })
  } finally {
    void context.reconcile()
  }
}

const resultOfPlan = ({ truncations, warnings, recopy }: DamagePlan): ActionResult =>
  resultOf({ truncations, warnings, recopy: recopy.view })
