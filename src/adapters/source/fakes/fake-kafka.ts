/** A small cluster in memory behind real listeners: tests of source/ script its leaders, logs and errors. */
import { type Clock, sleep, systemClock } from '../../../core/async/clock.ts'
import { silentLogger } from '../../../core/logger.ts'
import { type Uuid, ZERO_UUID } from '../../../core/uuid.ts'
import type { IncomingRequest, RequestHandler } from '../../../kafka/network/request-handler.ts'
import { type KafkaServer, listen } from '../../../kafka/network/server-listener.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import { ListOffsetsRequest, ListOffsetsResponse } from '../../../kafka/protocol/messages/02-list-offsets.ts'
import { MetadataRequest, MetadataResponse } from '../../../kafka/protocol/messages/03-metadata.ts'
import { OffsetFetchRequest, OffsetFetchResponse } from '../../../kafka/protocol/messages/09-offset-fetch.ts'
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from '../../../kafka/protocol/messages/10-find-coordinator.ts'
import { ApiVersionsResponse } from '../../../kafka/protocol/messages/18-api-versions.ts'
import {
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
} from '../../../kafka/protocol/messages/23-offset-for-leader-epoch.ts'
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from '../../../kafka/protocol/messages/32-describe-configs.ts'
import { DescribeClusterResponse } from '../../../kafka/protocol/messages/60-describe-cluster.ts'
import {
  type FakePartition,
  type FakeTopic,
  type FetchableCluster,
  type FetchHook,
  respondToFetch,
} from './fake-fetch.ts'
import { FakeSessions } from './fake-sessions.ts'

export interface FakeBroker {
  readonly id: number
  readonly server: KafkaServer
  /** What Metadata says about it. */
  advertised: { host: string; port: number }
}

const API_RANGES: readonly (readonly [number, number, number])[] = [
  [1, 4, 18],
  [2, 1, 11],
  [3, 0, 13],
  [9, 8, 8],
  [10, 4, 4],
  [18, 0, 4],
  [23, 2, 4],
  [32, 1, 4],
  [41, 1, 3],
  [48, 0, 1],
  [60, 0, 2],
]

export class FakeKafka implements FetchableCluster {
  clusterId = 'fake-cluster'
  readonly topics = new Map<string, FakeTopic>()
  readonly brokers = new Map<number, FakeBroker>()
  readonly clock: Clock
  /** Requests by api name, as they came: `Fetch@1` is a Fetch at broker 1. */
  readonly requests: string[] = []
  /** Apis left out of ApiVersions. */
  readonly missingApis = new Set<number>([9, 10, 41])
  /** Brokers that report Lockstep's default retention for every topic, with their documentation of it. */
  readonly lockstepNodes = new Map<number, string>()
  fetchVersionMax = 18
  /** How many more ListOffsets requests with the debugging replica id are refused. */
  debuggingRefusals = 0
  onFetch: FetchHook | undefined
  readonly sessions = new FakeSessions()
  /** Above 0: Fetch answers are empty and throttled by this, as under a quota. */
  throttleEmptyMs = 0
  /** The delay of every response. */
  latencyMs = 0
  /** How long an OffsetFetch with `require_stable` waits for replication. */
  stableReadMs = 0
  #appended: (() => void)[] = []

  constructor(clock: Clock) {
    this.clock = clock
  }

  async addBroker(id: number, port = 0): Promise<FakeBroker> {
    const server = await listen({
      host: '127.0.0.1',
      port,
      name: 'PLAINTEXT',
      maxRequestBytes: 1 << 20,
      idleTimeoutMs: 1e9,
      served: new Map(API_RANGES.map(([key, min, max]) => [key, { min, max }])),
      handler: this.#handlerOf(id),
      // Closing must not wait for the test's clock.
      clock: systemClock,
      logger: silentLogger,
    })
    const broker = { id, server, advertised: { host: '127.0.0.1', port: server.port } }
    this.brokers.set(id, broker)
    return broker
  }

  addTopic(name: string, leaders: readonly number[], topicId = `${name.padEnd(21, '_')}A` as Uuid): FakeTopic {
    const partitions = leaders.map(leader => ({ leader, leaderEpoch: 1, logStart: 0, end: 0, epochEnds: new Map() }))
    const topic: FakeTopic = { topicId, errorCode: 0, partitions, configs: [] }
    this.topics.set(name, topic)
    return topic
  }

