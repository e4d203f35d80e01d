/** Which operations the brokers refuse the nodes' principal on a topic. The topic need not exist. */

import { AclOperation, type AclOperationName } from '../../../../broker/metadata/authorizer.ts'
import { isRefusal, missingPermission } from '../../../../broker/metadata/missing-permission.ts'
import { Batcher } from '../../../../core/async/batcher.ts'
import type { KafkaClient } from '../../../../kafka/client/kafka-client.ts'
import { OPERATIONS_OMITTED, requestMetadata } from '../../../../kafka/client/metadata-request.ts'
import type { MetadataResponse } from '../../../../kafka/protocol/messages/03-metadata.ts'
import { sendToAny } from './admin-requests.ts'

type DescribedTopic = MetadataResponse['topics'][number] | undefined

/** Empty if the broker does not report the authorized operations. */
export function deniedOperations(topic: DescribedTopic, operations: readonly AclOperationName[]): AclOperationName[] {
  const allowed = topic && !isRefusal(topic.errorCode) ? topic.topicAuthorizedOperations : 0
  if (allowed === OPERATIONS_OMITTED) return []
  return operations.filter(operation => (allowed & (1 << AclOperation[operation])) === 0)
}

/** Resolves to a sentence with the remedy for each missing permission. Rejects if no broker responds. */
export type TopicPermissions = (name: string, operations: readonly AclOperationName[]) => Promise<string[]>

/** Concurrent calls share a request. */
export function topicPermissions(client: KafkaClient): TopicPermissions {
  const described = new Batcher<string, DescribedTopic>(async names => {
    const response = await sendToAny(client, (to, signal) =>
      requestMetadata(to, names, { signal, withPermissions: true }),
    )
    const byName = new Map(response.topics.map(topic => [topic.name, topic]))
    return names.map(name => byName.get(name))
  })
  return async (name, operations) => {
    const denied = deniedOperations(await described.call(name), operations)
    return denied.map(operation => missingPermission({ operation, resource: 'TOPIC', name }))
  }
}
