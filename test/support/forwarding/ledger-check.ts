/** Compares what one producer was acknowledged with what its partition holds. Pure. */
import type { Codec } from '../clients/client-record.ts'

export interface ProducerSpec {
  /** The key of its records. Their values count from 0. */
  readonly name: string
  readonly acks: 'all' | '1' | '0'
  readonly idempotent: boolean
  readonly codec: Codec
  readonly partition: number
}

export interface NumberedRecord {
  readonly name: string
  readonly number: number
  /** Negative in an acknowledgement that has no offset. */
  readonly offset: number
}

/** The acknowledged records that the partition lacks, or has only at another offset. */
export function missingRecords(
  spec: ProducerSpec,
  acknowledged: readonly NumberedRecord[],
  partition: readonly NumberedRecord[],
): NumberedRecord[] {
  if (spec.acks === '0') return []
  const byOffset = new Map(partition.map(record => [record.offset, record]))
  const numbers = new Set(partition.filter(({ name }) => name === spec.name).map(({ number }) => number))
  return acknowledged.filter(({ number, offset }) => {
    const stored = byOffset.get(offset)
    if (offset < 0) return !(spec.idempotent && numbers.has(number))
    return stored?.name !== spec.name || stored.number !== number
  })
}

/** The first record of an idempotent producer that is a duplicate, follows a lost record, or is out of order. */
export const firstOutOfSequence = (
  spec: ProducerSpec,
  partition: readonly NumberedRecord[],
): NumberedRecord | undefined =>
  spec.idempotent
    ? partition.filter(({ name }) => name === spec.name).find(({ number }, index) => number !== index)
    : undefined

/** The first record of an idempotent producer that is out of order, if duplicates and gaps are allowed. */
export function firstReordered(spec: ProducerSpec, partition: readonly NumberedRecord[]): NumberedRecord | undefined {
  if (!spec.idempotent) return undefined
  const stored = new Set<number>()
  let highest = -1
  for (const record of partition.filter(({ name }) => name === spec.name)) {
    if (record.number < highest && !stored.has(record.number)) return record
    stored.add(record.number)
    highest = Math.max(highest, record.number)
  }
  return undefined
}