  /** Appends entries and wakes long polls. */
  append(topic: string, partition: number, count: number): void {
    const found = this.topics.get(topic)?.partitions[partition]
    if (found) found.end += count
    this.wake()
  }

  wake(): void {
    const waiting = this.#appended
    this.#appended = []
    for (const resolve of waiting) resolve()
  }

  /** Resolves at the next append. */
  appended(): Promise<void> {
    return new Promise(resolve => this.#appended.push(resolve))
  }

  async stopBroker(id: number): Promise<void> {
    const broker = this.brokers.get(id)
    this.brokers.delete(id)
    const closing = broker?.server.close(1)
    this.wake()
    await closing
  }

  async close(): Promise<void> {
    await Promise.all([...this.brokers.keys()].map(id => this.stopBroker(id)))
  }

  #handlerOf(brokerId: number): RequestHandler {
    return async (request, client) => {
      const { apiKey, apiVersion, body } = request
      if (this.latencyMs > 0) await sleep(this.clock, this.latencyMs, client.signal)
      switch (apiKey) {
        case 18:
          return [this.#apiVersions(apiVersion)]
        case 3:
          return this.#log('Metadata', brokerId, this.#metadata(apiVersion, body))
        case 60:
          return this.#log('DescribeCluster', brokerId, this.#cluster(apiVersion))
        case 2:
          return this.#log('ListOffsets', brokerId, this.#offsets(request, brokerId))
        case 9:
          return await this.#groupOffsets(request, brokerId, client.signal)
        case 10:
          return this.#log('FindCoordinator', brokerId, this.#coordinators(request, brokerId))
        case 23:
          return this.#log('OffsetForLeaderEpoch', brokerId, this.#epochEnds(request, brokerId))
        case 48:
          throw new Error('DescribeClientQuotas closes the connection')
        case 32:
          return this.#log('DescribeConfigs', brokerId, this.#configs(apiVersion, body, brokerId))
        default:
          this.requests.push(`Fetch@${brokerId}`)
          return await respondToFetch(this, { brokerId, request, signal: client.signal })
      }
    }
  }

  #log(api: string, brokerId: number, response: Buffer): Buffer[] {
    this.requests.push(`${api}@${brokerId}`)
    return [response]
  }

