/** One connection to a source broker, with at most one Fetch in flight for the partitions that are assigned to it. */

import type { BrokerPool } from '../../client/pool/broker-pool.ts'
import { sourceErrorForCode, sourceErrorOf } from '../../client/source-error-of.ts'
import { Backoff } from '../../core/backoff.ts'
import { type Clock, sleep } from '../../core/clock.ts'
import type { Logger } from '../../core/logger.ts'
import type { Random } from '../../core/random.ts'
import type { SourceConnectionSettings } from '../../link/ports/index.ts'
import type { BrokerConnection } from '../../network/broker-connection.ts'
import { isRetriable } from '../../network/connection-error.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { FetchApi } from '../../protocol/messages/01-fetch.ts'
import { checkEpochs, needsCheck } from './epoch-check.ts'
import type { RequestedPartition } from './fetch-exchange.ts'
import type { FetchThrottle } from './fetch-throttle.ts'
import { fetchVersionFor } from './fetch-version.ts'
import { FetchWindow, firstBatchBytes } from './fetch-window.ts'
import type { PartitionFetch } from './partition-fetch.ts'
import type { PartitionOutcomes } from './partition-outcomes.ts'
import type { ResponseDelivery } from './response-delivery.ts'
import { SlotSession } from './slot-session.ts'

/** What all slots of a source share. */
export interface SlotContext {
  readonly settings: SourceConnectionSettings
  readonly pool: BrokerPool
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly outcomes: PartitionOutcomes
  readonly delivery: ResponseDelivery
  /** Reserves bytes of the in-flight budget, and resolves to the function that releases them. */
  readonly acquire: (bytes: number, signal: AbortSignal) => Promise<() => void>
  readonly throttle: FetchThrottle
}

/** A caught-up slot waits this long for busy sinks, so that it does not start a long poll without their partitions. */
const GRACE_MS = 5
/**
 * The shortest poll while a sink is busy. Its partition must wait for the poll to end, so polls start short and grow.
 */
const SHORT_POLL_MS_MIN = 10
const RECONNECT_BACKOFF_MS_MAX = 5000
/** While responses are empty, a large slot repeats its request, and visits its sinks only this often. */
const IDLE_MS_PER_PARTITION = 20
const IDLE_MS_MAX = 5000
/** Sinks are told when rate limits keep the slot from a response for this long. */
const LONG_THROTTLE_MS = 1000

/**
 * Each fetch includes the partitions that are ready. One whose sink is busy is left out, so a slow sink never delays
 * the others. A connection failure is reported for all ready partitions.
 */
export class FetchSlot {
  readonly brokerId: number
  /** Partitions assigned to this slot, in whatever phase. */
  readonly members = new Set<PartitionFetch>()
  /** Resolves when the slot has ended and its connection is closed. */
  readonly ended: Promise<void>
  readonly #context: SlotContext
  readonly #window: FetchWindow
  readonly #session = new SlotSession()
  readonly #backoff: Backoff
  readonly #stopping = new AbortController()
  /** In the order in which they became ready: those that waited longest are filled first. */
  readonly #ready = new Set<PartitionFetch>()
  #wake = () => {}
  #connection: BrokerConnection | undefined
  /** The end of the source's throttle time, or of the backoff. */
  #notBeforeMs = 0
  #isSaturated = false
  /** When the first wait for a rate limit began, if the source has served no fetch since. */
  #throttledSinceMs: number | undefined

  constructor(brokerId: number, context: SlotContext) {
    this.brokerId = brokerId
    this.#context = context
    const { settings, random } = context
    this.#window = new FetchWindow(settings.fetch.responseBytesMax)
    this.#backoff = new Backoff({ initialMs: settings.retryBackoffMs, maxMs: RECONNECT_BACKOFF_MS_MAX, random })
    this.ended = this.#run()
  }

  /** True if a response is arriving or the last one was full, so that a partition may have to wait for its turn. */
  get isBusy(): boolean {
    return this.#isSaturated || this.#connection?.isReceiving === true
  }

  /** Includes the partition in the next fetch. */
  enqueue(partition: PartitionFetch): void {
    partition.enter('ready')
    this.members.add(partition)
    this.#ready.add(partition)
    this.#wake()
  }

  /** A response in flight is still delivered, unless the partition is stopped. */
  remove(partition: PartitionFetch): void {
    this.members.delete(partition)
    this.#ready.delete(partition)
  }

