/**
 * Makes an empty log begin at a later offset. Kafka has no way to skip offsets, so this appends a filler record for
 * each and deletes them. The offset is stored first, so that after a crash the next owner completes the fill.
 */
import { FILLER_RECORDS_MAX, fillerBatch, withTimestamp } from '../records/fillers.ts'
import type { BatchWrite } from '../records/plan-writes.ts'
import type { BrokerPace } from './broker-pace.ts'
import type { LogCursor } from './log-cursor.ts'

export interface Fill {
  readonly offset: number
  /**
   * That of the source's record at `offset`, or -1. Deleted fillers stay in their segment, where Kafka still counts
   * their timestamp. Unless they are older than the record, they can end a search by time or for the largest timestamp.
   */
  readonly sourceTimestamp: number
  readonly batchBytesMax: number
  readonly signal: AbortSignal | undefined
}

/** The offsets that are filled per turn of the pace, unless that takes it more than a second. */
const ROUND_OFFSETS = 16 * FILLER_RECORDS_MAX
/** Fillers are deleted whenever there are this many, which take about 70 MB. */
const UNDELETED_MAX = 48 * ROUND_OFFSETS

export class StartFill {
  readonly #pace: BrokerPace
  /** By record count, which is a power of two. */
  readonly #templates = new Map<number, Buffer>()

  constructor(pace: BrokerPace) {
    this.#pace = pace
  }

  async begin(cursor: LogCursor, offset: number): Promise<void> {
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
      await cursor.produce(this.#batches(cursor.end, to, fill), { traffic: 'fillers', signal })
      // The last batch stays, because a new replica rebuilds the producer's state from it.
      if (cursor.end - cursor.log.state().logStartOffset > UNDELETED_MAX)
        await cursor.deleteBelow(cursor.end - 1, evidence)
    }
    await cursor.deleteBelow(offset, evidence)
    await cursor.facts.remove('startOffset')
  }

  *#batches(from: number, to: number, { sourceTimestamp, batchBytesMax }: Fill): Generator<BatchWrite> {
    const timestamp = Math.max(-1, sourceTimestamp - 1)
    let count = FILLER_RECORDS_MAX
    for (let baseOffset = from; baseOffset < to; baseOffset += count) {
      while (count > 1 && (count > to - baseOffset || this.#template(count).length > batchBytesMax)) count /= 2
      const bytes = withTimestamp(this.#template(count), timestamp)
      yield { kind: 'batch', baseOffset, count, bytes, maxTimestamp: timestamp }
    }
  }

  #template(count: number): Buffer {
    const template = this.#templates.get(count) ?? fillerBatch(count)
    this.#templates.set(count, template)
    return template
  }
}
