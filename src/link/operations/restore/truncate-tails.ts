/**
 * Truncates the partitions of a restored topic to their divergence points, after exporting the records if the operator
 * requested that. Every step can be repeated.
 */

import { mapAll, mapBounded } from '../../../core/async/bounded-work.ts'
import type { Phase } from '../../../core/async/phases.ts'
import { awaitReplicasTruncated, exportTail } from '../../mirror/partition/divergent-tail.ts'
import type { ExportedTail } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import { truncateLog } from '../../state/abilities.ts'
import type { MirrorRecord, TruncationRecord } from '../../state/records/mirror-record.ts'
import { beginSourceEpochs } from '../../tasks/reversal/begin-source-epochs.ts'

type Context = Pick<OperationContext, 'desired' | 'journal' | 'destination' | 'tailExports' | 'clock'>

/** Partitions that are truncated concurrently. */
const parallel = 4

export async function truncateTails(context: Context, record: MirrorRecord, phase: Phase): Promise<void> {
  // Without truncation, a log that has grown since the decision fails its mirror, as after any foreign write.
  const canTruncate = context.destination.appender.truncate !== undefined
  const truncated = await mapBounded(record.restore?.truncations ?? [], parallel, async truncation => {
    const log = await context.destination.openNodeLog(record.topicId, truncation.partition)
    if (canTruncate && log.state().logEndOffset > truncation.offset) {
      const tail = exportedTail(record, truncation)
      if (tail && context.tailExports) await exportTail(context.tailExports, log, tail)
      await truncateLog(
        context.destination,
        { topicId: record.topicId, partition: truncation.partition },
        truncation.offset,
        { reason: 'restore', recordedOffset: truncation.offset },
      )
    }
    return { ...truncation, log }
  })
  if (canTruncate)
    await mapAll(truncated, ({ partition, log }) => awaitReplicasTruncated(context.clock, partition, log))
  await phase.barrier()
  await mapAll(truncated, start => beginSourceEpochs(context, record, start))
}

/** The files to which the truncated records are exported. */
export function exportPaths({ tailExports }: Pick<OperationContext, 'tailExports'>, record: MirrorRecord): string[] {
  const tails = (record.restore?.truncations ?? []).flatMap(truncation => exportedTail(record, truncation) ?? [])
  return tailExports ? tails.map(tail => tailExports.pathOf(tail)) : []
}

export const exportNotes = (
  context: Pick<OperationContext, 'tailExports'>,
  record: MirrorRecord | undefined,
): string[] =>
  (record ? exportPaths(context, record) : []).map(path => `The link coordinator exports the records to ${path}`)

function exportedTail(
  { mirrorTopic: topic, restore }: MirrorRecord,
  truncation: TruncationRecord,
): ExportedTail | undefined {
  if (!restore?.exportsTail || truncation.endOffset <= truncation.offset) return undefined
  return { topic, partition: truncation.partition, baseOffset: truncation.offset, timeMs: restore.sinceMs }
}
