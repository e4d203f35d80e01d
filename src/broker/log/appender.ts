/** Puts whole batches behind the log end; PartitionLog calls it, one append at a time. */

import type { MaybePromise, Pending } from '../../core/async/maybe-promise.ts'
import { resolvedTo } from '../../core/async/maybe-promise.ts'
import { type BatchCursor, sharedCursor as cursor } from '../../kafka/protocol/batches/batch-cursor.ts'
import { type BatchHeader, isControl, readBatchHeader } from '../../kafka/protocol/batches/batch-header.ts'
import { sizeAt, stampBaseOffset, stampLeaderEpoch } from '../../kafka/protocol/batches/batch-layout.ts'
import { decodeControlRecord } from '../../kafka/protocol/batches/control-batch.ts'
import { continuedEntry } from './forwarded-producers.ts'
import type { LogContents } from './log-contents.ts'
import { LogError } from './log-error.ts'
import { checkProducer, follows, type ProducerVerdict, sequenceRefusal } from './producer-check.ts'
import { RELATIVE_OFFSET_MAX, type WriteRoute } from './segment.ts'

/** Where appended batches lie. */
export interface Appended {
  readonly kind: 'appended'
  /** Offset of the first batch; the log end for an empty append. */
  readonly baseOffset: number
  readonly lastOffset: number
  readonly batches: number
}

/** What became of an append whose producer was checked. */
export type AppendResult = Appended | Exclude<ProducerVerdict, { kind: 'ok' }>

/** Who appends, as in Kafka: clients are held to their sequences, coordinators to epochs, replication to nothing. */
export type AppendOrigin = 'client' | 'coordinator' | 'replication'

export interface LeaderAppend {
  readonly leaderEpoch: number
  readonly origin?: AppendOrigin
  readonly transactionVersion?: number
  /** A producer continues the batches that the mirror with this key has forwarded for it. */
  readonly forwardingKey?: string | undefined
}

/**
 * Assigns offsets from the log end on and stamps the epoch, in place; nothing is changed or written if a batch is
 * refused.
 */
export async function appendAsLeader(
  contents: LogContents,
  batches: Buffer,
  options: LeaderAppend & { origin: AppendOrigin },
): Promise<AppendResult> {
  checkEpoch(contents, options.leaderEpoch)
  const count = countBatches(contents, batches)
  const { origin, transactionVersion = 0, forwardingKey } = options
  if (origin !== 'replication') {
    const verdict = checkProducers(contents, batches, { origin, transactionVersion, forwardingKey })
    if (verdict.kind !== 'ok') return verdict
  }
  const baseOffset = contents.logEndOffset
  let next = baseOffset
  forEachBatch(batches, () => {
    const offsets = cursor.lastOffset - cursor.baseOffset + 1
    stampBaseOffset(batches, cursor.position, next)
    stampLeaderEpoch(batches, cursor.position, options.leaderEpoch)
    next += offsets
  })
  const epochSaved = noteEpoch(contents, options.leaderEpoch, baseOffset)
  if (epochSaved) await epochSaved
  await writeBatches(contents, batches, { together: true, lastOffset: next - 1 })
  return { kind: 'appended', baseOffset, lastOffset: next - 1, batches: count }
}

/**
 * Keeps offsets and holes; only the epoch is stamped, in place. `expectedEndOffset` must be the log end; the first
 * batch of an empty log may start below it if it holds that offset. If the disk fails halfway, batches before may have
 * been appended: the log end tells.
 */
export function appendMirror(
  contents: LogContents,
  batches: Buffer,
  options: {
    leaderEpoch: number
    expectedEndOffset: number
    route: WriteRoute
    /** Runs the write with the log restarted at the base of a first batch that starts below the log end. */
    beginInside: (baseOffset: number, write: () => Pending) => Promise<void>
  },
): MaybePromise<Appended> {
  checkEpoch(contents, options.leaderEpoch)
  const { logEndOffset } = contents
  if (logEndOffset !== options.expectedEndOffset) {
    const message = `${contents.name} ends at ${logEndOffset}, not at the expected ${options.expectedEndOffset}`
    throw new LogError('conflict', message)
  }
  const { count, baseOffset, lastOffset } = checkOrder(contents, batches)
  if (count === 0) return { kind: 'appended', baseOffset: logEndOffset, lastOffset: logEndOffset - 1, batches: 0 }
  for (let at = 0; at < batches.length; at += sizeAt(batches, at)) stampLeaderEpoch(batches, at, options.leaderEpoch)
  const how = {
    together: false,
    lastOffset,
    route: options.route,
    leaderEpoch: options.leaderEpoch,
    baseOffset,
  }
  const writing =
    baseOffset < logEndOffset
      ? options.beginInside(baseOffset, writeInEpoch.bind(undefined, contents, batches, how))
      : writeInEpoch(contents, batches, how)
  const appended: Appended = { kind: 'appended', baseOffset, lastOffset, batches: count }
  return writing ? resolvedTo(appended, writing) : appended
}

