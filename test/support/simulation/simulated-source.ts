/** The simulated source as one process of ours sees it: questions and fetches that take time and may get no answer. */

import { sleep } from '../../../src/core/async/clock.ts'
import { ErrorCode } from '../../../src/kafka/protocol/errors.ts'
import { aclText } from '../../../src/link/ports/acl-names.ts'
import {
  type AclBinding,
  type SourceAdmin,
  type SourceCluster,
  type SourceClusterFactory,
  SourceError,
  type SourceProducer,
  type SourceSurvey,
  type SourceTopic,
  type SourceTopicConfig,
} from '../../../src/link/ports/index.ts'
import { isUnrelated, openTransactionsOf } from './consumer-view.ts'
import { type NetworkFaults, SimulatedFetch } from './simulated-fetch.ts'
import type { SimulatedProcess } from './simulated-process.ts'
import type { SourceLog } from './source-log.ts'
import type { SourceModel, SourceTopicModel } from './source-model.ts'

export interface SourceParts {
  readonly model: SourceModel
  readonly process: SimulatedProcess
  readonly faults: NetworkFaults
  readonly hasLateAcls: boolean
}

/** `modelAt`: the cluster at an address. */
export const simulatedSources = (
  parts: Omit<SourceParts, 'model'>,
  modelAt: (address: string) => SourceModel,
): SourceClusterFactory => ({
  open: ({ bootstrapServers }) => new SimulatedSourceCluster({ ...parts, model: modelAt(bootstrapServers[0] ?? '') }),
})

/** Effective values: overrides over what this cluster has for every topic. */
export const sourceDefaults: ReadonlyMap<string, string> = new Map([
  ['max.message.bytes', '2000000'],
  ['cleanup.policy', 'delete'],
  ['retention.ms', '604800000'],
  ['delete.retention.ms', '86400000'],
])

const configsOf = ({ configs }: SourceTopicModel): Map<string, SourceTopicConfig> =>
  new Map(
    [...sourceDefaults].map(([key, value]) => [
      key,
      { value: configs.get(key) ?? value, overridden: configs.has(key) },
    ]),
  )

class SimulatedSourceCluster implements SourceCluster {
  readonly #parts: SourceParts
  readonly #fetches = new Map<string, SimulatedFetch>()
  #closed = false

  constructor(parts: SourceParts) {
    this.#parts = parts
  }

