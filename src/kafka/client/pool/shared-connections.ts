/** One connection per broker, which the callers of a pool share. */
import { abortable } from '../../../core/async/abort.ts'
import type { BrokerConnection } from '../../network/broker-connection.ts'
import { isRetriable } from '../../network/connection-error.ts'
import { sourceErrorOf } from '../source-error-of.ts'

type Entry = Promise<BrokerConnection>

export class SharedConnections {
  readonly #entries = new Map<string, Entry>()
  readonly #established = new WeakSet<Entry>()

  state(key: string): 'established' | 'connecting' | undefined {
    const entry = this.#entries.get(key)
    return entry && (this.#established.has(entry) ? 'established' : 'connecting')
  }

  /** Undefined if the known connection could not be renewed. The next call then opens another. */
  async to(key: string, open: () => Entry, signal?: AbortSignal): Promise<BrokerConnection | undefined> {
    const known = this.#entries.get(key)
    const entry = known ?? open()
    const forget = (): undefined => {
      if (this.#entries.get(key) === entry) this.#entries.delete(key)
    }
    if (!known) {
      this.#entries.set(key, entry)
      entry.then(({ closed }) => {
        this.#established.add(entry)
        void closed.then(forget, forget)
      }, forget)
    }
    const connection = await abortable(entry, signal)
    const renewal = known && connection.renewal
    return !renewal || (await abortable(isRenewed(renewal), signal)) ? connection : forget()
  }

  /** Closes the connections to all other brokers. */
  retain(keys: ReadonlySet<string>): void {
    for (const [key, entry] of this.#entries) {
      if (keys.has(key)) continue
      this.#entries.delete(key)
      entry.then(connection => connection.close()).catch(() => {})
    }
  }

  settled(): Promise<unknown> {
    return Promise.allSettled(this.#entries.values())
  }
}

/** False if the broker rejected the re-authentication for a reason that a new connection avoids. */
async function isRenewed(renewal: Promise<void>): Promise<boolean> {
  try {
    await renewal
    return true
  } catch (error) {
    if (isRetriable(error)) return false
    throw sourceErrorOf(error)
  }
}
