/** The topics of Kafka's coordinators that the brokers should create before a node joins, so that it gets no replica. */
import type { MetadataImage } from '../metadata-image.ts'
import { supportsCordon } from './usable-brokers.ts'

/** Empty if the cluster can cordon the node. Only a cluster with share groups needs their topic. */
export function missingInternalTopics(image: MetadataImage): string[] {
  if (supportsCordon(image)) return []
  const shares = (image.features.get('share.version') ?? 0) > 0
  const needed = ['__consumer_offsets', '__transaction_state', ...(shares ? ['__share_group_state'] : [])]
  return needed.filter(name => !image.topicIds.has(name))
}
