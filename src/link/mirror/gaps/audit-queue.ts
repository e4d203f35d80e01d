/** Bounds the memory that the gap audits of one link use. */
import { ByteBudget } from '../../../core/async/byte-budget.ts'

const concurrentMax = 4
const heldBytesMax = 64 * 1024 * 1024

export class AuditQueue {
  readonly #slots = new ByteBudget(concurrentMax)
  #heldBytes = 0

  /** Runs an audit that holds `bytes` of a fetch response. Rejects at once if too many bytes are held. */
  async run<T>(bytes: number, signal: AbortSignal | undefined, audit: () => Promise<T>): Promise<T> {
    if (this.#heldBytes >= heldBytesMax) throw new Error('other partitions are being checked for lost tombstones')
    this.#heldBytes += bytes
    try {
      const release = await this.#slots.acquire(1, signal)
      return await audit().finally(release)
    } finally {
      this.#heldBytes -= bytes
    }
  }
}
