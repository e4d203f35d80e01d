/**
 * Rolls back the source of a cancelled reverse. If Kafka brokers held the topic, it is reassigned to them before it is
 * released to clients. The decision is durable first, so the reconciler can complete the rollback.
 */

import { messageOf } from '../../../core/errors.ts'
import { textsOf, type Warning } from '../../../core/vocabulary/warnings.ts'
import { takeoverOf } from '../../state/abilities.ts'
import { isReturning } from '../../state/fenced-mirror.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { MirrorRecord, StopPointRecord } from '../../state/records/mirror-record.ts'
import { isOrdinaryLog } from '../../state/records/mirror-topic-state.ts'
import { keptFenceAcls } from '../acls/fence-acls.ts'
import type { EngineParts } from '../engine-parts.ts'
import { report, topicOf } from './reversal-parts.ts'

type Parts = Pick<EngineParts, 'changes' | 'desired' | 'destination' | 'admin' | 'logger' | 'undisturbed'>

/**
 * The caller holds the mirror's queue. Resolves when the topic is writable. If it rejects, the reconciler continues.
 */
export async function giveBack(parts: Parts, record: MirrorRecord, reason: string): Promise<void> {
  if (!parts.destination.fence) {
    await parts.changes.transition(topicOf(record), { event: 'failover', reason })
    return logReason(parts, record, reason)
  }
  await decideToGiveBack(parts, record, { reason })
  await finishGivingBack(parts, topicOf(record))
}

/**
 * Durably records the rollback, after which the reverse no longer moves the topic away from its brokers. Pass
 * `stopPoints` if the mirror may take over regardless.
 */
export async function decideToGiveBack(
  { changes }: Pick<Parts, 'changes'>,
  record: MirrorRecord,
  { reason, stopPoints }: { readonly reason: string; readonly stopPoints?: readonly StopPointRecord[] },
): Promise<MirrorRecord> {
  return await changes.update(topicOf(record), current => {
    const { reversal, state } = current
    if (!reversal || !isOrdinaryLog(state) || reversal.givenUp !== undefined) return current
    const returning = { ...current, reversal: { ...reversal, givenUp: reason } }
    return stopPoints ? { ...returning, stopPoints, reversal: { ...returning.reversal, withdrawn: true } } : returning
  })
}

/** The caller holds the mirror's queue. Safe to repeat. */
export async function finishGivingBack(parts: Parts, id: MirrorId): Promise<void> {
  const { changes, desired, admin } = parts
  const record = desired.mirror(id.linkId, id.mirrorTopic)
  if (!record || record.topicId !== (id.topicId ?? record.topicId) || !isReturning(record) || !record.reversal) return
  const { topicId, trueConfigs: configs, reversal } = record
  const { plan, writers, givenUp: reason = '' } = reversal
  const keptAcls = keptFenceAcls(desired, record)
  const warnings: Warning[] = []
  try {
    if (writers === 'admitted') await takeoverOf(parts).transfer?.unstage({ topicId, plan })
    else {
      // A deposed coordinator's request to fence the topic would otherwise keep clients out for good.
      await parts.undisturbed()
      warnings.push(
        ...(await admin().handOver.complete({
          topicId,
          action: 'failover',
          plan,
          endOffsets: [],
          configs,
          keptAcls,
        })),
      )
    }
  } catch (error) {
    await report(parts, topicOf(record), `rolling back: ${messageOf(error)}`)
    throw error
  }
  const outcome = [reason, ...textsOf(warnings)].join('; ')
  await changes.transition(topicOf(record), { event: 'failover', reason: outcome })
  logReason(parts, record, outcome)
}

/** The rollback may delete the mirror record, so the log is the only lasting place for the reason. */
const logReason = ({ logger }: Pick<Parts, 'logger'>, { mirrorTopic: topic }: MirrorRecord, reason: string) =>
  logger.info('the source of a reverse is an ordinary topic again', { topic, reason })
