/**
 * Searches a Kafka partition by time. Kafka searches only the first segment whose largest timestamp qualifies, and
 * returns no offset if compaction has emptied that segment, or if its newer records lie below the log start offset.
 * An offset in the response is therefore reliable, but a response without one proves nothing.
 */

import { type ReadBatch, scanBatches } from '../protocol/batches/batch-scan.ts'
import { recordsIn } from '../protocol/batches/records-of.ts'
import { BrokerError } from './broker-error.ts'
import { type FoundRecord, MAX_TIMESTAMP } from './partition-requests.ts'

export interface OffsetRange {
  readonly startOffset: number
  readonly endOffset: number
}

export interface SearchedLog {
  /** ListOffsets. The offset is -1 if the broker has found nothing. */
  list(timestamp: bigint): Promise<FoundRecord>
  /** The offsets that count. The broker's log may begin earlier, and end later. */
  range(): Promise<OffsetRange>
  /** Whole batches from this offset on. Empty only if the range has no such batch. */
  read(offset: number): Promise<Buffer>
}

export type TimeSearch =
  | ({ readonly kind: 'found' } & FoundRecord)
  /** Every record below `endOffset` is older. */
  | { readonly kind: 'nothing-later'; readonly endOffset: number }
  | { readonly kind: 'unknown'; readonly reason: string }

const SCAN_BYTES_MAX = 64 * 1024 * 1024
/** Reading this many records costs no more than narrowing the range further. */
const SCANNED_OFFSETS = 100

/** The first record at or above `fromOffset` whose timestamp is at least this one. */
export async function searchByTime(log: SearchedLog, timestamp: bigint, fromOffset = 0): Promise<TimeSearch> {
  const found = await log.list(timestamp)
  if (found.offset >= fromOffset) return { kind: 'found', ...found }
  const range = await log.range()
  const { startOffset, endOffset } = range
  if (startOffset >= endOffset || (await isAfterAll(log, timestamp))) return { kind: 'nothing-later', endOffset }
  let scannedBytes = 0
  const from = await nearestEarlierMatch(log, timestamp, range)
  for await (const { header, buffer } of batchesOf(log, { startOffset: from, endOffset })) {
    for (const record of header.maxTimestamp >= timestamp ? recordsIn(buffer, header) : [])
      if (record.timestamp >= timestamp && record.offset >= from && record.offset < endOffset)
        return { kind: 'found', offset: record.offset, timestamp: record.timestamp, leaderEpoch: header.leaderEpoch }
    scannedBytes += header.sizeBytes
    if (scannedBytes > SCAN_BYTES_MAX) {
      const reason = `Kafka finds no offset for the time, and offsets ${from} to ${header.lastOffset} have no match`
      return { kind: 'unknown', reason }
    }
  }
  return { kind: 'nothing-later', endOffset }
}

/**
 * The offset below which every record is older than `cutoff`. Without a match, only the batches that were read count,
 * and the next call continues a long read once the caller has deleted them.
 */
export async function expiredBelow(log: SearchedLog, cutoff: bigint): Promise<number> {
  const range = await log.range()
  const found = await log.list(cutoff)
  if (found.offset >= range.startOffset) return Math.min(found.offset, range.endOffset)
  let offset = range.startOffset
  let scannedBytes = 0
  for await (const { header } of batchesOf(log, range)) {
    // The age of records without a timestamp is unknown.
    if (header.recordCount > 0 && (header.maxTimestamp < 0n || header.maxTimestamp >= cutoff)) break
    offset = Math.min(header.lastOffset + 1, range.endOffset)
    scannedBytes += header.sizeBytes
    if (scannedBytes > 4 * SCAN_BYTES_MAX) break
  }
  return offset
}

/** The batches that overlap the range. */
export const batchesOf = (log: Pick<SearchedLog, 'read'>, range: OffsetRange): AsyncGenerator<ReadBatch> =>
  scanBatches({
    from: range.startOffset,
    to: range.endOffset,
    read: offset => log.read(offset),
    emptyRead: 'no-more-batches',
  })

/** Ever longer parts of the range, from its end backwards, because compaction may have emptied the last ones. */
export function* partsFromEnd({ startOffset, endOffset }: OffsetRange): Generator<OffsetRange> {
  for (let end = endOffset, span = 1; end > startOffset; end -= span, span *= 4)
    yield { startOffset: Math.max(startOffset, end - span), endOffset: end }
}

/** True if the broker reports a largest timestamp below this one. Servers that only imitate Kafka may refuse that. */
async function isAfterAll(log: SearchedLog, timestamp: bigint): Promise<boolean> {
  const newest = await log.list(MAX_TIMESTAMP).catch(error => {
    if (!(error instanceof BrokerError)) throw error
  })
  return newest !== undefined && newest.offset >= 0 && newest.timestamp >= 0n && newest.timestamp < timestamp
}

/** Every record before the match for an earlier time is too old, so the latest such match is the best start of a scan. */
async function nearestEarlierMatch(log: SearchedLog, timestamp: bigint, range: OffsetRange): Promise<number> {
  let offset = range.startOffset
  let matched: bigint | undefined
  let missed = timestamp
  for (let step = 1000n; range.endOffset - offset > SCANNED_OFFSETS && missed > (matched ?? -1n) + 1n; step *= 8n) {
    const earlier = timestamp > step ? timestamp - step : 0n
    const probe: bigint = matched === undefined ? earlier : (matched + missed) / 2n
    const found = await log.list(probe)
    if (found.offset < 0) missed = probe
    else matched = found.timestamp > probe ? found.timestamp : probe
    offset = Math.max(offset, found.offset)
  }
  return offset
}
