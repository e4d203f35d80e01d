/**
 * Lets a cluster of one broker in memory pass for one of three, whose default replication factor is 1 as in Kafka. The
 * further replicas exist only in its responses, and in the decision whether a topic survives the loss of a disk.
 */
import type { TestNode } from '../../../../../src/broker/server/fakes/test-node.ts'
import type { Uuid } from '../../../../../src/core/uuid.ts'
import { MetadataApi } from '../../../../../src/kafka/protocol/messages/03-metadata.ts'

export const BROKERS = 3

/** Returns the replication factors by topic id. A topic without an entry has one replica. */
export function imitateReplicas({ controller, broker }: TestNode): ReadonlyMap<Uuid, number> {
  const factors = new Map<Uuid, number>()
  const createTopics = controller.createTopics.bind(controller)
  controller.createTopics = async (topics, options) => {
    const fits = (factor = -1): boolean => factor > 1 && factor <= BROKERS
    const single = topics.map(topic => (fits(topic.replicationFactor) ? { ...topic, replicationFactor: 1 } : topic))
    return (await createTopics(single, options)).map(result => {
      const { replicationFactor = -1 } = topics.find(({ name }) => name === result.name) ?? {}
      if (result.errorCode !== 0 || !fits(replicationFactor)) return result
      if (!options.validateOnly) factors.set(result.topicId, replicationFactor)
      return { ...result, replicationFactor }
    })
  }
  const { handle } = broker
  const withReplicas: typeof handle = async (request, client) => {
    const chunks = await handle(request, client)
    if (!chunks || request.apiKey !== MetadataApi.key) return chunks
    const response = MetadataApi.response.decode(Buffer.concat(chunks), request.apiVersion)
    const topics = response.topics.map(topic => {
      const ids = Array.from({ length: factors.get(topic.topicId as Uuid) ?? 1 }, (_, index) => index + 1)
      return { ...topic, partitions: topic.partitions.map(one => ({ ...one, replicaNodes: ids, isrNodes: ids })) }
    })
    return [MetadataApi.response.encode({ ...response, topics }, request.apiVersion)]
  }
  Object.assign(broker, { handle: withReplicas })
  return factors
}
