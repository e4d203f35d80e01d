/**
 * Lets a replicated log keep only its tail on this node. Its log start offset, leader epochs and producers stay those of
 * the whole log. The caller knows that other replicas have the rest.
 */
import type { DroppedRange } from './dropped-ranges.ts'
import type { LogContents } from './log-contents.ts'
import type { ProducerEntry } from './producer-entry.ts'
import type { Segment } from './segment.ts'
import { restartAsTail, type TailStart, type WritableLog } from './truncate-log.ts'
import { removeSegmentsBelow } from './truncation.ts'

export class LogTail {
  readonly #log: WritableLog
  readonly #contents: LogContents
  readonly #cleanedOffset: () => number

  constructor(log: WritableLog, cleanedOffset: () => number) {
    this.#log = log
    this.#contents = log.contents
    this.#cleanedOffset = cleanedOffset
  }

  /** The first offset that can be read here. A read between the log start offset and it rejects with 'dropped'. */
  get startOffset(): number {
    return this.#contents.localStartOffset
  }

  /** True if this node lacks records above the log start offset. */
  get isPartial(): boolean {
    return this.#contents.isPartial
  }

  get dropped(): readonly DroppedRange[] {
    return this.#contents.dropped.all
  }

  /** The dropped ranges and the segments, oldest first. */
  get sizes(): readonly DroppedRange[] {
    return [...this.dropped.slice(0, -1), ...this.#contents.segments.all]
  }

  /** False if producers or open transactions from before the tail may be missing, until `addProducers`. */
  get knowsProducers(): boolean {
    return this.#contents.knowsProducers
  }

  /** Takes the producers of a replica that ends where this log does. What the local batches show has priority. */
  addProducers(entries: readonly ProducerEntry[]): void {
    this.#contents.producers.complete(entries)
    this.#contents.knowsProducers = true
  }

  /** Gives the segments that have no generation yet this one. Later batches go into a new segment. */
  endGeneration(generation: number): void {
    for (const segment of this.#contents.segments.all) if (segment.sizeBytes > 0) segment.generation ??= generation
  }

  /** What `drop` can free below this offset, now or as soon as the offset has passed the log end. Oldest first. */
  segmentsBelow(offset: number): readonly Pick<Segment, 'sizeBytes' | 'generation'>[] {
    const { active } = this.#contents.segments
    return [...this.#closedBelow(offset), ...(active.baseOffset < offset ? [active] : [])]
  }

  /** Deletes the oldest segments that end at or below `limit`, until they amount to `bytes`. */
  drop({ limit, bytes }: { readonly limit: number; readonly bytes: number }): Promise<void> {
    const { contents, writer } = this.#log
    return writer.change(async () => {
      const { active } = contents.segments
      if (active.baseOffset < limit && contents.segments.sizeBytes - active.sizeBytes < bytes)
        await writer.alone(() => contents.roll())
      const condemned = this.#oldest(limit, bytes)
      const kept = contents.segments.all[condemned.length]
      if (condemned.length === 0 || !kept) return
      await writer.alone(async () => {
        await contents.saveInventory(kept.baseOffset, writer.checkpointState.recoveryPoint)
        // The condemned segments may not be durable. Recovery must ignore them before a snapshot can vouch for them.
        await contents.dropped.add(condemned, kept.baseOffset)
        // A read in progress may lack the aborted transactions of these segments, and a cleaning must end.
        contents.rewrites++
        await removeSegmentsBelow(contents, kept.baseOffset)
      })
    })
  }

  /** The dropped ranges no longer count for retention by size. */
  forgetSizes(): Promise<void> {
    return this.#log.writer.change(() => this.#contents.dropped.forgetSizes())
  }

  /** Deletes all segments, and continues at the end of a history that other replicas have. */
  startAt(start: TailStart): Promise<void> {
    return this.#log.writer.change(() => restartAsTail(this.#log, start))
  }

  /**
   * All that this node has compacted goes at once. It may lack the marker or the tombstone of a record that another
   * replica still returns.
   */
  #oldest(limit: number, bytes: number): readonly Segment[] {
    const cleanedOffset = this.#cleanedOffset()
    let freed = 0
    const condemned = this.#closedBelow(limit).filter(({ baseOffset, sizeBytes }) => {
      const isNeeded = freed < bytes || baseOffset < cleanedOffset
      freed += sizeBytes
      return isNeeded
    })
    return (this.#contents.segments.all[condemned.length]?.baseOffset ?? 0) < cleanedOffset ? [] : condemned
  }

  #closedBelow(offset: number): readonly Segment[] {
    const { all } = this.#contents.segments
    return all.filter((_, index) => (all[index + 1]?.baseOffset ?? Infinity) <= offset)
  }
}
