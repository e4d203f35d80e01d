/**
 * Keeps a link from taking topic configs from a Lockstep node that has joined the source cluster. Such a node may
 * report its own defaults instead of those in the Kafka brokers' files, and a promote would then apply the wrong
 * retention. Nor does such a node count as a replica.
 */

import type { Clock } from '../../core/async/clock.ts'
import { withDeadline } from '../../core/async/time-limit.ts'
import {
  type DescribeOptions,
  describeConfigs,
  describeResource,
  type TopicConfigResults,
} from '../../kafka/client/config-requests.ts'
import type { BrokerPool } from '../../kafka/client/pool/broker-pool.ts'
import type { BrokerConnection } from '../../kafka/network/broker-connection.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { DescribeConfigsApi } from '../../kafka/protocol/messages/32-describe-configs.ts'
import { DescribeDelegationTokenApi } from '../../kafka/protocol/messages/41-describe-delegation-token.ts'
import { SourceError } from '../../link/ports/index.ts'

const IDENTIFY_MS = 2000
const DOCUMENTATION_VERSION = 3
/** How every release of Lockstep documents `retention.ms`. Reading it needs no permission beyond those of a link. */
const LOCKSTEP_DOCUMENTATION = 'Age above which segments are deleted'

/** By connection, because a broker id or an address can pass from a node to a Kafka broker. */
const joinedNodes = new WeakMap<BrokerConnection, boolean>()

/** Describes topics at a Kafka broker or a standalone node. Rejects with a SourceError if only joined nodes respond. */
export async function authoritativeConfigs(
  pool: BrokerPool,
  topics: readonly string[],
  options: DescribeOptions,
): Promise<TopicConfigResults> {
  const { signal } = options
  const describeAt = async (connection: BrokerConnection): Promise<TopicConfigResults | undefined> => {
    if (joinedNodes.get(connection)) return undefined
    const results = await describeConfigs(connection, 'topic', topics, options)
    const described = [...results.values()].find(({ errorCode }) => errorCode === ErrorCode.NONE)
    return described && (await isJoinedNode(connection, described.resourceName, signal)) ? undefined : results
  }
  const results = await pool.sendToFirstThatServes(describeAt, signal)
  if (results) return results
  throw new SourceError(
    'retriable',
    'the topic configs are unknown: only Lockstep nodes of the source cluster respond, ' +
      'and its Kafka brokers define the defaults',
  )
}

/** False if the broker does not respond, so that an outage never makes a topic look less durable. */
export async function isKnownAsJoinedNode(
  { pool, clock }: { readonly pool: BrokerPool; readonly clock: Clock },
  brokerId: number,
  topic: string,
): Promise<boolean> {
  const identify = async (signal: AbortSignal) => isJoinedNode(await pool.sharedTo(brokerId, signal), topic, signal)
  return await withDeadline(clock, IDENTIFY_MS, identify).catch(() => false)
}

async function isJoinedNode(connection: BrokerConnection, topic: string, signal?: AbortSignal): Promise<boolean> {
  const known = joinedNodes.get(connection)
  if (known !== undefined) return known
  // A joined node serves the token APIs like a Kafka broker. A standalone node does not.
  if (!connection.brokerApis.has(DescribeDelegationTokenApi.key)) return false
  if ((connection.versionFor(DescribeConfigsApi.key) ?? 0) < DOCUMENTATION_VERSION) return false
  const options = { keys: ['retention.ms'], includeDocumentation: true, signal }
  const result = await describeResource(connection, 'topic', topic, options)
  if (result.errorCode !== ErrorCode.NONE)
    throw new SourceError('retriable', `topic ${topic} changed while its configs were described`)
  const isNode = result.configs.some(({ documentation }) => documentation?.startsWith(LOCKSTEP_DOCUMENTATION))
  joinedNodes.set(connection, isNode)
  return isNode
}
