/** One pass of the cleaner over a partition of the simulated source. The product's cleaner has Kafka's rules. */
import { cleanBatch, type LastRecord } from '../../../src/broker/log/cleaner/clean-batch.ts'
import { CleanedTransactions } from '../../../src/broker/log/cleaner/cleaned-transactions.ts'
import { hasProducerId, isControl, readBatchHeader } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { latestRecords, type StoredBatch, transactionsOf } from './consumer-view.ts'

export interface CleaningPass {
  /** A batch boundary at or below the last stable offset. */
  readonly firstUncleanableOffset: number
  readonly deleteRetentionMs: number
  readonly nowMs: number
}

export function cleaned(batches: readonly StoredBatch[], pass: CleaningPass): StoredBatch[] {
  const { firstUncleanableOffset } = pass
  const latest = latestRecords(batches, firstUncleanableOffset)
  const aborted = transactionsOf(batches).filter(({ outcome }) => outcome === 'abort')
  const lastRecords = new Map<bigint, LastRecord>()
  for (const { header } of batches)
    if (hasProducerId(header) && !isControl(header))
      lastRecords.set(header.producerId, { lastOffset: header.lastOffset })
  const rules = {
    ...pass,
    map: { latestOffset: firstUncleanableOffset - 1, offsetOf: (key: Buffer) => latest.get(String(key))?.offset ?? -1 },
    transactions: new CleanedTransactions(aborted.map(one => ({ ...one, lastStableOffset: one.lastOffset }))),
    lastRecords,
  }
  return batches.flatMap(batch => {
    if (batch.header.lastOffset >= firstUncleanableOffset) return batch
    const { bytes } = cleanBatch(batch.bytes, batch.header, rules)
    return bytes ? { header: readBatchHeader(bytes, 0), bytes } : []
  })
}
