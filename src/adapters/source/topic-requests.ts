/** Requests about a source cluster and the configs of its topics, which any broker serves. */

import { requestCluster } from '../../kafka/client/cluster-requests.ts'
import type { ConfigResult, TopicConfigResults } from '../../kafka/client/config-requests.ts'
import { fetchMetadata } from '../../kafka/client/metadata-request.ts'
import type { BrokerPool } from '../../kafka/client/pool/broker-pool.ts'
import { mergingNames, type NamesCall } from '../../kafka/client/shared-requests.ts'
import { sourceErrorForCode, sourceErrorOf } from '../../kafka/client/source-error-of.ts'
import type { BrokerConnection } from '../../kafka/network/broker-connection.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { DescribeClusterApi } from '../../kafka/protocol/messages/60-describe-cluster.ts'
import type { SourceClusterFacts, SourceTopicConfig } from '../../link/ports/index.ts'
import { authoritativeConfigs } from './config-authority.ts'

/** Config source of a value that the topic itself carries (DYNAMIC_TOPIC_CONFIG). */
const TOPIC_OVERRIDE = 1

/** Uses a new connection, so that DNS, the network and authentication are tested again. */
export async function describeCluster(pool: BrokerPool, signal?: AbortSignal): Promise<SourceClusterFacts> {
  const { clusterId, brokers } = await onNewConnection(pool, to => fetchCluster(to, signal), signal)
  pool.learnBrokers(brokers)
  return { clusterId, brokers }
}

export async function onNewConnection<T>(
  pool: BrokerPool,
  send: (to: BrokerConnection) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const connection = await pool.connectToCluster(signal)
  try {
    return await send(connection)
  } catch (error) {
    signal?.throwIfAborted()
    throw sourceErrorOf(error)
  } finally {
    connection.close()
  }
}

async function fetchCluster(connection: BrokerConnection, signal?: AbortSignal): Promise<SourceClusterFacts> {
  if (connection.versionFor(DescribeClusterApi.key) === undefined) return fetchMetadata(connection, [], { signal })
  const response = await requestCluster(connection, {}, signal)
  if (response.errorCode !== ErrorCode.NONE) throw sourceErrorForCode(response.errorCode, 'describing the cluster')
  const brokers = response.brokers.map(({ brokerId: id, host, port, rack }) => ({ id, host, port, rack }))
  return { clusterId: response.clusterId, brokers }
}

/** Concurrent calls share a request. A topic that cannot be described fails only the calls that name it. */
export class SourceConfigs {
  readonly #pool: BrokerPool
  /** By the list of config names that is requested. */
  readonly #configs = new Map<string, NamesCall<TopicConfigResults>>()

  constructor(pool: BrokerPool) {
    this.#pool = pool
  }

  /** The effective configs of the topics that exist. Topics with equal configs share one map. */
  async configs(
    names: readonly string[],
    signal?: AbortSignal,
    keys?: readonly string[],
  ): Promise<Map<string, Map<string, SourceTopicConfig>>> {
    const topics = new Map<string, Map<string, SourceTopicConfig>>()
    if (names.length === 0) return topics
    const describe =
      this.#configs.get(String(keys)) ??
      mergingNames((all, stop) => authoritativeConfigs(this.#pool, all, { keys, signal: stop }))
    this.#configs.set(String(keys), describe)
    const results = await describe(names, signal)
    const distinct = new Map<string, Map<string, SourceTopicConfig>>()
    for (const topic of names) {
      const result = results.get(topic)
      if (result?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue
      if (result?.errorCode !== ErrorCode.NONE)
        throw sourceErrorForCode(
          result?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
          `describing the configs of topic ${topic}`,
        )
      const text = result.configs.map(({ value }) => value).join()
      const known = distinct.get(text)
      const configs =
        known && holds(known, result.configs)
          ? known
          : new Map(result.configs.map(entry => [entry.name, configOf(entry)]))
      distinct.set(text, configs)
      topics.set(topic, configs)
    }
    return topics
  }
}

type ConfigEntry = ConfigResult['configs'][number]

const configOf = ({ value, configSource }: ConfigEntry): SourceTopicConfig => ({
  value,
  overridden: configSource === TOPIC_OVERRIDE,
})

const holds = (configs: ReadonlyMap<string, SourceTopicConfig>, entries: readonly ConfigEntry[]): boolean =>
  configs.size === entries.length &&
  entries.every(entry => {
    const known = configs.get(entry.name)
    return known?.value === entry.value && known.overridden === configOf(entry).overridden
  })
