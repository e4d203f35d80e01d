/**
 * Produces batches of consecutive offsets at a cursor's position, for the partition's writer and the start fill. A run
 * decides how many batches may be in flight, checks the offset of each response, and stops at the first error.
 */

import { type MaybePromise, resolvedTo } from '../../../../core/async/maybe-promise.ts'
import { readBatchHeader } from '../../../../kafka/protocol/batches/batch-header.ts'
import type { BatchWrite } from '../records/plan-writes.ts'
import { type LogCursor, MustWait } from './log-cursor.ts'
import type { LaneCaller } from './request-lane.ts'
import { damageOf, LogDamaged, mayArriveLate, PRODUCE_REMEDIES, refusalOf } from './write-failures.ts'
import {
  BATCHES_IN_FLIGHT_MAX,
  type Produced,
  type ProduceItem,
  type ProduceLane,
  type Target,
  type Traffic,
} from './write-requests.ts'

type Batches = Iterable<BatchWrite> | AsyncIterable<BatchWrite>

interface ProduceOptions {
  readonly traffic: Traffic
  readonly signal: AbortSignal | undefined
}

/** The batches of one call of `produce`. */
interface Run {
  readonly cursor: LogCursor
  readonly target: Target
  readonly lane: ProduceLane
  readonly producerId: bigint
  readonly signal: AbortSignal | undefined
  readonly errors: unknown[]
  nextOffset: number
  sentEnd: number
  isLost: boolean
  isGuarded: boolean
  /** The offset in the first response that names another offset than the batch's. */
  wrongOffset: number | undefined
}

interface SentBatch extends ProduceItem {
  readonly run: Run
  readonly batch: BatchWrite
  readonly ended: () => void
}

/** Appends batches of consecutive offsets, beginning at the position. No request is in flight when it settles. */
export async function produce(cursor: LogCursor, batches: Batches, options: ProduceOptions): Promise<void> {
  const run = beginRun(cursor, cursor.producerId ?? (await cursor.register()), options)
  const inFlight: Promise<void>[] = []
  try {
    for await (const batch of batches) {
      // Without producer state the leader accepts any sequence, so a batch would take the place of a refused one.
      // An old batch goes alone too. The next owner could not tell that it may still arrive, and expire the producer.
      const mayPipeline = run.isGuarded && cursor.isRecent(batch.maxTimestamp)
      while (inFlight.length >= (mayPipeline ? BATCHES_IN_FLIGHT_MAX : 1)) await inFlight.shift()
      if (run.errors.length > 0) break
      if (inFlight.length === 0) run.isGuarded = cursor.isGuarded
      inFlight.push(new Promise(ended => send(run, batch, ended)))
    }
  } catch (error) {
    run.errors.push(error)
  }
  await Promise.all(inFlight)
  await endRun(run)
}

/** As `produce`, without its promises. It needs a position, and calls `ended` with `result` or a promise of it. */
export function produceOne<T>(
  cursor: LogCursor,
  batch: BatchWrite,
  options: ProduceOptions,
  result: T,
  ended: (outcome: MaybePromise<T>) => void,
): void {
  const { producerId } = cursor
  if (producerId === undefined) return ended(resolvedTo(result, produce(cursor, [batch], options)))
  const run = beginRun(cursor, producerId, options)
  send(run, batch, () => ended(endRun(run) ?? result))
}

function beginRun(cursor: LogCursor, producerId: bigint, { traffic, signal }: ProduceOptions): Run {
  const lane = cursor.beginRun(traffic)
  return {
    cursor,
    target: cursor.target,
    lane,
    producerId,
    signal,
    errors: [],
    nextOffset: cursor.end,
    sentEnd: cursor.end,
    isLost: false,
    isGuarded: cursor.isGuarded,
    wrongOffset: undefined,
  }
}

