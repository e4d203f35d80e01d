/**
 * Tracks, in bounded memory, the records that only one end of a comparison has because the other end compacted them.
 * Such a record is not a difference if the other end has a newer record with its key.
 */
import { hash } from 'node:crypto'
import { type BatchHeader, isTransactional } from '../../../kafka/protocol/batches/batch-header.ts'
import type { DecodedRecord } from '../../../kafka/protocol/batches/records-of.ts'

export type End = 'source' | 'mirror'

export const otherEnd = (end: End): End => (end === 'source' ? 'mirror' : 'source')

/** The newest record of a key that only one end has. */
export interface LoneRecord {
  readonly offset: number
  readonly isTombstone: boolean
}

/** A record that counts once its transaction commits. */
interface Undecided {
  readonly key: string
  readonly record: LoneRecord
  readonly isAtBoth: boolean
}

type LoneRecords = Map<string, LoneRecord>

/** A key as a string. A long key is hashed, so that memory depends only on the number of keys. */
export const keyText = (key: Buffer): string =>
  key.length <= 32 ? `k${key.toString('latin1')}` : `h${hash('sha256', key, 'binary')}`

export class CleanedKeys {
  readonly #keysMax: number
  readonly #lone: Readonly<Record<End, LoneRecords>> = { source: new Map(), mirror: new Map() }
  /** Records of open transactions, by end and producer. If they abort, the cleaner may remove them at any time. */
  readonly #undecided = new Map<string, Undecided[]>()
  #undecidedCount = 0
  #overflowedFrom: number | undefined

  constructor(keysMax: number) {
    this.#keysMax = keysMax
  }

  /** Set once more than `keysMax` keys were pending. Keys are not checked from this offset on. */
  get overflowedFrom(): number | undefined {
    return this.#overflowedFrom
  }

  /** True if no key is pending, so that equal batches need not be decoded. */
  get isIdle(): boolean {
    return this.#lone.source.size === 0 && this.#lone.mirror.size === 0 && this.#undecided.size === 0
  }

  /** Notes a record that only this end has. */
  onlyAt(end: End, header: BatchHeader, { key, value, offset }: DecodedRecord): void {
    // A cleaner drops records without keys.
    if (key === null || this.#overflowedFrom !== undefined) return
    this.#take(end, header, { key: keyText(key), record: { offset, isTombstone: value === null }, isAtBoth: false })
  }

  /** Notes a record that both ends have. Unless it aborts, either end may compact older records with its key. */
  atBoth(header: BatchHeader, { key, value, offset }: DecodedRecord): void {
    if (key === null || this.isIdle) return
    const text = keyText(key)
    if (this.#lone.source.has(text) || this.#lone.mirror.has(text))
      this.#take('mirror', header, { key: text, record: { offset, isTombstone: value === null }, isAtBoth: true })
  }

  #take(end: End, header: BatchHeader, entry: Undecided): void {
    if (isTransactional(header)) this.#wait(end, header.producerId, entry)
    else this.#add(end, entry)
    if (this.#lone.source.size + this.#lone.mirror.size + this.#undecidedCount > this.#keysMax) this.#giveUp()
  }

  transactionEnded(end: End, producerId: bigint, committed: boolean): void {
    const name = `${end}/${producerId}`
    const records = this.#undecided.get(name)
    if (!records) return
    this.#undecided.delete(name)
    this.#undecidedCount -= records.length
    if (committed) for (const entry of records) this.#add(end, entry)
  }

  /** The records that only this end has, and for whose key no newer record was seen. */
  open(end: End): ReadonlyMap<string, LoneRecord> {
    for (const name of [...this.#undecided.keys()])
      if (name.startsWith(`${end}/`)) this.transactionEnded(end, BigInt(name.slice(end.length + 1)), true)
    return this.#lone[end]
  }

  #wait(end: End, producerId: bigint, entry: Undecided): void {
    const name = `${end}/${producerId}`
    const records = this.#undecided.get(name)
    if (records) records.push(entry)
    else this.#undecided.set(name, [entry])
    this.#undecidedCount++
  }

  #add(end: End, { key, record, isAtBoth }: Undecided): void {
    for (const lone of [this.#lone.source, this.#lone.mirror])
      if ((lone.get(key)?.offset ?? -1) < record.offset) lone.delete(key)
    if (!isAtBoth && !this.#lone[end].has(key)) this.#lone[end].set(key, record)
  }

  #giveUp(): void {
    let first = Number.POSITIVE_INFINITY
    for (const { offset } of [...this.#lone.source.values(), ...this.#lone.mirror.values()])
      first = Math.min(first, offset)
    for (const records of this.#undecided.values()) first = Math.min(first, records[0]?.record.offset ?? first)
    this.#overflowedFrom = first
    this.#lone.source.clear()
    this.#lone.mirror.clear()
    this.#undecided.clear()
    this.#undecidedCount = 0
  }
}

/**
 * Describes the difference if compaction cannot explain why the other end lacks `lone`. `newest` is that end's newest
 * record with the same key.
 */
export function keyDifference(lone: LoneRecord, newest: LoneRecord | undefined): string | undefined {
  if (newest && newest.offset > lone.offset) return undefined
  // The cleaner removes a tombstone only after all older records with its key.
  if (lone.isTombstone)
    return newest && !newest.isTombstone ? `an older value for its key at offset ${newest.offset}` : undefined
  return newest ? `no record with its key after offset ${newest.offset}` : 'no record with its key'
}
