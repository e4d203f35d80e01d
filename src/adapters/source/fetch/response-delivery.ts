/** Distributes one Fetch response: records go to the sinks of their partitions, and errors to PartitionOutcomes. */

import type { Clock } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { BrokerPool } from '../../../kafka/client/pool/broker-pool.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { FetchedBatches, IsolationLevel } from '../../../link/ports/index.ts'
import { batchesOf, type PartitionResponse } from './fetch-exchange.ts'
import type { PartitionFetch } from './partition-fetch.ts'
import type { PartitionOutcomes } from './partition-outcomes.ts'
import { backlogOf, DISTANT_MS } from './read-ahead.ts'
import type { PolledPartition, SessionResponses } from './slot-session.ts'

export interface ReceivedFetch {
  readonly brokerId: number
  readonly responses: SessionResponses
  /** Takes a partition out of its slot's fetches, before it goes to its sink or meets an error. */
  readonly take: (partition: PartitionFetch) => void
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

/** Does not wait for the sinks. A partition with nothing to report stays in its slot's fetches. */
export class ResponseDelivery {
  readonly #options: ResponseDeliveryOptions

  constructor(options: ResponseDeliveryOptions) {
    this.#options = options
  }

  /** Returns the number of record bytes in the response. */
  deliver(response: ReceivedFetch): number {
    let recordBytes = 0
    let holders = 1
    const letGo = (): void => {
      if (--holders === 0) response.release()
    }
    for (const [requested, part] of response.responses) {
      const { partition } = requested
      if (partition.phase !== 'fetching') continue
      recordBytes += part?.records?.length ?? 0
      let isHeld = true
      const release = (): void => {
        if (isHeld) letGo()
        isHeld = false
      }
      const batches = this.#batchesOf(requested, part, response, release)
      if (!batches) continue
      holders++
      response.take(partition)
      partition.awaitsResponse = false
      partition.see(batches)
      if (batches.records.length > 0) partition.servedAtMs = response.receivedMs
      if ((partition.checkedFor?.connection.roundTripMs ?? 0) >= DISTANT_MS) partition.backlog = backlogOf(batches)
      void this.#options.outcomes.deliver(partition, () => partition.sink.onBatches(batches)).then(release)
    }
    letGo()
    return recordBytes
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
      response.take(partition)
      if (!part) outcomes.leftOut(partition, `Fetch of broker ${brokerId}`)
      else if (part.errorCode === ErrorCode.NONE) this.#redirect(partition, part, brokerId)
      else outcomes.errorCode(partition, part.errorCode, { fetchOffset, brokerId })
      return undefined
    }
    try {
      const unchangedAtMs = requested.sinceMs <= response.previousSentMs ? response.previousSentMs : undefined
      const batches = batchesOf(part, requested, response, { isolation, release, unchangedAtMs })
      if (
        part.logStartOffset > batches.logStartOffset &&
        response.receivedMs - partition.leaderLogStart.timeMs >= LEADER_CHECK_MS
      )
        partition.readReplica = undefined
      partition.recovered()
      return batches.records.length > 0 || partition.awaitsResponse || isNews(partition, batches) ? batches : undefined
    } catch (error) {
      response.take(partition)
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

/**
 * A sink gets an empty response if an offset or the epoch has changed, and periodically as proof that the source is up.
 */
function isNews({ seen }: PartitionFetch, batches: FetchedBatches): boolean {
  return (
    seen?.highWatermark !== batches.highWatermark ||
    seen.lastStableOffset !== batches.lastStableOffset ||
    seen.logStartOffset !== batches.logStartOffset ||
    seen.leaderEpoch !== batches.leaderEpoch ||
    batches.receivedMs - seen.receivedMs >= SILENCE_MS_MAX
  )
}
