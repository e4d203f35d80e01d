/**
 * Truncate-and-restore of a mirror that failed because of foreign records. It works on any link, because the mirror's
 * own leader epochs show where they begin. The topic goes straight to PENDING_RESTORE and is never writable in between.
 */

import { mapBounded } from '../../../core/async/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { linkError } from '../../api/errors.ts'
import { assertAccepted } from '../../api/unaccepted-loss.ts'
import { countRecords } from '../../mirror/partition/divergent-tail.ts'
import { firstForeignOffset } from '../../mirror/partition/foreign-records.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import { findTruncationOffset } from '../../mirror/partition/truncation-offset.ts'
import {
  assertTransition,
  type OperationContext,
  querySource,
  requireRunning,
} from '../../runtime/operation-context.ts'
import { isReleased } from '../../state/fenced-mirror.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'
import type { RestoreRecord, TruncationRecord } from '../../state/records/mirror-record.ts'
import { operatorAclsOf } from '../../tasks/acls/fence-acls.ts'
import { type DecidedRestore, type RecopyConsent, sum } from './continue-restore.ts'
import { type KeepingRequest, lastingMembersLoss } from './keep-offsets.ts'
import { exportNotes } from './truncate-tails.ts'

type Context = Pick<
  OperationContext,
  'desired' | 'changes' | 'operations' | 'destination' | 'admin' | 'tailExports' | 'clock' | 'runtime' | 'reconcile'
>

const parallel = 8

/** Resolves when the truncation offsets are durable. The reconciler exports the records and truncates the logs. */
export async function repairMirror(
  context: Context,
  id: MirrorId,
  request: KeepingRequest & Pick<RecopyConsent, 'paused'>,
): Promise<DecidedRestore> {
  const { topicId, stateEpoch } = context.changes.current(id)
  const { truncations, warnings } = await planRepair(context, id, request)
  const plan = context.admin().handOver.plan(topicId)
  const sinceMs = context.clock.nowMs()
  const restore: RestoreRecord = {
    paused: request.paused ?? false,
    exportsTail: true,
    sinceMs,
    truncations,
    plan,
    givenUp: undefined,
    awaitsExport: false,
  }
  const reason = `exporting and truncating ${sum(truncations)} record(s)`
  const record = await context.operations.run(mirrorQueue(id), () => {
    if (context.changes.current(id).stateEpoch !== stateEpoch)
      throw refusal(id, 'its state has just changed. Try again')
    // The new fence merges with the ACLs that the users of a released topic have created.
    const wasReleased = isReleased(context.destination.fence, context.changes.current(id))
    const changed = { restore, ...(wasReleased && { operatorAcls: operatorAclsOf(context, id.mirrorTopic) }) }
    return context.changes.transition({ ...id, topicId }, { event: 'restore', reason }, next => ({
      ...next,
      ...changed,
    }))
  })
  void context.reconcile()
  return { truncations, warnings: [...warnings, ...coded('TRUNCATION', ...exportNotes(context, record))] }
}

export async function previewRepair(context: Context, id: MirrorId, request: KeepingRequest): Promise<DecidedRestore> {
  const { truncations, warnings } = await planRepair(context, id, request)
  return {
    truncations,
    warnings: [
      ...warnings,
      ...coded('TRUNCATION', 'The records of a failed mirror are always exported before they are truncated.'),
    ],
  }
}

/** Only partitions with foreign batches are truncated. The others may still be mirroring. */
async function planRepair(context: Context, id: MirrorId, request: KeepingRequest): Promise<DecidedRestore> {
  const { desired, destination } = context
  const record = assertTransition(context, id, 'restore')
  if (!context.tailExports) throw refusal(id, 'this node cannot export records')
  const { topicId, sourceTopic } = record
  const { comparison } = destination.appender
  const { source } = requireRunning(context, id.linkId)
  const plan = await querySource(desired.link(id.linkId)?.name ?? id.linkId, source, async () => {
    const [topic] = await source.describeTopics([sourceTopic])
    if (!topic || !isSameTopicId(topic.topicId, record.sourceTopicId))
      throw refusal(id, `the source topic '${sourceTopic}' was deleted or recreated`)
    const warnings: Warning[] = []
    const truncations = await mapBounded(
      [...record.startOffsets.keys()],
      parallel,
      async (partition): Promise<TruncationRecord[]> => {
        const log = await destination.openLog(topicId, partition).catch(error => {
          throw refusal(id, `partition ${partition} is not available (${messageOf(error)}). Try again`)
        })
        const limit = await firstForeignOffset(desired, record, { partition, log })
        if (limit === undefined) return []
        const rebatchedEnd = record.rebatchedEnds?.[partition]
        const found = await findTruncationOffset(
          { source, sourceTopic, partition, log, comparison, rebatchedEnd },
          limit,
        )
        if (typeof found === 'string') throw refusal(id, `partition ${partition}: ${found}`)
        warnings.push(...found.warnings.flatMap(text => coded('TRUNCATION', `Partition ${partition}: ${text}.`)))
        const { offset, sourceEpoch } = found
        const messages = await countRecords(log, offset)
        return [{ partition, offset, endOffset: log.state().logEndOffset, messages, sourceEpoch }]
      },
    )
    return { truncations: truncations.flat(), warnings }
  })
  assertAccepted(
    request,
    await lastingMembersLoss(request, { topic: id.mirrorTopic, isMirror: true }, plan.truncations),
  )
  return plan
}

const refusal = ({ mirrorTopic }: MirrorId, reason: string): Error =>
  linkError('MIRROR_CANNOT_RESTORE', { topic: mirrorTopic, reason })
