/** Joins small batches into large ones, because a Produce request takes only one batch per partition. */

import { andThen, type MaybePromise } from '../../../../core/async/maybe-promise.ts'
import { type Compression, compressionOf, readBatchHeader } from '../../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn, bytesOfBatch } from '../../../../kafka/protocol/batches/batch-iteration.ts'
import {
  at,
  attributesAt,
  HEADER_BYTES,
  int64At,
  maxTimestampAt,
  recordCountAt,
} from '../../../../kafka/protocol/batches/batch-layout.ts'
import type { Codec } from '../../../../kafka/protocol/batches/compression/codecs.ts'
import { joinInto, type Recompression, recompress, sizeOf } from '../../../../kafka/protocol/batches/recompress.ts'
import { repackedBytesMax, repackRecords } from '../../../../kafka/protocol/batches/repack-records.ts'
import { type BatchWrite, planWrites } from './plan-writes.ts'

/** Batches that are built as they are read, and never merged. */
export interface Fillers {
  readonly kind: 'fillers'
  readonly batches: Iterable<BatchWrite>
}

/** Neighbours for `mergeWrites`. It may be a single batch whose codec must change. */
export interface Merge {
  readonly kind: 'merge'
  readonly writes: readonly BatchWrite[]
}

export interface MergeOptions {
  readonly batchBytesMax: number
  /** Replaces every other codec. */
  readonly codec?: Codec | undefined
}

export interface MergeTools {
  allocate(bytes: number): Buffer
  recompress(request: Recompression): Promise<Uint8Array | undefined> | Uint8Array | undefined
}

/**
 * Before compression. Larger batches would save little, and these fit Kafka's default `max.message.bytes` and
 * smallest `segment.bytes` even if the log cleaner or a broker compresses them differently.
 */
const MERGED_BYTES_MAX = 1_000_000
/** The compression ratio that is assumed when batches are grouped. */
const EXPANSION = 4
/** Recompressed batches seldom grow by more. */
const GROWTH = 1.1

/** A shorter run of batches does not come from a backlog. */
export const BACKLOG_BATCHES_MIN = 8
/** Below these sizes, merging a batch costs less CPU time than its request costs the node and the broker. */
const SMALL_BYTES: Readonly<Record<Compression, number>> = {
  none: 64 * 1024,
  lz4: 20 * 1024,
  snappy: 20 * 1024,
  zstd: 10 * 1024,
  gzip: 4 * 1024,
}
/** Without a backlog, larger compressed batches stay as their producer wrote them. */
const TINY_BYTES = 2 * 1024
/** The fetched bytes that are merged in a millisecond of CPU time, which includes decompressing and compressing. */
const MERGED_BYTES_PER_MS: Readonly<Record<Compression, number>> = {
  none: 1_000_000,
  lz4: 50_000,
  snappy: 50_000,
  zstd: 25_000,
  gzip: 12_000,
}

const codecOf = ({ bytes }: BatchWrite): Compression => compressionOf({ attributes: attributesAt(bytes, 0) })

const needsOtherCodec = (write: BatchWrite, { codec }: MergeOptions): boolean =>
  codec !== undefined && codecOf(write) !== 'none' && codecOf(write) !== codec

/**
 * Groups a run of consecutive writes, without reading their records. `batchMs` is the time that each further batch
 * waits for the destination, which pays for merging larger ones.
 */
export function groupWrites(
  run: readonly (BatchWrite | Fillers)[],
  options: MergeOptions & { readonly batchMs: number },
): (BatchWrite | Fillers | Merge)[] {
  const { batchBytesMax, batchMs } = options
  const isSmall = (write: BatchWrite): boolean => {
    const codec = codecOf(write)
    const smallBytes = codec === 'none' || run.length >= BACKLOG_BATCHES_MIN ? SMALL_BYTES[codec] : TINY_BYTES
    // Merging must save at least half of the time.
    const worthBytes = (batchMs * MERGED_BYTES_PER_MS[codec]) / 2
    return write.bytes.length < Math.min(Math.max(smallBytes, worthBytes), batchBytesMax / 2)
  }
  const steps: (BatchWrite | Fillers | Merge)[] = []
  let writes: BatchWrite[] = []
  let groupBytes = 0
  const close = () => {
    if (writes.length > 1 || writes.some(write => needsOtherCodec(write, options)))
      steps.push({ kind: 'merge', writes })
    else steps.push(...writes)
    writes = []
    groupBytes = 0
  }
  for (const write of run) {
    if (write.kind === 'fillers' || !(isSmall(write) || needsOtherCodec(write, options))) {
      close()
      steps.push(write)
      continue
    }
    const { length } = write.bytes
    const bytes = codecOf(write) === 'none' ? repackedBytesMax(length, write.count) : EXPANSION * length
    if (groupBytes + bytes > Math.min(MERGED_BYTES_MAX, batchBytesMax)) close()
    writes.push(write)
    groupBytes += bytes
  }
  close()
  return steps
}

