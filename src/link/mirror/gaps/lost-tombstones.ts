/**
 * Finds the keys that the source deleted with a tombstone that the mirror never fetched. Changes nothing.
 *
 * Compaction removes a committed record only in favor of a later one with the same key. If the source has neither the
 * mirror's latest value of a key nor a later committed record of it, that later record was a tombstone.
 */
import { crc32 } from 'node:zlib'
import { type BatchHeader, isControl, isTransactional } from '../../../kafka/protocol/batches/batch-header.ts'
import type { ReadBatch } from '../../../kafka/protocol/batches/batch-scan.ts'
import { recordsIn } from '../../../kafka/protocol/batches/records-of.ts'
import { markerOf } from '../partition/batch-reader.ts'
import { FreeOffsets, type LogScan } from './log-scan.ts'

export interface LostTombstones {
  /** The deleted keys, as many as fit the memory limit. */
  readonly keys: Buffer[]
  /** The number of deleted keys. */
  deleted: number
  /** The number of keys whose latest value is below the source's log start, where its absence proves nothing. */
  unknown: number
  /** Free offsets above the mirror's log end. Counted in full only if a key was deleted. */
  room: number
  /** Offsets of the source's tombstones that this result relies on. */
  readonly reliesOn: number[]
}

export interface KeySearch {
  /** The first offset of the mirror to check. */
  readonly from: number
  /** Producers whose open transaction the source commits. */
  readonly committed: ReadonlySet<bigint>
  /** Memory for keys. A partition that needs more is searched in several passes, each for a share of the keys. */
  readonly keyBytesMax: number
}

/** The estimated memory of an entry, without its key. */
const entryBytes = 80

/** Offsets of latest values that only the mirror has, by key in Latin-1. */
type Orphans = Map<string, number>

/** The keys whose hash leaves `remainder` when divided by `modulus`. */
interface Share {
  readonly modulus: number
  readonly remainder: number
}

export async function findLostTombstones(scan: LogScan, search: KeySearch): Promise<LostTombstones> {
  const found: LostTombstones = { keys: [], deleted: 0, unknown: 0, room: 0, reliesOn: [] }
  const uncommitted = await uncommittedTransactions(scan, search)
  const shares: Share[] = [{ modulus: 1, remainder: 0 }]
  let bytes = 0
  for (let share = shares.pop(); share; share = shares.pop()) {
    const orphans = await findOrphans(scan, { ...search, ...share, uncommitted })
    if (!orphans) {
      const modulus = 2 * share.modulus
      shares.push({ modulus, remainder: share.remainder }, { modulus, remainder: share.remainder + share.modulus })
      continue
    }
    if (orphans.size > 0) await dropSuperseded(scan, orphans, found)
    const deleted = [...orphans].filter(([, offset]) => offset >= scan.sourceStart)
    found.deleted += deleted.length
    found.unknown += orphans.size - deleted.length
    for (const [key] of deleted) {
      bytes += key.length + entryBytes
      if (bytes <= search.keyBytesMax) found.keys.push(Buffer.from(key, 'latin1'))
    }
  }
  return found
}

/** Offset ranges of the mirror's transactions that are aborted or undecided, by producer, ascending. */
type Uncommitted = Map<bigint, { readonly from: number; readonly to: number }[]>

async function uncommittedTransactions(scan: LogScan, { from, committed }: KeySearch): Promise<Uncommitted> {
  const uncommitted: Uncommitted = new Map()
  const open = new Map<bigint, number>()
  const add = (producerId: bigint, to: number) => {
    const ranges = uncommitted.get(producerId) ?? []
    ranges.push({ from: open.get(producerId) ?? to, to })
    uncommitted.set(producerId, ranges)
  }
  for await (const batch of scan.mirror(from)) {
    const { producerId, baseOffset } = batch.header
    const marker = markerOf(batch)
    if (marker === 'abort' && open.has(producerId)) add(producerId, baseOffset)
    if (marker) open.delete(producerId)
    else if (isTransactionalData(batch.header) && !open.has(producerId)) open.set(producerId, baseOffset)
  }
  for (const producerId of open.keys()) if (!committed.has(producerId)) add(producerId, scan.mirrorEnd)
  return uncommitted
}

const isTransactionalData = (header: BatchHeader): boolean => isTransactional(header) && !isControl(header)

/** The mirror's committed batches, each with what the source has left of it. */
async function* committedPairs(
  scan: LogScan,
  { from, uncommitted }: { readonly from: number; readonly uncommitted: Uncommitted },
): AsyncGenerator<{ ours: ReadBatch; theirs: ReadBatch[] }> {
  const source = scan.behind(from)
  let next = (await source.next()).value
  let theirs: ReadBatch[] = []
  for await (const ours of scan.mirror(from)) {
    const { producerId, baseOffset, lastOffset } = ours.header
    theirs = theirs.filter(({ header }) => header.lastOffset >= baseOffset)
    for (; next && next.header.baseOffset <= lastOffset; next = (await source.next()).value)
      if (next.header.lastOffset >= baseOffset) theirs.push(next)
    const isHidden = uncommitted.get(producerId)?.some(range => range.from <= baseOffset && baseOffset < range.to)
    if (!isControl(ours.header) && !isHidden) yield { ours, theirs }
  }
}

