/** Resume: a paused mirror continues at its log end. A failed one does too, if its log still matches the source. */

import { mapBounded } from '../../../core/async/bounded-work.ts'
import { messageOf } from '../../../core/errors.ts'
import type { MirrorActionOptions } from '../../../core/vocabulary/mirror-actions.ts'
import { coded } from '../../../core/vocabulary/warnings.ts'
import { linkError } from '../../api/errors.ts'
import { compareBatch, queryBounds } from '../../mirror/partition/compare-batches.ts'
import { divergenceOf, epochEndIfSupported } from '../../mirror/partition/divergence-point.ts'
import { countRecords } from '../../mirror/partition/divergent-tail.ts'
import { rangesBelow } from '../../mirror/partition/epoch-ledger.ts'
import { firstForeignOffset } from '../../mirror/partition/foreign-records.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import type { NodeLog, SourceCluster, SourceTopic } from '../../ports/index.ts'
import {
  assertTransition,
  type OperationContext,
  querySource,
  requireRunning,
} from '../../runtime/operation-context.ts'
import { type MirrorId, mirrorQueue } from '../../state/mirror-changes.ts'
import { damagedPartitions, isFollowing } from '../../state/records/mirror-phase.ts'
import { disturbedPartitions, type MirrorRecord } from '../../state/records/mirror-record.ts'
import { type ActionResult, mirrorPositions } from '../stop/mirror-positions.ts'
import { acceptLogStarts } from './accept-log-starts.ts'
import { ACCEPT_FILLERS, type Deleted, deletedAtSource, fillersFor, needsConsent } from './overtaken-mirror.ts'

type Context = Pick<
  OperationContext,
  | 'topicConfigs'
  | 'desired'
  | 'changes'
  | 'operations'
  | 'destination'
  | 'nodes'
  | 'clock'
  | 'logger'
  | 'runtime'
  | 'reconcile'
>

type Options = MirrorActionOptions<'resume'>

/** Partitions that are compared concurrently. */
const parallel = 8

/** Resolves when fetching has resumed. Rejects if the mirror's state forbids it, or with MIRROR_CANNOT_RESUME. */
export async function resumeMirror(context: Context, id: MirrorId, options: Options): Promise<ActionResult> {
  if (onlyAccepts(context, id, options)) {
    await acceptDeletions(context, context.changes.current(id), options)
    return mirrorPositions(context, id)
  }
  // The checks run outside the mirror's queue, so that a failover never waits for an unresponsive source.
  const record = await assertResumable(context, id)
  const deleted = await deletedAtSource(context, record)
  const warnings = checkFillers(context, record, { deleted, ...options })
  if (options.acceptFillers && record.state !== 'ACTIVE') await context.destination.fillers?.accept(record.topicId)
  await acceptDeletions(context, record, options)
  return await context.operations.run(mirrorQueue(id), async () => {
    const again = record.failedFrom === 'PENDING_STOPPED' ? '; run the failed promote again' : ''
    const { topicId } = record
    const event = { event: 'resume', reason: `resumed on request${again}` } as const
    await context.changes.transition({ ...id, topicId }, event)
    // The source may have added partitions during the pause. The mirror would be HEALTHY without them.
    context.runtime(id.linkId)?.task('PartitionSync')?.start()
    await context.reconcile()
    return { ...withDeleted(mirrorPositions(context, id), deleted), ...warnings }
  })
}

/** A mirror that lacks records keeps running, so there may be nothing to resume. */
function onlyAccepts({ changes }: Context, id: MirrorId, { acceptMissingRecords = false }: Options): boolean {
  return acceptMissingRecords && isFollowing(changes.current(id))
}

async function acceptDeletions(context: Context, record: MirrorRecord, options: Options): Promise<void> {
  if (options.acceptMissingRecords) {
    await acceptLogStarts(context, record, { reason: 'the operator accepted the missing records' })
    return context.runtime(record.linkId)?.task('RecordComparison')?.start()
  }
  // An operator who has emptied a partition after a foreign write accepts that deletion with the resume.
  await acceptLogStarts(context, record, {
    reason: 'resumed without the records of a partition that had a foreign write',
    partitions: damagedPartitions(record),
    applies: ({ logStartOffset, logEndOffset }) => logStartOffset === logEndOffset,
  })
}

export async function previewResume(context: Context, id: MirrorId, options: Options): Promise<ActionResult> {
  if (onlyAccepts(context, id, options)) return mirrorPositions(context, id)
  const record = await assertResumable(context, id)
  const deleted = await deletedAtSource(context, record)
  const warnings = checkFillers(context, record, { deleted, ...options })
  return { ...withDeleted(mirrorPositions(context, id), deleted), ...warnings }
}

/** Throws if the mirror would get fillers without the operator's consent. */
function checkFillers(
  context: Context,
  record: MirrorRecord,
  { deleted, acceptFillers }: Options & { readonly deleted: ReadonlyMap<number, Deleted> },
): Pick<ActionResult, 'warnings'> {
  const reason = fillersFor(context, record, deleted)
  if (reason === undefined) return {}
  if (!acceptFillers && needsConsent(context, record))
    throw linkError('MIRROR_CANNOT_RESUME', { topic: record.mirrorTopic, reason, remedy: ACCEPT_FILLERS })
  return { warnings: coded('FILLERS', `${record.mirrorTopic}: ${reason}. Start consumers once the mirror is HEALTHY.`) }
}