function writeInEpoch(
  contents: LogContents,
  batches: Buffer,
  how: WriteOptions & { readonly leaderEpoch: number; readonly baseOffset: number },
): Pending {
  const saving = noteEpoch(contents, how.leaderEpoch, how.baseOffset)
  return saving
    ? saving.then(writeBatches.bind(undefined, contents, batches, how))
    : writeBatches(contents, batches, how)
}

function checkEpoch(contents: LogContents, leaderEpoch: number): void {
  const { latestEpoch } = contents.epochs
  if (leaderEpoch < 0 || latestEpoch > leaderEpoch) {
    const message = `${contents.name} is at leader epoch ${latestEpoch}: an append of epoch ${leaderEpoch} is stale`
    throw new LogError('stale-epoch', message)
  }
}

/** The new epoch is durable before its first batch is in the log. Nothing to wait for is the usual case. */
function noteEpoch(contents: LogContents, leaderEpoch: number, startOffset: number): Promise<void> | undefined {
  contents.epochs.assign(leaderEpoch, startOffset)
  return contents.epochs.isSaved ? undefined : contents.epochs.save()
}

/** Calls `visit` with the shared cursor at each batch. */
export function forEachBatch(batches: Buffer, visit: () => void): void {
  for (let at = 0; at < batches.length; at += cursor.sizeBytes) {
    cursor.moveTo(batches, at)
    visit()
  }
}

/** Number of batches; throws unless the bytes are whole batches to the end. */
function countBatches(contents: LogContents, batches: Buffer): number {
  let count = 0
  for (let at = 0; at < batches.length; at += cursor.sizeBytes, count++)
    assertWhole(contents, cursor.moveTo(batches, at), at)
  return count
}

function assertWhole({ name }: LogContents, state: ReturnType<BatchCursor['moveTo']>, at: number): void {
  if (state !== 'whole')
    throw new LogError('corrupt', `${name}: the data to append has no complete batch at byte ${at}: ${state}`)
}

/** Number and offsets of the batches; throws unless they are whole and may follow the log end. */
export function checkOrder(
  contents: LogContents,
  batches: Buffer,
): { count: number; baseOffset: number; lastOffset: number } {
  const { logStartOffset, logEndOffset } = contents
  const isFresh = logStartOffset === logEndOffset && contents.isEmpty
  let first = -1
  let last = -1
  let count = 0
  for (let at = 0; at < batches.length; at += cursor.sizeBytes, count++) {
    assertWhole(contents, cursor.moveTo(batches, at), at)
    const { baseOffset, lastOffset } = cursor
    const startsInside = first < 0 && isFresh && lastOffset >= logEndOffset
    const least = first < 0 ? logEndOffset : last + 1
    if (baseOffset < least && !startsInside) {
      const message = `${contents.name}: a batch from ${baseOffset} to ${lastOffset} cannot follow offset ${least - 1}`
      throw new LogError('out-of-order', message)
    }
    if (first < 0) first = baseOffset
    last = lastOffset
  }
  return { count, baseOffset: first, lastOffset: last }
}

