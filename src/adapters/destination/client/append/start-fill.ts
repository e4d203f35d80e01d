/**
 * Makes an empty log begin at a later offset. Kafka has no way to skip offsets, so this appends a filler record for
 * each and deletes them. The offset is stored first, so that after a crash the next owner completes the fill.
 */
import { FILLER_RECORDS_MAX, fillerBatch, withTimestamp } from '../records/fillers.ts'
import type { BatchWrite } from '../records/plan-writes.ts'
import type { BrokerPace } from './broker-pace.ts'
import type { LogCursor } from './log-cursor.ts'
import { produce } from './produce-run.ts'

export interface Fill {
  readonly offset: number
  /**
   * That of the source's record at `offset`, or -1. Deleted fillers stay in their segment, where Kafka still counts
   * their timestamp. Unless they are older than the record, they can end a search by time or for the largest timestamp.
   */
  readonly sourceTimestamp: number
  /** True if the first offset after the fillers may get a marker, which has the current time. */
  readonly mayPrecedeMarker: boolean
  readonly batchBytesMax: number
  /** The effective value of a topic config. */
  readonly config: (key: string) => string | null | undefined
  readonly signal: AbortSignal | undefined
}

/** The offsets that are filled per turn of the pace, unless that takes it more than a second. */
const ROUND_OFFSETS = 16 * FILLER_RECORDS_MAX
/** Fillers are deleted whenever there are this many, which take about 70 MB. */
const UNDELETED_MAX = 48 * ROUND_OFFSETS
/** A shorter `segment.ms` may pass between the creation of a partition and its fill. */
const LASTING_SEGMENT_MS = 3_600_000

/**
 * The timestamp of the fillers, and whether the filler at offset 0 has none instead.
 *
 * Without the source's record, fillers get the timestamp 0. Kafka dates a segment without any timestamp by its file, so
 * that segment would end every search for an earlier time once it has rolled. If the first batch had the timestamp 0,
 * however, the first record would roll the segment, which would then end a search for the time 0.
 * A marker rolls a segment of old fillers in the same way.
 */
function datesOf({ sourceTimestamp, mayPrecedeMarker, config }: Fill): { timestamp: number; isFirstUndated: boolean } {
  const isLasting = Number(config('segment.ms') ?? Infinity) >= LASTING_SEGMENT_MS
  if (sourceTimestamp >= 0) return { timestamp: sourceTimestamp - 1, isFirstUndated: mayPrecedeMarker && isLasting }
  // Under a limit, the broker rejects the timestamp 0, and accepts a record without a timestamp.
  const limits = ['before', 'difference'].flatMap(kind => config(`message.timestamp.${kind}.max.ms`) ?? [])
  const isUnlimited = limits.length > 0 && limits.every(limit => Number(limit) >= Number.MAX_SAFE_INTEGER)
  if (!isUnlimited) return { timestamp: -1, isFirstUndated: false }
  return { timestamp: 0, isFirstUndated: isLasting }
}

const saveFilled = ({ facts }: LogCursor, endOffset: number): Promise<void> =>
  facts.save('filled', { endOffset, producerId: facts.get('producer')?.id ?? '' })

/**
 * The end of the deleted fillers that are in the log again, if there are any. A broker stores its log start offset only
 * once a minute, so a crash of all replicas can undo a deletion. Call it before each write from a new position.
 */
export async function returnedFillersEnd(cursor: LogCursor): Promise<number | undefined> {
  const { facts, log, end } = cursor
  const filled = facts.get('filled')
  if (!filled || filled.producerId !== facts.get('producer')?.id) return undefined
  // Records may take the place of fillers that the crash has lost.
  if (end < filled.endOffset) await saveFilled(cursor, end)
  const fillersEnd = Math.min(end, filled.endOffset)
  return log.logStartOffset < fillersEnd ? fillersEnd : undefined
}

export class StartFill {
  readonly #pace: BrokerPace
  /** By record count, which is a power of two. */
  readonly #templates = new Map<number, Buffer>()

  constructor(pace: BrokerPace) {
    this.#pace = pace
  }

  async begin(cursor: LogCursor, offset: number): Promise<void> {
    if (!cursor.log.state().isEmpty)
      throw new Error(`a fill up to offset ${offset} would delete the records of the log`)
    // This deletes nothing. Fillers that could not be deleted would stay visible.
    await cursor.deleteBelow(cursor.end, { reason: 'fillers', fillersEnd: offset })
    await cursor.facts.save('startOffset', offset)
  }

  async complete(cursor: LogCursor, fill: Fill): Promise<void> {
    const { offset, signal } = fill
    const evidence = { reason: 'fillers', fillersEnd: offset } as const
    while (cursor.end < offset) {
      const to = Math.min(offset, cursor.end + Math.min(ROUND_OFFSETS, this.#pace.perSecond))
      await this.#pace.take(cursor.leader, to - cursor.end, signal)
      await produce(cursor, this.#batches(cursor.end, to, fill), { traffic: 'fillers', signal })
      // The last batch stays, because a new replica rebuilds the producer's state from it.
      if (cursor.end - cursor.log.state().logStartOffset > UNDELETED_MAX)
        await cursor.deleteBelow(cursor.end - 1, evidence)
    }
    await cursor.deleteBelow(offset, evidence)
    await saveFilled(cursor, offset)
    await cursor.facts.remove('startOffset')
  }

  *#batches(from: number, to: number, fill: Fill): Generator<BatchWrite> {
    const { timestamp, isFirstUndated } = datesOf(fill)
    let baseOffset = from
    if (baseOffset === 0 && isFirstUndated) yield this.#batch(baseOffset++, 1, -1)
    for (let count = FILLER_RECORDS_MAX; baseOffset < to; baseOffset += count) {
      while (count > 1 && (count > to - baseOffset || this.#template(count).length > fill.batchBytesMax)) count /= 2
      yield this.#batch(baseOffset, count, timestamp)
    }
  }

  #batch(baseOffset: number, count: number, maxTimestamp: number): BatchWrite {
    return { kind: 'batch', baseOffset, count, bytes: withTimestamp(this.#template(count), maxTimestamp), maxTimestamp }
  }

  #template(count: number): Buffer {
    const template = this.#templates.get(count) ?? fillerBatch(count)
    this.#templates.set(count, template)
    return template
  }
}
