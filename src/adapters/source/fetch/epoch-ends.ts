/** Requests the end offsets of leader epochs from a source leader (OffsetForLeaderEpoch, KIP-320). */
import { offsetFromWire } from '../../../core/offset.ts'
import type { BrokerConnection } from '../../../kafka/network/broker-connection.ts'
import { OffsetForLeaderEpochApi } from '../../../kafka/protocol/messages/23-offset-for-leader-epoch.ts'
import type { PartitionFetch } from './partition-fetch.ts'

export interface EpochRequest {
  readonly partition: PartitionFetch
  /** The leader rejects the request if this differs from its own epoch, so stale metadata causes no wrong result. */
  readonly currentLeaderEpoch: number
  readonly requestedEpoch: number
}

export interface EpochResponse {
  readonly request: EpochRequest
  readonly errorCode: number
  /** Both -1 when the source does not know the epoch. */
  readonly epoch: number
  readonly endOffset: number
}

export const reportsEpochEnds = (connection: BrokerConnection): boolean =>
  connection.versionFor(OffsetForLeaderEpochApi.key) !== undefined

/** Sends one request. A partition that the response omits has no result. Rejects with the connection's error. */
export async function queryEpochEnds(
  connection: BrokerConnection,
  requests: readonly EpochRequest[],
  signal: AbortSignal,
): Promise<EpochResponse[]> {
  const byTopic = Map.groupBy(requests, ({ partition }) => partition.topic)
  const topics = [...byTopic].map(([topic, requested]) => ({
    topic,
    partitions: requested.map(({ partition, currentLeaderEpoch, requestedEpoch }) => ({
      partition: partition.partition,
      currentLeaderEpoch,
      leaderEpoch: requestedEpoch,
    })),
  }))
  const { response } = await connection.send(OffsetForLeaderEpochApi, { replicaId: -1, topics }, { signal })
  return response.topics.flatMap(({ topic, partitions }) =>
    partitions.flatMap(({ partition, errorCode, leaderEpoch, endOffset }) => {
      const request = byTopic.get(topic)?.find(requested => requested.partition.partition === partition)
      return request ? { request, errorCode, epoch: leaderEpoch, endOffset: offsetFromWire(endOffset) } : []
    }),
  )
}
