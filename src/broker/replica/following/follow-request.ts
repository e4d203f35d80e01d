/** The requests of a follower to its leader: Fetch, and ListOffsets after a fetch was out of range. */
import { BrokerError } from '../../../kafka/client/broker-error.ts'
import { listOffsets } from '../../../kafka/client/partition-requests.ts'
import type { BrokerConnection } from '../../../kafka/network/broker-connection.ts'
import { ConnectionError } from '../../../kafka/network/connection-error.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import { FetchApi, type FetchRequest, type FetchResponse } from '../../../kafka/protocol/messages/01-fetch.ts'
import type { Input } from '../../../kafka/protocol/schema/message.ts'
import { offsetSpec } from '../find-offset.ts'
import { PartitionUnavailable } from '../partition-unavailable.ts'
import type { FollowedPartition, FollowPosition } from './followed-partition.ts'

/** The part of a BrokerConnection that a follower needs. */
export type LeaderConnection = Pick<BrokerConnection, 'send' | 'versionFor' | 'close' | 'isOpen'>

export interface FollowerIdentity {
  readonly brokerId: number
  /** -1 while this node is not registered. */
  readonly brokerEpoch: number
}

/** `replica.fetch.*` */
export interface FollowLimits {
  readonly waitMs: number
  readonly bytesMin: number
  readonly partitionBytesMax: number
  readonly responseBytesMax: number
}

export interface RequestedPartition {
  readonly partition: FollowedPartition
  readonly from: FollowPosition
}

export type PartitionResponse = FetchResponse['responses'][number]['partitions'][number]

/** These versions have topic ids and the last fetched epoch. */
const FETCH_VERSIONS = { min: 13, max: 18 }
const BROKER_EPOCH_VERSION = 15
const WITHOUT_SESSION = { sessionId: 0, sessionEpoch: -1 }
/** Added to the request's maximum wait time. */
const TIMEOUT_MS = 30_000

/** `release` frees the memory of the records. Rejects with ConnectionError. */
export async function fetchFrom(
  connection: LeaderConnection,
  requested: readonly RequestedPartition[],
  by: { readonly identity: FollowerIdentity; readonly limits: FollowLimits; readonly signal: AbortSignal },
): Promise<{ readonly responses: ReadonlyMap<FollowedPartition, PartitionResponse>; readonly release: () => void }> {
  const { limits, signal } = by
  const version = connection.versionFor(FetchApi.request.apiKey, FETCH_VERSIONS)
  if (version === undefined)
    throw new ConnectionError('unsupported-version', 'the leader does not support Fetch versions 13 to 18')
  const request = fetchRequest(requested, { ...by, version })
  const timeoutMs = limits.waitMs + TIMEOUT_MS
  const { response, release } = await connection.send(FetchApi, request, { version, timeoutMs, signal })
  if (response.errorCode !== ErrorCode.NONE)
    throw new ConnectionError('protocol', `Fetch from the leader failed with ${errorName(response.errorCode)}`)
  const byKey = new Map(requested.map(({ partition }) => [`${partition.topicId}:${partition.index}`, partition]))
  const responses = new Map<FollowedPartition, PartitionResponse>()
  for (const { topicId, partitions } of response.responses)
    for (const result of partitions) {
      const partition = byKey.get(`${topicId}:${result.partitionIndex}`)
      if (partition) responses.set(partition, result)
    }
  return { responses, release }
}

/** The leader's log end or log start offset. Rejects with PartitionUnavailable on an error code, or ConnectionError. */
export async function leaderOffset(
  connection: LeaderConnection,
  { partition, from }: RequestedPartition,
  { which, brokerId }: { readonly which: 'earliest' | 'latest'; readonly brokerId: number },
): Promise<number> {
  const { topic, index } = partition
  const lookup = {
    topic,
    partition: index,
    leaderEpoch: from.leaderEpoch,
    timestamp: offsetSpec[which],
    replicaId: brokerId,
  }
  try {
    return (await listOffsets.send(connection, [lookup]))(lookup)
  } catch (error) {
    // The fetcher would take any other error for a disk failure.
    throw error instanceof BrokerError ? new PartitionUnavailable(error.errorCode, error.message) : error
  }
}

function fetchRequest(
  requested: readonly RequestedPartition[],
  by: { readonly identity: FollowerIdentity; readonly limits: FollowLimits; readonly version: number },
): Input<typeof FetchRequest> {
  const { limits, version } = by
  const { brokerId: replicaId, brokerEpoch } = by.identity
  const who =
    version >= BROKER_EPOCH_VERSION ? { replicaState: { replicaId, replicaEpoch: BigInt(brokerEpoch) } } : { replicaId }
  return {
    ...who,
    ...WITHOUT_SESSION,
    maxWaitMs: limits.waitMs,
    minBytes: limits.bytesMin,
    maxBytes: limits.responseBytesMax,
    isolationLevel: 0,
    topics: [...Map.groupBy(requested, ({ partition }) => partition.topicId)].map(([topicId, ofTopic]) => ({
      topicId,
      partitions: ofTopic.map(({ partition, from }) => ({
        partition: partition.index,
        currentLeaderEpoch: from.leaderEpoch,
        fetchOffset: BigInt(from.fetchOffset),
        lastFetchedEpoch: from.lastFetchedEpoch,
        logStartOffset: BigInt(partition.log.logStartOffset),
        partitionMaxBytes: limits.partitionBytesMax,
      })),
    })),
    forgottenTopicsData: [],
  }
}
