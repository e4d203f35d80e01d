/** Measures how long mirrored records have waited for a Kafka broker to replicate them. */
import { TimedOffsets } from './timed-offsets.ts'

/**
 * The records below a sample's offset, and above the sample before, were appended at its time or later. Thinning can
 * only overstate the wait.
 */
export class ReplicationClock extends TimedOffsets {
  appended(endOffset: number, atMs: number): void {
    // After a truncation, the samples describe records that no longer exist.
    while (this.#endOffset() > endOffset) this.dropNewest()
    if (this.#endOffset() !== endOffset) this.add(endOffset, atMs, 'later')
  }

  replicated(endOffset: number): void {
    let count = 0
    while (count < this.size && this.offsetAt(count) <= endOffset) count++
    this.dropOldest(count)
  }

  /** The age of the oldest record that is not replicated, or 0. */
  waitedMs(atMs: number): number {
    return this.size === 0 ? 0 : Math.max(0, Math.round(atMs - this.timeAt(0)))
  }

  #endOffset(): number {
    return this.size === 0 ? -1 : this.offsetAt(this.size - 1)
  }
}
