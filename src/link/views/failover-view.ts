/** The stored result of a link's failovers, in the form of their responses. */
import type { Uuid } from '../../core/uuid.ts'
import { type WarningCode, warningCodes } from '../../core/vocabulary/warning-codes.ts'
import { coded } from '../../core/vocabulary/warnings.ts'
import type { AlterMirrorRow, FailoverView, GroupSyncState, MirrorLagView } from '../api/engine-api.ts'
import { withFinalConsistency } from '../consistency/cut-report.ts'
import type { MirrorRecord } from '../state/records/mirror-record.ts'
import type { EngineParts } from '../tasks/engine-parts.ts'
import { wasFailedOver } from '../tasks/recovery/recovery-points.ts'
import { splitTransactionsOf } from './recovery-view.ts'

const NOT_STORED =
  'Only the stop points of this failover are stored, so its groups and warnings are unknown. ' +
  'An earlier release has run it, or it has completed after its response.'

export function failoverView(
  parts: Pick<EngineParts, 'desired'>,
  linkId: Uuid,
  lagsOf: (record: MirrorRecord) => readonly MirrorLagView[],
): FailoverView {
  const mirrors = parts.desired
    .mirrorsOf(linkId)
    .filter(record => record.state === 'STOPPED' && (wasFailedOver(record) || reportOf(record)))
    .sort((a, b) => (a.mirrorTopic < b.mirrorTopic ? -1 : 1))
  return {
    timeMs: mirrors.length === 0 ? null : mirrors.reduce((max, { stateTimeMs }) => Math.max(max, stateTimeMs), 0),
    rows: mirrors.map(record => withFinalConsistency(parts, record, { ...rowOf(record), lags: lagsOf(record) })),
  }
}

const reportOf = ({ failoverReport, stateEpoch }: MirrorRecord): MirrorRecord['failoverReport'] =>
  failoverReport?.stateEpoch === stateEpoch ? failoverReport : undefined

function rowOf(record: MirrorRecord): Omit<AlterMirrorRow, 'lags'> {
  const { mirrorTopic, stopPoints } = record
  const { splitTransactions } = splitTransactionsOf(stopPoints)
  const row = {
    mirrorTopicName: mirrorTopic,
    errorCode: null,
    errorMessage: null,
    partitions: stopPoints.map(({ partition, stopOffset, lag }) => ({
      partition,
      endOffset: null,
      stopOffset,
      lastKnownLag: lag ?? null,
      waitingFor: null,
    })),
    openTransactions: stopPoints.reduce((sum, point) => sum + point.openTransactions, 0),
    ...(splitTransactions && { splitTransactions }),
  }
  const report = reportOf(record)
  if (!report) return { ...row, warnings: coded('REPORT_INCOMPLETE', NOT_STORED) }
  const { groups, recovery, offsetSyncMs, retentionBytesAtRisk, hasAllWriters, warnings } = report
  return {
    ...row,
    groupOffsets: groups.map(({ group, state, reason, ageMs, repeatedRecords, estimatedRepeats }) => ({
      group,
      state: state as GroupSyncState,
      reason: reason ?? null,
      ageMs: ageMs ?? null,
      repeatedRecords: repeatedRecords ?? null,
      estimatedRepeats: estimatedRepeats ?? null,
    })),
    offsetSyncMs,
    ...(recovery && { recovery: { ...recovery, timeMs: recovery.timeMs ?? null } }),
    ...(retentionBytesAtRisk !== undefined && { retentionBytesAtRisk }),
    ...(splitTransactions && !hasAllWriters && { splitTransactions: { ...splitTransactions, isComplete: false } }),
    warnings: warnings.map(({ code, message }) => ({
      code: Object.hasOwn(warningCodes, code) ? (code as WarningCode) : 'RECORDED_EARLIER',
      message,
    })),
  }
}
