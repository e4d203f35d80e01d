/** The producer state that partition leaders hold (DescribeProducers), for the kill switch. */
import type { ProducerState } from '../../kafka/client/partition-requests.ts'
import { checkCall, type HostCluster, type HostTopic } from '../host-cluster/host-cluster.ts'

export interface PartitionProducer extends ProducerState {
  readonly topic: string
  readonly partition: number
  readonly leader: number
}

export const hasOpenTransaction = (producer: PartitionProducer): boolean => producer.transactionStart !== undefined

/** Sends one request per leader. Omits offline partitions, and producers that a failover has reset (epoch -1). */
export async function describeProducers(
  { client, brokerIds }: HostCluster,
  topics: readonly HostTopic[],
): Promise<PartitionProducer[]> {
  const byPartition = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(async ({ partitionIndex: partition, leaderId: leader }) => {
      if (!brokerIds.includes(leader)) return []
      const call = client.producerStates(leader, topic, partition)
      const producers = await checkCall(call, `describe the producers of ${topic}-${partition}`)
      return producers.map(producer => ({ ...producer, topic, partition, leader }))
    }),
  )
  return (await Promise.all(byPartition)).flat().filter(({ producerEpoch }) => producerEpoch >= 0)
}
