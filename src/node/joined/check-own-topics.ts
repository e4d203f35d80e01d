/** The part of `--check` that verifies that this node could create, read and write Lockstep's internal topics. */

import { keptTopicConfigs, stateTopicName } from '../../adapters/destination/state-topic.ts'
import type { ControllerRequests } from '../../broker/controller/joined/controller-requests.ts'
import { AclOperation } from '../../broker/metadata/authorizer.ts'
import type { MetadataImage } from '../../broker/metadata/metadata-image.ts'
import { explained, isRefusal, missingPermission } from '../../broker/metadata/missing-permission.ts'
import { JAVA_REPLICAS, minInsyncReplicasOf, OWN_TOPICS } from '../../broker/metadata/placement/own-topics.ts'
import { usableJavaBrokers } from '../../broker/metadata/placement/usable-brokers.ts'
import { complete } from '../../kafka/client/broker-error.ts'
import { requestMetadata } from '../../kafka/client/metadata-request.ts'
import type { Connection } from '../../kafka/client/shared-requests.ts'
import { asValidation } from '../../kafka/network/mutation-quota.ts'
import { topicEntry } from '../../kafka/protocol/admin-entries.ts'
import { ErrorCode, errorName } from '../../kafka/protocol/errors.ts'
import { CreateTopicsApi } from '../../kafka/protocol/messages/19-create-topics.ts'

const TIMEOUT_MS = 10_000

/** Lets the controller validate the missing topics. This node is not registered, so only Kafka brokers are assigned. */
export async function creationProblems(
  controllerRequests: ControllerRequests,
  image: MetadataImage,
): Promise<string[]> {
  const missing = OWN_TOPICS.filter(name => !image.topicIds.has(name))
  if (missing.length === 0) return []
  const brokerIds = usableJavaBrokers(image)
    .slice(0, JAVA_REPLICAS)
    .map(({ id }) => id)
  if (brokerIds.length === 0)
    return [`${missing.join(', ')} cannot be created: no Kafka broker accepts replicas. Start or uncordon a broker`]
  const configs = new Map(keptTopicConfigs).set(
    'min.insync.replicas',
    String(minInsyncReplicasOf(brokerIds.length + 1)),
  )
  const assignments = new Map([[0, brokerIds]])
  const topics = missing.map(name => topicEntry({ name, partitions: -1, replicationFactor: -1, assignments, configs }))
  const { response } = await controllerRequests.send(
    CreateTopicsApi,
    { topics, timeoutMs: TIMEOUT_MS, validateOnly: true },
    { codes: ({ topics: results }) => results.map(({ errorCode }) => errorCode), repeatable: true },
  )
  return complete('CreateTopics', response.topics, topics.length)
    .map(asValidation)
    .filter(({ errorCode }) => errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS)
    .map(result => explained(result, { operation: 'CREATE', resource: 'TOPIC', name: result.name }))
    .map(({ name, errorCode, errorMessage }) => `${name} cannot be created: ${errorMessage ?? errorName(errorCode)}`)
}

/** A broker also returns the authorized operations of a topic that does not exist yet. */
export async function permissionProblems(broker: Connection): Promise<string[]> {
  const response = await requestMetadata(broker, OWN_TOPICS, { withPermissions: true })
  return response.topics.flatMap(({ name, errorCode, topicAuthorizedOperations: granted }) => {
    // The coordinator appends to the state topic locally. A negative value means that the broker did not say.
    const needed = name === stateTopicName ? (['READ'] as const) : (['READ', 'WRITE'] as const)
    return needed
      .filter(operation => isRefusal(errorCode) || (granted >= 0 && (granted & (1 << AclOperation[operation])) === 0))
      .map(operation => missingPermission({ operation, resource: 'TOPIC', name: name ?? '' }))
  })
}
