/**
 * Pairs the records of a mirror that has its own batches with the committed records of its source. Verify, resume and
 * the divergence check decide what an unpaired record means.
 */
import { type BatchHeader, isControl } from '../../../kafka/protocol/batches/batch-header.ts'
import type { ReadBatch } from '../../../kafka/protocol/batches/batch-scan.ts'
import { isPlaceholder } from '../../../kafka/protocol/batches/committed-batches.ts'
import { FILLER_HEADER, REPAIR_HEADER } from '../../../kafka/protocol/batches/filler-record.ts'
import { type DecodedRecord, recordsOf } from '../../../kafka/protocol/batches/records-of.ts'
import { BatchReader, type ReadableEnd } from './batch-reader.ts'

/** What the two logs have at one offset. */
export type Match =
  | { readonly kind: 'same'; readonly record: DecodedRecord; readonly header: BatchHeader }
  /** `isUnused`: the other log shows that it never had a record there. Otherwise compaction may have removed it. */
  | {
      readonly kind: 'source' | 'mirror'
      readonly record: DecodedRecord
      readonly header: BatchHeader
      readonly isUnused: boolean
    }
  /** A tombstone that the mirror wrote itself, to fill an offset gap or to replace a lost tombstone. */
  | { readonly kind: 'filler' | 'repair'; readonly record: DecodedRecord; readonly header: BatchHeader }
  | { readonly kind: 'different'; readonly record: DecodedRecord; readonly message: string }

export class RecordMatcher {
  /** One batch can overlap many of the other log. */
  readonly #decoded = new WeakMap<BatchHeader, readonly DecodedRecord[]>()

  /**
   * Takes the next batch of each log, and matches the offsets of the range up to the end of the one that ends first.
   * The source's batches come from a read_committed read. Throws BatchError.
   */
  match(
    source: ReadBatch | undefined,
    mirror: ReadBatch | undefined,
    { from, to }: { readonly from: number; readonly to: number },
  ): { readonly matches: readonly Match[]; readonly next: number } {
    const next = Math.min(to, (source?.header.lastOffset ?? to) + 1, (mirror?.header.lastOffset ?? to) + 1)
    const theirs = new Map(this.#records(source, from, next).map(record => [record.offset, record]))
    const matches: Match[] = []
    if (mirror)
      for (const record of this.#records(mirror, from, next)) {
        const { header } = mirror
        const twin = theirs.get(record.offset)
        const part = twin && unequalPart(twin, record)
        const own = ownTombstoneOf(record)
        if (twin && !part) matches.push({ kind: 'same', record, header })
        else if (own) matches.push({ kind: own, record, header })
        else if (part)
          matches.push({ kind: 'different', record, message: `source and mirror differ in the record's ${part}` })
        else matches.push({ kind: 'mirror', record, header, isUnused: isUnusedAt(source, record.offset) })
        if (!part || !own) theirs.delete(record.offset)
      }
    if (source)
      for (const record of theirs.values())
        matches.push({ kind: 'source', record, header: source.header, isUnused: isUnusedAt(mirror, record.offset) })
    return { matches: matches.sort((a, b) => a.record.offset - b.record.offset), next }
  }

  #records(batch: ReadBatch | undefined, from: number, to: number): readonly DecodedRecord[] {
    if (!batch || isControl(batch.header) || batch.header.baseOffset >= to) return []
    const records = this.#decoded.get(batch.header) ?? recordsOf(batch.buffer, batch.header)
    this.#decoded.set(batch.header, records)
    return records.slice(countBelow(records, from), countBelow(records, to))
  }
}

function countBelow(records: readonly DecodedRecord[], offset: number): number {
  let [low, high] = [0, records.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((records[middle]?.offset ?? offset) < offset) low = middle + 1
    else high = middle
  }
  return low
}

const isUnusedAt = (batch: ReadBatch | undefined, offset: number): boolean =>
  batch !== undefined && batch.header.baseOffset <= offset && (isControl(batch.header) || isPlaceholder(batch.header))