/** Undefined if the keys of this share exceed the memory limit. */
async function findOrphans(
  scan: LogScan,
  search: KeySearch & Share & { readonly uncommitted: Uncommitted },
): Promise<Orphans | undefined> {
  const orphans: Orphans = new Map()
  // One batch of the source can overlap many of the mirror.
  const decoded = new WeakMap<ReadBatch, ReadonlySet<number>>()
  const offsetsOf = (batch: ReadBatch): ReadonlySet<number> => {
    const offsets = decoded.getOrInsertComputed(
      batch,
      () => new Set(Array.from(recordsIn(batch.buffer, batch.header), one => one.offset)),
    )
    return offsets
  }
  let bytes = 0
  for await (const { ours, theirs } of committedPairs(scan, search)) {
    let index = 0
    const isKept = (offset: number): boolean => {
      while ((theirs[index]?.header.lastOffset ?? offset) < offset) index++
      const batch = theirs[index]
      return batch !== undefined && offsetsOf(batch).has(offset)
    }
    for (const { key, offset, isTombstone } of keyedRecords(ours)) {
      if (offset < search.from || crc32(key) % search.modulus !== search.remainder) continue
      const before = orphans.size
      if (isTombstone || (isKept(offset) && offset >= scan.sourceStart)) orphans.delete(key)
      else orphans.set(key, offset)
      bytes += (orphans.size - before) * (key.length + entryBytes)
    }
    if (bytes > search.keyBytesMax && orphans.size > 1) return undefined
  }
  return orphans
}

/** Removes the keys of which the mirror has yet to fetch a committed record. */
async function dropSuperseded(scan: LogScan, orphans: Orphans, found: LostTombstones): Promise<void> {
  const free = new FreeOffsets(scan.mirrorEnd)
  for await (const { key, offset, isTombstone } of committedAhead(scan, orphans, free)) {
    if (orphans.delete(key) && isTombstone) found.reliesOn.push(offset)
    if (orphans.size === 0) return
  }
  found.room = free.all
}

async function* committedAhead(scan: LogScan, orphans: Orphans, free: FreeOffsets): AsyncGenerator<KeyedRecord> {
  const undecided = new Map<bigint, Map<string, KeyedRecord>>()
  for await (const batch of scan.ahead({ follows: true })) {
    const { header } = batch
    free.pass(header)
    const waiting = undecided.get(header.producerId) ?? new Map<string, KeyedRecord>()
    if (isControl(header)) {
      if (markerOf(batch) === 'commit') yield* waiting.values()
      undecided.delete(header.producerId)
      continue
    }
    const records = keyedRecords(batch).filter(({ key }) => orphans.has(key))
    if (!isTransactional(header)) yield* records
    else for (const record of records) undecided.set(header.producerId, waiting.set(record.key, record))
  }
}

/**
 * Those of the keys that still have the value in the mirror which they had when it ended at `end`. The result is not
 * certain if a transaction that was undecided then has written one of the keys.
 */
export async function keysLeftInMirror(
  scan: LogScan,
  candidates: readonly Buffer[],
  end: number,
): Promise<{ keys: Set<string>; isCertain: boolean }> {
  const wanted = new Set(candidates.map(key => key.toString('latin1')))
  const keys = new Set<string>()
  if (wanted.size === 0) return { keys, isCertain: true }
  const latest = new Map<string, KeyedRecord & { readonly committedAt: number }>()
  const undecided = new Map<bigint, KeyedRecord[]>()
  const commit = (record: KeyedRecord, committedAt: number) => {
    if (record.offset > (latest.get(record.key)?.offset ?? -1)) latest.set(record.key, { ...record, committedAt })
  }
  for await (const batch of scan.mirror(scan.copies.log.state().logStartOffset)) {
    const { header } = batch
    const waiting = undecided.get(header.producerId) ?? []
    if (markerOf(batch) === 'commit') for (const record of waiting) commit(record, header.baseOffset)
    if (isControl(header)) undecided.delete(header.producerId)
    else if (isTransactional(header)) undecided.set(header.producerId, waiting)
    for (const record of keyedRecords(batch).filter(({ key }) => wanted.has(key)))
      if (isTransactional(header)) waiting.push(record)
      else commit(record, record.offset)
  }
  const open = new Set([...undecided.values()].flat().map(({ key }) => key))
  let isCertain = open.size === 0
  for (const { key, offset, isTombstone, committedAt } of latest.values()) {
    if (isTombstone || offset >= end || open.has(key)) continue
    if (committedAt < end) keys.add(key)
    else isCertain = false
  }
  return { keys, isCertain }
}

interface KeyedRecord {
  readonly key: string
  readonly offset: number
  readonly isTombstone: boolean
}

export function* keyedRecords({ buffer, header }: ReadBatch): Generator<KeyedRecord> {
  if (isControl(header)) return
  for (const { key, value, offset } of recordsIn(buffer, header))
    if (key !== null) yield { key: key.toString('latin1'), offset, isTombstone: value === null }
}
