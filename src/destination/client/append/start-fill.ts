/**
 * Makes an empty log begin at a later offset. Kafka has no way to skip offsets, so this appends a filler record for
 * each and deletes them. The offset is stored first, so that after a crash the next owner completes the fill.
 */
import type { Clock } from '../../../core/clock.ts'
import { FILLER_RECORDS_MAX, fillerBatch } from '../records/fillers.ts'
import type { BatchWrite } from '../records/plan-writes.ts'
import type { BrokerPace } from './broker-pace.ts'
import type { LogCursor } from './log-cursor.ts'

/** The offsets that are filled per turn of the pace, unless that takes it more than a second. */
const ROUND_OFFSETS = 16 * FILLER_RECORDS_MAX
/** Fillers are deleted whenever there are this many, which take about 70 MB. */
const UNDELETED_MAX = 128 * ROUND_OFFSETS
const TEMPLATE_AGE_MS_MAX = 60_000

export class StartFill {
  readonly #clock: Clock
  readonly #pace: BrokerPace
  /** By record count, which is a power of two. */
  readonly #templates = new Map<number, { readonly bytes: Buffer; readonly timestamp: number }>()

  constructor(clock: Clock, pace: BrokerPace) {
    this.#clock = clock
    this.#pace = pace
  }

  async begin(cursor: LogCursor, offset: number): Promise<void> {
    // This deletes nothing. Fillers that could not be deleted would stay visible.
    await cursor.deleteRecords(cursor.end)
    await cursor.facts.save('startOffset', offset)
  }

  async complete(
    cursor: LogCursor,
    { offset, batchBytesMax, signal }: { offset: number; batchBytesMax: number; signal: AbortSignal | undefined },
  ): Promise<void> {
    while (cursor.end < offset) {
      const to = Math.min(offset, cursor.end + Math.min(ROUND_OFFSETS, this.#pace.perSecond))
      await this.#pace.take(cursor.leader, to - cursor.end, signal)
      await cursor.produce(this.#batches(cursor.end, to, batchBytesMax), { traffic: 'fillers', signal })
      // The last batch stays, because a new replica rebuilds the producer's state from it.
      if (cursor.end - cursor.log.state().logStartOffset > UNDELETED_MAX) await cursor.deleteRecords(cursor.end - 1)
    }
    await cursor.deleteRecords(offset)
    await cursor.facts.remove('startOffset')
  }

  *#batches(from: number, to: number, batchBytesMax: number): Generator<BatchWrite> {
    let count = FILLER_RECORDS_MAX
    for (let baseOffset = from; baseOffset < to; baseOffset += count) {
      while (count > 1 && (count > to - baseOffset || this.#template(count).bytes.length > batchBytesMax)) count /= 2
      const { bytes, timestamp } = this.#template(count)
      yield { kind: 'batch', baseOffset, count, bytes: Buffer.from(bytes), maxTimestamp: timestamp }
    }
  }

  #template(count: number): { readonly bytes: Buffer; readonly timestamp: number } {
    const timestamp = this.#clock.nowMs()
    const known = this.#templates.get(count)
    if (known && Math.abs(timestamp - known.timestamp) < TEMPLATE_AGE_MS_MAX) return known
    const template = { bytes: fillerBatch(count, timestamp), timestamp }
    this.#templates.set(count, template)
    return template
  }
}
