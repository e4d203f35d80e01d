/**
 * ListOffsets version 0, which returns a descending list of offsets; one of the old versions of a joined node.
 *
 * Kafka lists the log end and the base offsets of its segments. A node's segments are not those of the brokers, so it
 * lists two offsets at most: the requested one, and the log start offset. For a time, the requested offset is that of
 * the first record from then on, or the log end. As with Kafka, a consumer that starts there misses no later record.
 */
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import {
  OldListOffsetsApi,
  type OldListOffsetsRequest,
} from '../../../kafka/protocol/old-messages/02-old-list-offsets.ts'
import { findOffset, offsetSpec } from '../../replica/find-offset.ts'
import { errorCodeOf } from '../../replica/log-failure.ts'
import { PartitionUnavailable } from '../../replica/partition-unavailable.ts'
import { allowed } from '../authorization.ts'
import { type BrokerContext, handlerOf } from '../handler.ts'
import { codeFor } from '../handlers/02-list-offsets.ts'

type RequestedPartition = OldListOffsetsRequest['topics'][number]['partitions'][number]

const CONSUMER_REPLICA_ID = -1

export const oldListOffsets = handlerOf(OldListOffsetsApi, {
  versions: OldListOffsetsApi.request.versions,
  async handle(broker, { replicaId, topics }, origin) {
    const responses = topics.map(async ({ name, partitions }) => {
      if (!allowed(broker, origin, { operation: 'DESCRIBE', resource: 'TOPIC', name }))
        return { name, partitions: partitions.map(one => refused(one, ErrorCode.TOPIC_AUTHORIZATION_FAILED)) }
      return { name, partitions: await Promise.all(partitions.map(one => responseFor(broker, name, one, replicaId))) }
    })
    return { topics: await Promise.all(responses) }
  },
  failed: ({ topics }, errorCode) => ({
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(one => refused(one, errorCode)),
    })),
  }),
})

async function responseFor(broker: BrokerContext, topic: string, requested: RequestedPartition, replicaId: number) {
  const { partitionIndex, timestamp, maxNumOffsets } = requested
  if (timestamp < offsetSpec.earliest) return refused(requested, ErrorCode.UNSUPPORTED_VERSION)
  try {
    const partition = broker.replicas.lookupByName(topic, partitionIndex)
    const visibility = replicaId === CONSUMER_REPLICA_ID ? 'read_uncommitted' : 'log_end'
    const find = async (at: bigint): Promise<number> =>
      (await findOffset(partition, { timestamp: at, visibility, currentLeaderEpoch: -1 })).offset
    // Read before the search, or a record that is appended during the search would be skipped.
    const end = timestamp < 0n ? -1 : await find(offsetSpec.latest)
    const found = await find(timestamp)
    const start = await find(offsetSpec.earliest)
    const offsets = new Set([Math.max(found < 0 ? end : found, start), start])
    const oldStyleOffsets = [...offsets].slice(0, Math.max(0, maxNumOffsets)).map(BigInt)
    return { partitionIndex, errorCode: ErrorCode.NONE, oldStyleOffsets }
  } catch (error) {
    if (error instanceof PartitionUnavailable) return refused(requested, codeFor(error.errorCode, 0))
    broker.logger.error('an offset could not be looked up', { topic, partition: partitionIndex, error })
    return refused(requested, errorCodeOf(error))
  }
}

const refused = ({ partitionIndex }: RequestedPartition, errorCode: number) => ({
  partitionIndex,
  errorCode,
  oldStyleOffsets: [],
})
