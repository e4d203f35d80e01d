/** Distributes one Fetch response: records go to the sinks of their partitions, and errors to PartitionOutcomes. */

import type { BrokerPool } from '../../client/pool/broker-pool.ts'
import type { Clock } from '../../core/clock.ts'
import { messageOf } from '../../core/errors.ts'
import type { FetchedBatches, IsolationLevel } from '../../link/ports/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { batchesOf, type PartitionResponse, type RequestedPartition } from './fetch-exchange.ts'
import type { PartitionFetch } from './partition-fetch.ts'
import type { PartitionOutcomes } from './partition-outcomes.ts'
import { backlogOf, DISTANT_MS } from './read-ahead.ts'
import type { SessionResponses } from './slot-session.ts'

export interface ReceivedFetch {
  readonly brokerId: number
  readonly requested: readonly RequestedPartition[]
  readonly responses: SessionResponses
  /** A throttled response may omit all partitions. */
  readonly isThrottled: boolean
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

/** An idle partition's sink is called at least this often, plus the time of its slot's idle polls. */
const SILENCE_MS_MAX = 1000

/** Does not wait for the sinks. */
export class ResponseDelivery {
  readonly #options: ResponseDeliveryOptions

  constructor(options: ResponseDeliveryOptions) {
    this.#options = options
  }

  /** Returns the number of record bytes in the response. */
  deliver(response: ReceivedFetch): number {
    let recordBytes = 0
    const held: Promise<void>[] = []
    for (const requested of response.requested) {
      if (requested.partition.phase !== 'fetching') continue
      const part = response.responses.find(requested)
      recordBytes += part?.records?.length ?? 0
      const settled = this.#deliverPart(requested, part, response)
      if (settled) held.push(settled)
    }
    if (held.length === 0) response.release()
    else void Promise.all(held).then(response.release)
    return recordBytes
  }

  /** The promise resolves when the sink has released the bytes. */
  #deliverPart(
    requested: RequestedPartition,
    part: PartitionResponse | undefined,
    response: ReceivedFetch,
  ): Promise<void> | undefined {
    const { outcomes } = this.#options
    const { partition, fetchOffset } = requested
    const { brokerId } = response
    if (!part && response.isThrottled) outcomes.proceed(partition)
    else if (!part) outcomes.leftOut(partition, `Fetch of broker ${brokerId}`)
    else if (part.errorCode !== ErrorCode.NONE) outcomes.errorCode(partition, part.errorCode, { fetchOffset, brokerId })
    else if (this.#isRedirect(part, brokerId)) this.#redirect(partition, part.preferredReadReplica, brokerId)
    else return this.#deliverBatches(requested, part, response)
    return undefined
  }

  #deliverBatches(
    requested: RequestedPartition,
    part: PartitionResponse,
    response: ReceivedFetch,
  ): Promise<void> | undefined {
    const { outcomes } = this.#options
    const { partition } = requested
    let batches: FetchedBatches
    try {
      batches = batchesOf(part, requested, response, this.#options.isolation)
    } catch (error) {
      outcomes.report(partition, { kind: 'corrupt', message: `${partition.name}: ${messageOf(error)}` })
      return undefined
    }
    partition.recovered()
    if (batches.records.length === 0 && !partition.awaitsResponse && !isNews(partition, batches)) {
      outcomes.proceed(partition)
      return undefined
    }
    partition.awaitsResponse = false
    partition.see(batches)
    if ((partition.checkedFor?.connection.roundTripMs ?? 0) >= DISTANT_MS) partition.backlog = backlogOf(batches)
    return new Promise<void>((release, reject) => {
      outcomes.deliver(partition, () => partition.sink.onBatches({ ...batches, release })).then(release, reject)
    })
  }

  #isRedirect(part: PartitionResponse, brokerId: number): boolean {
    const { preferredReadReplica, records } = part
    return preferredReadReplica >= 0 && preferredReadReplica !== brokerId && (records?.length ?? 0) === 0
  }

  #redirect(partition: PartitionFetch, replica: number, brokerId: number): void {
    const { pool, outcomes, clock, redirectMaxAgeMs } = this.#options
    if (pool.broker(replica)) {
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