function withDeleted(result: ActionResult, deleted: ReadonlyMap<number, Deleted>): ActionResult {
  const partitions = result.partitions.map(part => {
    const deletedAtSource = deleted.get(part.partition)?.offsets
    return deletedAtSource === undefined ? part : { ...part, deletedAtSource }
  })
  return { ...result, partitions }
}

async function assertResumable(context: Context, id: MirrorId): Promise<MirrorRecord> {
  const record = assertTransition(context, id, 'resume')
  if (record.state !== 'FAILED') return record
  await mapBounded(disturbedPartitions(record), parallel, partition => assertUndisturbed(context, record, partition))
  const link = context.desired.link(id.linkId)?.name ?? id.linkId
  const { source } = requireRunning(context, id.linkId)
  const reason = await querySource(link, source, () => findBlocker(context, record, source))
  if (reason !== undefined) throw linkError('MIRROR_CANNOT_RESUME', { topic: id.mirrorTopic, reason })
  return record
}

async function assertUndisturbed(context: Context, record: MirrorRecord, partition: number): Promise<void> {
  const remedy = 'Run truncate-and-restore to export foreign records and mirror again, or fail over to keep them'
  const refusal = (reason: string) => linkError('MIRROR_CANNOT_RESUME', { topic: record.mirrorTopic, reason, remedy })
  if (context.destination.fence?.isTakenAway(record.topicId, partition))
    throw refusal(`partition ${partition} has no replica on a Lockstep node`)
  const log = await openLog(context, record, partition)
  const offset = await firstForeignOffset(context.desired, record, { partition, log })
  if (offset !== undefined && (await countRecords(log, offset)) > 0)
    throw refusal(`partition ${partition} has foreign records from offset ${offset} on`)
}

async function openLog(context: Context, record: MirrorRecord, partition: number): Promise<NodeLog> {
  try {
    return await context.destination.openNodeLog(record.topicId, partition)
  } catch (error) {
    const reason = `partition ${partition} is not available (${messageOf(error)})`
    const remedy = 'Try again when a Lockstep node leads it'
    throw linkError('MIRROR_CANNOT_RESUME', { topic: record.mirrorTopic, reason, remedy }, error)
  }
}

/** Why the mirror cannot continue from this source topic, or undefined if it can. */
async function findBlocker(context: Context, record: MirrorRecord, source: SourceCluster): Promise<string | undefined> {
  const { sourceTopic } = record
  const [topic] = await source.describeTopics([sourceTopic])
  const changed = topicBlocker(topic, record)
  if (changed !== undefined) return changed
  // Under the `truncate` policy, a partition truncates its divergent records when it starts.
  const policy = context.runtime(record.linkId)?.configs.must('mirror.unclean.truncation.policy')
  if (policy === 'truncate') return undefined
  const failed = record.failures.map(({ partition }) => partition)
  const found = await mapBounded(failed, parallel, partition =>
    partitionBlocker(context, record, { source, partition }),
  )
  return found.find(reason => reason !== undefined)
}

function topicBlocker(topic: SourceTopic | undefined, record: MirrorRecord): string | undefined {
  const { sourceTopic, sourceTopicId, startOffsets } = record
  if (!topic) return `the source has no topic '${sourceTopic}'`
  const { topicId, partitions } = topic
  if (!isSameTopicId(topicId, sourceTopicId))
    return `the source topic has id ${topicId} instead of ${sourceTopicId}: it was deleted and recreated`
  return partitions.length < startOffsets.length
    ? `the source topic has ${partitions.length} partitions, but the mirror has ${startOffsets.length}`
    : undefined
}

async function partitionBlocker(
  context: Context,
  record: MirrorRecord,
  { source, partition }: { source: SourceCluster; partition: number },
): Promise<string | undefined> {
  const { topicId, sourceTopic, sourceClusterId } = record
  const log = await openLog(context, record, partition)
  const state = log.state()
  if (state.logStartOffset === state.logEndOffset) return undefined
  const ranges = rangesBelow(context.desired.epochRanges(topicId, partition, sourceClusterId), state.logEndOffset)
  const { comparison } = context.destination.appender
  const copies = { source, sourceTopic, partition, log, comparison, rebatchedEnd: record.rebatchedEnds?.[partition] }
  const requestedEpoch = ranges.at(-1)?.epoch
  if (requestedEpoch !== undefined) {
    const response = await epochEndIfSupported(copies, requestedEpoch)
    const divergence = response && divergenceOf({ ...response, requestedEpoch }, { ...state, ranges })
    if (divergence) return `partition ${partition}: ${divergence.reason}`
  }
  const last = await log.lastBatch()
  if (!last) return undefined
  const verdict = await compareBatch(copies, last, await queryBounds(copies))
  return verdict === 'different'
    ? `partition ${partition}: the mirror's last batch, at offset ${last.baseOffset}, differs from the source`
    : undefined
}
