/** Stores the result of a failover with each mirror, because its response is lost with the operator's terminal. */
import { mapAll } from '../../../core/async/bounded-work.ts'
import { withDeadline } from '../../../core/async/time-limit.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Uuid } from '../../../core/uuid.ts'
import { coded } from '../../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow } from '../../api/engine-api.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { FailoverReportRecord } from '../../state/records/failover-report-record.ts'

/** The topics are writable by now, so the response does not wait for a slow state topic. */
const STORE_MS = 2000
/** For the groups of a topic, and again for its warnings. It bounds the mirror's state record. */
const BYTES_MAX = 30_000

/** Never rejects. */
export async function storeFailoverReport(
  { changes, clock, logger }: Pick<OperationContext, 'changes' | 'clock' | 'logger'>,
  linkId: Uuid,
  rows: readonly AlterMirrorRow[],
): Promise<void> {
  // A cancelled restore or reverse has no partitions in its row.
  const stopped = rows.filter(row => row.errorCode === null && row.partitions.length > 0)
  const store = (row: AlterMirrorRow): Promise<unknown> =>
    changes.update({ linkId, mirrorTopic: row.mirrorTopicName }, record =>
      record.state !== 'STOPPED' || record.failoverReport?.stateEpoch === record.stateEpoch
        ? record
        : { ...record, failoverReport: reportOf(row, record.stateEpoch) },
    )
  await withDeadline(clock, STORE_MS, () => mapAll(stopped, store)).catch(error =>
    logger.warn('the report of a failover may not be stored', { error: messageOf(error) }),
  )
}

function reportOf(row: AlterMirrorRow, stateEpoch: number): FailoverReportRecord {
  const { groupOffsets = [], warnings = [], recovery } = row
  const groups = fitting(groupOffsets)
  const kept = fitting(warnings)
  const omitted = coded(
    'REPORT_INCOMPLETE',
    groups.length + kept.length < groupOffsets.length + warnings.length &&
      `The stored report omits ${groupOffsets.length - groups.length} group(s) and ${warnings.length - kept.length} warning(s).`,
  )
  return {
    stateEpoch,
    groups: groups.map(({ group, state, reason, ageMs, repeatedRecords, estimatedRepeats }) => ({
      group,
      state,
      reason: reason ?? undefined,
      ageMs: whole(ageMs),
      repeatedRecords: whole(repeatedRecords),
      estimatedRepeats: whole(estimatedRepeats),
    })),
    recovery: recovery && { ...recovery, timeMs: whole(recovery.timeMs) },
    offsetSyncMs: row.offsetSyncMs,
    retentionBytesAtRisk: whole(row.retentionBytesAtRisk),
    hasAllWriters: row.splitTransactions?.isComplete ?? true,
    warnings: [...kept, ...omitted],
  }
}

const whole = (value: number | null | undefined): number | undefined =>
  value === null || value === undefined ? undefined : Math.round(value)

function fitting<T extends object>(items: readonly T[]): T[] {
  let bytes = 0
  return items.filter(item => {
    const own = Buffer.byteLength(Object.values(item).join())
    if (bytes + own > BYTES_MAX) return false
    bytes += own
    return true
  })
}
