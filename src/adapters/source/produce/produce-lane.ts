/**
 * Sends the batches of some client connections to the source, over one connection per broker. A partition's batches
 * leave in order, and are in flight to only one broker at a time. No batch is sent twice: only its producer knows
 * whether a retry is safe.
 */

import { onAbort } from '../../../core/async/abort.ts'
import type { Timer } from '../../../core/async/clock.ts'
import { durationText } from '../../../core/duration-text.ts'
import type { ForwardResult } from '../../../core/vocabulary/produce-forwarding.ts'
import { errorOf } from '../../../kafka/protocol/errors.ts'
import { LaneConnection, type LaneConnectionOptions } from './lane-connection.ts'
import type { AddressedBatch } from './produce-exchange.ts'
import { type ProduceLeaders, partitionKey } from './produce-leaders.ts'

interface QueuedBatch extends AddressedBatch {
  readonly key: string
  readonly queuedMs: number
  readonly signal: AbortSignal
  readonly finish: (result: ForwardResult) => void
}

interface Request {
  readonly batches: Map<string, QueuedBatch>
  bytes: number
}

/** Batches are merged into requests of up to this size. A larger batch has a request of its own. */
const REQUEST_BYTES_MAX = 1024 * 1024
/** A stall is over when no batch has expired for this long. */
const STALL_ENDS_MS = 5000

export class ProduceLane {
  readonly #options: LaneConnectionOptions
  readonly #leaders: ProduceLeaders
  readonly #connections = new Map<number, LaneConnection>()
  readonly #queue = new Set<QueuedBatch>()
  /** By partition. */
  readonly #inFlight = new Map<string, { readonly connection: LaneConnection; batches: number }>()
  /** During a stall, a batch counts as queued since its start. Otherwise each would delay its client again. */
  #stall: { readonly sinceMs: number; readonly untilMs: number } | undefined
  #expiry: Timer | undefined
  #isScheduled = false
  #isClosed = false

  constructor(options: LaneConnectionOptions, leaders: ProduceLeaders) {
    this.#options = options
    this.#leaders = leaders
  }

  /** `signal` withdraws the batch if it has not been sent. */
  async send(addressed: AddressedBatch, signal: AbortSignal): Promise<ForwardResult> {
    const { promise, resolve: finish } = Promise.withResolvers<ForwardResult>()
    const queuedMs = this.#options.clock.monotonicMs()
    this.#queue.add({ ...addressed, key: partitionKey(addressed), queuedMs, signal, finish })
    this.dispatchSoon()
    return await promise.finally(onAbort(signal, () => this.dispatchSoon()))
  }

