/** Consumes an internal topic from its leader, in order and up to the high watermark, until it is stopped. */

import { Backoff } from '../../../core/async/backoff.ts'
import { type Clock, sleep } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import { messageOf } from '../../../core/errors.ts'
import type { Logger } from '../../../core/logger.ts'
import { BrokerClient } from '../../../kafka/client/broker-client.ts'
import { hasErrorCode } from '../../../kafka/client/broker-error.ts'
import type { BrokerConnection } from '../../../kafka/network/broker-connection.ts'
import { completeBytes } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { committedBatches } from '../../../kafka/protocol/batches/committed-batches.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { InternalTopic } from './internal-topic.ts'

/** The reader needs a dedicated connection, because a waiting fetch would delay other requests. */
export interface FetchConnections {
  open(brokerId: number): Promise<Pick<BrokerConnection, 'send' | 'versionFor' | 'close'>>
}

export interface CommittedReaderOptions {
  readonly topic: InternalTopic
  /** Reads up to the last stable offset. Markers and aborted batches are delivered as empty batches. */
  readonly isolation?: 'read_committed'
  /** The next offset to fetch. */
  readonly position: () => number
  /** Receives whole batches from `position` on. If it throws, the reader fetches from `position` again. */
  readonly onBatches: (bytes: Buffer) => void
  /** Called when the log start offset has moved above `position`. */
  readonly onGone: (logStartOffset: number) => void
  /** If present, reading starts at the high watermark, which this callback receives before the first fetch. */
  readonly startsAtEnd?: (end: number) => void
  readonly connections: FetchConnections
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

const WAIT_MS = 500
const TIMEOUT_MS = 15_000
const BYTES_MAX = 4 * 1024 * 1024

export class CommittedReader {
  readonly #options: CommittedReaderOptions
  readonly #stopping = new AbortController()
  readonly #waiting: (() => void)[] = []
  readonly #backoff: Backoff
  readonly #client = new BrokerClient({ to: leader => this.#connectTo(leader) })
  #connection: { readonly brokerId: number; readonly to: Awaited<ReturnType<FetchConnections['open']>> } | undefined
  #running: Promise<void> | undefined
  /** The high watermark in the last response. Undefined until a response arrives. */
  #highWatermark: number | undefined
  #transientError: string | undefined
  #knowsEnd = false
  #currentAtMs = Number.NEGATIVE_INFINITY

  constructor(options: CommittedReaderOptions) {
    this.#options = options
    this.#backoff = new Backoff({ initialMs: 50, maxMs: 2000, random: options.random })
  }

  /** Why the last fetch failed, or undefined if it succeeded. */
  get transientError(): string | undefined {
    return this.#transientError
  }

  /** When everything committed had last been delivered, on the monotonic clock. */
  get currentAtMs(): number {
    return this.#currentAtMs
  }

  start(): void {
    this.#running ??= this.#run()
  }

  /**
   * Resolves once everything below the high watermark of a response that arrives after this call is delivered. Rejects
   * on timeout, or if the reader stops.
   */
  async caughtUp(): Promise<void> {
    const { clock, topic } = this.#options
    this.#highWatermark = undefined
    const reached = new AbortController()
    this.#waiting.push(() => reached.abort())
    await sleep(clock, TIMEOUT_MS, AbortSignal.any([reached.signal, this.#stopping.signal]))
    if (!reached.signal.aborted)
      throw new Error(`${topic.name} cannot be read now: ${this.#transientError ?? 'its leader is not responding'}`)
  }

  /** No batch is delivered after this resolves. */
  async stop(): Promise<void> {
    this.#stopping.abort()
    this.#connection?.to.close()
    await this.#running
  }

  async #run(): Promise<void> {
    const { clock, logger, topic } = this.#options
    const { signal } = this.#stopping
    while (!signal.aborted) {
      try {
        await this.#fetch()
        this.#transientError = undefined
        this.#backoff.reset()
        this.#release()
      } catch (error) {
        this.#disconnect()
        if (signal.aborted) return
        const transientError = messageOf(error)
        if (transientError !== this.#transientError)
          logger.warn('cannot read an internal topic of Lockstep', { topic: topic.name, trouble: transientError })
        this.#transientError = transientError
        await sleep(clock, this.#backoff.nextMs(), signal)
      }
    }
  }

  async #fetch(): Promise<void> {
    const { topic, position, onBatches, onGone, isolation } = this.#options
    if (this.#transientError !== undefined) await topic.refresh?.()
    const { leader, name } = topic
    if (leader < 0) throw new Error(`${name} has no leader now`)
    if (this.#options.startsAtEnd && !this.#knowsEnd) {
      this.#options.startsAtEnd(await this.#client.highWatermark(leader, name, 0))
      this.#knowsEnd = true
    }
    const range = {
      topic: name,
      partition: 0,
      offset: position(),
      maxBytes: BYTES_MAX,
      maxWaitMs: WAIT_MS,
      minBytes: 1,
      isolation,
    }
    try {
      const { records, highWatermark, abortedBatches } = await this.#client.fetch(leader, range)
      if (this.#stopping.signal.aborted) return
      if (records.length > 0)
        onBatches(isolation ? committedBatches(records, abortedBatches) : records.subarray(0, completeBytes(records)))
      if (highWatermark >= 0) this.#highWatermark = highWatermark
    } catch (error) {
      if (!hasErrorCode(error, ErrorCode.OFFSET_OUT_OF_RANGE)) throw error
      const begin = await this.#client.logStart(leader, name, 0)
      if (begin <= position()) throw new Error(`it ends before offset ${position()}, which this node has already read`)
      onGone(begin)
    }
  }

  async #connectTo(leader: number) {
    const { connections } = this.#options
    if (this.#connection?.brokerId !== leader) {
      this.#disconnect()
      const to = await connections.open(leader)
      if (this.#stopping.signal.aborted) to.close()
      this.#connection = { brokerId: leader, to }
    }
    return this.#connection.to
  }

  #disconnect(): void {
    this.#connection?.to.close()
    this.#connection = undefined
  }

  #release(): void {
    if (this.#highWatermark === undefined || this.#options.position() < this.#highWatermark) return
    this.#currentAtMs = this.#options.clock.monotonicMs()
    for (const resolve of this.#waiting.splice(0)) resolve()
  }
}