  /** Ends the loop and closes the connection. */
  close(): void {
    this.#stopping.abort(new Error('the fetch slot is closed'))
    this.#connection?.close()
    this.#wake()
  }

  get #signal(): AbortSignal {
    return this.#stopping.signal
  }

  async #run(): Promise<void> {
    const { clock } = this.#context
    while (!this.#signal.aborted) {
      if (this.#ready.size === 0) {
        await this.#untilWoken()
        continue
      }
      await sleep(clock, Math.max(0, this.#notBeforeMs - clock.monotonicMs()), this.#signal)
      try {
        const connection = await this.#connected()
        await checkEpochs(this.#ready, { ...this.#context, brokerId: this.brokerId, connection, signal: this.#signal })
        await this.#grace()
        await this.#fetch(connection)
      } catch (error) {
        // A rejected re-authentication sent no request, and a new connection takes over without any failure.
        if (!this.#signal.aborted && !isRetriable(error)) this.#onFailure(error)
      }
    }
    this.#connection?.close()
  }

  #untilWoken(): Promise<void> {
    return new Promise(resolve => {
      this.#wake = resolve
      if (this.#ready.size > 0 || this.#signal.aborted) resolve()
    })
  }

  async #connected(): Promise<BrokerConnection> {
    if (this.#connection?.isOpen) return this.#connection
    this.#connection = await this.#context.pool.connectTo(this.brokerId, this.#signal, 'fetch')
    return this.#connection
  }

  #delivering(): PartitionFetch[] {
    return [...this.members].filter(partition => partition.phase === 'delivering')
  }

  async #grace(): Promise<void> {
    const { clock } = this.#context
    if (!this.#window.atTail || this.#delivering().length === 0) return
    const over = new AbortController()
    const timer = clock.after(GRACE_MS, () => over.abort())
    while (!over.signal.aborted && !this.#signal.aborted && this.#delivering().length > 0) {
      const woken = new Promise<void>(resolve => {
        this.#wake = resolve
        over.signal.addEventListener('abort', () => resolve(), { once: true })
      })
      await woken
    }
    timer.cancel()
  }

  /** The full wait time, unless a sink of this slot is busy. */
  #pollMs(): number {
    const { waitMaxMs } = this.#context.settings.fetch
    const absent = this.#delivering()
    if (absent.length === 0) return waitMaxMs
    const sinceMs = Math.min(...absent.map(partition => partition.deliveringSinceMs))
    const absentMs = this.#context.clock.monotonicMs() - sinceMs
    return Math.min(waitMaxMs, Math.max(SHORT_POLL_MS_MIN, Math.round(absentMs / 2)))
  }

  async #fetch(connection: BrokerConnection): Promise<void> {
    const { settings, clock, delivery, throttle } = this.#context
    const turn = () => throttle.turn(this.#signal, ms => this.#onThrottled(ms))
    await turn()
    const windowBytes = throttle.turnBytes(this.#window.bytes)
    let release = await this.#context.acquire(windowBytes, this.#signal)
    const requested = this.#take(connection)
    const hasWaitedLong = clock.monotonicMs() - (this.#throttledSinceMs ?? Number.POSITIVE_INFINITY) >= LONG_THROTTLE_MS
    const waitMs = this.#ready.size > 0 || hasWaitedLong ? 0 : this.#pollMs()
    if (requested.length === 0) return release()
    const { minBytes } = settings.fetch
    const partitionBytesMax = this.#window.shareBytes(requested.length, settings.fetch.partitionBytesMax)
    const limits = { waitMs, minBytes, partitionBytesMax, responseBytesMax: windowBytes, isolation: settings.isolation }
    try {
      const topicIds = requested.map(({ route }) => route.topicId)
      const requesting = fetchVersionFor(connection, topicIds)
      const request = { ...this.#session.requestFor(requested, limits, requesting), rackId: settings.clientRack ?? '' }
      const options = { version: requesting, timeoutMs: settings.fetch.timeoutMs + waitMs, signal: this.#signal }
      let sentMs = clock.monotonicMs()
      const idleUntilMs = sentMs + Math.min(IDLE_MS_MAX - waitMs, requested.length * IDLE_MS_PER_PARTITION)
      let result = await connection.send(FetchApi, request, options)
      while (waitMs === settings.fetch.waitMaxMs && clock.monotonicMs() < idleUntilMs && this.#isSteady(requested)) {
        const repeated = this.#session.repeatIfEmpty(request, result.response)
        if (!repeated) break
        result.release()
        release()
        this.#throttledSinceMs = undefined
        await turn()
        release = await this.#context.acquire(windowBytes, this.#signal)
        sentMs = clock.monotonicMs()
        result = await connection.send(FetchApi, repeated, options)
      }
      const { version, response } = result
      const receivedMs = clock.monotonicMs()
      const letGo = () => {
        release()
        result.release()
      }
      if (this.#session.isLost(response)) {
        letGo()
        return this.#requeue(requested)
      }
      if (response.errorCode !== ErrorCode.NONE)
        throw sourceErrorForCode(response.errorCode, `fetching from broker ${this.brokerId}`)
      this.#backoff.reset()
      this.#notBeforeMs = receivedMs + response.throttleTimeMs
      const responses = this.#session.responsesOf(response, version, requested)
      const isThrottled = response.throttleTimeMs > 0
      throttle.heldBack(response.throttleTimeMs, this.brokerId)
      if (!isThrottled || response.responses.length > 0) this.#throttledSinceMs = undefined
      const { brokerId } = this
      const first = response.responses.flatMap(topic => topic.partitions).find(part => part.records?.length)?.records
      const batchBytes = first ? firstBatchBytes(first) : 0
      const delivered = delivery.deliver({
        brokerId,
        requested,
        responses,
        isThrottled,
        sentMs,
        receivedMs,
        release: letGo,
      })
      throttle.pay(delivered)
      if (isThrottled) this.#onThrottled(response.throttleTimeMs)
      this.#window.record(delivered, {
        elapsedMs: receivedMs - sentMs - waitMs,
        roundTripMs: connection.roundTripMs,
        batchBytes,
      })
      this.#isSaturated = delivered >= windowBytes
    } catch (error) {
      release()
      this.#session.broken()
      this.#requeue(requested)
      throw error
    }
  }

  /** Kafka's response to a throttled fetch has no offsets, so mirrors that had caught up would keep showing no lag. */
  #onThrottled(waitMs: number): void {
    const nowMs = this.#context.clock.monotonicMs()
    this.#throttledSinceMs ??= nowMs
    if (nowMs + waitMs - this.#throttledSinceMs < LONG_THROTTLE_MS) return
    for (const partition of this.members) {
      partition.awaitsResponse = true
      partition.sink.onThrottled(nowMs)
    }
  }

  /** True if the slot has exactly these partitions, and none of their sinks waits for a first successful response. */
  #isSteady(requested: readonly RequestedPartition[]): boolean {
    return (
      requested.length === this.members.size &&
      requested.every(({ partition }) => partition.phase === 'fetching' && partition.seen && !partition.awaitsResponse)
    )
  }

  #requeue(requested: readonly RequestedPartition[]): void {
    for (const { partition } of requested) if (partition.phase === 'fetching') this.enqueue(partition)
  }

  /** Takes the ready partitions out for a fetch. Those that arrived after the epoch check stay for the next round. */
  #take(connection: BrokerConnection): RequestedPartition[] {
    const requested: RequestedPartition[] = []
    for (const partition of this.#ready) {
      if (needsCheck(partition, connection)) continue
      this.#ready.delete(partition)
      const { route } = partition
      const position = this.#context.outcomes.positionOf(partition)
      if (!route || !position) continue
      partition.enter('fetching')
      requested.push({ partition, route, fetchOffset: position.offset })
    }
    return requested
  }

  /** Closes the connection and reports the failure for every ready partition. They return after the backoff. */
  #onFailure(error: unknown): void {
    const { clock, outcomes, logger, settings } = this.#context
    const failure = sourceErrorOf(error)
    // The pool backs off after a failed attempt. As in the Java client, a lost connection also starts a backoff.
    const reconnectMs = this.#connection ? settings.reconnectBackoff.initialMs : 0
    this.#isSaturated = false
    this.#connection?.close()
    this.#connection = undefined
    const delayMs = this.#backoff.nextMs()
    this.#notBeforeMs = clock.monotonicMs() + Math.max(delayMs, reconnectMs)
    logger.debug(`fetching from source broker ${this.brokerId} failed`, { error: failure.message, retryInMs: delayMs })
    const affected = [...this.#ready]
    this.#ready.clear()
    for (const partition of affected) outcomes.unreachable(partition, failure, delayMs)
  }
}
