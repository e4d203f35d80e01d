/** Reads, exports and counts the records that are to be truncated, and waits until the replicas have truncated them too. */

import { type Clock, sleep } from '../../../core/async/clock.ts'
import { isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn, completeBytes } from '../../../kafka/protocol/batches/batch-iteration.ts'
import type { ExportedTail, ReadableLog, TailExports } from '../../ports/index.ts'
import { minIsrProblem } from './min-isr.ts'

const readBytes = 1024 * 1024

/** Whole batches from `offset` up to the log's end. */
export async function* tailFrom(log: ReadableLog, offset: number): AsyncGenerator<Buffer> {
  for (let next = offset; next < log.state().logEndOffset; ) {
    const bytes = await log.readBatches({ offset: next, maxBytes: readBytes })
    const whole = bytes.subarray(0, completeBytes(bytes))
    const batches = [...batchesIn(whole)].filter(({ lastOffset }) => lastOffset >= next)
    const [first, last] = [batches[0], batches.at(-1)]
    if (!first || !last) return
    yield whole.subarray(first.position, last.position + last.sizeBytes)
    next = last.lastOffset + 1
  }
}

/** Resolves when the export is durable. */
export async function exportTail(exports: TailExports, log: ReadableLog, tail: ExportedTail): Promise<void> {
  await exports.write(tail, tailFrom(log, tail.baseOffset))
}

/** Counts data records, without transaction markers. */
export async function countRecords(log: ReadableLog, offset: number): Promise<number> {
  let records = 0
  for await (const bytes of tailFrom(log, offset))
    for (const batch of batchesIn(bytes)) if (!isControl(batch)) records += batch.recordCount
  return records
}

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
