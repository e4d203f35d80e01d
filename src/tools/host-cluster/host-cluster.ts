/** An ordinary admin client of a Kafka cluster, for the kill switch and the other commands that need no node. */

import { systemClock } from '../../core/async/clock.ts'
import { retryUntil } from '../../core/async/time-limit.ts'
import { silentLogger } from '../../core/logger.ts'
import type { GroupMembership } from '../../core/vocabulary/group-members.ts'
import { isTransientSourceError, SourceError } from '../../core/vocabulary/source-error.ts'
import type { BrokerClient } from '../../kafka/client/broker-client.ts'
import { BrokerError, checked } from '../../kafka/client/broker-error.ts'
import { type ConfigOwner, describeResource } from '../../kafka/client/config-requests.ts'
import { commitOffsets } from '../../kafka/client/group-changes.ts'
import { groupMembers } from '../../kafka/client/group-members.ts'
import {
  findCoordinators,
  listGroups,
  offsetFetch,
  type PartitionOffset,
  storedOffsets,
} from '../../kafka/client/group-requests.ts'
import { type KafkaClient, openKafkaClient } from '../../kafka/client/kafka-client.ts'
import { requestMetadata } from '../../kafka/client/metadata-request.ts'
import type { BrokerPool } from '../../kafka/client/pool/broker-pool.ts'
import { keyOf } from '../../kafka/client/properties/client-properties.ts'
import { clientSchema } from '../../kafka/client/properties/parse-client-properties.ts'
import { type Connection, perBroker } from '../../kafka/client/shared-requests.ts'
import { sourceErrorOf } from '../../kafka/client/source-error-of.ts'
import { ErrorCode, errorName, errorOf } from '../../kafka/protocol/errors.ts'
import type { MetadataResponse } from '../../kafka/protocol/messages/03-metadata.ts'
import { linkSchema } from '../../link/config/link-schema.ts'

export type HostTopic = MetadataResponse['topics'][number] & { readonly name: string }

const RETRY_BACKOFF_MS = 100

/** An error that `HostCluster.retrying` retries. */
export const transientError = (message: string): Error => new SourceError('retriable', message)

/** Throws if a response, or a part of one, has an error code. `action` completes "cannot ...". */
export function checkResult(result: { errorCode: number; errorMessage?: string | null }, action: string): void {
  const { errorCode, errorMessage } = result
  if (errorCode === ErrorCode.NONE) return
  const name = errorName(errorCode)
  const detail = name.endsWith('AUTHORIZATION_FAILED')
    ? 'use the credentials of a cluster administrator in --command-config'
    : errorMessage
  const message = `cannot ${action}: ${name}${detail ? ` (${detail})` : ''}`
  throw errorOf(errorCode)?.retriable ? transientError(message) : new Error(message, { cause: errorCode })
}

/** Turns the failure of a `HostCluster.client` call into the errors of `checkResult` and `HostCluster.send`. */
export const checkCall = <T>(call: Promise<T>, action: string): Promise<T> =>
  call.catch(error => {
    if (error instanceof BrokerError) checkResult(error, action)
    throw sourceErrorOf(error)
  })

/** The `--command-config` file may be that of a link. */
const isLinkOnly = (name: string): boolean => keyOf(name, linkSchema) !== undefined && !keyOf(name, clientSchema)

export class HostCluster {
  readonly kafka: KafkaClient
  readonly client: BrokerClient
  readonly #pool: BrokerPool

  /** `properties` are those of a Java or librdkafka client. Throws if they are invalid. */
  constructor(properties: ReadonlyMap<string, string>) {
    const environment = {
      clientId: 'lockstep-kill-switch',
      clock: systemClock,
      random: Math.random,
      logger: silentLogger,
    }
    this.kafka = openKafkaClient(new Map([...properties].filter(([name]) => !isLinkOnly(name))), environment)
    this.client = this.kafka.brokers
    this.#pool = this.kafka.pool
  }

