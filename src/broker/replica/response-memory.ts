/** The share of the node's memory budget that one Fetch response holds. The fetch path reserves before it reads. */
import type { ByteBudget, ReleaseBytes } from '../../core/async/byte-budget.ts'
import { type FrameBuffers, POOLED_BYTES_MIN } from '../../kafka/network/frame-buffers.ts'
import { EMPTY_BYTES } from '../../kafka/protocol/schema/reader.ts'

/** Call with the bytes that were read. It releases the rest of the reservation. */
export type SettleRead = (readBytes: number) => void

const SHARED_BYTES_MAX = 128 * 1024

export class ResponseMemory {
  readonly #budget: ByteBudget
  readonly #signal: AbortSignal
  readonly #buffers: FrameBuffers | undefined
  #heldBytes = 0
  #allocated: Buffer[] = []
  #last = EMPTY_BYTES
  /** Of the last buffer. */
  #usedBytes = 0

  /**
   * `signal` ends the wait for memory when the client disconnects. Without `buffers`, every response allocates its own.
   */
  constructor(budget: ByteBudget, signal: AbortSignal, buffers?: FrameBuffers) {
    this.#budget = budget
    this.#signal = signal
    this.#buffers = buffers
  }

  /** Memory for records, until `release`. */
  readonly allocate = (bytes: number): Buffer => {
    if (!this.#buffers) return Buffer.allocUnsafe(bytes)
    if (this.#usedBytes + bytes > this.#last.length) {
      // Small reads share a buffer. Fresh memory for each would cause a full garbage collection every few seconds.
      const sharedBytes = Math.min(SHARED_BYTES_MAX, Math.max(POOLED_BYTES_MIN, 2 * this.#last.length))
      this.#last = this.#buffers.take(Math.max(bytes, sharedBytes))
      this.#usedBytes = 0
      this.#allocated.push(this.#last)
    }
    this.#usedBytes += bytes
    return this.#last.subarray(this.#usedBytes - bytes, this.#usedBytes)
  }

  /** True if a read of this size may run without a reservation. It must call `hold` in the same turn. */
  hasRoom(bytes: number): boolean {
    return this.#budget.waitingCount === 0 && bytes <= this.#budget.freeBytes
  }

  hold(bytes: number): void {
    this.#heldBytes += bytes
    this.#budget.count(bytes)
  }

  /**
   * Waits for memory only if the response holds none yet, because responses that hold memory and wait for more could
   * deadlock. Resolves to undefined if none is available.
   */
  async reserve(bytes: number): Promise<SettleRead | undefined> {
    const release = this.#heldBytes > 0 ? this.#budget.tryAcquire(bytes) : await this.#acquire(bytes)
    if (!release) return undefined
    return readBytes => {
      // That can exceed the reservation, because a first batch is returned whatever its size.
      this.hold(readBytes)
      release()
    }
  }

  /** The buffers are reused, so the caller must not access the records afterwards. */
  release(): void {
    this.#last = EMPTY_BYTES
    this.#usedBytes = 0
    this.hold(-this.#heldBytes)
    for (const buffer of this.#allocated.splice(0)) this.#buffers?.give(buffer)
  }

  async #acquire(bytes: number): Promise<ReleaseBytes | undefined> {
    try {
      return await this.#budget.acquire(bytes, this.#signal)
    } catch {
      return undefined
    }
  }
}
