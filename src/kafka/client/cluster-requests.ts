/** Requests about configs, ACLs and transactions, which every broker serves from its own state. */
import { DescribeAclsApi } from '../protocol/messages/29-describe-acls.ts'
import { DescribeConfigsApi, type DescribeConfigsResponse } from '../protocol/messages/32-describe-configs.ts'
import { ListTransactionsApi, type ListTransactionsResponse } from '../protocol/messages/66-list-transactions.ts'
import { checked } from './broker-error.ts'
import type { Connection, SharedApi } from './shared-requests.ts'

const TOPIC_RESOURCE = 2
const BROKER_RESOURCE = 4

export type TopicConfigResults = Map<string, DescribeConfigsResponse['results'][number]>

/** Describes all configs unless `keys` is given. */
export async function describeConfigs(
  connection: Connection,
  topics: readonly string[],
  { keys, signal }: { readonly keys?: readonly string[] | undefined; readonly signal?: AbortSignal | undefined },
): Promise<TopicConfigResults> {
  const configurationKeys = keys ?? null
  const resources = topics.map(resourceName => ({ resourceType: TOPIC_RESOURCE, resourceName, configurationKeys }))
  const { response } = await connection.send(DescribeConfigsApi, { resources }, { signal })
  return new Map(response.results.map(result => [result.resourceName, result]))
}

/** The connection must lead to that broker. */
export async function describeBrokerConfig(
  connection: Connection,
  brokerId: number,
  key: string,
  signal?: AbortSignal,
): Promise<string | null> {
  const resources = [{ resourceType: BROKER_RESOURCE, resourceName: String(brokerId), configurationKeys: [key] }]
  const { response } = await connection.send(DescribeConfigsApi, { resources }, { signal })
  const { configs } = checked(`DescribeConfigs for broker ${brokerId}`, response.results[0])
  return configs.find(({ name }) => name === key)?.value ?? null
}

export const describeConfig: SharedApi<{ topic: string; key: string }, string | null> = {
  keyOf: ({ topic }) => topic,
  variantOf: ({ key }) => key,
  async send(connection, items) {
    const topics = items.map(({ topic }) => topic)
    const results = await describeConfigs(connection, topics, { keys: [items[0].key] })
    return ({ topic, key }) => {
      const { configs } = checked(`DescribeConfigs for topic ${topic}`, results.get(topic))
      return configs.find(({ name }) => name === key)?.value ?? null
    }
  },
}

/** Literal topic ACLs that deny WRITE to every principal from every host. */
const DENY_WRITE_FILTER = {
  resourceTypeFilter: TOPIC_RESOURCE,
  patternTypeFilter: 3,
  principalFilter: 'User:*',
  hostFilter: '*',
  operation: 4,
  permissionType: 2,
}

/** Takes a topic name. A request has only one filter, so a request for several topics lists all such ACLs. */
export const describeWriteDenial: SharedApi<string, boolean> = {
  keyOf: topic => topic,
  async send(connection, topics) {
    const resourceNameFilter = topics.length === 1 ? topics[0] : null
    const { response } = await connection.send(DescribeAclsApi, { ...DENY_WRITE_FILTER, resourceNameFilter })
    const denied = new Set(checked('DescribeAcls', response).resources.map(({ resourceName }) => resourceName))
    return topic => denied.has(topic)
  },
}

/** Takes a producer id. The result is empty unless this broker coordinates the producer. */
export const listTransactions: SharedApi<bigint, ListTransactionsResponse['transactionStates']> = {
  keyOf: String,
  async send(connection, producerIdFilters) {
    const { response } = await connection.send(ListTransactionsApi, { stateFilters: [], producerIdFilters })
    const found = Map.groupBy(checked('ListTransactions', response).transactionStates, ({ producerId }) => producerId)
    return producerId => found.get(producerId) ?? []
  },
}