  /** The unfenced brokers in the most recent metadata. */
  get brokerIds(): number[] {
    return this.#pool.brokers.map(({ id }) => id)
  }

  async send<T>(broker: number | 'any', request: (to: Connection) => Promise<T>): Promise<T> {
    try {
      return await (broker === 'any' ? this.#pool.sendToAny(request) : this.#pool.sharedTo(broker).then(request))
    } catch (error) {
      throw sourceErrorOf(error)
    }
  }

  coordinatorOf(groupId: string): Promise<number> {
    const found = this.#pool.sendToAny(connection => findCoordinators(connection, [groupId]))
    const nodeId = found.then(coordinators => checked('FindCoordinator', coordinators.get(groupId)).nodeId)
    return checkCall(nodeId, 'find the group coordinator')
  }

  async groupOffsets(groupId: string): Promise<PartitionOffset[]> {
    const response = perBroker(this.kafka.connections, offsetFetch)(await this.coordinatorOf(groupId), groupId)
    return await checkCall(storedOffsets(groupId, response), 'read the offsets')
  }

  /** The groups of the brokers in the most recent metadata, sorted. */
  async groups(): Promise<string[]> {
    const list = async (id: number) => await listGroups(await this.#pool.sharedTo(id), id)
    const groups = await checkCall(Promise.all(this.brokerIds.map(list)), 'list the groups')
    return groups
      .flat()
      .flatMap(({ groupId, type }) => (type === 'share' ? [] : groupId))
      .sort()
  }

  async members(groupId: string): Promise<GroupMembership> {
    const response = perBroker(this.kafka.connections, groupMembers)(await this.coordinatorOf(groupId), groupId)
    return await checkCall(response, `describe group ${groupId}`)
  }

  /** `offsets` are by partition. The group must have no members. */
  async commitOffsets(
    groupId: string,
    topic: HostTopic,
    offsets: readonly (readonly [number, number])[],
  ): Promise<void> {
    const commits = offsets.map(([partition, offset]) => ({
      topic: topic.name,
      topicId: topic.topicId,
      partition,
      offset,
    }))
    const codes = await this.send(await this.coordinatorOf(groupId), to => commitOffsets(to, groupId, commits))
    for (const errorCode of codes) checkResult({ errorCode }, 'commit offsets')
  }

  /** Fresh metadata of the named topics, or of all topics that the principal may describe. */
  async topics(names?: readonly string[], broker: number | 'any' = 'any'): Promise<HostTopic[]> {
    const { brokers, topics } = await this.send(broker, to => requestMetadata(to, names ?? 'all'))
    this.#pool.learnBrokers(brokers.map(({ nodeId, ...address }) => ({ id: nodeId, ...address })))
    return topics.map(topic => {
      checkResult(topic, `describe topic "${topic.name}"`)
      const partitions = topic.partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex)
      return { ...topic, name: topic.name ?? '', partitions }
    })
  }

  /** The effective configs of a resource, as one broker sees them. */
  async configs(
    broker: number | 'any',
    owner: ConfigOwner,
    resourceName: string,
    keys?: string[],
  ): Promise<Map<string, string | null>> {
    const result = await this.send(broker, to => describeResource(to, owner, resourceName, { keys }))
    checkResult(result, 'describe configs')
    return new Map(result.configs.map(({ name, value }) => [name, value]))
  }

  /** Repeats `work` after transient errors, for up to `default.api.timeout.ms`. */
  async retrying<T>(work: () => Promise<T>): Promise<T> {
    const untilMs = systemClock.monotonicMs() + this.kafka.options.settings.apiTimeoutMs
    return await retryUntil(
      { clock: systemClock, untilMs, delay: RETRY_BACKOFF_MS, when: isTransientSourceError },
      work,
    )
  }

  close(): Promise<void> {
    return this.kafka.close()
  }
}
