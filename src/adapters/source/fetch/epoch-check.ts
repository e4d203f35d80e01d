/**
 * Checks for divergence before the first fetch after a connect or a leader change (KIP-320). A slot sends the requests,
 * and the sinks evaluate the responses. Without the check, a mirror could miss a truncation of its source.
 */

import type { BrokerPool } from '../../../kafka/client/pool/broker-pool.ts'
import { sourceErrorOf } from '../../../kafka/client/source-error-of.ts'
import type { BrokerConnection } from '../../../kafka/network/broker-connection.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import type { SinkDecision } from '../../../link/ports/index.ts'
import { type EpochRequest, type EpochResponse, queryEpochEnds, reportsEpochEnds } from './epoch-ends.ts'
import type { PartitionFetch } from './partition-fetch.ts'
import type { PartitionOutcomes } from './partition-outcomes.ts'

export interface EpochCheckOptions {
  /** The slot's broker and its connection. */
  readonly brokerId: number
  readonly connection: BrokerConnection
  readonly pool: BrokerPool
  readonly outcomes: PartitionOutcomes
  /** Reserves part of the link's memory budget and resolves to the function that releases it. */
  readonly acquire: (bytes: number, signal: AbortSignal) => Promise<() => void>
  readonly signal: AbortSignal
}

/** Reserved for each batch comparison, which limits how many run at once. Kafka's default for the largest batch. */
const COMPARISON_BYTES = 1024 * 1024

/** True if the partition must not be fetched on this connection before `checkEpochs` has seen it. */
export const needsCheck = ({ route, checkedFor }: PartitionFetch, connection: BrokerConnection): boolean =>
  route !== undefined && (checkedFor?.connection !== connection || checkedFor.leaderEpoch !== route.leaderEpoch)

/**
 * Removes the partitions from `ready` that are unchecked for this connection and leader epoch, and requests their epoch
 * ends. It does not wait for the sinks. If epochs are unavailable, the sink compares batches. Rejects if the slot's
 * connection fails, and the partitions that it was querying return to `ready`.
 */
export async function checkEpochs(ready: Set<PartitionFetch>, options: EpochCheckOptions): Promise<void> {
  const { brokerId } = options
  const requests = dueRequests(ready, options)
  if (requests.length === 0) return
  const byLeader = Map.groupBy(requests, ({ partition }) => partition.route?.leader ?? brokerId)
  const elsewhere = [...byLeader].filter(([leader]) => leader !== brokerId)
  // Only the leader serves OffsetForLeaderEpoch, even if the partition is fetched from a follower.
  for (const [leader, requested] of elsewhere) void queryElsewhere(leader, requested, options)
  const here = byLeader.get(brokerId)
  if (here) await queryHere(here, ready, options)
}

/**
 * A mirror that starts above offset 0 has no epoch until its first batch. It is then checked again by epoch. Otherwise it
 * would never share a slot, and never use the backfill.
 */
export function recheckWithEpoch(partition: PartitionFetch): void {
  try {
    if (partition.epochsMissingAt !== 'mirror' || partition.sink.position().lastSourceEpoch === undefined) return
  } catch {
    // The slot meets the error again, and reports it.
    return
  }
  partition.epochsMissingAt = undefined
  partition.checkedFor = undefined
}

function dueRequests(ready: Set<PartitionFetch>, options: EpochCheckOptions): EpochRequest[] {
  const { connection, outcomes } = options
  const requests: EpochRequest[] = []
  for (const partition of ready) {
    const { route } = partition
    if (!route || !needsCheck(partition, connection)) continue
    partition.epochsMissingAt = reportsEpochEnds(connection) ? undefined : 'broker'
    partition.checkedFor = { connection, leaderEpoch: route.leaderEpoch }
    const position = outcomes.positionOf(partition)
    if (position?.offset === 0 && position.lastSourceEpoch === undefined) continue
    ready.delete(partition)
    if (!position) continue
    if (partition.epochsMissingAt || position.lastSourceEpoch === undefined) {
      partition.epochsMissingAt ??= 'mirror'
      compareBatches(partition, options)
      continue
    }
    partition.enter('fetching')
    requests.push({ partition, currentLeaderEpoch: route.leaderEpoch, requestedEpoch: position.lastSourceEpoch })
  }
  return requests
}

function compareBatches(partition: PartitionFetch, { outcomes, acquire }: EpochCheckOptions): void {
  void outcomes.deliver(partition, async () => {
    const release = await acquire(COMPARISON_BYTES, partition.signal)
    return await notifySink(partition, () => partition.sink.onEpochsUnavailable()).finally(release)
  })
}

async function queryHere(
  requests: readonly EpochRequest[],
  ready: Set<PartitionFetch>,
  options: EpochCheckOptions,
): Promise<void> {
  try {
    judge(requests, await queryEpochEnds(options.connection, requests, options.signal), options)
  } catch (error) {
    for (const { partition } of requests) {
      if (partition.phase !== 'fetching') continue
      partition.checkedFor = undefined
      partition.enter('ready')
      ready.add(partition)
    }
    throw error
  }
}

/** Never rejects. */
async function queryElsewhere(
  leader: number,
  requests: readonly EpochRequest[],
  options: EpochCheckOptions,
): Promise<void> {
  try {
    const connection = await options.pool.sharedTo(leader, options.signal)
    judge(requests, await queryEpochEnds(connection, requests, options.signal), { ...options, brokerId: leader })
  } catch (error) {
    const failure = sourceErrorOf(error)
    for (const { partition } of requests) {
      partition.checkedFor = undefined
      if (partition.phase === 'fetching') options.outcomes.unreachable(partition, failure)
    }
  }
}

function judge(
  requests: readonly EpochRequest[],
  responses: readonly EpochResponse[],
  options: EpochCheckOptions,
): void {
  const { outcomes, brokerId } = options
  const responded = new Map(responses.map(response => [response.request, response]))
  for (const request of requests) {
    const { partition, requestedEpoch } = request
    if (partition.isStopped) continue
    const response = responded.get(request)
    if (response?.errorCode === ErrorCode.NONE) {
      const { epoch, endOffset } = response
      outcomes.deliver(partition, () =>
        notifySink(partition, () => partition.sink.onEpochEnd({ requestedEpoch, epoch, endOffset })),
      )
    } else if (response?.errorCode === ErrorCode.UNSUPPORTED_VERSION) {
      partition.epochsMissingAt = 'broker'
      compareBatches(partition, options)
    } else {
      partition.checkedFor = undefined
      if (response) outcomes.errorCode(partition, response.errorCode, { fetchOffset: -1, brokerId })
      else outcomes.leftOut(partition, `OffsetForLeaderEpoch of broker ${brokerId}`)
    }
  }
}

/**
 * A partition counts as checked only if its sink accepts the result. After a pause or a sink failure the check is
 * repeated, or the partition would be fetched without one.
 */
async function notifySink(partition: PartitionFetch, call: () => Promise<SinkDecision>): Promise<SinkDecision> {
  const { checkedFor } = partition
  partition.checkedFor = undefined
  const decision = await call()
  if (decision === 'continue') partition.checkedFor = checkedFor
  return decision
}
