/** The share of the node's memory budget that one Fetch response holds. The fetch path reserves before it reads. */
import type { ByteBudget, ReleaseBytes } from '../../core/async/byte-budget.ts'
import { type FrameBuffers, POOLED_BYTES_MIN } from '../../kafka/network/frame-buffers.ts'
import { EMPTY_BYTES } from '../../kafka/protocol/schema/reader.ts'

/** Call with the bytes that were read. It releases the rest of the reservation. */
export type SettleRead = (readBytes: number) => void

export class ResponseMemory {
  readonly #budget: ByteBudget
  readonly #signal: AbortSignal
  readonly #buffers: FrameBuffers | undefined
  #held: ReleaseBytes[] = []
  #allocated: Buffer[] = []
  /** The unused rest of the last of them. */
  #spare = EMPTY_BYTES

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
    if (!this.#buffers || bytes < Buffer.poolSize / 2) return Buffer.allocUnsafe(bytes)
    if (bytes > this.#spare.length) {
      // Small reads share a buffer, because each fresh one is expensive.
      this.#spare = this.#buffers.take(Math.max(bytes, POOLED_BYTES_MIN))
      this.#allocated.push(this.#spare)
    }
    const buffer = this.#spare.subarray(0, bytes)
    this.#spare = this.#spare.subarray(bytes)
    return buffer
  }

  /** True if a read of this size may run without a reservation. It must call `hold` in the same turn. */
  hasRoom(bytes: number): boolean {
    return this.#budget.waitingCount === 0 && bytes <= this.#budget.freeBytes
  }

  hold(bytes: number): void {
    this.#held.push(this.#budget.take(bytes))
  }

  /**
   * Waits for memory only if the response holds none yet, because responses that hold memory and wait for more could
   * deadlock. Resolves to undefined if none is available.
   */
  async reserve(bytes: number): Promise<SettleRead | undefined> {
    const release = this.#held.length > 0 ? this.#budget.tryAcquire(bytes) : await this.#acquire(bytes)
    if (!release) return undefined
    return readBytes => {
      release(Math.min(readBytes, bytes))
      if (readBytes > 0) this.#held.push(release)
      // A first batch is returned even if it exceeds the limit.
      if (readBytes > bytes) this.hold(readBytes - bytes)
    }
  }

  /** The buffers are reused, so the caller must not access the records afterwards. */
  release(): void {
    this.#spare = EMPTY_BYTES
    for (const release of this.#held.splice(0)) release()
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
