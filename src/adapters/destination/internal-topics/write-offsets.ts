/** Where each key of the state topic was last written. Compare-and-set reads this to detect an outdated decision. */
import type { StateRecord } from '../../../link/ports/index.ts'

/** Every deleted topic leaves several tombstones per partition. */
const TOMBSTONES_MAX = 10_000

export class WriteOffsets {
  readonly #values = new Map<string, number>()
  /** The oldest first. */
  readonly #tombstones = new Map<string, number>()
  readonly #tombstonesMax: number
  #lastForgotten = -1

  constructor(tombstonesMax: number = TOMBSTONES_MAX) {
    this.#tombstonesMax = tombstonesMax
  }

  /**
   * The offset of the last batch with the record's key. An unknown key may be a forgotten one, so it gets the offset of
   * the last forgotten tombstone, or -1. A lower offset would let a decision from before a deletion undo that deletion.
   */
  of({ key }: StateRecord): number {
    const id = key.toString('latin1')
    return this.#values.get(id) ?? this.#tombstones.get(id) ?? this.#lastForgotten
  }

  add({ key, value }: StateRecord, offset: number): void {
    const id = key.toString('latin1')
    this.#tombstones.delete(id)
    if (value !== null) {
      this.#values.set(id, offset)
      return
    }
    this.#values.delete(id)
    this.#tombstones.set(id, offset)
    for (const [oldest, oldestOffset] of this.#tombstones) {
      if (this.#tombstones.size <= this.#tombstonesMax) break
      this.#tombstones.delete(oldest)
      this.#lastForgotten = Math.max(this.#lastForgotten, oldestOffset)
    }
  }
}
