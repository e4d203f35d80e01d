/**
 * Brokers learn of a change after the controller has responded, each at its own pace. A change therefore waits for
 * them. Otherwise the next poll could undo it in the cache, and a leader could reject a write that the change permits.
 */

import { abortable } from '../../../../core/async/abort.ts'
import { type Clock, sharedSleep } from '../../../../core/async/clock.ts'
import { SourceError } from '../../../../core/vocabulary/source-error.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import type { BrokerConnection } from '../../../../kafka/network/broker-connection.ts'
import { sendToAny } from './admin-requests.ts'

type Shows = (brokerId: number) => Promise<boolean>

const WAIT_MS = 5000
const POLL_MS = 20
/** After this long, a change that no broker shows counts as undone by another client. */
const LAG_MS_MAX = 20_000

export class Propagation {
  readonly #client: KafkaClient
  readonly #clock: Clock
  readonly #pause: () => Promise<void>
  /** The last change that a broker has not confirmed. A broker that shows it has the earlier ones too. */
  #unconfirmed: { readonly shows: Shows; readonly untilMs: number } | undefined

  constructor(client: KafkaClient, clock: Clock) {
    this.#client = client
    this.#clock = clock
    this.#pause = sharedSleep(clock, POLL_MS)
  }

  /** As `wait`, for a change of this node that `read` must reflect. */
  async confirm(shows: Shows): Promise<number[]> {
    const behind = await this.wait(shows)
    if (behind.length > 0) this.#unconfirmed = { shows, untilMs: this.#clock.monotonicMs() + LAG_MS_MAX }
    else await this.#recheck()
    return behind
  }

  /**
   * A broker that lags also confirms a change that had no effect. The earlier change is therefore kept, unless every
   * broker shows it, or none does because the later change has undone it.
   */
  async #recheck(): Promise<void> {
    const earlier = this.#unconfirmed
    if (!earlier || this.#clock.monotonicMs() >= earlier.untilMs) return
    const shown = await this.responses(earlier.shows)
    if (this.#unconfirmed === earlier && (shown.every(Boolean) || !shown.some(Boolean))) this.#unconfirmed = undefined
  }

  /** Sends a request to a broker that has applied this node's changes. */
  read<T>(send: (to: BrokerConnection, signal: AbortSignal) => Promise<T>): Promise<T> {
    const { pool, timeout } = this.#client
    const { shows, untilMs = 0 } = this.#unconfirmed ?? {}
    if (!shows || this.#clock.monotonicMs() >= untilMs) return sendToAny(this.#client, send)
    return timeout.run(async signal => {
      const showing = pool.brokers.map(async ({ id }) => ((await shows(id)) ? id : Promise.reject()))
      const first = Promise.any(showing).catch(() => {
        throw new SourceError('retriable', 'no broker has applied the last change of configs or ACLs yet')
      })
      return await send(await pool.sharedTo(await abortable(first, signal), signal), signal)
    })
  }

  /** One entry per live broker. It is undefined if the request has failed, or had no response in time. */
  async responses<T>(request: (brokerId: number) => Promise<T>): Promise<(T | undefined)[]> {
    const responses: T[] = []
    const silent = await this.wait(async brokerId => responses.push(await request(brokerId)) > 0)
    return [...responses, ...silent.map(() => undefined)]
  }

  /** Resolves to the live brokers that did not confirm the change in time. A broker whose request fails is one. */
  async wait(shows: Shows): Promise<number[]> {
    const pending = new Set(this.#client.pool.brokers.map(({ id }) => id))
    const deadline = Promise.withResolvers<unknown>()
    let isOver = false
    const poll = async (brokerId: number): Promise<void> => {
      while (!(await shows(brokerId))) {
        await this.#pause()
        if (isOver) return
      }
      pending.delete(brokerId)
    }
    const timer = this.#clock.after(WAIT_MS, () => deadline.resolve(undefined))
    await Promise.race([Promise.allSettled([...pending].map(poll)), deadline.promise])
    isOver = true
    timer.cancel()
    return [...pending]
  }
}
