/** Keeps copies of the latest small writes to all files, so that followers read them without a system call. */

/** Much more than arrives between an append and the fetches that it wakes. */
const RING_BYTES = 512 * 1024
/** For a larger write, the copy costs more than the system call that it saves. */
const WRITE_BYTES_MAX = 4096

export const NOT_KEPT = Number.NEGATIVE_INFINITY

export class RecentWrites {
  readonly #ring = Buffer.allocUnsafeSlow(RING_BYTES)
  /** Counts the bytes of all turns of the ring. */
  #end = 0

  /** Returns the place of the copy, or NOT_KEPT. */
  keep(bytes: Buffer): number {
    if (bytes.length > WRITE_BYTES_MAX) return NOT_KEPT
    const room = RING_BYTES - (this.#end % RING_BYTES)
    const place = bytes.length > room ? this.#end + room : this.#end
    this.#ring.set(bytes, place % RING_BYTES)
    this.#end = place + bytes.length
    return place
  }

  /** Fills `target` from the copy at this place. False if later writes have replaced it. */
  copy(place: number, target: Buffer): boolean {
    if (this.#end - place > RING_BYTES) return false
    this.#ring.copy(target, 0, place % RING_BYTES)
    return true
  }
}