  async describeCluster(signal?: AbortSignal) {
    await this.#query(signal)
    return { clusterId: this.#parts.model.clusterId, brokers: [] }
  }

  async probe(_topics: readonly string[], signal?: AbortSignal) {
    return { clusterId: (await this.describeCluster(signal)).clusterId, unreachable: undefined }
  }

  async survey(signal?: AbortSignal): Promise<SourceSurvey> {
    const address = 'source:9092'
    try {
      const { clusterId } = await this.describeCluster(signal)
      const { topics: all, forbidden } = this.#parts.model
      const names = [...all.keys()].filter(name => !forbidden.has(name))
      const topics = { names, unreadable: [], configsError: undefined }
      const bootstrap = [{ address, error: undefined }]
      return { bootstrap, clusterId, missingApis: [], brokers: [{ id: 1, address, error: undefined }], topics }
    } catch (error) {
      if (!(error instanceof SourceError)) throw error
      return { bootstrap: [{ address, error }], clusterId: undefined, missingApis: [], brokers: [], topics: undefined }
    }
  }

  async replicationFactor({ replicas }: SourceTopic): Promise<number> {
    return replicas?.length ?? 1
  }

  async describeTopics(names: readonly string[] | 'all', signal?: AbortSignal): Promise<SourceTopic[]> {
    const { topics, forbidden, describedMs, clock } = this.#parts.model
    await this.#query(signal)
    for (const topic of topics.values()) if (names === 'all' && forbidden.has(topic.name)) topic.wasHidden = true
    const wanted = names === 'all' ? [...topics.keys()].filter(name => !forbidden.has(name)) : names
    return wanted.flatMap(name => {
      if (forbidden.has(name)) throw new SourceError('authorization', `the link may not describe ${name}`)
      const topic = topics.get(name)
      if (!topic) return []
      for (const log of topic.partitions) if (!describedMs.has(log)) describedMs.set(log, clock.monotonicMs())
      const partitions = topic.partitions.map(({ leaderEpoch }, partition) => ({ partition, leader: 1, leaderEpoch }))
      return [{ name, topicId: topic.topicId, internal: false, partitions }]
    })
  }

  async describeTopicConfigs(names: readonly string[], signal?: AbortSignal) {
    await this.#query(signal)
    const { topics } = this.#parts.model
    return new Map(
      names.flatMap(name => {
        const topic = topics.get(name)
        return topic ? [[name, configsOf(topic)] as const] : []
      }),
    )
  }

  async openTransactions(topic: string, partitions: readonly number[], signal?: AbortSignal) {
    await this.#query(signal)
    const transactions = partitions.flatMap(partition =>
      openTransactionsOf(this.#log(topic, partition).batches).map(({ producerId, firstOffset: startOffset }) => ({
        partition,
        producerId,
        startOffset,
        transactionalId: undefined,
        state: isUnrelated(producerId) ? 'Ongoing' : 'PrepareCommit',
      })),
    )
    return { transactions }
  }

  async transactionalIdOf(producerId: bigint) {
    return `application-${producerId}`
  }

  async transactionalProducers() {
    return []
  }

  async transactionalWriters() {
    return { transactionalIds: [], unnamed: 0 }
  }

  whileResponding<T>(work: () => Promise<T>): Promise<T> {
    return work()
  }

  readonly producer: SourceProducer = {
    send: async ({ name, topicId }, { partition, records }) => {
      const { model, process, faults } = this.#parts
      const travel = () => sleep(process.clock, Math.round(process.random() ** 3 * (1500 + faults.latencyMsMax)))
      const rejected = (errorCode: number) => ({ kind: 'rejected', errorCode, message: '', recordErrors: [] }) as const
      if (model.outage || this.#closed) return { kind: 'unsent', message: 'simulated: no connection' }
      await travel()
      const topic = model.topics.get(name)
      const log = topic?.topicId === topicId ? topic.partitions[partition] : undefined
      if (!log) return rejected(ErrorCode.UNKNOWN_TOPIC_ID)
      if (model.isBlocked(name)) return rejected(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      const baseOffset = log.produce(records)
      log.sample(model.clock.monotonicMs())
      model.wake()
      await travel()
      if (process.random() < faults.lostResponseRate) return { kind: 'unknown', message: 'simulated: no response' }
      return { kind: 'written', baseOffset, logAppendTimeMs: -1n, logStartOffset: -1 }
    },
  }

  readonly admin: SourceAdmin = {
    hiddenGroups: async () => [],
    mayAlterAcls: async () => true,
    createAcls: (acls, signal) => this.#replaceAcls(acls, acls, signal),
    deleteAcls: (acls, signal) => this.#replaceAcls(acls, [], signal),
    aclsByBroker: async (principal, signal) => {
      await this.#query(signal)
      const { acls, enforcedAcls } = this.#parts.model
      return new Map(
        [acls, enforcedAcls].map((all, index) => [index + 1, all.filter(acl => acl.principal === principal)]),
      )
    },
    logEndOffsets: async (topics, signal) => {
      await this.#query(signal)
      const endsOf = (topic: string) => this.#topic(topic).partitions.map(({ logEndOffset }) => logEndOffset)
      return new Map(topics.map(topic => [topic, endsOf(topic)]))
    },
    partitionSize: async () => 0,
    lastTimestamps: async () => new Map(),
    unfinishedTransactions: async () => [],
    version2TransactionalIds: async () => [],
    ownUserNames: async () => [],
    scramUsers: async () => new Map(),
    clientQuotas: async () => [],
  }

  async #replaceAcls(removed: readonly AclBinding[], added: readonly AclBinding[], signal: AbortSignal): Promise<void> {
    if (removed.length === 0) return
    const { model, process, hasLateAcls } = this.#parts
    const texts = new Set(removed.map(aclText))
    const lagMs = Math.round(process.random() ** 3 * 1500)
    const apply = () => model.changeAcls([...model.acls.filter(acl => !texts.has(aclText(acl))), ...added], lagMs)
    await this.#query(signal)
    if (hasLateAcls && added.length > 0 && process.random() < 0.3) {
      model.clock.after(Math.round(process.random() * 20_000), apply)
      throw new SourceError('timeout', 'simulated: the request is delayed')
    }
    apply()
    await this.#query(signal)
  }

  async describeAcls(signal?: AbortSignal) {
    await this.#query(signal)
    const { model, process } = this.#parts
    return { kind: 'acls', acls: process.random() < 0.5 ? model.acls : model.enforcedAcls } as const
  }

  async listGroups(signal?: AbortSignal) {
    await this.#query(signal)
    const ids = [...this.#parts.model.groups.keys()]
    return { groups: ids.map(groupId => ({ groupId, protocolType: 'consumer', type: 'classic' })) }
  }

  async shareGroupOffsets(): Promise<undefined> {}

  async groupOffsets(groupIds: readonly string[], signal?: AbortSignal) {
    await this.#query(signal)
    const { groups } = this.#parts.model
    const offsets = new Map(groupIds.map(groupId => [groupId, [...(groups.get(groupId)?.values() ?? [])]]))
    return { offsets, failures: new Map<string, SourceError>() }
  }

  async groupConfigs(groupIds: readonly string[]) {
    return new Map(groupIds.map(groupId => [groupId, { kind: 'unsupported' } as const]))
  }

  async groupMembers() {
    return { hasMembers: false, members: [] }
  }

  /** The model's commits belong to no transaction. */
  async stableGroupOffsets(groups: readonly { groupId: string }[], signal?: AbortSignal) {
    const groupIds = groups.map(({ groupId }) => groupId)
    return { ...(await this.groupOffsets(groupIds, signal)), pending: [] }
  }

  async listOffsets(topic: string, partitions: readonly number[], query: Parameters<SourceCluster['listOffsets']>[2]) {
    await this.#query(query.signal)
    return new Map(
      partitions.map(partition => {
        const log = this.#log(topic, partition)
        if (query.spec === 'earliest') return [partition, log.logStartOffset]
        const { spec } = query
        const found =
          typeof spec === 'object' && log.batches.find(({ header }) => header.maxTimestamp >= spec.timestampMs)
        if (found) return [partition, Math.max(log.logStartOffset, found.header.baseOffset)]
        if (log.lacksHighWatermark) throw new SourceError('retriable', 'simulated: OFFSET_NOT_AVAILABLE')
        return [partition, query.isolation === 'read_committed' ? log.lastStableOffset : log.highWatermark]
      }),
    )
  }

  async topicEnds(
    name: string,
    { includesUnreplicated, partitions, signal }: Parameters<SourceCluster['topicEnds']>[1],
  ) {
    const [topic] = await this.describeTopics([name], signal)
    if (!topic) throw new SourceError('unknown-topic', `the source has no topic ${name}`)
    await this.#query(signal)
    if (this.#parts.model.topics.get(name)?.topicId !== topic.topicId)
      throw new SourceError('unknown-topic', `topic ${name} was recreated`)
    const ends = (partitions ?? [...topic.partitions.keys()]).map(partition => {
      const { logEndOffset, highWatermark, leaderEpoch } = this.#log(name, partition)
      return { offset: includesUnreplicated ? logEndOffset : highWatermark, leaderEpoch }
    })
    return { topicId: topic.topicId, ends }
  }

  async readBatches(topic: string, partition: number, range: Parameters<SourceCluster['readBatches']>[2]) {
    await this.#query(range.signal)
    const log = this.#log(topic, partition)
    if (range.offset < log.logStartOffset || range.offset > log.logEndOffset)
      throw new SourceError('protocol', `offset ${range.offset} is out of range`)
    return log.read(range.offset, Math.ceil(range.maxBytes / 20_000))
  }

  async endOfEpoch(topic: string, partition: number, request: Parameters<SourceCluster['endOfEpoch']>[2]) {
    await this.#query(request.signal)
    return this.#log(topic, partition).endOfEpoch(request.epoch)
  }

  readonly fetcher = {
    start: (topic: string, partition: number, sink: ConstructorParameters<typeof SimulatedFetch>[0]['sink']) => {
      const key = `${topic}-${partition}`
      if (this.#closed || this.#fetches.has(key)) return
      const fetch = new SimulatedFetch({ topic, partition, sink }, this.#parts)
      this.#fetches.set(key, fetch)
      void fetch.ended.then(() => {
        if (this.#fetches.get(key) === fetch) this.#fetches.delete(key)
      })
    },
    stop: async (topic: string, partition: number) => {
      await this.#fetches.get(`${topic}-${partition}`)?.stop()
    },
    limitRate: () => {},
    waitsForLine: () => false,
    bindingLimit: () => undefined,
    heldBackMs: 0,
  }

  async close(): Promise<void> {
    this.#closed = true
    await Promise.all([...this.#fetches.values()].map(fetch => fetch.stop()))
  }

  /** A question and its answer on their way. The state of the source is that of the moment between the two. */
  async #query(signal: AbortSignal | undefined): Promise<void> {
    const { process, faults, model } = this.#parts
    await sleep(process.clock, Math.round(process.random() ** 3 * faults.latencyMsMax), signal)
    if (signal?.aborted || this.#closed) throw new SourceError('retriable', 'given up')
    if (model.outage) throw new SourceError(model.outage, 'simulated: nobody answers')
    if (process.random() < faults.lostResponseRate) throw new SourceError('timeout', 'simulated: the answer was lost')
  }

  #topic(name: string): SourceTopicModel {
    const found = this.#parts.model.topics.get(name)
    if (!found) throw new SourceError('unknown-topic', `the source has no topic ${name}`)
    return found
  }

  #log(topic: string, partition: number): SourceLog {
    const found = this.#topic(topic).partitions[partition]
    if (!found) throw new SourceError('unknown-topic', `the source has no partition ${topic}-${partition}`)
    return found
  }
}
