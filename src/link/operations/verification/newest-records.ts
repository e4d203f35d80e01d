/**
 * The last phase of comparing a compacted partition. For each key with a record at only one end, it reads the other end
 * again up to its current end, and checks that the newest records agree.
 */
import { isControl, isTransactional } from '../../../kafka/protocol/batches/batch-header.ts'
import type { ReadBatch } from '../../../kafka/protocol/batches/batch-scan.ts'
import { recordsIn } from '../../../kafka/protocol/batches/records-of.ts'
import { BatchReader, markerOf, OffsetsGone, type ReadableEnd } from '../../mirror/partition/batch-reader.ts'
import { type CleanedKeys, type End, keyDifference, keyText, type LoneRecord, otherEnd } from './cleaned-keys.ts'
import type { Difference } from './compare-batch-pair.ts'

interface Ends {
  readonly source: ReadableEnd
  readonly mirror: ReadableEnd
  /** The current log end. Reading until a fetch is empty would never finish while clients write. */
  readonly present: (end: End) => Promise<number>
}

/** The difference at the lowest offset among the keys whose newest records disagree. */
export async function newestAgree(
  ends: Ends,
  keys: CleanedKeys,
  range: { readonly from: number; readonly to: number },
): Promise<Difference | undefined> {
  // Check twice. The record for which the cleaner removed a key during the first pass can lie beyond that pass's end.
  return (await firstDifference(ends, keys, range)) && (await firstDifference(ends, keys, range))
}

async function firstDifference(
  ends: Ends,
  keys: CleanedKeys,
  range: { readonly from: number; readonly to: number },
): Promise<Difference | undefined> {
  const found = [
    await differenceAt('source', { ends, keys }, range),
    await differenceAt('mirror', { ends, keys }, range),
  ]
  return found.filter(difference => difference !== undefined).sort((a, b) => a.offset - b.offset)[0]
}

async function differenceAt(
  end: End,
  { ends, keys }: { readonly ends: Ends; readonly keys: CleanedKeys },
  { from, to }: { readonly from: number; readonly to: number },
): Promise<Difference | undefined> {
  const open = keys.open(end)
  if (open.size === 0) return undefined
  const records = [...open.values()]
  // For a tombstone, an older value at the other end is a difference too, so the whole range is read.
  const first = records.some(({ isTombstone }) => isTombstone)
    ? from
    : records.reduce((a, b) => (b.offset < a.offset ? b : a)).offset
  const there = await newestOf(ends, otherEnd(end), { keys: open, offset: first })
  // A key with a newer record beyond the range is skipped, because its newest record is not being compared.
  const behind = await newestOf(ends, end, { keys: open, offset: to })
  let difference: Difference | undefined
  for (const [key, record] of open) {
    if (record.offset < there.from || behind.newest.has(key)) continue
    const what = keyDifference(record, there.newest.get(key))
    if (what === undefined || (difference && difference.offset < record.offset)) continue
    const kind = record.isTombstone ? 'tombstone' : 'record'
    difference = {
      offset: record.offset,
      message: `only the ${end} has this ${kind}; the ${otherEnd(end)} has ${what}`,
    }
  }
  return difference
}

/** The newest record of each key, from `offset` on, or from the log start if that is higher. */
async function newestOf(
  ends: Ends,
  end: End,
  { keys, offset }: { readonly keys: ReadonlyMap<string, unknown>; readonly offset: number },
): Promise<{ readonly from: number; readonly newest: ReadonlyMap<string, LoneRecord> }> {
  let from = offset
  const records = new NewestRecords(keys)
  const reader = new BatchReader(ends[end], from)
  const to = await ends.present(end)
  for (;;) {
    try {
      const batch = await reader.peek(to)
      if (!batch) return { from, newest: records.finish() }
      reader.skipTo(batch.header.lastOffset + 1)
      records.pass(batch, from)
    } catch (error) {
      if (!(error instanceof OffsetsGone)) throw error
      from = Math.max(from + 1, error.logStartOffset)
      reader.reset(from)
    }
  }
}

/** Collects the newest record of each wanted key that is not known to be aborted. */
class NewestRecords {
  readonly #wanted: ReadonlyMap<string, unknown>
  readonly #newest = new Map<string, LoneRecord>()
  readonly #undecided = new Map<bigint, Map<string, LoneRecord>>()

  constructor(wanted: ReadonlyMap<string, unknown>) {
    this.#wanted = wanted
  }

  pass(batch: ReadBatch, from: number): void {
    const { buffer, header } = batch
    if (markerOf(batch) === 'abort') this.#undecided.delete(header.producerId)
    if (isControl(header)) return this.#commit(header.producerId)
    const records = this.#undecided.getOrInsertComputed(header.producerId, () => new Map<string, LoneRecord>())
    for (const { key, value, offset } of recordsIn(buffer, header)) {
      const text = key === null || offset < from ? undefined : keyText(key)
      if (text !== undefined && this.#wanted.has(text)) records.set(text, { offset, isTombstone: value === null })
    }
    if (!isTransactional(header)) this.#commit(header.producerId)
  }

  finish(): ReadonlyMap<string, LoneRecord> {
    for (const producerId of this.#undecided.keys()) this.#commit(producerId)
    return this.#newest
  }

  #commit(producerId: bigint): void {
    for (const [key, record] of this.#undecided.get(producerId) ?? [])
      if ((this.#newest.get(key)?.offset ?? -1) < record.offset) this.#newest.set(key, record)
    this.#undecided.delete(producerId)
  }
}
