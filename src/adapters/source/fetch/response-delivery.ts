/** Distributes one Fetch response: records go to the sinks of their partitions, and errors to PartitionOutcomes. */

import { afterMicrotasks } from '../../../core/async/after-microtasks.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { MaybePromise } from '../../../core/async/maybe-promise.ts'
import { messageOf } from '../../../core/errors.ts'
import type { BrokerPool } from '../../../kafka/client/pool/broker-pool.ts'
import { sharedCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { FetchedBatches, IsolationLevel } from '../../../link/ports/index.ts'
import { batchesOf, type PartitionResponse } from './fetch-exchange.ts'
import type { PartitionFetch, SinkOutcome } from './partition-fetch.ts'
import type { PartitionOutcomes } from './partition-outcomes.ts'
import { backlogOf, DISTANT_MS } from './read-ahead.ts'
import type { PolledPartition, SessionResponses } from './slot-session.ts'

/** The fetches of the slot that has received a response. */
export interface SlotFetches {
  /** Takes a partition out of them. */
  take(partition: PartitionFetch): void
  /** Goes on fetching the partition, from this offset. */
  advance(polled: PolledPartition, fetchOffset: number, nowMs: number): void
}

export interface ReceivedFetch {
  readonly brokerId: number
  readonly responses: SessionResponses
  readonly fetches: SlotFetches
  /** False if each partition must return to the fetcher after its sink, because it may belong elsewhere. */
  readonly mayStay: boolean
  readonly roundTripMs: number
  /** When the slot sent its previous request that the source served without a throttle. */
  readonly previousSentMs: number
  readonly sentMs: number
  readonly receivedMs: number
  /** Releases the response's memory. Called when no sink holds any of it. */
  readonly release: () => void
}

export interface ResponseDeliveryOptions {
  readonly outcomes: PartitionOutcomes
  readonly pool: BrokerPool
  readonly clock: Clock
  /** How long a preferred read replica is used before the fetcher returns to the leader (KIP-392). */
  readonly redirectMaxAgeMs: number
  readonly isolation: IsolationLevel | undefined
}

/** A response without a change is delivered if the last one is this old. */
export const SILENCE_MS_MAX = 1000

/** While a follower's log start offset is ahead of the leader's, the partition returns to the leader this often. */
const LEADER_CHECK_MS = 5000

/** Discarded records cross the network twice, so a partition risks that about once in so many calls of its sink. */
const CALLS_PER_DISCARD = 32

/**
 * Calls all sinks in one loop, and waits for none. A partition that has caught up stays in its slot's fetches, unless its
 * sink has to wait. With a distant source it stays even then, because a missed request would cost a round trip. The slot
 * then sends its next request first, so that the sinks run during that round trip.
 */
export class ResponseDelivery {
  readonly #options: ResponseDeliveryOptions
  #responses = 0

  constructor(options: ResponseDeliveryOptions) {
    this.#options = options
  }

  /** Returns the number of record bytes in the response. */
  deliver(response: ReceivedFetch): number {
    this.#responses++
    let recordBytes = 0
    let holders = 1
    const letGo = (): void => {
      if (--holders === 0) response.release()
    }
    const postponed: { readonly polled: PolledPartition; readonly batches: FetchedBatches }[] = []
    if (response.roundTripMs >= DISTANT_MS)
      afterMicrotasks(() => {
        for (const { polled, batches } of postponed) this.#callPostponed(polled, batches, response)
      })
    response.responses.forEach(({ polled, part }) => {
      const { partition } = polled
      recordBytes += part?.records?.length ?? 0
      // The source returns these records again when the sink is ready for them.
      if (partition.phase === 'delivering') {
        response.fetches.take(partition)
        if (part?.records?.length) partition.discardDebt += CALLS_PER_DISCARD
      }
      if (partition.phase !== 'fetching') return
      let isHeld = true
      const release = (): void => {
        if (isHeld) letGo()
        isHeld = false
      }
      const batches = this.#batchesOf(polled, part, response, release)
      if (!batches) return
      holders++
      if (this.#beginCall(polled, batches, response)) postponed.push({ polled, batches })
    })
    letGo()
    return recordBytes
  }

  /** Returns true if the partition stays in the fetches whatever its sink does. The caller then has to call the sink. */
  #beginCall(polled: PolledPartition, batches: FetchedBatches, response: ReceivedFetch): boolean {
    const { partition } = polled
    const { fetches, receivedMs, roundTripMs } = response
    // The sink may overwrite the offsets of the batches.
    const nextOffset = offsetAfter(batches)
    const isCaughtUp = nextOffset >= (batches.readableEnd ?? batches.highWatermark)
    const isDistant = roundTripMs >= DISTANT_MS
    partition.awaitsResponse = false
    partition.see(batches)
    if (batches.records.length > 0) partition.servedIn = this.#responses
    if (isDistant && !isCaughtUp) partition.backlog = backlogOf(batches)
    partition.beginCall()
    partition.deliveringSinceMs = receivedMs
    if (partition.discardDebt > 0) partition.discardDebt--
    const staysIfQuick = isCaughtUp && mayStay(polled, response)
    if (staysIfQuick && isDistant && partition.discardDebt < CALLS_PER_DISCARD) {
      fetches.advance(polled, nextOffset, receivedMs)
      return true
    }
    const outcome = callSink(partition, batches)
    if (staysIfQuick && !(outcome instanceof Promise)) fetches.advance(polled, nextOffset, receivedMs)
    else fetches.take(partition)
    this.#follow(polled, batches, response, outcome)
    return false
  }

  /**
   * A sink that refuses records has to wait for the end of the poll at the wrong offset. The mirror of a progress topic
   * refuses them often, so its next calls precede the request again.
   */
  #callPostponed(polled: PolledPartition, batches: FetchedBatches, response: ReceivedFetch): void {
    const { partition } = polled
    const outcome = callSink(partition, batches)
    this.#follow(polled, batches, response, outcome)
    if (!polled.isPolled && !(outcome instanceof Promise)) partition.discardDebt += 2 * CALLS_PER_DISCARD
  }

  #follow(
    polled: PolledPartition,
    batches: FetchedBatches,
    response: ReceivedFetch,
    outcome: MaybePromise<SinkOutcome>,
  ): void {
    if (outcome instanceof Promise) this.#awaitSink(polled, batches, response, outcome)
    else this.#conclude(polled, batches, response, outcome)
  }

  #awaitSink(
    polled: PolledPartition,
    batches: FetchedBatches,
    response: ReceivedFetch,
    call: Promise<SinkOutcome>,
  ): void {
    const conclude = (outcome: SinkOutcome): void => this.#conclude(polled, batches, response, outcome)
    call.then(conclude, failed => conclude({ failed }))
  }

  #conclude(polled: PolledPartition, batches: FetchedBatches, { fetches }: ReceivedFetch, result: SinkOutcome): void {
    const { partition } = polled
    const outcome = partition.endCall(result)
    if (outcome === 'continue' && polled.isPolled && isAt(partition, polled.fetchOffset)) partition.enter('fetching')
    else {
      fetches.take(partition)
      this.#options.outcomes.conclude(partition, outcome)
    }
    batches.release?.()
  }

  /** Undefined if the sink need not be called with batches. */
  #batchesOf(
    requested: PolledPartition,
    part: PartitionResponse | undefined,
    response: ReceivedFetch,
    release: () => void,
  ): FetchedBatches | undefined {
    const { outcomes, isolation } = this.#options
    const { partition, fetchOffset } = requested
    const { brokerId } = response
    if (part?.errorCode !== ErrorCode.NONE || this.#isRedirect(part, brokerId)) {
      response.fetches.take(partition)
      if (!part) outcomes.leftOut(partition, `Fetch of broker ${brokerId}`)
      else if (part.errorCode === ErrorCode.NONE) this.#redirect(partition, part, brokerId)
      else outcomes.errorCode(partition, part.errorCode, { fetchOffset, brokerId })
      return undefined
    }
    try {
      const unchangedAtMs = requested.sinceMs <= response.previousSentMs ? response.previousSentMs : undefined
      const batches = batchesOf(part, requested, response, { isolation, release, unchangedAtMs })
      if (
        !batches.isFromLeader &&
        part.logStartOffset > batches.logStartOffset &&
        response.receivedMs - partition.leaderLogStart.timeMs >= LEADER_CHECK_MS
      )
        partition.readReplica = undefined
      partition.recovered()
      return batches.records.length > 0 || partition.awaitsResponse || isNews(partition, batches) ? batches : undefined
    } catch (error) {
      response.fetches.take(partition)
      outcomes.report(partition, { kind: 'corrupt', message: `${partition.name}: ${messageOf(error)}` })
      return undefined
    }
  }

  #isRedirect(part: PartitionResponse, brokerId: number): boolean {
    const { preferredReadReplica, records } = part
    return preferredReadReplica >= 0 && preferredReadReplica !== brokerId && (records?.length ?? 0) === 0
  }

  #redirect(
    partition: PartitionFetch,
    { preferredReadReplica: replica, logStartOffset }: PartitionResponse,
    brokerId: number,
  ): void {
    const { pool, outcomes, clock, redirectMaxAgeMs } = this.#options
    if (pool.broker(replica)) {
      partition.leaderLogStart = { offset: Number(logStartOffset), timeMs: clock.monotonicMs() }
      partition.readReplica = { brokerId: replica, untilMs: clock.monotonicMs() + redirectMaxAgeMs }
      outcomes.proceed(partition)
    } else {
      const message =
        `broker ${brokerId} redirects ${partition.name} ` + `to broker ${replica}, which the source does not list`
      outcomes.report(partition, { kind: 'unreachable', failure: 'retriable', message }, 'quick')
    }
  }
}

