/**
 * The destination cluster in memory: topics, logs, producer ids and the state topic outlive the processes that use
 * them.
 */

import { type KafkaReplicas, producerHandOver } from '../../adapters/destination/producer-hand-over.ts'
import { randomUuid, type Uuid } from '../../core/uuid.ts'
import { checkReplacement, type TruncationEvidence } from '../../core/vocabulary/evidence.ts'
import { aclText } from '../ports/acl-names.ts'
import {
  type AclBinding,
  type AclRefusal,
  type ClusterAcls,
  type CreateTopicFailure,
  type CreateTopicOptions,
  type CreateTopicResult,
  DeletionRefused,
  type DestinationAdapter,
  type DestinationAdmin,
  type DestinationTopic,
  type DestinationTopicConfig,
  type GroupCommit,
  type GroupOffset,
  NotLinkCoordinator,
  type StateLog,
  type StateRecord,
  type Takeover,
  type Throttle,
} from '../ports/index.ts'
import type { CrashingProcess } from './crashing-process.ts'
import { FakeBrokers } from './fake-brokers.ts'
import { FakeFence } from './fake-fence.ts'
import { FakeGroupConfigs, type FakeGroups, readableGroups, removeMembers, writeOffsets } from './fake-groups.ts'
import { FakeHolds, type Leads } from './fake-holds.ts'
import { FakeMirrorLog, FakePartition, ledByKafka } from './fake-mirror-log.ts'

interface FakeTopic extends DestinationTopic {
  partitions: number
  replicas?: number
  configs: ReadonlyMap<string, string>
  readonly logs: FakePartition[]
}

export class FakeCluster {
  readonly clusterId: string
  readonly topics = new Map<Uuid, FakeTopic>()
  readonly fence = new FakeFence(this.topics)
  readonly holds = new FakeHolds(this.topics)
  /** Principals of which ACLs are neither created nor deleted, and of whom it was tried. */
  readonly refusedAcls = new Set<string>()
  readonly brokers = new FakeBrokers(this.topics)
  readonly requestedFactors = new Map<string, number>()
  /** Names of topics that a policy forbids. */
  readonly refusedTopics = new Set<string>()
  /** While it is set, the mutation quota refuses every creation. */
  throttle: Throttle | undefined
  /** The results of the next creations. */
  readonly creationFailures: CreateTopicFailure[] = []
  /** Delays the next creation. */
  beforeCreation: (() => Promise<void>) | undefined
  readonly triedAcls: string[] = []
  /** False for a destination that can neither truncate a log nor take over a topic. */
  canTruncate = true
  /** If set, the cluster takes topics over as a client does, and these producers have an open transaction in each. */
  openProducers: ReadonlySet<bigint> | undefined
  /** Of logs that are made from now on. */
  stampsEpochs = false
  /** Names of topics whose logs cannot be looked at now. */
  readonly unreachable = new Set<string>()
  acls: ClusterAcls = { kind: 'acls', acls: [] }
  /** Only the comparison of access sees it. */
  deniesWithoutAcl = false
  /** Groups of this cluster: offsets by topic/partition, and whether members hold the group. */
  readonly groups: FakeGroups = new Map()
  readonly shareGroups: FakeGroups = new Map()
  /** Only the deletion itself shows that a policy has `forbidden` it. */
  deletions: 'allowed' | 'disabled' | 'forbidden' = 'allowed'
  /** Why every new topic is refused. */
  refusalOfAll: string | undefined
  /** The names for which the node lacks CREATE. */
  readonly deniedTopics = new Set<string>()
  readonly groupConfigs = new FakeGroupConfigs()
  /** New topics that the node has not polled yet. */
  readonly unpolledTopics = new Set<string>()
  topicRefresh: 'works' | 'fails' | 'lags' = 'works'
  /** Stands for a change that the node has not polled yet. */
  onConfigRefresh: ((topicId: Uuid) => void) | undefined
  /** Appends to the state and status logs fail, and take effect with the next one that succeeds. */
  areAppendsInDoubt = false
  readonly stateRecords: StateRecord[] = []
  /** What this cluster publishes. */
  readonly statusRecords: StateRecord[] = []
  /** Every producer id handed out later is above. */
  producerIdFloor = -1n
  /** Brokers of a joined cluster hold the producer ids below this one. */
  brokerProducerIdEnd = 0n
  /** The names of the topics whose configs the node has never been able to read. */
  readonly unreadableConfigs = new Set<string>()
  readonly defaultConfigs = new Map<string, string | null>([
    ['max.message.bytes', '1048588'],
    ['cleanup.policy', 'delete'],
    ['message.timestamp.type', 'CreateTime'],
    ['retention.ms', '604800000'],
    ['retention.bytes', '-1'],
  ])
  /** What the coordinators of this cluster do with open transactions in a topic; by default they know of none. */
  coordinator: (topic: string) => { readonly aborted: number; readonly ending: number } = () => ({
    aborted: 0,
    ending: 0,
  })
  readonly #listeners = new Set<() => void>()

