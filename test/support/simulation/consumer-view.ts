/** What a read_committed consumer makes of the batches of a log, at the source or in a mirror. */

import { type BatchHeader, isControl, isTransactional } from '../../../src/kafka/protocol/batches/batch-header.ts'
import { type DecodedRecord, recordsOf } from '../../../src/kafka/protocol/batches/records-of.ts'
import { markerOf } from '../../../src/link/mirror/partition/batch-reader.ts'

export interface StoredBatch {
  readonly header: BatchHeader
  readonly bytes: Buffer
}

export interface Transaction {
  readonly producerId: bigint
  readonly firstOffset: number
  readonly batches: StoredBatch[]
  outcome: 'open' | 'commit' | 'abort'
  /** Of its marker. */
  lastOffset: number
}

/** In the order of their first offsets. */
export function transactionsOf(batches: readonly StoredBatch[]): Transaction[] {
  const all: Transaction[] = []
  const open = new Map<bigint, Transaction>()
  for (const batch of batches) {
    const { header, bytes: buffer } = batch
    if (!isTransactional(header)) continue
    const { producerId, baseOffset } = header
    const ongoing = open.get(producerId)
    if (isControl(header)) {
      const outcome = ongoing && markerOf({ header, buffer })
      if (!outcome) continue
      Object.assign(ongoing, { outcome, lastOffset: baseOffset })
      open.delete(producerId)
    } else if (ongoing) ongoing.batches.push(batch)
    else {
      const begun: Transaction = {
        producerId,
        firstOffset: baseOffset,
        batches: [batch],
        outcome: 'open',
        lastOffset: -1,
      }
      all.push(begun)
      open.set(producerId, begun)
    }
  }
  return all
}

export const openTransactionsOf = (batches: readonly StoredBatch[]): Transaction[] =>
  transactionsOf(batches).filter(({ outcome }) => outcome === 'open')

export const dataRecordsOf = ({ header, bytes }: StoredBatch): DecodedRecord[] =>
  isControl(header) ? [] : recordsOf(bytes, header)

/** The last committed record of each key below `endOffset`. */
export function latestRecords(batches: readonly StoredBatch[], endOffset: number): Map<string, DecodedRecord> {
  const hidden = new Set(transactionsOf(batches).flatMap(one => (one.outcome === 'commit' ? [] : one.batches)))
  const visible = batches.filter(batch => batch.header.lastOffset < endOffset && !hidden.has(batch))
  return new Map(visible.flatMap(dataRecordsOf).map(record => [String(record.key), record]))
}

/** The transactions of these producers hold no output of a group while they are open. Those of the others may. */
export const isUnrelated = (producerId: bigint): boolean => producerId % 2n === 0n
