/**
 * Copies large backlogs from a distant source over connections of their own, which leaves the fetch slots to the live
 * partitions. It handles no errors: on any error the partition returns to its slot, which validates it again.
 * Scans of the source, such as a verification, share these connections.
 */

import { onAbort } from '../../../core/async/abort.ts'
import { sleep } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import { offsetToWire } from '../../../core/offset.ts'
import type { LeaderBatches } from '../../../kafka/client/leader-requests.ts'
import type { TopicPartition } from '../../../kafka/client/partition-requests.ts'
import { isRetriable } from '../../../kafka/network/connection-error.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { FetchApi } from '../../../kafka/protocol/messages/01-fetch.ts'
import type { IsolationLevel } from '../../../link/ports/index.ts'
import { BackfillConnections } from './backfill-connections.ts'
import { type BackfillShare, BackfillWindow } from './backfill-window.ts'
import { batchesOf, ResponseIndex } from './fetch-exchange.ts'
import type { SlotContext } from './fetch-slot.ts'
import { fetchVersionFor } from './fetch-version.ts'
import { checkedRoute, identifiesLog, type PartitionFetch, type Route, type SinkOutcome } from './partition-fetch.ts'
import {
  type Backlog,
  backlogOf,
  DISTANT_MS,
  type FetchedRange,
  isLarge,
  ReadAhead,
  type ReadAheadPorts,
} from './read-ahead.ts'
import { ScanBuffer } from './scan-buffer.ts'

/** The rest of the link's byte budget is left to the fetch slots. */
const BUDGET_SHARE = 7 / 8
/** After a lost connection or a quota violation, more connections would only make things worse. */
const SUSPENSION_MS = 30_000
/** One read of a scan sends no further requests after this time. */
const SCAN_TURN_MS = 3000

interface Target {
  readonly partition: TopicPartition
  readonly route: Route
  readonly brokerId: number
  readonly isolation: IsolationLevel | undefined
}

interface ScanLimits {
  readonly maxBytes: number
  readonly endOffset?: number | undefined
  readonly isolation?: IsolationLevel | undefined
  readonly signal: AbortSignal
}

interface Job extends Target {
  readonly partition: PartitionFetch
  readonly backlog: Backlog
}

export class Backfill {
  readonly #context: SlotContext
  readonly #window: BackfillWindow
  readonly #waiting = new Map<PartitionFetch, Job>()
  readonly #running = new Set<PartitionFetch>()
  readonly #connections: BackfillConnections
  #suspendedUntilMs = 0
  #scans = 0

  constructor(context: SlotContext) {
    this.#context = context
    this.#connections = new BackfillConnections(context)
    this.#window = new BackfillWindow(Math.floor(context.settings.fetch.inFlightBytesMax * BUDGET_SHARE))
  }

