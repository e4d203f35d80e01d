/**
 * Keeps a node from truncating what the Kafka brokers have copied to tiered storage. A broker that is truncated below
 * its local segments raises its log start offset to that point, and deletes the remote history when it next leads. The
 * remote segments also keep the truncated records, and Kafka would return them to consumers.
 */

import { isJavaBroker } from '../../../broker/metadata/lockstep-nodes.ts'
import { ConfigResourceType, configOverrides, type MetadataImage } from '../../../broker/metadata/metadata-image.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { BrokerClient } from '../../../kafka/client/broker-client.ts'
import {
  DEBUGGING_REPLICA,
  EARLIEST_LOCAL,
  LATEST_TIERED,
  type LogBound,
} from '../../../kafka/client/partition-requests.ts'

export interface Truncation {
  readonly topicId: Uuid
  readonly partition: number
  readonly offset: number
}

/** Resolves to the reason and the remedy, or to undefined if the truncation is safe. Rejects if that is unknown. */
export async function tieredTruncationRefusal(
  { image, client }: { readonly image: MetadataImage; readonly client: Pick<BrokerClient, 'listOffset'> },
  { topicId, partition, offset }: Truncation,
): Promise<string | undefined> {
  const { name: topic, partitions } = image.topics.get(topicId) ?? {}
  if (topic === undefined) return undefined
  const overrides = configOverrides(image, { type: ConfigResourceType.TOPIC, name: topic })
  if (overrides.get('remote.storage.enable')?.trim().toLowerCase() !== 'true') return undefined
  const brokers = partitions?.[partition]?.isr.filter(id => isJavaBroker(image, id)) ?? []
  if (brokers.length === 0)
    throw new Error(`no Kafka broker of ${topic}-${partition} is in sync to report what is in tiered storage`)
  const ends = await Promise.all(
    brokers.map(async broker => {
      const list = (timestamp: LogBound): Promise<number> =>
        client.listOffset(broker, { topic, partition, timestamp, replicaId: DEBUGGING_REPLICA })
      // A broker that has just started does not know the last tiered offset yet.
      return Math.max((await list(LATEST_TIERED)) + 1, await list(EARLIEST_LOCAL))
    }),
  )
  const tieredEnd = Math.max(...ends)
  if (offset >= tieredEnd) return undefined
  return (
    `offsets ${offset} to ${tieredEnd - 1} of ${topic}-${partition} would have to be truncated, but they are in ` +
    'tiered storage, which Kafka cannot truncate. Delete the topic and mirror it again'
  )
}
