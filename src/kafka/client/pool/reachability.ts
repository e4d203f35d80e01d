/** Tracks which brokers a pool cannot reach, and limits how long its callers wait for them. */
import type { Clock } from '../../../core/async/clock.ts'
import type { SourceError } from '../../../core/vocabulary/source-error.ts'
import type { BrokerConnection } from '../../network/broker-connection.ts'

type Connect = (signal: AbortSignal | undefined) => Promise<BrokerConnection>

/** How long a caller waits for a broker whose last connection timed out. */
const SILENT_BROKER_WAIT_MS = 1500

export class Reachability {
  readonly #options: { readonly clock: Clock; readonly failsFast?: boolean }
  readonly #closing: AbortSignal
  /** Brokers to which the last attempt to connect failed. */
  readonly #unreached = new Map<string, SourceError>()
  /** Those of them to which an attempt runs in the background. */
  readonly #retrying = new Set<string>()

  constructor(options: { readonly clock: Clock; readonly failsFast?: boolean }, closing: AbortSignal) {
    this.#options = options
    this.#closing = closing
  }

  isUnreached(key: string): boolean {
    return this.#unreached.has(key)
  }

  /** Forgets all other brokers. */
  retain(keys: ReadonlySet<string>): void {
    for (const key of this.#unreached.keys()) if (!keys.has(key)) this.#unreached.delete(key)
  }

  /** `open` rejects with SourceError. */
  async connect(key: string, open: Connect, signal: AbortSignal | undefined): Promise<BrokerConnection> {
    const attempt: Connect = async stop => {
      const connection = await open(stop).catch((error: SourceError) => {
        stop?.throwIfAborted()
        this.#unreached.set(key, error)
        throw error
      })
      this.#unreached.delete(key)
      return connection
    }
    const last = this.#unreached.get(key)
    const wasSilent = last?.failure === 'timeout' || last?.failure === 'advertised-listener'
    if (!this.#options.failsFast || !wasSilent) return await attempt(signal)
    // Only one attempt has the whole connect timeout, in case the broker is merely slow.
    if (!this.#retrying.has(key)) {
      this.#retrying.add(key)
      attempt(this.#closing)
        .then(connection => connection.close())
        .catch(() => {})
        .finally(() => this.#retrying.delete(key))
    }
    const brief = new AbortController()
    const timer = this.#options.clock.after(SILENT_BROKER_WAIT_MS, () => brief.abort(last))
    return await attempt(signal ? AbortSignal.any([signal, brief.signal]) : brief.signal).finally(() => timer.cancel())
  }
}
