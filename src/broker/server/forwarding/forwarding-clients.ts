/**
 * What forwarding knows of a client's connection. Responses leave in the order of their requests, so a request that
 * waits for one source delays every other topic of its connection.
 */
import type { Clock } from '../../../core/async/clock.ts'
import type { ClientContext } from '../../../kafka/network/request-handler.ts'

/** How long a connection counts as shared after it has changed between a link and other topics. */
const SHARED_MS = 60_000
/** How often a shared connection may get an early timeout for batches that a retry would duplicate. */
const EARLY_TIMEOUT_INTERVAL_MS = 60_000

export interface ForwardingClient {
  readonly sender: number
  /** True if the connection also writes to local topics, or through another link. */
  readonly isShared: boolean
  /** True after a recent timeout. Retries then wait for the source, or a slow one would get them forever. */
  readonly hasTimedOut: boolean
}

interface Writer {
  sender: number | undefined
  linkId: string | undefined
  sharedUntilMs: number
  timedOutMs?: number
}

export class ForwardingClients {
  readonly #clock: Clock
  readonly #writers = new WeakMap<ClientContext, Writer>()
  #senders = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** `linkId` is undefined for a topic that is not forwarded. */
  wrote(client: ClientContext, linkId: string | undefined): void {
    const writer = this.#writers.get(client)
    if (!writer) this.#writers.set(client, { sender: undefined, linkId, sharedUntilMs: Number.NEGATIVE_INFINITY })
    else if (writer.linkId !== linkId) {
      writer.linkId = linkId
      writer.sharedUntilMs = this.#clock.monotonicMs() + SHARED_MS
    }
  }

  /** Senders are numbered without gaps, so that they spread evenly over the connections to the source. */
  of(client: ClientContext): ForwardingClient {
    const writer = this.#writers.get(client)
    if (!writer) return { sender: 0, isShared: false, hasTimedOut: false }
    writer.sender ??= this.#senders++
    const nowMs = this.#clock.monotonicMs()
    const hasTimedOut = writer.timedOutMs !== undefined && nowMs - writer.timedOutMs < EARLY_TIMEOUT_INTERVAL_MS
    return { sender: writer.sender, isShared: nowMs < writer.sharedUntilMs, hasTimedOut }
  }

  timedOut(client: ClientContext): void {
    const writer = this.#writers.get(client)
    if (writer) writer.timedOutMs = this.#clock.monotonicMs()
  }
}