  constructor(clusterId = 'destination-cluster') {
    this.clusterId = clusterId
  }

  topicNamed(name: string): FakeTopic | undefined {
    return this.topics.values().find(topic => topic.name === name)
  }

  /** Somebody creates a topic. */
  addTopic(name: string, partitions: number, configs: ReadonlyMap<string, string> = new Map()): FakeTopic {
    const logs = Array.from({ length: partitions }, () => this.#newPartition())
    const topic = { name, topicId: randomUuid(), partitions, configs, logs }
    this.topics.set(topic.topicId, topic)
    this.#changed()
    return topic
  }

  #newPartition(): FakePartition {
    const partition = new FakePartition()
    partition.stampsEpochs = this.stampsEpochs
    return partition
  }

  growTopic(topicId: Uuid, count: number): void {
    const topic = this.topics.get(topicId)
    if (!topic) throw new Error(`topic ${topicId} does not exist`)
    while (topic.logs.length < count) {
      const log = this.#newPartition()
      log.lead(this.holds.of(topicId, topic.logs.length))
      topic.logs.push(log)
    }
    topic.partitions = topic.logs.length
    this.#changed()
  }

  changeAcls(change: (acls: readonly AclBinding[]) => AclBinding[]): void {
    if (this.acls.kind === 'acls') this.acls = { ...this.acls, acls: change(this.acls.acls) }
  }

