/** The partition rows for the results of actions that move no data. */

import type { AlterMirrorRow } from '../../api/engine-api.ts'
import type { OperationContext } from '../../runtime/operation-context.ts'
import type { MirrorId } from '../../state/mirror-changes.ts'
import type { MirrorCheck } from '../../tasks/promotion/mirror-check.ts'
import { partitionReportOf } from '../../views/lag-view.ts'

/** What an action did to one topic, or would do. */
export type ActionResult = Omit<AlterMirrorRow, 'mirrorTopicName' | 'errorCode' | 'errorMessage' | 'lags'>

/** Adds to the row of one topic what was found for the whole request. */
export type RowReport = (row: AlterMirrorRow) => AlterMirrorRow

export function mirrorPositions(
  context: Pick<OperationContext, 'changes' | 'destination' | 'nodes' | 'clock' | 'runtime'>,
  id: MirrorId,
): ActionResult {
  const record = context.changes.current(id)
  const partitions = record.startOffsets.map((_, partition) => {
    const report = partitionReportOf(context, record, partition)
    const { logEndOffset: endOffset = null, lag = null } = report ?? {}
    return { partition, endOffset, stopOffset: null, lastKnownLag: lag, waitingFor: null }
  })
  return { partitions, openTransactions: 0 }
}

/** The partitions of a pending promote or reverse, with what each waits for. */
export const waitingPartitions = ({
  logs,
  waiting,
}: Pick<MirrorCheck, 'logs' | 'waiting'>): ActionResult['partitions'] =>
  logs.map((log, partition) => ({
    partition,
    endOffset: log.state().logEndOffset,
    stopOffset: null,
    lastKnownLag: null,
    waitingFor: waiting[partition] ?? null,
  }))
