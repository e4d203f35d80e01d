/** Merges calls that are made in the same turn of the event loop into one request, with a result for each call. */
import { abortable, onAbort } from './abort.ts'
import { afterMicrotasks } from './after-microtasks.ts'

/**
 * Returns one result per item, in order. An Error or a rejected promise fails only its item, and a rejection of the
 * function fails them all. `signal` aborts when every caller has aborted.
 */
type SendBatch<Item, Result> = (
  items: readonly Item[],
  signal: AbortSignal,
) => Promise<readonly (Result | Error | Promise<Result>)[]>

interface BatcherOptions {
  /** A larger batch is split into several requests. */
  readonly itemsMax?: number
  /** Keeps one request in flight at a time. Calls that are made meanwhile share the next one. */
  readonly serial?: boolean
}

interface Call<Item, Result> {
  readonly item: Item
  readonly signal: AbortSignal | undefined
  readonly resolve: (result: Result | Promise<Result>) => void
  readonly reject: (error: unknown) => void
}

/** A call never joins a request in flight, so its result is never older than the call. */
export class Batcher<Item, Result> {
  readonly #send: SendBatch<Item, Result>
  readonly #options: BatcherOptions
  readonly #queued: Call<Item, Result>[] = []
  #scheduled = false

  constructor(send: SendBatch<Item, Result>, options: BatcherOptions = {}) {
    this.#send = send
    this.#options = options
  }

  /** Rejects with the reason of `signal` as soon as it aborts. The other calls of the batch are unaffected. */
  call(item: Item, signal?: AbortSignal): Promise<Result> {
    const result = new Promise<Result>((resolve, reject) => this.#queued.push({ item, signal, resolve, reject }))
    if (!this.#scheduled) void this.#drain()
    return abortable(result, signal)
  }

  async #drain(): Promise<void> {
    const { itemsMax = Number.POSITIVE_INFINITY, serial = false } = this.#options
    this.#scheduled = true
    while (this.#queued.length > 0) {
      await new Promise(afterMicrotasks)
      const calls = this.#queued.splice(0, itemsMax).filter(({ signal }) => !signal?.aborted)
      if (calls.length === 0) continue
      const sent = this.#run(calls)
      if (serial) await sent
    }
    this.#scheduled = false
  }

  async #run(calls: readonly Call<Item, Result>[]): Promise<void> {
    const abandoned = new AbortController()
    const signals = new Set(calls.map(({ signal }) => signal))
    let waiting = signals.size
    const leave = (): void => {
      if (--waiting === 0) abandoned.abort(calls[0]?.signal?.reason)
    }
    const cancels = [...signals].map(signal => onAbort(signal, leave))
    try {
      const items = calls.map(({ item }) => item)
      const results = await this.#send(items, abandoned.signal)
      if (results.length !== calls.length) throw new Error(`${calls.length} items have ${results.length} results`)
      for (const [index, result] of results.entries())
        if (result instanceof Error) calls[index]?.reject(result)
        else calls[index]?.resolve(result)
      await Promise.allSettled(results)
    } catch (error) {
      for (const { reject } of calls) reject(error)
    } finally {
      for (const cancel of cancels) cancel()
    }
  }
}