  /** Those that are refused stay as they are. */
  #tryAcls(acls: readonly AclBinding[], change: (acl: AclBinding) => void): AclRefusal[] {
    return acls.flatMap(acl => {
      this.triedAcls.push(acl.principal)
      if (this.refusedAcls.has(acl.principal)) return [{ acl, message: `no ACL of ${acl.principal}` }]
      change(acl)
      return []
    })
  }

  alterConfigs(topicId: Uuid, changes: ReadonlyMap<string, string | null>): void {
    const topic = this.topics.get(topicId)
    if (!topic) throw new Error(`topic ${topicId} does not exist`)
    const configs = new Map(topic.configs)
    for (const [key, value] of changes) {
      if (value === null) configs.delete(key)
      else configs.set(key, value)
    }
    topic.configs = configs
  }

  /** Somebody commits who is no member. */
  commit(groupId: string, offsets: readonly GroupOffset[]): GroupCommit {
    return writeOffsets(this.groups, groupId, offsets)
  }

  /** Somebody deletes a topic. */
  deleteTopic(name: string): void {
    const topic = this.topicNamed(name)
    if (topic) this.topics.delete(topic.topicId)
    for (const { offsets } of [...this.groups.values(), ...this.shareGroups.values()])
      for (const [place, offset] of offsets) if (offset.topic === name) offsets.delete(place)
    this.#changed()
  }

  /** The machine was switched off: what was not flushed is gone. */
  loseUnflushed(): void {
    for (const topic of this.topics.values()) for (const log of topic.logs) log.loseUnflushed()
    this.#listeners.clear()
    this.fence.forget()
  }

  destination(process: CrashingProcess, leads: Leads = () => true): DestinationAdapter {
    const cluster = this
    const fence = this.fence.of(process)
    const open = (topicId: Uuid, partition: number) => this.#openLog(process, topicId, partition)
    const openLog = async (topicId: Uuid, partition: number) => {
      const log = await open(topicId, partition)
      const { isLedByKafka, isUnreachable } = this.topics.get(topicId)?.logs[partition] ?? {}
      if (isUnreachable) throw new Error(`the leader of partition ${partition} does not respond`)
      return isLedByKafka ? ledByKafka(log) : log
    }
    const truncate = async (topicId: Uuid, partition: number, offset: number, evidence: TruncationEvidence) => {
      const log = await open(topicId, partition)
      await log.truncate(offset, evidence)
      await log.flush()
    }
    const takeover: Takeover = {
      takeOver: fence.takeOver,
      abortTransactions: topic => process.effect('abort transactions', () => this.coordinator(topic)),
      appendAbortMarkers: async (...place) => (await (await open(...place)).abortOpenTransactions()).length,
      configKeysOf: topicId => [...(this.topics.get(topicId)?.configs.keys() ?? [])],
      deletionRefusal: async () => (this.deletions === 'disabled' ? 'delete.topic.enable is false' : undefined),
      removeReplaced: async ({ name }, evidence) => {
        checkReplacement(name, evidence)
        if (this.deletions !== 'allowed') throw new DeletionRefused(`deletions are ${this.deletions}`)
        await process.effect('delete topic', () => this.deleteTopic(name))
      },
      get adoption() {
        const { openProducers: open } = cluster
        return open && { refusal: async () => undefined, pendingTransactions: async () => open, adopt: async () => {} }
      },
      get transfer() {
        return cluster.fence.isExternal ? fence : undefined
      },
    }
    const brokers: KafkaReplicas = {
      ...fence,
      deposeOtherNodes: async () => {},
      replicaAhead: async () => undefined,
      producerIds: async (topicId, partition) => this.topics.get(topicId)?.logs[partition]?.producerIds(0) ?? [],
    }
    return {
      clusterId: this.clusterId,
      topic: name => (this.unpolledTopics.has(name) ? undefined : this.topicNamed(name)),
      topicNames: () => [...this.topics.values()].map(({ name }) => name),
      topicById: topicId => this.topics.get(topicId),
      defaultTopicConfig: key => this.defaultConfigs.get(key),
      topicConfig: (topicId, key) => this.#topicConfig(topicId, key),
      alterTopicConfigs: (topicId, changes) =>
        process.effect('alter topic configs', () => this.alterConfigs(topicId, changes)),
      createTopic: (request, options) => this.#createTopic(process, request, options),
      createPartitions: async (topicId, count) => {
        await process.effect('create partitions', () => this.growTopic(topicId, count))
      },
      onTopicsChanged: listener => {
        this.#listeners.add(listener)
        return () => this.#listeners.delete(listener)
      },
      leads,
      holdBack: this.holds.isSupported ? this.holds.start(process, leads) : undefined,
      replicaRules: this.brokers,
      refreshTopics: async () => {
        if (this.topicRefresh === 'works') this.unpolledTopics.clear()
        return this.topicRefresh !== 'fails'
      },
      refreshTopicConfigs: async topicId => this.onConfigRefresh?.(topicId),
      refreshAcls: async () => {},
      conditions: () => [],
      previewMirror: async () => [],
      refusalWithoutFence: async () => undefined,
      needsOverride: (key, value) => this.fence.isExternal || this.defaultConfigs.get(key) !== value,
      appender: {
        isolation: 'read_uncommitted',
        comparison: 'batch',
        receivesProduce: true,
        get tracksLeaderEpochs() {
          return cluster.fence.isExternal
        },
        open,
        truncate: this.canTruncate ? truncate : undefined,
        truncationRefusal: async () => undefined,
      },
      takeover,
      openNodeLog: async (topicId, partition) => {
        const name = this.topics.get(topicId)?.name ?? ''
        if (this.unreachable.has(name)) throw new Error(`the node that leads ${name}-${partition} does not answer`)
        if (this.fence.takenAway.has(`${topicId}/${partition}`)) throw new Error(`no node leads ${name}-${partition}`)
        return await open(topicId, partition)
      },
      openLog,
      acls: () => this.acls,
      createAcls: acls =>
        process.effect('create ACLs', () =>
          this.#tryAcls(acls, created => this.changeAcls(present => [...present, created])),
        ),
      deleteAcls: acls =>
        process.effect('delete ACLs', () =>
          this.#tryAcls(acls, gone =>
            this.changeAcls(present => present.filter(acl => aclText(acl) !== aclText(gone))),
          ),
        ),
      hasLogin: user => user === 'known',
      describeAccess: async () => ({
        rules:
          this.acls.kind === 'acls'
            ? { allowsIfNoAcl: !this.deniesWithoutAcl, ...this.acls }
            : { kind: 'no-authorizer' },
        scramUsers: new Map([['known', [1]]]),
        quotas: [],
        ownPrincipals: ['User:node'],
        usesIam: false,
      }),
      groups: { ...readableGroups(this.groups), retentionMs: 10 * 60_000 },
      shareGroups: readableGroups(this.shareGroups),
      groupConfigs: async groupIds => this.groupConfigs.read(groupIds),
      alterGroupConfigs: (groupId, changes) =>
        process.effect('alter group configs', () => this.groupConfigs.alter(groupId, changes)),
      setShareGroupOffsets: (groupId, offsets) =>
        process.effect('set share group offsets', () => writeOffsets(this.shareGroups, groupId, offsets)),
      removeGroupMembers: (groupId, members) =>
        process.effect('remove group members', () => removeMembers(this.groups, groupId, members)),
      commitGroupOffsets: (groupId, offsets) =>
        process.effect('commit group offsets', () => this.commit(groupId, offsets)),
      handOver: producerHandOver({
        openLog,
        mayUseProducerId: id =>
          this.brokerProducerIdEnd > 0n || this.fence.isExternal
            ? id < this.brokerProducerIdEnd
            : id <= this.producerIdFloor,
        raiseProducerIds: producerId =>
          process.effect('raise producer ids', () => {
            if (producerId > this.producerIdFloor) this.producerIdFloor = producerId
          }),
        complete: fence.complete,
        get brokers() {
          return cluster.fence.isExternal ? brokers : undefined
        },
      }),
      get fence() {
        return cluster.fence.isExternal ? fence : undefined
      },
    }
  }

  stateLog(process: CrashingProcess): StateLog {
    return this.#log(process, { name: 'state', records: this.stateRecords })
  }

  statusLog(process: CrashingProcess): StateLog {
    return this.#log(process, { name: 'status', records: this.statusRecords })
  }

  #log(process: CrashingProcess, { name, records: kept }: { name: string; records: StateRecord[] }): StateLog {
    let replay: ((records: readonly StateRecord[]) => void) | undefined
    let known = 0
    const unconfirmed: StateRecord[] = []
    return {
      open: async onRecords => {
        replay = onRecords
        known = kept.length
        if (known > 0) onRecords([...kept])
      },
      append: records =>
        process.effect(`append ${name}`, () => {
          if (known !== kept.length) throw new NotLinkCoordinator('another process wrote it')
          unconfirmed.push(...records)
          if (this.areAppendsInDoubt) throw new Error('the append has timed out')
          kept.push(...unconfirmed)
          known = kept.length
          replay?.(unconfirmed.splice(0))
        }),
      close: async () => {},
    }
  }

  #topicConfig(topicId: Uuid, key: string): DestinationTopicConfig | undefined {
    const topic = this.topics.get(topicId)
    const inherited = this.defaultConfigs.get(key)
    if (!topic || inherited === undefined || this.unreadableConfigs.has(topic.name)) return undefined
    const override = topic.configs.get(key)
    return { value: override ?? inherited, overridden: override !== undefined, inherited }
  }

  async #createTopic(
    process: CrashingProcess,
    request: Parameters<DestinationAdmin['createTopic']>[0],
    { validateOnly, onThrottled, vacate }: CreateTopicOptions,
  ): Promise<CreateTopicResult> {
    const { name, partitions, configs } = request
    this.requestedFactors.set(name, request.replicationFactor)
    const beforeCreation = validateOnly ? undefined : this.beforeCreation
    if (beforeCreation) this.beforeCreation = undefined
    if (beforeCreation) await beforeCreation()
    const reason = this.creationFailures.shift()
    if (reason) return { ok: false, reason, message: reason }
    if (this.deniedTopics.has(name)) return { ok: false, reason: 'failed', message: 'it is denied', isDenied: true }
    await (await vacate?.())?.deleted
    if (this.topicNamed(name)) return { ok: false, reason: 'exists', message: 'it exists' }
    if (this.refusalOfAll) return { ok: false, reason: 'invalid', message: this.refusalOfAll }
    if (this.refusedTopics.has(name)) return { ok: false, reason: 'invalid', message: 'a policy forbids it' }
    if (partitions < 1) return { ok: false, reason: 'invalid', message: 'no partitions' }
    if (validateOnly) return { ok: true, topic: { name, topicId: randomUuid(), partitions } }
    while (this.throttle) {
      const { message } = this.throttle
      const isRetried = await onThrottled?.(this.throttle).catch(() => undefined)
      if (!isRetried) return { ok: false, reason: isRetried === false ? 'failed' : 'unknown', message }
    }
    const topic = await process.effect('create topic', () => {
      const added = this.addTopic(name, partitions, this.fence.configsOf(configs))
      added.replicas = this.brokers.factorOf(request)
      if (request.fence === 'forwarding') this.fence.forward(added.topicId)
      return added
    })
    return { ok: true, topic }
  }

  async #openLog(process: CrashingProcess, topicId: Uuid, partition: number): Promise<FakeMirrorLog> {
    const log = this.topics.get(topicId)?.logs[partition]
    if (!log) throw new Error(`partition ${partition} of ${topicId} is not open here`)
    return new FakeMirrorLog(log, process)
  }

  #changed(): void {
    for (const listener of this.#listeners) listener()
  }
}