function checkProducers(
  contents: LogContents,
  batches: Buffer,
  by: {
    origin: 'client' | 'coordinator'
    transactionVersion: number
    forwardingKey: string | undefined
  },
): ProducerVerdict {
  const { origin, transactionVersion } = by
  let before: BatchHeader | undefined
  let verdict: ProducerVerdict = { kind: 'ok' }
  forEachBatch(batches, () => {
    if (verdict.kind !== 'ok' || !cursor.hasProducerId) return
    const header = readBatchHeader(batches, cursor.position)
    const sameProducer = before?.producerId === header.producerId && before.producerEpoch === header.producerEpoch
    if (before && sameProducer && origin === 'client') {
      verdict = follows(before, header) ? verdict : sequenceRefusal(header, before)
    } else {
      const marker = isControl(header) ? decodeControlRecord(batches, header) : undefined
      const coordinatorEpoch = marker && 'coordinatorEpoch' in marker ? marker.coordinatorEpoch : undefined
      const entry = continuedEntry(contents.producers, header.producerId, by.forwardingKey)
      verdict = checkProducer(header, entry, { origin, transactionVersion, coordinatorEpoch })
    }
    before = header
  })
  return verdict
}

/**
 * `together`: in one write, unless the batches can never share a segment; else a segment takes what fits. `lastOffset`
 * is that of the last batch.
 */
export function writeBatches(contents: LogContents, batches: Buffer, how: WriteOptions): Pending {
  if (batches.length === 0) return undefined
  const fits = runEnd(contents, batches, 0, how) === batches.length
  return fits ? writeRun(contents, batches, how) : writeAndRoll(contents, batches, how)
}

interface WriteOptions {
  readonly together: boolean
  readonly lastOffset: number
  readonly route?: WriteRoute
}

async function writeAndRoll(contents: LogContents, batches: Buffer, how: WriteOptions): Promise<void> {
  let start = 0
  while (start < batches.length) {
    let end = runEnd(contents, batches, start, how)
    const left = batches.length - start
    const splits = how.together && end < batches.length && left <= contents.config.segmentBytes
    if (end === start || splits) {
      cursor.moveTo(batches, start)
      await startSegmentFor(contents, cursor)
      end = runEnd(contents, batches, start, how)
    }
    await writeRun(contents, batches.subarray(start, end), how)
    start = end
  }
}

/**
 * Index entries cannot express an offset 2^31 above their segment's base: a hole that large lies between two segments.
 */
async function startSegmentFor(contents: LogContents, { baseOffset, lastOffset }: BatchCursor): Promise<void> {
  if (lastOffset - contents.logEndOffset <= RELATIVE_OFFSET_MAX) await contents.roll()
  else await contents.rollPastGap(baseOffset)
}

/** End of the batches from `start` on that the active segment takes; `start` itself if it takes none. */
function runEnd(contents: LogContents, batches: Buffer, start: number, { together, lastOffset }: WriteOptions): number {
  const { config, environment } = contents
  const segmentBytes = Math.min(
    config.segmentBytes,
    (together ? undefined : environment.segmentBytesMax) ?? config.segmentBytes,
  )
  const { active } = contents.segments
  cursor.moveTo(batches, start)
  if (active.isOver(cursor, config, environment.clock)) return start
  const allFit = active.sizeBytes + batches.length - start <= segmentBytes && active.covers(lastOffset)
  if (allFit) return batches.length
  let end = start
  while (end < batches.length) {
    cursor.moveTo(batches, end)
    const sizeBytes = active.sizeBytes + end - start
    // A batch larger than a segment has one of its own.
    const fits = sizeBytes === 0 || sizeBytes + cursor.sizeBytes <= segmentBytes
    if (!fits || !active.covers(cursor.lastOffset)) break
    end += cursor.sizeBytes
  }
  return end
}

function writeRun(contents: LogContents, run: Buffer, { route }: WriteOptions): Pending {
  const writing = contents.segments.active.write(run, route)
  return writing ? writing.then(noteRun.bind(undefined, contents, run)) : noteRun(contents, run)
}

/** The run has just been written to the end of the active segment. */
function noteRun(contents: LogContents, run: Buffer): Pending {
  const { active } = contents.segments
  const position = active.sizeBytes - run.length
  let hasEntries = false
  for (let at = 0; at < run.length; at += cursor.sizeBytes) {
    cursor.moveTo(run, at)
    const isIndexed = active.noteBatch(cursor, position + at, contents.config.indexIntervalBytes)
    const aborted = contents.producers.apply(cursor)
    if (aborted) active.indexes.transactions.append(aborted)
    hasEntries ||= isIndexed || aborted !== undefined
  }
  if (run.length > 0) contents.logEndOffset = cursor.lastOffset + 1
  return hasEntries && active.indexes.mustSpill ? active.indexes.spill() : undefined
}