/** Never throws. It calls `ended` when the batch is acknowledged, or the run has its error. */
function send(run: Run, batch: BatchWrite, ended: () => void): void {
  const { cursor, target, producerId, errors } = run
  try {
    run.signal?.throwIfAborted()
    if (batch.baseOffset !== run.nextOffset) throw new RangeError(`offset ${batch.baseOffset} is not ${run.nextOffset}`)
    run.isGuarded &&= cursor.isRecent(batch.maxTimestamp)
    // Another replica of the source can have records in a gap that late markers will fill.
    const mayCollide = !run.isGuarded || cursor.late.hasUnguarded
    if (!cursor.isSettled && (mayCollide || !beginsRecently(cursor, batch))) throw new MustWait(cursor.lateMs)
    cursor.stamp(batch, producerId)
  } catch (error) {
    errors.push(error)
    return ended()
  }
  run.nextOffset += batch.count
  run.lane.submit({ target, index: target.partition, records: batch.bytes, run, batch, ended }, CALLER)
}

/** The late batch of a previous owner may hold only the first records of this one. */
function beginsRecently(cursor: LogCursor, { bytes }: BatchWrite): boolean {
  return cursor.isRecent(Number(readBatchHeader(bytes, 0).baseTimestamp))
}

const CALLER: LaneCaller<SentBatch, Produced> = {
  permit: ({ run, batch }) => {
    if (run.errors.length > 0) throw new Error('an earlier batch has failed')
    run.cursor.permit()
    run.cursor.late.sending()
    run.sentEnd = batch.baseOffset + batch.count
  },
  resolve: (result, { run, batch, ended }) => {
    checkResponse(run, batch, result)
    ended()
  },
  reject: (error, { run, batch, ended }) => {
    run.isLost ||= mayArriveLate(error)
    run.errors.push(refusalOf(error, batch.baseOffset, PRODUCE_REMEDIES))
    ended()
  },
}

function checkResponse(run: Run, batch: BatchWrite, { baseOffset, isDuplicate }: Produced): void {
  const { errors } = run
  // The leader compares only sequences. The batch that it has may hold other records.
  if (isDuplicate) errors.push(new Error(`an earlier request has appended offsets ${baseOffset} and later`))
  else if (baseOffset !== batch.baseOffset) {
    run.wrongOffset ??= baseOffset
    const cause =
      baseOffset > batch.baseOffset
        ? `another client or a delayed request has written offsets ${batch.baseOffset} to ${baseOffset - 1}`
        : 'the destination has lost acknowledged records'
    const lastOffset = batch.baseOffset + batch.count - 1
    const finding = `the source's offsets ${batch.baseOffset} to ${lastOffset} were appended at offset ${baseOffset}`
    errors.push(damageOf(`${finding}, because ${cause}`))
  } else if (errors.length === 0) run.cursor.acknowledge(batch)
}

/** Undefined if the run has succeeded. */
function endRun({ cursor, target, errors, isLost, isGuarded, sentEnd, wrongOffset }: Run): Promise<never> | undefined {
  if (isLost) cursor.late.lost(sentEnd, isGuarded ? 'batches' : 'unguarded')
  cursor.endRun(errors.length === 0 ? undefined : target)
  if (errors.length === 0) return undefined
  const damage = errors.find(error => error instanceof LogDamaged)
  return damage ? misplaced(cursor, damage, wrongOffset) : Promise.reject(errors[0])
}

/**
 * A restarted leader can recall a producer that it had expired, and take a batch for the repetition of a deleted
 * filler. If that filler has no timestamp, only the log start offset shows that nothing was appended there.
 */
async function misplaced(cursor: LogCursor, damage: LogDamaged, offset = Number.POSITIVE_INFINITY): Promise<never> {
  if (offset < cursor.log.logStartOffset && offset < (await cursor.log.refresh()).logStartOffset)
    throw new Error(`the leader has taken a batch for the repetition of the deleted offset ${offset}`)
  throw await cursor.storeDamage(damage)
}