/**
 * Resolves to batches with the same records at the same offsets. They have the codec of the first compressed write, so
 * consumers need no codec that the source does not use. A write that cannot be merged stays as it is. Rejects with
 * BatchError if its codec must change and its records cannot be decoded.
 */
export async function mergeWrites(
  writes: readonly BatchWrite[],
  options: MergeOptions,
  tools: MergeTools,
): Promise<BatchWrite[]> {
  const [first] = writes
  if (!first || (writes.length === 1 && !needsOtherCodec(first, options))) return [...writes]
  const batches = await mergedBatches(writes, options, tools)
  if (batches) return writesFrom(first.baseOffset, batches)
  if (writes.length === 1) return writesFrom(first.baseOffset, reencoded(first.bytes, options))
  const half = Math.ceil(writes.length / 2)
  const before = await mergeWrites(writes.slice(0, half), options, tools)
  return [...before, ...(await mergeWrites(writes.slice(half), options, tools))]
}

/** Merges a few small writes in this thread. Undefined unless that is worthwhile, and gives one batch that fits. */
export function asOneBatch(writes: readonly BatchWrite[], options: MergeOptions): BatchWrite | undefined {
  const first = writes[0]
  if (!first || (writes.length === 1 && !needsOtherCodec(first, options))) return first
  if (!writes.every(isLiveSized)) return undefined
  const batches = mergedBatches(writes, options, IN_THIS_THREAD)
  return Array.isArray(batches) && batches.length === 1 ? writesFrom(first.baseOffset, batches)[0] : undefined
}

const isLiveSized = (write: BatchWrite): boolean => codecOf(write) === 'none' || write.bytes.length < TINY_BYTES

const IN_THIS_THREAD: MergeTools = { allocate: Buffer.allocUnsafe, recompress }

/** Undefined if the records are invalid, or too large. */
function mergedBatches(
  writes: readonly BatchWrite[],
  options: MergeOptions,
  tools: MergeTools,
): MaybePromise<Buffer[] | undefined> {
  const parts = writes.map(({ bytes }) => bytes)
  const batchBytesMax = Math.min(MERGED_BYTES_MAX, options.batchBytesMax)
  const compressed = writes.find(write => codecOf(write) !== 'none')
  const codec = compressed ? codecOf(compressed) : 'none'
  if (codec === 'none') {
    const headers = writes.map(({ bytes, count }) => ({
      baseTimestamp: int64At(bytes, at.baseTimestamp),
      recordCount: count,
    }))
    const sections = parts.map(bytes => bytes.subarray(HEADER_BYTES))
    return repackRecords(headers, sections, { batchBytesMax, allocate: tools.allocate })
  }
  const bytes = sizeOf(parts)
  const memory = tools.allocate(Math.ceil(bytes * GROWTH))
  joinInto(memory, parts)
  return andThen(tools.recompress({ memory, bytes, codec: options.codec ?? codec, batchBytesMax }), result => {
    const merged = result && Buffer.from(result.buffer, result.byteOffset, result.length)
    const batches = merged && [...batchesIn(merged)].map(header => bytesOfBatch(merged, header))
    // A large record may fit only as its producer has compressed it.
    return batches?.every(({ length }) => length <= options.batchBytesMax) ? batches : undefined
  })
}

const reencoded = (batch: Buffer, options: MergeOptions): Buffer[] =>
  planWrites(batch, { ...options, fromOffset: readBatchHeader(batch, 0).baseOffset, reencodesWith: options.codec })
    .filter(write => write.kind === 'batch')
    .map(({ bytes }) => bytes)

function writesFrom(offset: number, batches: readonly Buffer[]): BatchWrite[] {
  let end = offset
  return batches.map(bytes => {
    const count = recordCountAt(bytes, 0)
    end += count
    return { kind: 'batch', baseOffset: end - count, count, bytes, maxTimestamp: Number(maxTimestampAt(bytes, 0)) }
  })
}
