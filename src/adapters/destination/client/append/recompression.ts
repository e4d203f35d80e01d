/**
 * Recompresses in worker threads. The codecs allocate several times the bytes that they read, and each collection of
 * that garbage would scan the node's whole heap. A worker's heap is nearly empty.
 */
import { availableParallelism } from 'node:os'
import { Worker } from 'node:worker_threads'
import type { Clock, Timer } from '../../../../core/async/clock.ts'
import { type Recompression, recompress } from '../../../../kafka/protocol/batches/recompress.ts'

interface Thread {
  readonly worker: Worker
  readonly waiting: ((batches: Uint8Array | undefined) => void)[]
  idleTimer?: Timer
}

const THREADS_MAX = Math.max(1, Math.min(4, availableParallelism() - 1))
/** Live traffic stays below this, and should not wait for a thread. */
export const INLINE_BYTES_MAX = 32 * 1024
const IDLE_MS = 30_000

export class RecompressionThreads {
  readonly #clock: Clock
  readonly #threads = new Set<Thread>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** As `recompress`, but a thread takes the request's memory away. Also undefined if the thread has failed. */
  async run(request: Recompression): Promise<Uint8Array | undefined> {
    if (request.bytes <= INLINE_BYTES_MAX) return recompress(request)
    const thread = this.#leastBusy()
    const { worker, waiting } = thread
    thread.idleTimer?.cancel()
    worker.ref()
    worker.postMessage(request, [request.memory.buffer as ArrayBuffer])
    const batches = await new Promise<Uint8Array | undefined>(resolve => waiting.push(resolve))
    if (waiting.length === 0) {
      worker.unref()
      thread.idleTimer?.cancel()
      if (this.#threads.has(thread)) thread.idleTimer = this.#clock.after(IDLE_MS, () => this.#end(thread))
    }
    return batches
  }

  close(): void {
    for (const thread of this.#threads) this.#end(thread)
  }

  #leastBusy(): Thread {
    const [least] = [...this.#threads].sort((a, b) => a.waiting.length - b.waiting.length)
    if (least && (least.waiting.length === 0 || this.#threads.size === THREADS_MAX)) return least
    // The extension is .ts in a clone and .js in the package.
    const worker = new Worker(new URL(import.meta.url.replace(/\.[jt]s$/, '-worker$&')), { execArgv: [] })
    const thread: Thread = { worker, waiting: [] }
    worker.on('message', batches => thread.waiting.shift()?.(batches))
    worker.on('error', () => this.#end(thread)).on('exit', () => this.#end(thread))
    this.#threads.add(thread)
    return thread
  }

  #end(thread: Thread): void {
    if (!this.#threads.delete(thread)) return
    thread.idleTimer?.cancel()
    void thread.worker.terminate()
    for (const resolve of thread.waiting.splice(0)) resolve(undefined)
  }
}
