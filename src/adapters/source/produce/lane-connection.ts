/** The connection of one lane to one source broker. It opens on demand, and measures the broker's silence. */
import { type Clock, sleep } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { ForwardResult } from '../../../core/vocabulary/produce-forwarding.ts'
import type { SentProduce } from '../fetch/trailing-fetches.ts'
import { type AddressedBatch, exchangeBatches, type ProduceConnection } from './produce-exchange.ts'

export interface LaneConnectionOptions {
  /** The caller closes the connections. */
  readonly connect: (brokerId: number) => Promise<ProduceConnection>
  /** Called in the turn in which a request was written. */
  readonly onSent?: (sent: SentProduce) => void
  readonly retryBackoffMs: number
  readonly requestTimeoutMs: number
  readonly clock: Clock
}

/** The source must give up waiting for its replicas before the link gives up the connection. */
const TIMEOUT_SHARE = 0.8

export class LaneConnection {
  readonly #brokerId: number
  readonly #options: LaneConnectionOptions
  readonly #onChange: (hasFailed: boolean) => void
  #connection: ProduceConnection | undefined
  #isPreparing = false
  #failure: string | undefined
  #requests = 0
  /** The time of the last response, or of the request that ended an idle period. */
  #progressMs = 0

  constructor(brokerId: number, options: LaneConnectionOptions, onChange: (hasFailed: boolean) => void) {
    this.#brokerId = brokerId
    this.#options = options
    this.#onChange = onChange
  }

  get silentMs(): number {
    return this.#requests === 0 ? 0 : this.#options.clock.monotonicMs() - this.#progressMs
  }

  /** Undefined if a request can be written in this turn. Otherwise `onChange` follows. */
  prepare(): string | undefined {
    const reason = this.#failure ?? `the connection to broker ${this.#brokerId} is not ready`
    // The requests of a lost connection fail first, so that no later batch overtakes them.
    if (this.#isPreparing || (!this.#connection?.isOpen && this.#requests > 0)) return reason
    if (this.#connection?.isOpen && !this.#connection.renewal) return undefined
    void this.#open()
    return reason
  }

  /** Only after `prepare` has returned undefined. */
  async exchange(batches: readonly AddressedBatch[]): Promise<(of: AddressedBatch) => ForwardResult> {
    const { clock, requestTimeoutMs, onSent } = this.#options
    if (!this.#connection) throw new Error('the connection was not prepared')
    if (this.#requests++ === 0) this.#progressMs = clock.monotonicMs()
    const response = exchangeBatches(this.#connection, batches, requestTimeoutMs * TIMEOUT_SHARE)
    const sent = batches.map(one => {
      const { partition, records } = one.batch
      return { topic: one.topic.name, partition, records, result: response.then(resultOf => resultOf(one)) }
    })
    onSent?.({ connection: this.#connection, brokerId: this.#brokerId, batches: sent })
    const results = await response
    this.#requests--
    this.#progressMs = clock.monotonicMs()
    return results
  }

  async #open(): Promise<void> {
    const { connect, clock, retryBackoffMs } = this.#options
    this.#isPreparing = true
    try {
      if (this.#connection?.isOpen) await this.#connection.renewal
      else this.#connection = await connect(this.#brokerId)
      this.#failure = undefined
    } catch (error) {
      this.#failure = messageOf(error)
      await sleep(clock, retryBackoffMs)
    }
    this.#isPreparing = false
    this.#onChange(this.#failure !== undefined)
  }
}
