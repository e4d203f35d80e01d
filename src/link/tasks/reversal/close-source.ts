/** Seals the old source of a reverse: waits for or aborts its open transactions, then records its end offsets. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { listed } from '../../../core/listed.ts'
import type { NodeLog } from '../../ports/index.ts'
import { takeoverOf } from '../../state/abilities.ts'
import type { MirrorRecord, ReversalRecord } from '../../state/records/mirror-record.ts'
import { noteReversal, openLogs, report, type SourceSideParts, topicOf } from './reversal-parts.ts'

/** Advances by one step. The source is sealed once `sealedOffsets` is durable. */
export async function closeSource(
  parts: SourceSideParts,
  record: MirrorRecord,
  reversal: ReversalRecord,
): Promise<void> {
  const id = topicOf(record)
  const logs = await openLogs(parts, record)
  // Writes to a log are serial, so this waits for the appends that were admitted before the topic was fenced.
  const settled = () => mapAll(logs, log => log.settle())
  if (!reversal.closed) {
    await settled()
    const waitsFor = await transactionsToEnd(parts, record, { reversal, logs })
    if (waitsFor !== undefined) return await report(parts, id, waitsFor)
    await parts.phase.barrier()
    await noteReversal(parts, id, { closed: true })
  }
  // Also wait for the markers that were admitted until `closed` was recorded.
  await settled()
  const markers = await mapAll(logs, (_, partition) => takeoverOf(parts).appendAbortMarkers(record.topicId, partition))
  const abortedTransactions = markers.reduce((sum, count) => sum + count, reversal.abortedTransactions)
  await mapAll(logs, log => log.flush())
  await parts.phase.barrier()
  const sealedOffsets = logs.map(log => log.state().logEndOffset)
  const message = `read-only at ${listed(sealedOffsets, 20)}: waiting for the mirror to take over`
  await noteReversal(parts, id, { sealedOffsets, abortedTransactions, progress: message })
}

/**
 * Returns what the reverse waits for, or undefined. A transaction that does not end in time is aborted through its
 * coordinator, so that its producer gets an error. With only a local ABORT marker, the producer could commit
 * successfully although its records are aborted. The caller writes markers for transactions that no coordinator knows.
 */
async function transactionsToEnd(
  parts: SourceSideParts,
  record: MirrorRecord,
  { reversal, logs }: { readonly reversal: ReversalRecord; readonly logs: readonly NodeLog[] },
): Promise<string | undefined> {
  const { clock, logger, reverseTransactionWaitMs } = parts
  const pending = (await takeoverOf(parts).adoption?.pendingTransactions(record.topicId)) ?? []
  const ofLogs = logs.flatMap(log => log.openTransactions()).map(({ producerId }) => producerId)
  const open = [...ofLogs, ...pending].length
  // A coordinator may still repeat the marker of a transaction that has already ended in this log.
  if (open === 0) return undefined
  if (clock.nowMs() - reversal.sinceMs < reverseTransactionWaitMs)
    return `waiting for ${open} open transaction(s) to end`
  const producerIds = new Set([...ofLogs, ...pending])
  const { aborted, ending } = await takeoverOf(parts).abortTransactions(record.mirrorTopic, producerIds)
  if (aborted > 0) {
    const { mirrorTopic: topic } = record
    logger.warn('aborted open transactions to reverse their topic', { topic, aborted })
    await noteReversal(parts, topicOf(record), { abortedTransactions: reversal.abortedTransactions + aborted })
  }
  return aborted + ending > 0 ? `waiting for ${aborted + ending} transaction(s) to complete` : undefined
}
