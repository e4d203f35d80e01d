/**
 * Finds the records that the deletion of a mirror topic would take with it. An operator deletes a mirror as a copy that
 * the link can make again, which is true only while the source has its records. REST's route of the deletion calls it.
 */
import { mapAll } from '../../../core/async/bounded-work.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { counted } from '../../../core/counted.ts'
import { messageOf } from '../../../core/errors.ts'
import { coded, type Warning } from '../../../core/vocabulary/warnings.ts'
import { isSameTopicId } from '../../mirror/partition/topic-identity.ts'
import { type OperationContext, requireRunning } from '../../runtime/operation-context.ts'
import { isEstablished, isRunning } from '../../state/records/mirror-phase.ts'
import type { MirrorRecord } from '../../state/records/mirror-record.ts'
import type { MirrorTopicError } from '../../state/records/mirror-topic-state.ts'

type Context = Pick<OperationContext, 'desired' | 'destination' | 'topicConfigs' | 'runtime' | 'clock'>

const CHECK_MS = 10_000
/** After these failures, the source can have other records at the mirror's offsets. */
const DIVERGED: readonly string[] = [
  'FOREIGN_WRITE',
  'UNEXPECTED_TRUNCATION',
  'NON_MONOTONIC_SOURCE_EPOCH',
  'NON_MONOTONIC_LOG_APPEND_EPOCH',
] satisfies MirrorTopicError[]

/** A stopped mirror is an ordinary topic, and a request that deletes one names its loss. */
export function runningMirrorOf({ desired, destination }: Context, topic: string): MirrorRecord | undefined {
  const found = destination.topic(topic)
  return found && [...desired.mirrorsOfTopic(found.topicId)].find(isRunning)
}

/** One warning if the topic is a mirror with records that its source lacks, or if that is unknown. Never rejects. */
export async function lastCopyWarnings(context: Context, topic: string): Promise<Warning[]> {
  const record = runningMirrorOf(context, topic)
  if (!record) return []
  const reason = await withDeadline(context.clock, CHECK_MS, signal => whyLastCopy(context, record, signal)).catch(
    error => `it could not be compared with its source (${messageOf(error)})`,
  )
  return coded(
    'LAST_COPY',
    reason && `Mirror "${topic}" may have the only copy of its records, because ${reason}. A failover keeps them.`,
  )
}

async function whyLastCopy(context: Context, record: MirrorRecord, signal: AbortSignal): Promise<string | undefined> {
  const { linkId, topicId, sourceTopic, sourceTopicId, startOffsets, historyEnds, failures } = record
  const logs = await mapAll(startOffsets, async (_, partition) => {
    return { partition, ...(await context.destination.openLog(topicId, partition)).state() }
  })
  const filled = logs.filter(({ logStartOffset, logEndOffset }) => logStartOffset < logEndOffset)
  if (filled.length === 0) return undefined
  if (!isEstablished(record)) return 'a reverse or a restore has not finished'
  if (failures.some(({ error }) => DIVERGED.includes(error))) return 'it has diverged from its source'
  const { source } = requireRunning(context, linkId)
  const [found] = await source.describeTopics([sourceTopic], signal)
  if (!found || !isSameTopicId(found.topicId, sourceTopicId)) return 'the source no longer has the topic that it copied'
  const partitions = filled.map(({ partition }) => partition)
  const offsetsAt = (spec: 'earliest' | 'latest') =>
    source.listOffsets(sourceTopic, partitions, { spec, isolation: 'read_uncommitted', signal })
  const [starts, ends] = await Promise.all([offsetsAt('earliest'), offsetsAt('latest')])
  const follows = context.topicConfigs.retentionOf(record).origin === 'SOURCE'
  const lacking = filled.reduce((sum, { partition, logStartOffset, logEndOffset }) => {
    // A mirror that follows the source's deletions is about to delete those records anyway, apart from its history.
    const keptEnd = follows ? (historyEnds?.[partition] ?? 0) : logEndOffset
    const older = Math.min(keptEnd, starts.get(partition) ?? 0) - logStartOffset
    const newer = logEndOffset - Math.max(logStartOffset, ends.get(partition) ?? 0)
    return sum + Math.max(0, older) + Math.max(0, newer)
  }, 0)
  return lacking > 0 ? `the source lacks ${counted(lacking, 'offset')} of it` : undefined
}
