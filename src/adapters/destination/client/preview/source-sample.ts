/** Estimates the size and the offset gaps of a source topic from a few reads. */
import { mapAll } from '../../../../core/async/bounded-work.ts'
import { type BatchHeader, isControl } from '../../../../kafka/protocol/batches/batch-header.ts'
import { scanReads } from '../../../../kafka/protocol/batches/batch-scan.ts'
import type { PlannedSource } from '../../../../link/ports/index.ts'

export interface Contents {
  readonly offsets: number
  /** Of the batches that have committed records. */
  readonly bytes: number
  /** The offsets without a committed record, and the number of their runs. */
  readonly gapOffsets: number
  readonly gaps: number
}

export interface SourceSample extends Contents {
  /** True if the reads covered every offset, so that the values are not estimates. */
  readonly isComplete: boolean
  /** The largest partition's fraction of the offsets. */
  readonly largestShare: number
}

interface Range {
  readonly partition: number
  readonly start: number
  readonly end: number
}

const PARTITIONS_MAX = 3
/** Compaction leaves most gaps in the old part of a log, so each partition is read at evenly spaced offsets. */
const SLICES_PER_PARTITION = 4
const READS_PER_SLICE_MAX = 4
const READ_BYTES = 64 * 1024

export async function sampleSource(source: PlannedSource): Promise<SourceSample> {
  const ends = await source.endOffsets()
  const logs = source.startOffsets
    .map((start, partition) => ({ partition, start, end: ends.get(partition) ?? start }))
    .filter(log => lengthOf(log) > 0)
    .sort((a, b) => lengthOf(b) - lengthOf(a))
  const ranges = logs.slice(0, PARTITIONS_MAX).flatMap(slicesOf)
  const samples = await mapAll(ranges, async range => {
    const { batches, covered } = await readSlice(source, range)
    const found = contentsOf(batches, { ...range, end: covered })
    return { ...found, partition: range.partition, batches, weight: lengthOf(range) / found.offsets }
  })
  // A read can reach into the next slice, and see larger batches than the reads of that slice did.
  const bytesSeen = logs.slice(0, PARTITIONS_MAX).map(log => {
    const batches = samples.flatMap(one => (one.partition === log.partition ? one.batches : []))
    return contentsOf([...new Map(batches.map(batch => [batch.baseOffset, batch])).values()], log).bytes
  })
  const offsets = sum(logs.map(lengthOf))
  const scale = ranges.length === 0 ? 0 : offsets / sum(ranges.map(lengthOf))
  const total = (key: keyof Contents): number => Math.round(scale * sum(samples.map(one => one[key] * one.weight)))
  return {
    offsets,
    bytes: Math.max(total('bytes'), Math.round(sum(bytesSeen))),
    gapOffsets: total('gapOffsets'),
    gaps: total('gaps'),
    isComplete: sum(samples.map(one => one.offsets)) === offsets,
    largestShare: logs[0] ? lengthOf(logs[0]) / offsets : 0,
  }
}

export const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)

const lengthOf = ({ start, end }: Range): number => end - start

function slicesOf(log: Range): Range[] {
  const at = (index: number): number => log.start + Math.floor((lengthOf(log) * index) / SLICES_PER_PARTITION)
  const slices = Array.from({ length: SLICES_PER_PARTITION }, (_, index) => ({
    ...log,
    start: at(index),
    end: at(index + 1),
  }))
  return slices.filter(slice => lengthOf(slice) > 0)
}

/**
 * A response ends before a batch that does not fit, so one read would miss exactly the large batches. This reads on
 * after a short response, and if so few offsets are left that it can count them. `covered` is the first unread offset.
 */
async function readSlice(
  source: PlannedSource,
  { partition, start, end }: Range,
): Promise<{ batches: BatchHeader[]; covered: number }> {
  const batches: BatchHeader[] = []
  const read = (offset: number): Promise<Buffer> => source.readBatches(partition, offset, READ_BYTES)
  let readsLeft = READS_PER_SLICE_MAX
  // The batches that a response has beyond the slice belong to the sample too.
  for await (const { headers, nextOffset } of scanReads({
    from: start,
    to: Infinity,
    read,
    emptyRead: 'no-more-batches',
  })) {
    batches.push(...headers)
    readsLeft--
    const isEnough = sum(batches.map(batch => batch.sizeBytes)) >= READ_BYTES / 2 && end - nextOffset > readsLeft
    if (nextOffset >= end || isEnough || readsLeft === 0) return { batches, covered: Math.min(end, nextOffset) }
  }
  return { batches, covered: end }
}

/** Counts the part of the batches that is in the range. It decodes no records. */
function contentsOf(batches: readonly BatchHeader[], { start, end }: Range): Contents {
  let [records, bytes, gaps, afterRecords] = [0, 0, 0, start]
  for (const batch of batches) {
    const [first, last] = [Math.max(start, batch.baseOffset), Math.min(end, batch.lastOffset + 1)]
    if (first >= last || batch.recordCount === 0 || isControl(batch)) continue
    const span = batch.lastOffsetDelta + 1
    const within = (value: number): number => (value * (last - first)) / span
    records += within(batch.recordCount)
    bytes += within(batch.sizeBytes)
    // The records that compaction has left are assumed to be spread at random.
    gaps += Number(first > afterRecords) + within(batch.recordCount * (1 - batch.recordCount / span))
    afterRecords = last
  }
  if (end > afterRecords) gaps++
  return { offsets: end - start, bytes, gapOffsets: end - start - records, gaps }
}
