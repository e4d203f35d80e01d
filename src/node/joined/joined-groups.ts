/** The groups of a joined cluster for REST. The Kafka brokers coordinate all of them. */

import { joinedView } from '../../adapters/destination/joined/joined-view.ts'
import { type MetadataImage, topicByName } from '../../broker/metadata/metadata-image.ts'
import { BrokerClient } from '../../kafka/client/broker-client.ts'
import type { GroupAdmin } from '../../rest/cluster-ports.ts'
import { BrokerGroupAdmin, type BrokerGroupsOptions, OFFSETS_TOPIC } from '../rest/broker-group-admin.ts'

export function joinedGroupAdmin(
  image: () => MetadataImage,
  options: Pick<BrokerGroupsOptions, 'brokers' | 'clock' | 'random'>,
): GroupAdmin {
  const client = new BrokerClient(options.brokers)
  const leadersOf = (topic: string): number[] =>
    topicByName(image(), topic)?.partitions.map(({ leader }) => leader) ?? []
  return new BrokerGroupAdmin({
    ...options,
    cluster: joinedView(image),
    coordinatorIds: async () => leadersOf(OFFSETS_TOPIC),
    async endOf(topic, partition) {
      const leader = topicByName(image(), topic)?.partitions[partition]?.leader ?? -1
      return leader < 0 ? undefined : await client.highWatermark(leader, topic, partition)
    },
  })
}
