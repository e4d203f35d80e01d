/**
 * Compares a batch of a mirror with its source, for resume and truncation. If the CRCs differ, it compares the records,
 * because compaction rewrites batches.
 */

import { type BatchHeader, readBatchHeader } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { type DecodedRecord, recordsOf } from '../../../kafka/protocol/batches/records-of.ts'
import { type LogComparison, type ReadableLog, type SourceCluster, SourceError } from '../../ports/index.ts'
import { CommittedEnd } from './committed-end.ts'
import { compareRecordRange, isSameBytes, type RangeComparison } from './match-records.ts'

/** The two copies of one partition. */
export interface BothCopies {
  readonly source: Pick<SourceCluster, 'readBatches' | 'listOffsets' | 'endOfEpoch'>
  readonly sourceTopic: string
  readonly partition: number
  readonly log: ReadableLog
  readonly comparison: LogComparison
  /** Batches below this offset are compared by record, whatever `comparison` says. */
  readonly rebatchedEnd?: number | undefined
  readonly isCompacted?: boolean
  readonly signal?: AbortSignal | undefined
}

/** The source's offset range, requested once per comparison. */
export interface SourceBounds {
  readonly earliest: number
  readonly latest: number
}

type OurBatch = Pick<BatchHeader, 'baseOffset' | 'lastOffset' | 'crc'>

/** A larger batch is still returned whole. */
const readBytes = 64 * 1024
/** A comparison by record covers at least this many offsets, because the mirror's batch may be a marker. */
const recordOffsetsMin = 32

/** Rejects with SourceError. */
export async function queryBounds({
  source,
  sourceTopic,
  partition,
  signal,
}: Omit<BothCopies, 'log' | 'comparison'>): Promise<SourceBounds> {
  const request = async (spec: 'earliest' | 'latest') => {
    const response = await source.listOffsets(sourceTopic, [partition], { spec, isolation: 'read_uncommitted', signal })
    const offset = response.get(partition)
    // A source that seemed to end at 0 would permit the truncation of the whole mirror.
    if (offset === undefined) throw new SourceError('retriable', `the source returned no ${spec} offset`)
    return offset
  }
  return { earliest: await request('earliest'), latest: await request('latest') }
}

export interface Comparison {
  /** `gone`: the two logs have no record of the batch in common to compare. */
  readonly verdict: 'equal' | 'different' | 'gone'
  /** The offset at which a search continues. After `gone`, it skips the offsets that the source has removed. */
  readonly next: number
}

/** Rejects with SourceError. */
export async function compareBatch(
  copies: BothCopies,
  ours: OurBatch,
  bounds: SourceBounds,
): Promise<Comparison['verdict']> {
  return (await compareAndAdvance(copies, ours, bounds)).verdict
}

const comparisons: Record<LogComparison, typeof compareByCrc> = { batch: compareByCrc, record: compareByRecord }

/** Like `compareBatch`, but also returns the offset to continue at. Rejects with SourceError. */
export const compareAndAdvance: typeof compareByCrc = (copies, ours, bounds) =>
  comparisons[ours.lastOffset < (copies.rebatchedEnd ?? 0) ? 'record' : copies.comparison](copies, ours, bounds)

async function compareByCrc(
  copies: BothCopies,
  ours: OurBatch,
  { earliest, latest }: SourceBounds,
): Promise<Comparison> {
  const { source, sourceTopic, partition, signal } = copies
  const next = ours.lastOffset + 1
  if (ours.lastOffset < earliest) return { verdict: 'gone', next: earliest }
  if (ours.lastOffset >= latest) return { verdict: 'different', next }
  const range = { offset: Math.max(ours.baseOffset, earliest), maxBytes: readBytes, signal }
  const bytes = await source.readBatches(sourceTopic, partition, range)
  const read = [...batchesIn(bytes)]
  const theirs = read.filter(batch => batch.baseOffset <= ours.lastOffset)
  const first = theirs[0]
  if (!first) return { verdict: 'gone', next: Math.max(next, read[0]?.baseOffset ?? next) }
  const isSame = first.baseOffset === ours.baseOffset && first.lastOffset === ours.lastOffset && first.crc === ours.crc
  return { verdict: isSame ? 'equal' : await compareRecords(copies, ours, { bytes, theirs }), next }
}

async function compareByRecord(
  copies: BothCopies,
  { baseOffset, lastOffset }: OurBatch,
  { earliest, latest }: SourceBounds,
): Promise<Comparison> {
  const next = lastOffset + 1
  if (lastOffset < earliest) return { verdict: 'gone', next: earliest }
  if (lastOffset >= latest) return { verdict: 'different', next }
  const from = Math.max(earliest, Math.min(baseOffset, next - recordOffsetsMin))
  const { difference, equal } = await compareCommitted(copies, { from, to: next, latest })
  return { verdict: difference ? 'different' : equal > 0 ? 'equal' : 'gone', next }
}

/**
 * Describes how the mirror differs from the source's committed records from `fromOffset` on. Undefined if retention
 * and compaction explain every difference. Rejects with SourceError, or an error of the mirror's log.
 */