  #coordinators({ apiVersion, body }: IncomingRequest, nodeId: number): Buffer {
    const { coordinatorKeys } = FindCoordinatorRequest.decode(body, apiVersion)
    const coordinators = coordinatorKeys.map(key => ({
      key,
      nodeId,
      host: '',
      port: 0,
      errorCode: 0,
      errorMessage: null,
    }))
    return FindCoordinatorResponse.encode({ throttleTimeMs: 0, coordinators }, apiVersion)
  }

  /** No group has offsets. */
  async #groupOffsets({ apiVersion, body }: IncomingRequest, brokerId: number, signal: AbortSignal): Promise<Buffer[]> {
    const { groups, requireStable } = OffsetFetchRequest.decode(body, apiVersion)
    this.requests.push(`OffsetFetch@${brokerId}`)
    if (requireStable) await sleep(this.clock, this.stableReadMs, signal)
    const empty = groups.map(({ groupId }) => ({ groupId, topics: [], errorCode: 0 }))
    return [OffsetFetchResponse.encode({ throttleTimeMs: 0, groups: empty }, apiVersion)]
  }

  #apiVersions(version: number): Buffer {
    const apiKeys = API_RANGES.filter(([key]) => !this.missingApis.has(key)).map(([apiKey, minVersion, max]) => ({
      apiKey,
      minVersion,
      maxVersion: apiKey === 1 ? this.fetchVersionMax : max,
    }))
    return ApiVersionsResponse.encode({ errorCode: 0, throttleTimeMs: 0, apiKeys }, version)
  }

  #metadata(version: number, body: Buffer): Buffer {
    const requested = MetadataRequest.decode(body, version).topics
    const names = requested?.map(topic => topic.name ?? '') ?? [...this.topics.keys()]
    const topics = names.map(name => {
      const topic = this.topics.get(name)
      const partitions = (topic?.errorCode === 0 ? topic.partitions : []).map((partition, partitionIndex) => ({
        partitionIndex,
        errorCode: 0,
        leaderId: partition.leader,
        leaderEpoch: partition.leaderEpoch,
        replicaNodes: [],
        isrNodes: [],
        offlineReplicas: [],
      }))
      const errorCode = topic?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      return { errorCode, name, topicId: topic?.topicId ?? ZERO_UUID, isInternal: false, partitions }
    })
    const brokers = [...this.brokers.values()].map(({ id, advertised }) => ({ nodeId: id, ...advertised, rack: null }))
    return MetadataResponse.encode(
      { throttleTimeMs: 0, errorCode: 0, clusterId: this.clusterId, brokers, topics },
      version,
    )
  }

  #cluster(version: number): Buffer {
    const brokers = [...this.brokers.values()].map(({ id, advertised }) => ({
      brokerId: id,
      ...advertised,
      rack: 'r',
      isFenced: false,
    }))
    return DescribeClusterResponse.encode(
      { throttleTimeMs: 0, errorCode: 0, clusterId: this.clusterId, brokers },
      version,
    )
  }

  /** The partition, or the error of asking this broker for it. */
  partition(topic: string | undefined, index: number, brokerId: number): FakePartition | number {
    const found = topic === undefined ? undefined : this.topics.get(topic)?.partitions[index]
    if (!found) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    return found.leader === brokerId ? found : ErrorCode.NOT_LEADER_OR_FOLLOWER
  }

  #offsets({ apiVersion, body }: IncomingRequest, brokerId: number): Buffer {
    const request = ListOffsetsRequest.decode(body, apiVersion)
    const topics = request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, timestamp }) => {
        const found = this.partition(name, partitionIndex, brokerId)
        if (typeof found === 'number') return { partitionIndex, errorCode: found }
        if (request.replicaId === -2 && this.debuggingRefusals-- > 0)
          return { partitionIndex, errorCode: ErrorCode.INVALID_REQUEST }
        if (timestamp === -4n)
          return { partitionIndex, errorCode: 0, offset: BigInt(found.localLogStart ?? found.logStart) }
        if (timestamp === -1n && request.isolationLevel === 1 && found.transactional)
          return { partitionIndex, errorCode: 0, offset: BigInt(found.transactional.lastStableOffset) }
        // Timestamps of entries are their offsets.
        const last = BigInt(found.end - 1)
        if (timestamp === -3n) return { partitionIndex, errorCode: 0, offset: last, timestamp: last }
        const past = timestamp >= found.end ? -1n : timestamp
        const offset = timestamp === -2n ? BigInt(found.logStart) : timestamp === -1n ? BigInt(found.end) : past
        return { partitionIndex, errorCode: 0, offset }
      }),
    }))
    return ListOffsetsResponse.encode({ throttleTimeMs: 0, topics }, apiVersion)
  }

  #epochEnds({ apiVersion, body }: IncomingRequest, brokerId: number): Buffer {
    const topics = OffsetForLeaderEpochRequest.decode(body, apiVersion).topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition, leaderEpoch }) => {
        const found = this.partition(topic, partition, brokerId)
        if (typeof found === 'number') return { partition, errorCode: found }
        const end = found.epochEnds.get(leaderEpoch) ?? { epoch: -1, endOffset: -1 }
        return { partition, errorCode: 0, leaderEpoch: end.epoch, endOffset: BigInt(end.endOffset) }
      }),
    }))
    return OffsetForLeaderEpochResponse.encode({ throttleTimeMs: 0, topics }, apiVersion)
  }

  #configs(version: number, body: Buffer, brokerId: number): Buffer {
    const { resources, includeDocumentation } = DescribeConfigsRequest.decode(body, version)
    const results = resources.map(({ resourceType, resourceName }) => {
      const topic = this.topics.get(resourceName)
      const errorCode = topic?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      const flags = { readOnly: false, isSensitive: false, synonyms: [], documentation: null }
      const doc = this.lockstepNodes.get(brokerId)
      const ofNode = { name: 'retention.ms', value: '604800000', configSource: 5 }
      const configs =
        doc === undefined
          ? (topic?.configs ?? []).map(config => ({ ...config, ...flags }))
          : [{ ...ofNode, ...flags, documentation: includeDocumentation ? doc : null }]
      return { errorCode, errorMessage: null, resourceType, resourceName, configs }
    })
    return DescribeConfigsResponse.encode({ throttleTimeMs: 0, results }, version)
  }
}
