/** Requests that read and change configs. Only the configs of a broker need a connection to that broker. */

import { REST_URL_CONFIG } from '../network/rest-discovery.ts'
import type { ItemResult } from '../protocol/admin-entries.ts'
import { DescribeConfigsApi, type DescribeConfigsResponse } from '../protocol/messages/32-describe-configs.ts'
import { IncrementalAlterConfigsApi } from '../protocol/messages/44-incremental-alter-configs.ts'
import { checked, complete, onlyResult } from './broker-error.ts'
import type { Connection, SharedApi } from './shared-requests.ts'

const RESOURCE_TYPES = { topic: 2, broker: 4, logger: 8, group: 32 } as const
const SET = 0
const DELETE = 1

export type ConfigOwner = keyof typeof RESOURCE_TYPES
export type ConfigResult = DescribeConfigsResponse['results'][number]
export type TopicConfigResults = Map<string, ConfigResult>

export interface DescribeOptions {
  /** Default: all configs. */
  readonly keys?: readonly string[] | undefined
  readonly includeSynonyms?: boolean
  readonly includeDocumentation?: boolean
  readonly signal?: AbortSignal | undefined
}

/** The configs of a name without a result are unknown. */
export async function describeConfigs(
  to: Connection,
  owner: ConfigOwner,
  names: readonly string[],
  { keys, signal, ...details }: DescribeOptions = {},
): Promise<Map<string, ConfigResult>> {
  const common = { resourceType: RESOURCE_TYPES[owner], configurationKeys: keys ?? null }
  const resources = [...new Set(names)].map(resourceName => ({ ...common, resourceName }))
  const { results } = (await to.send(DescribeConfigsApi, { resources, ...details }, { signal })).response
  return new Map(results.map(result => [result.resourceName, result]))
}

export const describeResource = async (
  to: Connection,
  owner: ConfigOwner,
  name: string | number,
  options?: DescribeOptions,
): Promise<ConfigResult> =>
  onlyResult('DescribeConfigs', [...(await describeConfigs(to, owner, [String(name)], options)).values()])

export async function describeBrokerConfig(
  to: Connection,
  brokerId: number,
  key: string,
  signal?: AbortSignal,
): Promise<string | null> {
  const result = await describeResource(to, 'broker', brokerId, { keys: [key], signal })
  return valueIn(result, key, `broker ${brokerId}`)
}

const valueIn = (result: ConfigResult | undefined, key: string, subject: string): string | null =>
  checked(`DescribeConfigs for ${subject}`, result).configs.find(({ name }) => name === key)?.value ?? null

/** Resolves to undefined for a Kafka broker. A wildcard address is replaced with the broker's host. */
export async function restUrlOfBroker(
  to: Connection,
  { id, host }: { readonly id: number; readonly host: string },
): Promise<URL | undefined> {
  const value = await describeBrokerConfig(to, id, REST_URL_CONFIG)
  if (!value) return undefined
  const url = new URL(value)
  if (['0.0.0.0', '[::]'].includes(url.hostname)) url.hostname = host.includes(':') ? `[${host}]` : host
  return url
}

export const describeConfig: SharedApi<{ topic: string; key: string }, string | null> = {
  keyOf: ({ topic }) => topic,
  variantOf: ({ key }) => key,
  async send(connection, items) {
    const topics = items.map(({ topic }) => topic)
    const results = await describeConfigs(connection, 'topic', topics, { keys: [items[0].key] })
    return ({ topic, key }) => valueIn(results.get(topic), key, `topic ${topic}`)
  },
}

export interface ConfigAlteration {
  readonly name: string
  /** A null value deletes the override. */
  readonly changes: Iterable<readonly [string, string | null]>
}

export async function alterConfigs(
  to: Connection,
  owner: ConfigOwner,
  alterations: readonly ConfigAlteration[],
  { validateOnly = false, signal }: { readonly validateOnly?: boolean; readonly signal?: AbortSignal | undefined } = {},
): Promise<(ItemResult & { readonly name: string })[]> {
  const resources = alterations.map(({ name: resourceName, changes }) => ({
    resourceType: RESOURCE_TYPES[owner],
    resourceName,
    configs: [...changes].map(([name, value]) => ({ name, value, configOperation: value === null ? DELETE : SET })),
  }))
  const { response } = await to.send(IncrementalAlterConfigsApi, { resources, validateOnly }, { signal })
  const results = complete('IncrementalAlterConfigs', response.responses, resources.length)
  return results.map(result => ({ ...result, name: result.resourceName }))
}
