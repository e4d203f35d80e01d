/** Reads, exports and counts the records that are to be truncated, and waits until the replicas have truncated them too. */

import { type Clock, sleep } from '../../../core/async/clock.ts'
import { isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { type ScannedRead, scanReads } from '../../../kafka/protocol/batches/batch-scan.ts'
import type { ExportedTail, NodeLog, ReadableLog, TailExports } from '../../ports/index.ts'
import { minIsrProblem } from './min-isr.ts'

const readBytes = 1024 * 1024

type TailLog = ReadableLog & Partial<Pick<NodeLog, 'lastBatch'>>

/**
 * Reads from an offset to the log end. A truncation relies on the result, so an empty read is an offset gap only if the
 * log has not shrunk, and its last batch was read. The cleanup policy proves nothing, because it can have changed.
 */
export function tailFrom(log: TailLog, from: number): AsyncGenerator<ScannedRead> {
  const { logEndOffset } = log.state()
  const to = (): number => Math.max(logEndOffset, log.state().logEndOffset)
  return scanReads({
    from,
    to,
    read: offset => log.readBatches({ offset, maxBytes: readBytes }),
    async emptyRead(offset) {
      const last = await log.lastBatch?.()
      const isGap = (!last || last.lastOffset < offset) && log.state().logEndOffset >= logEndOffset
      return isGap ? 'no-more-batches' : new Error(`offsets ${offset} to ${to() - 1} cannot be read from the local log`)
    },
  })
}

/** Resolves when the export is complete and durable. */
export async function exportTail(exports: TailExports, log: TailLog, tail: ExportedTail): Promise<void> {
  async function* chunks(): AsyncGenerator<Buffer> {
    for await (const { batches } of tailFrom(log, tail.baseOffset)) yield batches
  }
  await exports.write(tail, chunks())
}

/** Counts data records, without transaction markers. `newestMs` is their largest timestamp, or -1. */
export async function surveyTail(log: TailLog, offset: number): Promise<{ records: number; newestMs: number }> {
  let [records, newestMs] = [0, -1]
  for await (const { headers } of tailFrom(log, offset))
    for (const header of headers) {
      if (isControl(header)) continue
      records += header.recordCount
      newestMs = Math.max(newestMs, Number(header.maxTimestamp))
    }
  return { records, newestMs }
}

export const countRecords = async (log: TailLog, offset: number): Promise<number> =>
  (await surveyTail(log, offset)).records

/** How long one attempt waits for the replicas. */
const replicationMs = 10_000
const pollMs = 50

/**
 * Waits until every in-sync replica has truncated. Otherwise an election could bring the records back. Rejects after
 * `replicationMs`.
 */
export async function awaitReplicasTruncated(clock: Clock, partition: number, log: ReadableLog): Promise<void> {
  const untilMs = clock.monotonicMs() + replicationMs
  for (;;) {
    const { logEndOffset, highWatermark, replicasEnd } = await log.refresh()
    if (replicasEnd === logEndOffset && highWatermark === logEndOffset) return
    if (clock.monotonicMs() >= untilMs) {
      const problem =
        minIsrProblem(log.state()) ?? `its in-sync replicas have not confirmed the log end offset ${logEndOffset}`
      throw new Error(`partition ${partition}: ${problem}`)
    }
    await sleep(clock, pollMs)
  }
}
