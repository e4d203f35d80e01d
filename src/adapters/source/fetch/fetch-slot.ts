/** One connection to a source broker, with at most one Fetch in flight for the partitions that are assigned to it. */

import { Backoff } from '../../../core/async/backoff.ts'
import { type Clock, sleep } from '../../../core/async/clock.ts'
import type { Random } from '../../../core/async/random.ts'
import type { Logger } from '../../../core/logger.ts'
import type { BrokerPool } from '../../../kafka/client/pool/broker-pool.ts'
import { sourceErrorForCode, sourceErrorOf } from '../../../kafka/client/source-error-of.ts'
import type { BrokerConnection } from '../../../kafka/network/broker-connection.ts'
import { isRetriable } from '../../../kafka/network/connection-error.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { FetchApi, type FetchResponse } from '../../../kafka/protocol/messages/01-fetch.ts'
import type { SourceConnectionSettings } from '../../../link/ports/index.ts'
import { checkEpochs, needsCheck } from './epoch-check.ts'
import type { FetchThrottle } from './fetch-throttle.ts'
import { fetchVersionFor } from './fetch-version.ts'
import { FetchWindow, firstBatchBytes } from './fetch-window.ts'
import type { PartitionFetch } from './partition-fetch.ts'
import type { PartitionOutcomes } from './partition-outcomes.ts'
import { type ReceivedFetch, type ResponseDelivery, SILENCE_MS_MAX, type SlotFetches } from './response-delivery.ts'
import type { Round } from './slot-demand.ts'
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
  /** True if a forwarded producer has written lately. It waits for the mirror, so no round is delayed. */
  readonly isForwarding: () => boolean
}

/** The slots of one broker. */
export interface SlotOwner {
  /** Returns the pause before the next request. */
  onRound(round: Round): number
  /** False if some of the slot's partitions belong in another slot. */
  isSettled(slot: FetchSlot): boolean
}

/** One request. `release` returns the memory of its response. */
interface Exchange extends Pick<ReceivedFetch, 'sentMs' | 'release'> {
  readonly waitMs: number
  readonly roundTripMs: number
  readonly windowBytes: number
  readonly partitionBytesMax: number
}

/** A caught-up slot waits this long for busy sinks, so that it does not start a long poll without their partitions. */
const GRACE_MS = 5
/**
 * The shortest poll while a sink is busy. Its partition must wait for the poll to end, so polls start short and grow.
 */
const SHORT_POLL_MS_MIN = 10
/** A broker leaves out the batches that do not fit, so a full response is smaller than the limit. */
const FULL_SHARE = 0.8
const RECONNECT_BACKOFF_MS_MAX = 5000
/** A large slot calls the sinks of its quiet partitions only this often. */
const IDLE_MS_PER_PARTITION = 20
const IDLE_MS_MAX = 5000
/** Sinks are told when rate limits keep the slot from a response for this long. */
const LONG_THROTTLE_MS = 1000

/**
 * A partition stays in the slot's fetches while it keeps up with the source, so a round costs only as much as
 * the partitions that have data. No fetch waits for a slow sink, so it never delays the others. A connection
 * failure is reported for all partitions that are ready or being fetched.
 */
export class FetchSlot {
  readonly brokerId: number
  /** Partitions assigned to this slot, in whatever phase. */
  readonly members = new Set<PartitionFetch>()
  /** Resolves when the slot has ended and its connection is closed. */
  readonly ended: Promise<void>
  readonly #context: SlotContext
  readonly #owner: SlotOwner
  readonly #window: FetchWindow
  readonly #session = new SlotSession()
  readonly #backoff: Backoff
  readonly #stopping = new AbortController()
  /** In the order in which they became ready: those that waited longest are filled first. */
  readonly #ready = new Set<PartitionFetch>()
  /** The members that are not being fetched. */
  readonly #absent = new Set<PartitionFetch>()
  /** Those of them for which the grace period waits. */
  readonly #awaited = new Set<PartitionFetch>()
  #wake = () => {}
  #isInFlight = false
  /** The metadata has changed while a request was in flight. */
  #hasOldRoutes = false
  #connection: BrokerConnection | undefined
  /** The end of the source's throttle time, or of the backoff. */
  #notBeforeMs = 0
  #isSaturated = false
  #paceMs = 0
  #receivedMs = 0
  #previousSentMs = Number.NEGATIVE_INFINITY
  /** When the first wait for a rate limit began, if the source has served no fetch since. */
  #throttledSinceMs: number | undefined

  constructor(brokerId: number, context: SlotContext, owner: SlotOwner) {
    this.brokerId = brokerId
    this.#owner = owner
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
    this.#absent.add(partition)
    this.#returned(partition)
  }