export async function divergenceFrom(copies: BothCopies, fromOffset: number): Promise<string | undefined> {
  const { logStartOffset, logEndOffset: to } = copies.log.state()
  if (Math.max(fromOffset, logStartOffset) >= to) return undefined
  const { earliest, latest } = await queryBounds(copies)
  if (to > latest) return `the source ends at offset ${latest}, but the mirror ends at ${to}`
  const { source, sourceTopic, partition, signal } = copies
  const stable = await source.listOffsets(sourceTopic, [partition], {
    spec: 'latest',
    isolation: 'read_committed',
    signal,
  })
  // The records of an open transaction cannot be read, and would look compacted.
  if (to > (stable.get(partition) ?? 0))
    throw new Error(`the mirror ends at offset ${to}, inside a transaction that is still open at the source`)
  const { difference } = await compareCommitted(copies, { from: Math.max(fromOffset, earliest), to, latest })
  return difference && `at offset ${difference.offset}, ${difference.message}`
}

/** Rejects with SourceError, or an error of the local log. */
export function compareCommitted(
  { source, sourceTopic, partition, log, isCompacted, signal }: BothCopies,
  { from, to, latest }: { readonly from: number; readonly to: number; readonly latest: number },
): Promise<RangeComparison> {
  const maxBytes = to - from > recordOffsetsMin ? 16 * readBytes : readBytes
  const range = { maxBytes, isolation: 'read_committed', signal } as const
  const ends = {
    source: { read: (offset: number) => source.readBatches(sourceTopic, partition, { ...range, offset }) },
    mirror: new CommittedEnd({
      read: async offset =>
        offset < log.state().logEndOffset ? log.readBatches({ offset, maxBytes }) : Buffer.alloc(0),
    }),
  }
  const compactedEnd = isCompacted ? latest : undefined
  return compareRecordRange(ends, { from: Math.max(from, log.state().logStartOffset), to, compactedEnd })
}

/** Either cluster's cleaner may have removed records from the batch. Those that both still have must be equal. */
async function compareRecords(
  { log }: BothCopies,
  { baseOffset, lastOffset }: OurBatch,
  { bytes, theirs }: { bytes: Buffer; theirs: readonly BatchHeader[] },
): Promise<'equal' | 'different' | 'gone'> {
  const local = await log.readBatches({ offset: baseOffset, maxBytes: readBytes })
  const own = local.length > 0 ? readBatchHeader(local, 0) : undefined
  // The local cleaner has removed the batch since the caller read it.
  if (own?.baseOffset !== baseOffset) return 'gone'
  const isWhole = own.recordCount === own.lastOffsetDelta + 1
  const known = new Map(recordsOf(local, own).map(record => [record.offset, record]))
  let compared = 0
  for (const header of theirs) {
    // A mirror may have replaced an empty batch with a marker or tombstones.
    if (header.recordCount === 0 || own.recordCount === 0) continue
    // The cleaner never changes the producer of a batch.
    if (header.producerId !== own.producerId || header.producerEpoch !== own.producerEpoch) return 'different'
    for (const record of recordsOf(bytes, header)) {
      if (record.offset < baseOffset || record.offset > lastOffset) continue
      const same = known.get(record.offset)
      if (!same && !isWhole) continue
      if (!same || !isSameRecord(same, record)) return 'different'
      compared++
    }
  }
  return compared === 0 ? 'gone' : 'equal'
}

const isSameRecord = (a: DecodedRecord, b: DecodedRecord): boolean =>
  a.timestamp === b.timestamp && isSameBytes(a.key, b.key) && isSameBytes(a.value, b.value)

/** The last batch of the mirror that begins below `offset`; undefined = none. */
export async function lastBatchBelow(log: ReadableLog, offset: number): Promise<BatchHeader | undefined> {
  const { logStartOffset } = log.state()
  let found: BatchHeader | undefined
  // Because of offset gaps, search backwards in doubling steps for any batch, then forwards for the last one.
  for (let back = 1; found === undefined; back *= 2) {
    const from = Math.max(logStartOffset, offset - back)
    found = await firstBatchFrom(log, from)
    if (found !== undefined && found.baseOffset >= offset) found = undefined
    if (from <= logStartOffset) break
  }
  while (found !== undefined) {
    const next = found.lastOffset + 1 < offset ? await firstBatchFrom(log, found.lastOffset + 1) : undefined
    if (next === undefined || next.baseOffset >= offset) return found
    found = next
  }
  return undefined
}

/**
 * The end of the local batches that lie wholly below `offset`, or the log start if there are none. A truncation to this
 * offset keeps every batch that a source which starts at `offset` cannot return again.
 */
export async function endOfBatchesBelow(log: ReadableLog, offset: number): Promise<number> {
  const last = await lastBatchBelow(log, offset)
  const whole = last && last.lastOffset >= offset ? await lastBatchBelow(log, last.baseOffset) : last
  return whole ? whole.lastOffset + 1 : log.state().logStartOffset
}

/** The batch of the mirror that holds this offset, or else the next one. */
export async function firstBatchFrom(log: ReadableLog, offset: number): Promise<BatchHeader | undefined> {
  if (offset >= log.state().logEndOffset) return undefined
  const bytes = await log.readBatches({ offset, maxBytes: 1 })
  return batchesIn(bytes).next().value ?? undefined
}