  /** Takes over a partition whose slot has just delivered a response, if its backlog is large. */
  take(partition: PartitionFetch): boolean {
    const { backlog, checkedFor } = partition
    const route = checkedRoute(partition)
    partition.backlog = undefined
    if (!backlog || !route || !checkedFor || !this.#isEnabled) return false
    const position = this.#context.outcomes.positionOf(partition)
    if (!position) return true
    if (!isLarge(backlog, position.offset)) return false
    const brokerId = partition.readReplica?.brokerId ?? route.leader
    if (!this.#connections.isAvailable(brokerId)) return false
    this.#window.observeRoundTrip(checkedFor.connection.roundTripMs)
    partition.enter('fetching')
    partition.seenHighWatermark = undefined
    this.#waiting.set(partition, { partition, route, backlog, brokerId, isolation: this.#context.settings.isolation })
    this.#startTurns()
    return true
  }

  /**
   * Returns the batches of `first` followed by the next ones, up to about `maxBytes`. An error only shortens the
   * result. Undefined if more connections would not help.
   */
  async readOn(first: LeaderBatches, limits: ScanLimits): Promise<Buffer | undefined> {
    const { maxBytes, endOffset, isolation, signal: stop } = limits
    const { pool, clock } = this.#context
    const { partition, route, brokerId } = first
    const backlog = backlogOf(first)
    if (!backlog || !identifiesLog(route) || !this.#isEnabled) return undefined
    const roundTripMs = (await pool.sharedTo(brokerId, stop).catch(() => undefined))?.roundTripMs ?? 0
    if (roundTripMs < DISTANT_MS || !this.#connections.isAvailable(brokerId)) return undefined
    const buffer = new ScanBuffer(isolation)
    buffer.add(first)
    // Read-ahead stops at the high watermark, so a lower one limits the read.
    const estimatedEnd = buffer.position + Math.floor((maxBytes - buffer.bytes) / backlog.bytesPerOffset)
    const highWatermark = Math.min(first.highWatermark, endOffset ?? Number.POSITIVE_INFINITY, estimatedEnd)
    if (!isLarge({ ...backlog, highWatermark }, buffer.position)) return undefined
    this.#window.observeRoundTrip(roundTripMs)
    const ended = new AbortController()
    const signal = AbortSignal.any([ended.signal, stop])
    const untilMs = clock.monotonicMs() + SCAN_TURN_MS
    const ports: ReadAheadPorts = {
      position: () => buffer.position,
      share: batchBytes => (signal.aborted || clock.monotonicMs() >= untilMs ? undefined : this.#shareOf(batchBytes)),
      reserve: (bytes, isAhead) => this.#reserve(bytes, isAhead, signal),
      fetch: async (offset, bytes) => {
        const target = { partition, route, brokerId, isolation }
        const range = await this.#fetch(target, { offset, bytes: Math.min(bytes, maxBytes) }, signal)
        return range && { ...range, batches: { ...range.batches, readableEnd: highWatermark } }
      },
      deliver: async batches => {
        buffer.add(batches)
        return buffer.bytes < maxBytes
      },
    }
    this.#scans++
    try {
      await new ReadAhead(ports, { ...backlog, highWatermark }).run()
    } finally {
      ended.abort()
      this.#scans--
      this.#startTurns()
    }
    return buffer.records
  }

  has(partition: PartitionFetch): boolean {
    return this.#running.has(partition) || this.#waiting.has(partition)
  }

  /** A rate limit or a fixed number of connections is the user's choice, which the slots implement. */
  get #isEnabled(): boolean {
    const { settings, throttle, clock } = this.#context
    return (
      settings.fetch.connectionsPerBroker === 1 && !throttle.isLimited && clock.monotonicMs() >= this.#suspendedUntilMs
    )
  }

  #startTurns(): void {
    for (const [partition, job] of this.#waiting) {
      if (this.#running.size >= this.#window.connections) break
      this.#waiting.delete(partition)
      this.#running.add(partition)
      void this.#runTurn(job)
    }
  }

  async #runTurn(job: Job): Promise<void> {
    const { partition } = job
    const ended = new AbortController()
    const signal = AbortSignal.any([ended.signal, partition.signal])
    let outcome: SinkOutcome = 'continue'
    let hasDelivered = false
    const ports: ReadAheadPorts = {
      position: () => partition.sink.position().offset,
      share: batchBytes => (signal.aborted ? undefined : this.#share(batchBytes, hasDelivered)),
      reserve: (bytes, isAhead) => this.#reserve(bytes, isAhead, signal),
      fetch: (offset, bytes) => this.#fetch(job, { offset, bytes }, signal),
      deliver: async batches => {
        // A sink that starts long work ends the turn, which frees the budget for other partitions.
        const releasable = { ...batches, release: () => ended.abort() }
        outcome = await partition.deliver(() => partition.sink.onBatches(releasable))
        partition.enter('fetching')
        hasDelivered = true
        this.#startTurns()
        return outcome === 'continue' && !signal.aborted
      },
    }
    try {
      partition.backlog = await new ReadAhead(ports, job.backlog).run()
    } catch (failed) {
      outcome = { failed }
    }
    ended.abort()
    if (!partition.backlog) partition.checkedFor = undefined
    this.#running.delete(partition)
    this.#context.outcomes.conclude(partition, outcome)
    this.#startTurns()
  }

  #share(batchBytes: number, hasDelivered: boolean): BackfillShare | undefined {
    const isCrowded = this.#waiting.size > 0 || this.#running.size > this.#window.connections
    return hasDelivered && isCrowded ? undefined : this.#shareOf(batchBytes)
  }

  #shareOf(batchBytes: number): BackfillShare | undefined {
    if (!this.#isEnabled) return undefined
    const readers = this.#running.size + this.#scans + Math.min(1, this.#waiting.size)
    const { requests, bytes } = this.#window.shareOf(readers, batchBytes)
    return { requests, bytes: Math.min(bytes, this.#context.settings.fetch.backfillBytesMax ?? bytes) }
  }

  async #reserve(bytes: number, isAhead: boolean, signal: AbortSignal): Promise<() => void> {
    const { acquire, clock } = this.#context
    const release = await acquire(bytes, signal).catch(() => () => {})
    const cancel = onAbort(signal, release)
    if (isAhead) await sleep(clock, this.#window.pace(bytes, clock.monotonicMs()), signal)
    return () => {
      cancel()
      release()
    }
  }

  async #fetch(
    { partition, route, brokerId, isolation }: Target,
    { offset, bytes }: { offset: number; bytes: number },
    signal: AbortSignal,
  ): Promise<FetchedRange | undefined> {
    const { settings, clock, throttle } = this.#context
    const connections = this.#connections.to(brokerId)
    const connection = await connections.acquire(signal).catch(() => undefined)
    if (!connection) return undefined
    try {
      const wanted = {
        partition: partition.partition,
        currentLeaderEpoch: route.leaderEpoch,
        fetchOffset: offsetToWire(offset),
        partitionMaxBytes: bytes,
      }
      const { waitMaxMs, timeoutMs } = settings.fetch
      const topics = [{ topic: partition.topic, topicId: route.topicId, partitions: [wanted] }]
      const limits = { maxWaitMs: waitMaxMs, minBytes: 1, maxBytes: bytes }
      const isolationLevel = isolation === 'read_committed' ? 1 : 0
      const sentMs = clock.monotonicMs()
      const received = this.#window.sent(sentMs)
      const { response, version, release } = await connection.send(
        FetchApi,
        { replicaState: {}, ...limits, isolationLevel, topics, forgottenTopicsData: [] },
        { version: fetchVersionFor(connection, { needsNames: false }), timeoutMs: timeoutMs + waitMaxMs, signal },
      )
      throttle.heldBack(response.throttleTimeMs, brokerId)
      if (response.throttleTimeMs > 0) this.#suspend('the source throttles the link')
      const requested = { partition, route, fetchOffset: offset }
      const part = new ResponseIndex(response, version).find(requested)
      if (part?.errorCode !== ErrorCode.NONE || !part.records?.length) return undefined
      const receivedMs = clock.monotonicMs()
      received(part.records.length, receivedMs)
      return { batches: batchesOf(part, requested, { brokerId, sentMs, receivedMs }, { isolation }), release }
    } catch (error) {
      connection.close()
      if (!signal.aborted && !isRetriable(error)) this.#suspend(messageOf(error))
      return undefined
    } finally {
      connections.release(connection)
    }
  }

  #suspend(reason: string): void {
    const { clock, logger } = this.#context
    logger.debug('parallel backfill is suspended', { reason })
    this.#suspendedUntilMs = clock.monotonicMs() + SUSPENSION_MS
  }
}
