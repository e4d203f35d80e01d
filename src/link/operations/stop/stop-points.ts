/** Records where the partitions of a stopping mirror end. */
import { mapAll } from '../../../core/async/bounded-work.ts'
import { isAmong } from '../../../core/vocabulary/transaction-id.ts'
import { commitsOfStop, type EndingParts } from '../../consistency/end-at-cut.ts'
import { firstForeignOffset } from '../../mirror/partition/foreign-records.ts'
import { abortsOf, stopPointOf } from '../../mirror/partition/stop-point.ts'
import type { FinalLog } from '../../ports/index.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { RecoveryChoice } from '../../state/records/failover-record.ts'
import { disturbedPartitions, type MirrorRecord, type StopPointRecord } from '../../state/records/mirror-record.ts'
import { partitionReportOf } from '../../views/lag-view.ts'
import { splitWritersOf } from './split-transactions.ts'

type Context = Omit<EndingParts, 'runtime'> & Pick<OperationContext, 'nodes' | 'runtime'>

/**
 * Stop points recorded before a crash are kept. Nothing was mirrored since, but the log may have gained markers. Only a
 * log that has gone back to the Kafka brokers gets a new one.
 */
export async function recordStopPoints(context: Context, id: MirrorId, logs: readonly FinalLog[]): Promise<void> {
  const current = context.changes.current(id)
  const { action, recovery } = current.stopping ?? {}
  const committed = commitsOfStop(context, current)
  const points = await stopPointsOf(
    context,
    current,
    logs,
    action === 'failover' && !committed ? { recovery } : undefined,
  )
  const stopPoints = points.map((point, index) => {
    const aborted = committed && logs[index]?.log.openTransactions().filter(open => !isAmong(committed, open))
    if (!aborted) return point
    const { abortedFrom: _, ...rest } = point
    return { ...rest, ...abortsOf(aborted) }
  })
  await context.changes.update(id, record => {
    if (record.stopPoints.length === 0) return { ...record, stopPoints }
    const lowered = record.stopPoints.map(
      kept => stopPoints.find(now => now.partition === kept.partition && now.stopOffset < kept.stopOffset) ?? kept,
    )
    return lowered.every(point => record.stopPoints.includes(point)) ? record : { ...record, stopPoints: lowered }
  })
}

/**
 * The side with the later stop is the primary, and a failback removes the new records of the other side. A stop is
 * therefore dated after the source's own last stop, even if this cluster's clock is behind.
 */
function stopTimeMs({ runtime, clock }: Context, { linkId, sourceTopicId }: MirrorRecord): number {
  const view = runtime(linkId)?.status?.latest
  const points = view && 'contents' in view ? view.contents?.stopPoints(sourceTopicId) : undefined
  return Math.max(clock.nowMs(), ...(points ?? []).map(({ timeMs }) => timeMs + 1))
}

/** What a stop at this moment would record, in the order of `logs`. */
export function stopPointsOf(
  context: Context,
  record: MirrorRecord,
  logs: readonly FinalLog[],
  failover?: { readonly recovery: RecoveryChoice | undefined; readonly isPreview?: boolean },
): Promise<StopPointRecord[]> {
  const disturbed = new Set(disturbedPartitions(record))
  const timeMs = stopTimeMs(context, record)
  return mapAll(logs, async final => {
    // A failed read must not block a failover. The stop offset is then too high, which a restore detects by CRC.
    const foreignOffset = disturbed.has(final.partition)
      ? await firstForeignOffset(context.desired, record, final).catch(() => undefined)
      : undefined
    const report = partitionReportOf(context, record, final.partition, { withWriters: failover !== undefined })
    const point = stopPointOf(context, record, { ...final, foreignOffset, report, timeMs })
    if (!failover) return point
    const planned = record.failover?.partitions[final.partition]
    const of = { log: final.log, report, planned, pointMs: failover.recovery?.pointMs, partitions: logs.length }
    // In a dry run, the mirror has gone on since another node listed its writers.
    return { ...point, ...splitWritersOf({ ...of, stopOffset: failover.isPreview ? 0 : point.stopOffset }) }
  })
}
