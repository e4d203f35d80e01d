/** The dry run of a failover for one mirror. It changes nothing. */

import { firstLosses, keepsHistory, stopEffectText, stopLossText } from '../../../../core/vocabulary/lost-range.ts'
import { coded } from '../../../../core/vocabulary/warnings.ts'
import { NodeUnreachable } from '../../../api/node-api.ts'
import type { FinalLog, MirrorLogState } from '../../../ports/index.ts'
import { assertTransition } from '../../../runtime/operation-context.ts'
import type { MirrorId } from '../../../state/mirror-changes.ts'
import { forwardingKeyOf, type MirrorRecord } from '../../../state/records/mirror-record.ts'
import { isOrdinaryLog } from '../../../state/records/mirror-topic-state.ts'
import { previewHandOver } from '../../../tasks/promotion/hand-over-preview.ts'
import { awaitClosedSource, withdrawalPreview } from '../../mirrors/withdraw-reverse.ts'
import { plannedMarkerWarnings } from '../../stop/end-markers.ts'
import { type ActionResult, mirrorPositions } from '../../stop/mirror-positions.ts'
import { ownPartitions } from '../../stop/stop-mirror.ts'
import { stopPointsOf } from '../../stop/stop-points.ts'
import { keepsRetention, withRetentionAtRisk } from '../../stop/stop-retention.ts'
import { stopRowOf } from '../report/failover-report.ts'
import { assertAcceptable, type FailoverContext, type FailoverOptions, notesOf } from './run-failover.ts'

/** What the stop would find now. */
export async function previewFailover(
  context: FailoverContext,
  id: MirrorId,
  options: FailoverOptions,
): Promise<ActionResult> {
  const record = assertTransition(context, id, 'failover')
  if (isOrdinaryLog(record.state)) {
    const warnings = record.reversal ? coded('REVERSE', await withdrawalPreview(context, record)) : []
    return { partitions: [], openTransactions: 0, warnings }
  }
  await assertAcceptable(context, record, options)
  const takeOver = await awaitClosedSource(context, id, 0)
  const { partitions, warnings = [], losses, ...ends } = await previewLogs(context, record, options)
  const lost = [...losses].flatMap(([partition, { lostRange }]) => (lostRange ? partition : []))
  const { blockers, warnings: ofHandOver } = await previewHandOver(context, record, 'failover', lost)
  const waitingFor = (partition: number): string | null =>
    (lost.includes(partition) ? undefined : losses.get(partition)?.loss) ?? blockers.get(partition) ?? null
  const preview = {
    ...ends,
    partitions: partitions.map(row => ({ ...row, waitingFor: waitingFor(row.partition) })),
    warnings: [
      ...coded('RECORDS_LOST', ...firstLosses([...losses].flatMap(lossWarning))),
      ...notesOf(context, id, takeOver),
      ...ofHandOver,
      ...warnings,
    ],
  }
  const choice = options.plan.recovery?.choice
  return keepsRetention(context, id, options)
    ? { ...preview, retentionBytesAtRisk: 0 }
    : await withRetentionAtRisk(context, record, preview, { pointMs: choice?.rewinds ? choice.pointMs : undefined })
}

function lossWarning([partition, state]: readonly [number, MirrorLogState]): string[] {
  const { lostRange, missingRange } = state
  if (lostRange) return [`partition ${partition}: ${stopLossText(lostRange, state)}`]
  if (!missingRange) return []
  return [
    `partition ${partition}: the end offset depends on the brokers that are down. If they lack offset ` +
      `${missingRange.from} too, ${stopEffectText(missingRange, state)}`,
  ]
}

/** Where the logs would end. An unreachable leader does not block a failover, so it causes only a warning. */
async function previewLogs(
  context: FailoverContext,
  record: MirrorRecord,
  { plan }: FailoverOptions,
): Promise<ActionResult & { readonly losses: ReadonlyMap<number, MirrorLogState> }> {
  const losses = new Map<number, MirrorLogState>()
  try {
    const { logs: present, warnings } = await context.destination.handOver.previewLogs(
      record.topicId,
      ownPartitions(context, record),
      forwardingKeyOf(record),
    )
    const logs = present.map(final => ({ ...final, mirroredEnd: brokersEndOf(final) ?? final.mirroredEnd }))
    const points = await stopPointsOf(context, record, logs, { recovery: plan.recovery?.choice, isPreview: true })
    const endOffsets: number[] = []
    for (const [index, final] of logs.entries()) {
      const { partition, log, markers } = final
      const state = log.state()
      const end = brokersEndOf(final) ?? Math.max(points[index]?.stopOffset ?? 0, state.logEndOffset)
      endOffsets[partition] = end + markers
      if (state.loss !== undefined) losses.set(partition, state)
    }
    return { ...stopRowOf(points, endOffsets), warnings: [...warnings, ...plannedMarkerWarnings(logs)], losses }
  } catch (error) {
    if (!(error instanceof NodeUnreachable)) throw error
    const warning =
      `The end offsets and open transactions are unknown, because ${error.message}. ` +
      `The failover takes over that node's partitions, with the records that the Kafka brokers have.`
    return { ...mirrorPositions(context, record), warnings: coded('END_UNKNOWN', warning), losses }
  }
}

/** Undefined unless a failover would truncate the log to what the Kafka brokers have. */
function brokersEndOf({ log }: FinalLog): number | undefined {
  const state = log.state()
  return state.lostRange && keepsHistory(state.lostRange, state) ? state.lostRange.from : undefined
}
