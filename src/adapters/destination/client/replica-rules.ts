/** The replicas of the destination's topics, as a client sees them. */

import { Batcher } from '../../../core/async/batcher.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import type { ReplicaRules } from '../../../link/ports/index.ts'
import { replicationVerdicts } from '../replication-verdicts.ts'
import { topicCreations } from './cache/admin-requests.ts'
import type { TopicCache } from './cache/topic-cache.ts'
import type { Environment } from './members/environment.ts'
import { countKafkaBrokers } from './members/kafka-brokers.ts'

export function clientReplicaRules(
  environment: Pick<Environment, 'clock'> & { readonly client: KafkaClient },
  topics: Pick<TopicCache, 'byId'>,
): ReplicaRules {
  const { client } = environment
  const limits = new Batcher<void, number>(async calls => {
    const { replicasMax } = await countKafkaBrokers(environment)
    return calls.map(() => replicasMax)
  })
  return {
    replicasOf: topicId => topics.byId(topicId)?.replicas?.length,
    validate: replicationVerdicts({
      validate: topicCreations(client, true),
      needsJoinedNodes: async factor => factor > (await limits.call()),
    }),
  }
}
