/** Finds the permissions that a node in client mode lacks, with requests that change nothing. */

import { sendToAny } from '../../../adapters/destination/client/cache/admin-requests.ts'
import { changeTopics } from '../../../adapters/destination/client/cache/controller-requests.ts'
import { deniedOperations } from '../../../adapters/destination/client/cache/topic-permissions.ts'
import type { AclOperationName } from '../../../broker/metadata/authorizer.ts'
import { isRefusal, missingPermission, type NeededPermission } from '../../../broker/metadata/missing-permission.ts'
import { deniesCommits } from '../../../kafka/client/group-changes.ts'
import type { KafkaClient } from '../../../kafka/client/kafka-client.ts'
import { requestMetadata } from '../../../kafka/client/metadata-request.ts'
import { createTopics } from '../../../kafka/client/topic-requests.ts'
import { endTransaction, over } from '../../../kafka/client/transaction-requests.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'

/** The topic need not exist. */
export async function missingOnTopic(
  client: KafkaClient,
  name: string,
  operations: readonly AclOperationName[],
): Promise<NeededPermission[]> {
  const metadata = await sendToAny(client, (to, signal) =>
    requestMetadata(to, [name], { signal, withPermissions: true }),
  )
  const [topic] = metadata.topics
  const lacking = deniedOperations(topic, operations)
  const needsNoCreate =
    lacking.includes('CREATE') && (topic?.errorCode === ErrorCode.NONE || (await mayCreate(client, name)))
  return lacking
    .filter(operation => operation !== 'CREATE' || !needsNoCreate)
    .map(operation => ({ operation, resource: 'TOPIC', name }))
}

/** CREATE on the cluster also allows it, which the operations of a topic do not show. */
async function mayCreate(client: KafkaClient, name: string): Promise<boolean> {
  const topics = [{ name, partitions: 1, replicationFactor: -1, configs: [] }]
  const results = await changeTopics(client, (to, signal) => createTopics(to, topics, { validateOnly: true, signal }))
  return !results.some(({ errorCode }) => isRefusal(errorCode))
}

export async function missingOnGroup(client: KafkaClient, name: string): Promise<NeededPermission[]> {
  const isDenied = await sendToAny(client, (to, signal) => deniesCommits(to, name, signal))
  return isDenied ? [{ operation: 'READ', resource: 'GROUP', name }] : []
}

/** InitProducerId would fence a running node. No transaction has the producer id -1, so this request ends none. */
export async function missingOnTransactionalId(client: KafkaClient, name: string): Promise<NeededPermission[]> {
  const transaction = { transactionalId: name, producerId: -1n, producerEpoch: 0 }
  const { errorCode } = await sendToAny(client, to => endTransaction(over(to), transaction, 'abort'))
  return isRefusal(errorCode) ? [{ operation: 'WRITE', resource: 'TRANSACTIONAL_ID', name }] : []
}

export const operationsOf = (permissions: readonly NeededPermission[]): string =>
  permissions.map(({ operation }) => operation).join(', ')

/** Words the missing permissions on one resource, or on all resources with a prefix. Empty if none is missing. */
export function permissionText([first, ...others]: readonly NeededPermission[], prefix?: string): string {
  if (!first) return ''
  const text =
    prefix === undefined
      ? missingPermission(first)
      : `${missingPermission({ ...first, name: prefix })} --resource-pattern-type prefixed`
  return others.length > 0 ? `${text}. It also lacks ${operationsOf(others)} there` : text
}