  /** A response in flight is not delivered to it. */
  remove(partition: PartitionFetch): void {
    this.members.delete(partition)
    this.#ready.delete(partition)
    this.#session.drop(partition)
    this.#absent.delete(partition)
    this.#returned(partition)
  }

  /** Routes the partitions that are being fetched again, before the next request. */
  reroute(): void {
    this.#hasOldRoutes = this.#isInFlight
    for (const partition of this.#isInFlight ? [] : this.#session.dropAll()) {
      this.#absent.add(partition)
      if (partition.phase === 'fetching') this.#context.outcomes.proceed(partition)
    }
  }

  /** Ends the loop and closes the connection. */
  close(): void {
    this.#stopping.abort(new Error('the fetch slot is closed'))
    this.#connection?.close()
    this.#wake()
  }

  #returned(partition: PartitionFetch): void {
    this.#awaited.delete(partition)
    if (this.#awaited.size === 0) this.#wake()
  }

  get #signal(): AbortSignal {
    return this.#stopping.signal
  }

  async #run(): Promise<void> {
    const { clock } = this.#context
    while (!this.#signal.aborted) {
      if (this.#ready.size + this.#session.size === 0) {
        await new Promise<void>(wake => (this.#wake = wake))
        continue
      }
      const pauseMs = Math.max(0, this.#notBeforeMs - clock.monotonicMs())
      // In a backlog, the busy sinks that finish in this turn of the event loop then share the next request.
      if (pauseMs > 0 || (!this.#window.atTail && this.#absent.size > 0)) await sleep(clock, pauseMs, this.#signal)
      try {
        const connection = await this.#connected()
        const { pool, outcomes, acquire } = this.#context
        const { brokerId } = this
        await checkEpochs(this.#ready, { brokerId, connection, pool, outcomes, acquire, signal: this.#signal })
        await this.#grace()
        if (this.#paceMs > 0) await sleep(clock, this.#paceMs, this.#signal)
        await this.#fetch(connection)
      } catch (error) {
        // A rejected re-authentication sent no request, and a new connection takes over without any failure.
        if (!this.#signal.aborted && !isRetriable(error)) this.#onFailure(error)
      }
    }
    this.#connection?.close()
  }

  async #connected(): Promise<BrokerConnection> {
    if (this.#connection?.isOpen) return this.#connection
    // They must be checked for divergence on the new connection.
    this.#requeue()
    this.#connection = await this.#context.pool.connectTo(this.brokerId, this.#signal, 'fetch')
    return this.#connection
  }

  async #grace(): Promise<void> {
    const { clock } = this.#context
    if (!this.#window.atTail || this.#absent.size === 0) return
    // A sink that has been busy for longer would only make every round wait.
    const recentMs = this.#receivedMs - GRACE_MS
    for (const partition of this.#absent)
      if (partition.phase === 'delivering' && partition.deliveringSinceMs >= recentMs) this.#awaited.add(partition)
    if (this.#awaited.size === 0 || this.#signal.aborted) return
    const timer = clock.after(GRACE_MS, () => this.#wake())
    await new Promise<void>(wake => (this.#wake = wake))
    timer.cancel()
    this.#awaited.clear()
  }

  /** The full wait time, unless a sink of this slot is busy. */
  #pollMs(): number {
    const { waitMaxMs } = this.#context.settings.fetch
    let sinceMs = Number.NEGATIVE_INFINITY
    for (const { phase, deliveringSinceMs } of this.#absent)
      if (phase === 'delivering') sinceMs = Math.max(sinceMs, deliveringSinceMs)
    if (sinceMs === Number.NEGATIVE_INFINITY) return waitMaxMs
    const absentMs = this.#context.clock.monotonicMs() - sinceMs
    return Math.min(waitMaxMs, Math.max(SHORT_POLL_MS_MIN, Math.round(absentMs / 2)))
  }

  async #fetch(connection: BrokerConnection): Promise<void> {
    const { settings, clock, throttle } = this.#context
    const session = this.#session
    if (throttle.isLimited) await throttle.turn(this.#signal, ms => this.#onThrottled(ms))
    const windowBytes = throttle.turnBytes(this.#window.bytes)
    const release = await this.#context.acquire(windowBytes, this.#signal)
    this.#take(connection)
    const hasWaitedLong = clock.monotonicMs() - (this.#throttledSinceMs ?? Number.POSITIVE_INFINITY) >= LONG_THROTTLE_MS
    const waitMs = this.#ready.size > 0 || hasWaitedLong ? 0 : this.#pollMs()
    if (session.size === 0) return release()
    const partitionBytesMax = this.#window.shareBytes(session.size, settings.fetch.partitionBytesMax)
    this.#isInFlight = true
    try {
      const version = fetchVersionFor(connection, session)
      const request = session.requestFor(
        { waitMs, partitionBytesMax, responseBytesMax: windowBytes },
        settings,
        version,
      )
      const sentMs = clock.monotonicMs()
      // Closing the slot closes its connection, which ends the request.
      const result = await connection.send(FetchApi, request, { version, timeoutMs: settings.fetch.timeoutMs + waitMs })
      const letGo = () => {
        release()
        result.release()
      }
      if (session.isLost(result.response)) return letGo()
      const bytes = this.#deliver(result.response, {
        sentMs,
        waitMs,
        roundTripMs: connection.roundTripMs,
        windowBytes,
        partitionBytesMax,
        release: letGo,
      })
      this.#isSaturated = bytes >= windowBytes
    } catch (error) {
      release()
      session.broken()
      this.#requeue()
      throw error
    } finally {
      this.#isInFlight = false
      if (this.#hasOldRoutes) this.reroute()
    }
  }

  /** Returns the number of record bytes. */
  #deliver(response: FetchResponse, exchange: Exchange): number {
    const { sentMs, waitMs, roundTripMs, release } = exchange
    const { settings, clock, delivery, throttle } = this.#context
    const { brokerId } = this
    const { errorCode, throttleTimeMs } = response
    if (errorCode !== ErrorCode.NONE) throw sourceErrorForCode(errorCode, `fetching from broker ${brokerId}`)
    const receivedMs = clock.monotonicMs()
    this.#receivedMs = receivedMs
    this.#backoff.reset()
    this.#notBeforeMs = receivedMs + throttleTimeMs
    throttle.heldBack(throttleTimeMs, brokerId)
    if (throttleTimeMs === 0 || response.responses.length > 0) this.#throttledSinceMs = undefined
    const idleMs = Math.min(IDLE_MS_MAX - settings.fetch.waitMaxMs, this.members.size * IDLE_MS_PER_PARTITION)
    const responses = this.#session.responsesOf(response, receivedMs - Math.max(SILENCE_MS_MAX, idleMs))
    let [partitions, batchBytes, largestBytes] = [0, 0, 0]
    responses.forEach(({ part }) => {
      if (!part?.records?.length) return
      if (partitions++ === 0) batchBytes = firstBatchBytes(part.records)
      largestBytes = Math.max(largestBytes, part.records.length)
    })
    const bytes = delivery.deliver({
      brokerId,
      responses,
      fetches: this.#fetches,
      mayStay: this.#owner.isSettled(this) && !this.#context.isForwarding(),
      roundTripMs,
      previousSentMs: this.#previousSentMs,
      sentMs,
      receivedMs,
      release,
    })
    if (throttleTimeMs === 0) this.#previousSentMs = sentMs
    throttle.pay(bytes)
    if (throttleTimeMs > 0) this.#onThrottled(throttleTimeMs)
    this.#window.record(bytes, { elapsedMs: receivedMs - sentMs - waitMs, roundTripMs, batchBytes })
    const isFull = largestBytes >= FULL_SHARE * exchange.partitionBytesMax || bytes >= FULL_SHARE * exchange.windowBytes
    const round = {
      slot: this,
      partitions,
      isFull,
      bytes,
      tookMs: receivedMs - sentMs,
      roundTripMs,
      atMs: receivedMs,
    }
    const paceMs = bytes > 0 ? this.#owner.onRound(round) : 0
    this.#paceMs = paceMs > 0 && !this.#context.isForwarding() ? paceMs : 0
    return bytes
  }

  readonly #fetches: SlotFetches = {
    take: partition => {
      this.#session.drop(partition)
      if (this.members.has(partition)) this.#absent.add(partition)
    },
    advance: (polled, fetchOffset, nowMs) => this.#session.advance(polled, fetchOffset, nowMs),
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
    this.#session.unconfirmAll()
  }

  #requeue(): void {
    for (const partition of this.#session.dropAll()) {
      if (partition.phase === 'fetching') this.enqueue(partition)
      else this.#absent.add(partition)
    }
  }

  /** Adds the ready partitions to the fetches. Those that arrived after the epoch check stay for the next round. */
  #take(connection: BrokerConnection): void {
    const nowMs = this.#context.clock.monotonicMs()
    for (const partition of this.#ready) {
      if (needsCheck(partition, connection)) continue
      this.#ready.delete(partition)
      const { route } = partition
      const position = this.#context.outcomes.positionOf(partition)
      if (!route || !position) continue
      partition.enter('fetching')
      this.#absent.delete(partition)
      this.#session.add({ partition, route, fetchOffset: position.offset }, nowMs)
    }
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
    this.#requeue()
    const affected = [...this.#ready]
    this.#ready.clear()
    for (const partition of affected) outcomes.unreachable(partition, failure, delayMs)
  }
}
