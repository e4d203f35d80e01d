/** The groups of the destination for REST, read through the node's Kafka client. */

import { SourceError } from '../../../core/vocabulary/source-error.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import type { GroupAdmin } from '../../../rest/cluster-ports.ts'
import { BrokerGroupAdmin, OFFSETS_TOPIC } from '../../rest/broker-group-admin.ts'

export const clientGroupAdmin = (client: KafkaClient): GroupAdmin =>
  new BrokerGroupAdmin({
    ...client.options,
    brokers: client.connections,
    cluster: { kafkaBrokers: () => client.pool.brokers },
    async coordinatorIds() {
      try {
        const [topic] = await client.describeTopics([OFFSETS_TOPIC])
        return topic?.partitions.map(({ leader }) => leader) ?? []
      } catch (error) {
        if (error instanceof SourceError && error.failure === 'authorization') return []
        throw error
      }
    },
    async endOf(topic, partition) {
      const ends = await client.listOffsets(topic, [partition], { spec: 'latest', isolation: 'read_uncommitted' })
      return ends.get(partition)
    },
  })
