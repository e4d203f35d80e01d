/** One partition of the source in memory; tests change it as they like. */
import { readBatchHeader } from '../../kafka/protocol/batches/batch-header.ts'
import { abortedBatchesOf } from '../../kafka/protocol/batches/committed-batches.ts'
import { fetchCommitted, type IndexedAbort } from '../../kafka/protocol/batches/fakes/random-log.ts'
import type { EpochEnd, SourceTransaction } from '../ports/index.ts'

export class FakeSourcePartition {
  logStartOffset = 0
  highWatermark = 0
  leaderEpoch = 0
  /** Where the first open transaction begins; undefined = none is open. */
  openSince: number | undefined
  /** Of the producer that has it open, where the source tells. */
  transactionalId: string | undefined
  /** By default, the open transaction was written just now. */
  transaction: Partial<SourceTransaction> = {}
  batches: Buffer[] = []
  aborts: readonly IndexedAbort[] = []
  /** If set, fetches are redirected to broker 2, whose cleaner has left these batches. Broker 1 is the leader. */
  follower: FakeSourcePartition | undefined
  /** Set: the answer to every question about the end of an epoch. */
  epochEnd: EpochEnd | undefined
  /** The most batches that one fetch of a mirror returns. */
  batchesMax = Number.POSITIVE_INFINITY
  /** The same for other reads. */
  readBatchesMax = Number.POSITIVE_INFINITY

  append(...batches: Buffer[]): void {
    for (const batch of batches) {
      this.batches.push(batch)
      this.highWatermark = readBatchHeader(batch, 0).lastOffset + 1
    }
  }

  /** An unclean election: what begins or reaches beyond `offset` is gone, and a new leader epoch begins. */
  truncateTo(offset: number): void {
    this.batches = this.batches.filter(batch => readBatchHeader(batch, 0).lastOffset < offset)
    this.highWatermark = offset
    this.leaderEpoch++
  }

  committedFrom(offset: number): { records: Buffer; abortedBatches: ReadonlySet<number> } {
    const { records, abortedTransactions } = fetchCommitted(this, { offset, lastStableOffset: this.openSince })
    return { records, abortedBatches: abortedBatchesOf(records, abortedTransactions) }
  }

  from(offset: number, batchesMax = Number.POSITIVE_INFINITY): Buffer {
    const first = this.batches.findLastIndex(batch => readBatchHeader(batch, 0).lastOffset < offset) + 1
    return Buffer.concat(this.batches.slice(first, first + batchesMax))
  }
}