function ownTombstoneOf({ value, headers: [header] }: DecodedRecord): 'filler' | 'repair' | undefined {
  if (value !== null) return undefined
  return header?.key === FILLER_HEADER.key ? 'filler' : header?.key === REPAIR_HEADER.key ? 'repair' : undefined
}

export const unusedOffsetMessage = (end: 'source' | 'mirror'): string =>
  end === 'source'
    ? 'the source has a committed record where the mirror has a marker'
    : 'the mirror has a record where the source has a marker or an aborted record'

export interface RangeComparison {
  /** The first difference that compaction cannot explain. */
  readonly difference: { readonly offset: number; readonly message: string } | undefined
  /** The number of equal records before it. */
  readonly equal: number
}

export interface ComparedRange {
  readonly from: number
  readonly to: number
  /**
   * The source's log end, if the topic is compacted. Replicas compact at different times, so the mirror may have filled
   * an offset gap where this replica still has a record. That is no difference if a later record has replaced it.
   */
  readonly compactedEnd?: number | undefined
}

/** Rejects if a read fails. */
export async function compareRecordRange(
  ends: { readonly source: ReadableEnd; readonly mirror: ReadableEnd },
  range: ComparedRange,
): Promise<RangeComparison> {
  const { to, compactedEnd } = range
  const skipped: DecodedRecord[] = []
  const [source, mirror] = [new BatchReader(ends.source, range.from), new BatchReader(ends.mirror, range.from)]
  const matcher = new RecordMatcher()
  let equal = 0
  for (let { from } = range; from < to;) {
    const { matches, next } = matcher.match(await source.peek(to), await mirror.peek(to), { from, to })
    for (const match of matches) {
      const { offset } = match.record
      if (match.kind === 'same') equal++
      else if (match.kind === 'different') return { difference: { offset, message: match.message }, equal }
      else if (match.kind === 'source' && match.isUnused && compactedEnd !== undefined) skipped.push(match.record)
      else if ('isUnused' in match && match.isUnused)
        return { difference: { offset, message: unusedOffsetMessage(match.kind) }, equal }
    }
    from = next
    source.skipTo(next)
    mirror.skipTo(next)
  }
  const offset = await firstUnreplaced(ends.source, skipped, compactedEnd ?? to)
  return { difference: offset === undefined ? undefined : { offset, message: unusedOffsetMessage('source') }, equal }
}

/** The offset of the first of these records for which the log has no later one with its key below `end`. */
async function firstUnreplaced(
  log: ReadableEnd,
  records: readonly DecodedRecord[],
  end: number,
): Promise<number | undefined> {
  // Compaction removes every record without a key.
  const open = new Map(records.flatMap(({ key, offset }) => (key ? [[key.toString('latin1'), offset] as const] : [])))
  const reader = new BatchReader(log, records[0]?.offset ?? end)
  while (open.size > 0) {
    const batch = await reader.peek(end)
    if (!batch) return open.values().reduce((a, b) => Math.min(a, b))
    for (const { key, offset } of isControl(batch.header) ? [] : recordsOf(batch.buffer, batch.header)) {
      const name = key?.toString('latin1')
      if (name !== undefined && offset > (open.get(name) ?? offset)) open.delete(name)
    }
    reader.skipTo(batch.header.lastOffset + 1)
  }
  return undefined
}

export const isSameBytes = (a: Buffer | null, b: Buffer | null): boolean =>
  a === null || b === null ? a === b : a.equals(b)

/** The first part in which two records differ. */
export function unequalPart(a: DecodedRecord, b: DecodedRecord): string | undefined {
  if (!isSameBytes(a.key, b.key)) return 'key'
  if (!isSameBytes(a.value, b.value)) return 'value'
  if (a.timestamp !== b.timestamp) return 'timestamp'
  const isSame = (header: DecodedRecord['headers'][number], index: number) => {
    const twin = b.headers[index]
    return twin !== undefined && String(twin.key) === String(header.key) && isSameBytes(header.value, twin.value)
  }
  return a.headers.length === b.headers.length && a.headers.every(isSame) ? undefined : 'headers'
}