  /** Waits for the end of the turn, so that the partitions of one client request share a request. */
  dispatchSoon(): void {
    if (this.#isScheduled || this.#queue.size === 0) return
    this.#isScheduled = true
    queueMicrotask(() => {
      this.#isScheduled = false
      this.#dispatch()
    })
  }

  close(): void {
    this.#isClosed = true
    this.#dispatch()
  }

  #dispatch(): void {
    const requests = new Map<LaneConnection, Request>()
    /** The reason for which each partition waits. */
    const waiting = new Map<string, string>()
    let nextExpiryMs = Number.POSITIVE_INFINITY
    for (const queued of this.#queue) {
      const isWithdrawn = this.#isClosed || queued.signal.aborted
      const target = isWithdrawn ? unsent('the mirror is not following it') : this.#target(queued, waiting)
      if (target instanceof LaneConnection) this.#add(queued, target, requests)
      else if (typeof target !== 'string') this.#fail(queued, target)
      else if (this.#expire(queued)) this.#fail(queued, unsent(target))
      else {
        waiting.set(queued.key, target)
        nextExpiryMs = Math.min(nextExpiryMs, this.#remainingMs(queued))
      }
    }
    for (const [connection, request] of requests) void this.#exchange(connection, request)
    this.#expiry?.cancel()
    if (waiting.size > 0) this.#expiry = this.#options.clock.after(nextExpiryMs, () => this.#dispatch())
  }

  /** The connection to write to now, the reason to wait, or the result. */
  #target(queued: QueuedBatch, waiting: ReadonlyMap<string, string>): LaneConnection | string | ForwardResult {
    const earlier = waiting.get(queued.key)
    if (earlier !== undefined) return earlier
    const leader = this.#leaders.of(queued)
    if (typeof leader !== 'number') return leader.kind === 'wait' ? leader.reason : leader
    const connection = this.#connectionTo(leader)
    if ((this.#inFlight.get(queued.key)?.connection ?? connection) !== connection)
      return 'the former leader has not responded'
    const { silentMs } = connection
    if (silentMs === 0 || silentMs < queued.batch.sendWithinMs) return connection.prepare() ?? connection
    this.#leaders.refresh()
    return unsent(`broker ${leader} has not responded for ${durationText(silentMs)}`)
  }

  #connectionTo(brokerId: number): LaneConnection {
    const connection =
      this.#connections.get(brokerId) ??
      new LaneConnection(brokerId, this.#options, hasFailed => {
        if (hasFailed) this.#leaders.refresh()
        this.dispatchSoon()
      })
    this.#connections.set(brokerId, connection)
    return connection
  }

  #add(queued: QueuedBatch, connection: LaneConnection, requests: Map<LaneConnection, Request>): void {
    const bytes = queued.batch.records.length
    let request = requests.get(connection)
    if (request && (request.batches.has(queued.key) || request.bytes + bytes > REQUEST_BYTES_MAX)) {
      void this.#exchange(connection, request)
      request = undefined
    }
    request ??= { batches: new Map(), bytes: 0 }
    requests.set(connection, request)
    request.batches.set(queued.key, queued)
    request.bytes += bytes
    this.#queue.delete(queued)
    const inFlight = this.#inFlight.getOrInsertComputed(queued.key, () => ({ connection, batches: 0 }))
    inFlight.batches++
  }

  async #exchange(connection: LaneConnection, request: Request): Promise<void> {
    const batches = [...request.batches.values()]
    const resultOf = await connection.exchange(batches)
    for (const sent of batches) {
      const inFlight = this.#inFlight.get(sent.key)
      if (inFlight && --inFlight.batches === 0) this.#inFlight.delete(sent.key)
      const result = resultOf(sent)
      const isTransient = result.kind === 'unknown' || (result.kind === 'rejected' && isRetriable(result.errorCode))
      if (isTransient) this.#leaders.doubt(sent)
      if (isTransient) this.#fail(sent, result)
      else sent.finish(result)
    }
    this.dispatchSoon()
  }

  /** The client's later batches for the partition fail too, because they would overtake the retry of this one. */
  #fail(failed: QueuedBatch, result: ForwardResult): void {
    this.#queue.delete(failed)
    failed.finish(result)
    for (const later of this.#queue) {
      if (later.key !== failed.key || later.batch.sender !== failed.batch.sender) continue
      this.#queue.delete(later)
      later.finish(result.kind === 'unsent' ? result : unsent('an earlier batch for the partition has failed'))
    }
  }

  /** True if the batch has waited too long, which begins or prolongs a stall. */
  #expire(queued: QueuedBatch): boolean {
    if (this.#remainingMs(queued) > 0) return false
    const untilMs = this.#options.clock.monotonicMs() + STALL_ENDS_MS
    this.#stall = { sinceMs: this.#waitingSinceMs(queued), untilMs }
    return true
  }

  #remainingMs(queued: QueuedBatch): number {
    return this.#waitingSinceMs(queued) + queued.batch.sendWithinMs - this.#options.clock.monotonicMs()
  }

  #waitingSinceMs({ queuedMs }: QueuedBatch): number {
    return this.#stall && queuedMs < this.#stall.untilMs ? Math.min(queuedMs, this.#stall.sinceMs) : queuedMs
  }
}

const isRetriable = (errorCode: number): boolean => errorOf(errorCode)?.retriable ?? false

const unsent = (reason: string): ForwardResult => ({
  kind: 'unsent',
  message: `The records were not forwarded to the source: ${reason}.`,
})
