/**
 * Looks up the transactional ids of the producers that a link mirrors. A batch has only the producer id, and the source
 * that knows its transactional id is lost by the time of a failover.
 */
import { type Clock, sleep } from '../../../core/async/clock.ts'
import type { SourceCluster } from '../../ports/index.ts'

/** The lookup fills it in later, unless the source does not list the producer. */
export interface ProducerName {
  transactionalId?: string | undefined
}

/** Each broker of the source gets at most one request in this time, and none while no producer is new. */
const PERIOD_MS = 5000
const RETRY_MS = 60_000
const KNOWN_MAX = 10_000
/** A first copy can bring many producers that have ended. The newest ones matter. */
const WANTED_MAX = 1000

export class TransactionalIds {
  readonly #source: Pick<SourceCluster, 'transactionalIdOf'>
  readonly #clock: Clock
  readonly #closed = new AbortController()
  readonly #known = new Map<bigint, ProducerName>()
  readonly #wanted = new Map<bigint, ProducerName>()
  #running: Promise<void> | undefined

  constructor(source: Pick<SourceCluster, 'transactionalIdOf'>, clock: Clock) {
    this.#source = source
    this.#clock = clock
  }

  /** A call after a failed lookup starts another. */
  of(producerId: bigint): ProducerName {
    const known = this.#known.get(producerId)
    if (known) return known
    const name: ProducerName = {}
    this.#known.set(producerId, name)
    this.#wanted.set(producerId, name)
    for (const oldest of this.#wanted.keys().take(Math.max(0, this.#wanted.size - WANTED_MAX))) this.#forget(oldest)
    for (const oldest of this.#known.keys().take(Math.max(0, this.#known.size - KNOWN_MAX))) this.#forget(oldest)
    if (!this.#closed.signal.aborted) this.#running ??= this.#run()
    return name
  }

  async close(): Promise<void> {
    this.#closed.abort()
    await this.#running
  }

  #forget(producerId: bigint): void {
    this.#known.delete(producerId)
    this.#wanted.delete(producerId)
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed
    while (this.#wanted.size > 0 && !signal.aborted) {
      const wanted = [...this.#wanted]
      this.#wanted.clear()
      const results = await Promise.allSettled(
        wanted.map(async ([producerId, name]) => {
          name.transactionalId = await this.#source.transactionalIdOf(producerId, signal)
        }),
      )
      const failed = wanted.filter((_, index) => results[index]?.status === 'rejected')
      await sleep(this.#clock, failed.length > 0 ? RETRY_MS : PERIOD_MS, signal).catch(() => {})
      for (const [producerId] of failed) this.#forget(producerId)
    }
    this.#running = undefined
  }
}
