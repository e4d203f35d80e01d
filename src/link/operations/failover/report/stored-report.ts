/** The report of stopped mirrors, from their records. It is the response of a failover, and can be read again later. */
import { listed } from '../../../../core/listed.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import type { GroupSyncState } from '../../../../core/vocabulary/link-states.ts'
import { coded, distinct, warned } from '../../../../core/vocabulary/warnings.ts'
import type { FailoverConsistency } from '../../../api/consistency-api.ts'
import type { FailoverView, MirrorLagView } from '../../../api/engine-api.ts'
import { finalConsistencyOf } from '../../../consistency/cut-report.ts'
import { disturbedPartitions, type MirrorRecord } from '../../../state/records/mirror-record.ts'
import type { EngineParts } from '../../../tasks/engine-parts.ts'
import { wasFailedOver } from '../../../tasks/recovery/recovery-points.ts'
import { retryWindowNotice } from '../../../views/retry-window-view.ts'
import { withRequestWarnings } from '../../mirrors/mirror-request.ts'
import { endMarkerWarnings } from '../../stop/end-markers.ts'
import type { ActionResult } from '../../stop/mirror-positions.ts'
import { failoverReport, stopRowOf } from './failover-report.ts'

type Parts = Pick<EngineParts, 'desired'>

const NOT_STORED =
  'Only the stop points of this failover are stored, so its groups and warnings are unknown. ' +
  'An earlier release has run it. Check the offsets of the groups before you start them.'

export function failoverView(
  parts: Parts,
  linkId: Uuid,
  lagsOf: (record: MirrorRecord) => readonly MirrorLagView[],
): FailoverView {
  const all = parts.desired.mirrorsOf(linkId).toSorted((a, b) => (a.mirrorTopic < b.mirrorTopic ? -1 : 1))
  const mirrors = all.filter(
    record => record.state === 'STOPPED' && (wasFailedOver(record) || record.failover || earlierReportOf(record)),
  )
  const unfinished = all.flatMap(({ stopping, mirrorTopic }) => (stopping?.action === 'failover' ? mirrorTopic : []))
  const pending =
    unfinished.length > 0 &&
    `The failover has not finished for ${listed(unfinished)}. lockstep mirror describe shows what it waits for.`
  const rows = mirrors.map(record => ({
    mirrorTopicName: record.mirrorTopic,
    errorCode: null,
    errorMessage: null,
    lags: lagsOf(record),
    ...storedReport(parts, record),
  }))
  const plans = new Map(
    mirrors.flatMap(({ failover }) => (failover ? [[failover.timeMs, failover.requestWarnings] as const] : [])),
  )
  const ofRequests = distinct(
    [...plans].flatMap(([timeMs, warnings]) => {
      const newer = all.flatMap(({ createdTimeMs, sourceTopic }) => (createdTimeMs > timeMs ? sourceTopic : []))
      const since = newer.length > 0 ? ` Since that request, the link has mirrored ${listed(newer)}.` : ''
      return warnings.map(({ code, message }) => ({ code, message: message + since }))
    }),
  )
  return {
    timeMs: mirrors.length === 0 ? null : mirrors.reduce((max, { stateTimeMs }) => Math.max(max, stateTimeMs), 0),
    ...(unfinished.length > 0 && { unfinished }),
    rows: withRequestWarnings(rows, [...ofRequests, ...coded('ACTION_PENDING', pending)]),
  }
}

export function storedReport(parts: Parts, record: MirrorRecord): ActionResult {
  const { failover } = record
  const consistency = finalConsistencyOf(parts, record)
  const stop = failover ? stopOf(parts, record) : earlierStopOf(parts, record, consistency)
  return failoverReport({ record, failover, stop, set: consistency && { consistency }, isPreview: false })
}

function stopOf({ desired }: Parts, record: MirrorRecord): ActionResult {
  const { linkId, mirrorTopic, stopPoints, retryWindow, stopResult } = record
  const { endOffsets = [], warnings = [], retentionBytesAtRisk } = stopResult ?? {}
  const marked = stopPoints.flatMap(({ partition, stopOffset }) =>
    (endOffsets[partition] ?? -1) > stopOffset && !disturbedPartitions(record).includes(partition) ? partition : [],
  )
  const notice = coded('RETRY_WINDOW', retryWindow && retryWindowNotice(desired, linkId, [mirrorTopic]))
  return {
    ...stopRowOf(stopPoints, endOffsets),
    ...(retentionBytesAtRisk !== undefined && { retentionBytesAtRisk }),
    warnings: [...warnings, ...notice, ...endMarkerWarnings(marked)],
  }
}

const earlierReportOf = ({ failoverReport, stateEpoch }: MirrorRecord): MirrorRecord['failoverReport'] =>
  failoverReport?.stateEpoch === stateEpoch ? failoverReport : undefined

/** Releases before 0.6.0 stored the finished row, or nothing. */
function earlierStopOf(parts: Parts, record: MirrorRecord, consistency: FailoverConsistency | undefined): ActionResult {
  const stop = stopOf(parts, record)
  const report = earlierReportOf(record)
  if (!report) return warned(stop, coded('REPORT_INCOMPLETE', NOT_STORED))
  const { groups, recovery, offsetSyncMs, retentionBytesAtRisk, hasAllWriters, warnings } = report
  const { splitTransactions } = stop
  const fellBackLater =
    consistency?.isConsistent === false &&
    !consistency.isUnfinished &&
    warnings.some(({ code }) => code === 'CUT_UNFINISHED')
  return {
    ...stop,
    groupOffsets: groups.map(
      ({ group, state, reason = null, ageMs = null, repeatedRecords = null, estimatedRepeats = null }) => ({
        group,
        state: state as GroupSyncState,
        reason,
        ageMs,
        repeatedRecords: fellBackLater ? null : repeatedRecords,
        estimatedRepeats: fellBackLater ? null : estimatedRepeats,
      }),
    ),
    offsetSyncMs,
    ...(recovery && { recovery: { ...recovery, timeMs: recovery.timeMs ?? null } }),
    ...(retentionBytesAtRisk !== undefined && { retentionBytesAtRisk }),
    ...(splitTransactions && !hasAllWriters && { splitTransactions: { ...splitTransactions, isComplete: false } }),
    warnings,
  }
}