function callSink(partition: PartitionFetch, batches: FetchedBatches): MaybePromise<SinkOutcome> {
  try {
    return partition.isStopped ? undefined : partition.sink.onBatches(batches)
  } catch (failed) {
    return { failed }
  }
}

/**
 * A sink gets an empty response if an offset or the epoch has changed, and periodically as proof that the source is up.
 */
const isNews = (partition: PartitionFetch, batches: FetchedBatches): boolean =>
  !partition.hasSeen(batches, batches.receivedMs - SILENCE_MS_MAX)

/** The offset after the last whole batch. */
function offsetAfter({ records, fetchOffset }: FetchedBatches): number {
  const cursor = sharedCursor
  let offset = fetchOffset
  for (let position = 0; cursor.moveTo(records, position) === 'whole'; position += cursor.sizeBytes)
    offset = cursor.lastOffset + 1
  return offset
}

/** A partition returns to its leader when its preferred read replica has expired. */
const mayStay = ({ partition: { readReplica }, route }: PolledPartition, response: ReceivedFetch): boolean =>
  response.mayStay && (readReplica ? response.receivedMs < readReplica.untilMs : response.brokerId === route.leader)

/** A fetch above the sink's position would look like an offset gap, and skip records. */
function isAt({ sink }: PartitionFetch, offset: number): boolean {
  try {
    return sink.position().offset === offset
  } catch {
    // The slot meets the error again, and reports it.
    return false
  }
}
