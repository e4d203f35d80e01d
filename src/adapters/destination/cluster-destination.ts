/**
 * The part of the destination adapter that both modes share: topics, configs and ACLs through the controller, and logs
 * through the replica set. LocalDestination and JoinedDestination extend it.
 */

import { configLayers, effectiveTopicConfig } from '../../broker/metadata/config-resolution.ts'
import type {
  Controller,
  CreatedTopic,
  ImageSubscriber,
  NewTopic,
  PartitionGrowth,
} from '../../broker/metadata/controller-port.ts'
import { lockstepNodes } from '../../broker/metadata/lockstep-nodes.ts'
import type { MetadataDelta } from '../../broker/metadata/metadata-delta.ts'
import {
  ConfigResourceType,
  configOverrides,
  type MetadataImage,
  type TopicImage,
  topicByName,
} from '../../broker/metadata/metadata-image.ts'
import { isRefusal } from '../../broker/metadata/missing-permission.ts'
import { topicConfigs } from '../../broker/metadata/topic-configs.ts'
import type { ReplicaSet } from '../../broker/replica/replica-set.ts'
import { ByteBudget } from '../../core/async/byte-budget.ts'
import { messageOf, OperationalError } from '../../core/errors.ts'
import { randomUuid, type Uuid } from '../../core/uuid.ts'
import { checkReplacement, type ReplacementEvidence } from '../../core/vocabulary/evidence.ts'
import type { GroupConfigResult, GroupConfigResults } from '../../core/vocabulary/group-config-result.ts'
import type { Warning } from '../../core/vocabulary/warnings.ts'
import { asValidation, outlastThrottle } from '../../kafka/network/mutation-quota.ts'
import { ErrorCode, errorName } from '../../kafka/protocol/errors.ts'
import type {
  AccessFacts,
  AclBinding,
  AclRefusal,
  Appender,
  ClusterAcls,
  CreateTopicFailure,
  CreateTopicOptions,
  CreateTopicResult,
  DestinationAdmin,
  DestinationTopic,
  DestinationTopicConfig,
  FormerLeaders,
  HoldBack,
} from '../../link/ports/index.ts'
import { accessOf, aclsOf, createAcls, deleteAcls } from './cluster-acls.ts'
import {
  type AlterTopicConfigs,
  type Command,
  configAlterations,
  configRequests,
  requireSuccess,
  topicCreations,
  topicGrowths,
} from './controller-batches.ts'
import { configRefusal } from './group-commit.ts'
import { LocalMirrorLog, type LogReclaim } from './mirror-log.ts'
import type { KafkaLog, LockstepLog } from './producer-logs.ts'
import { refusalOfProbe, requireDeleted } from './topic-deletion.ts'

export interface ClusterDestinationOptions {
  readonly brokerId: number
  /** The server's properties file: defaults of topic configs come from it. */
  readonly file: ReadonlyMap<string, string>
  readonly controller: Controller
  readonly replicas: Pick<ReplicaSet, 'lookup' | 'clock' | 'flushSoon' | 'storageFailed'> & {
    readonly held?: HoldBack
    readonly hiddenExports?: ReplicaSet['hiddenExports']
  }
  readonly groupOffsetRetentionMs: () => number
  /** `authorizer.class.name` is set: ACLs have an effect. */
  readonly hasAuthorizer: boolean
  /** Present if other brokers can lead a mirror partition. */
  readonly reclaim?: LogReclaim
}

/** Broker ids by partition, with the preferred leader first. If it is empty, the controller chooses. */
export type Assignments = ReadonlyMap<number, readonly number[]>

/** Mirror logs that are flushed or given markers at the same time. */
const DISK_SLOTS = 32

/** The periodic tasks read a dozen configs of every mirror. This is valid while the image's topics and configs stay. */
interface ConfigCache {
  readonly image: MetadataImage
  readonly overrides: Map<Uuid, ReadonlyMap<string, string>>
}

type TopicRequest = Parameters<DestinationAdmin['createTopic']>[0]

/** Must be the controller's last subscriber, so that the logs of a new topic are open when the engine is notified. */
export abstract class ClusterDestination implements ImageSubscriber {
  readonly name = 'destination'
  readonly appender: Appender
  protected readonly validateTopic: Command<NewTopic, CreatedTopic>
  readonly #createTopic: Command<NewTopic, CreatedTopic>
  readonly #growTopic: Command<PartitionGrowth>
  readonly #alterConfigs: AlterTopicConfigs
  readonly #alterGroupConfigs: ReturnType<typeof configRequests>
  readonly #options: ClusterDestinationOptions
  #cache: ConfigCache | undefined
  /** Valid for one image only, because a joined node's file follows the Kafka brokers. */
  #defaults: { readonly image: MetadataImage; readonly values: Map<string, string | null> } | undefined
  readonly #diskSlots = new ByteBudget(DISK_SLOTS)
  readonly #listeners = new Set<() => void>()

  constructor(options: ClusterDestinationOptions) {
    this.#options = options
    this.appender = {
      isolation: 'read_uncommitted',
      comparison: 'batch',
      tracksLeaderEpochs: options.reclaim !== undefined,
      receivesProduce: true,
      open: (topicId, partition) => this.openMirrorLog(topicId, partition),
      truncate: async (topicId, partition, offset, evidence) => {
        const log = await this.openMirrorLog(topicId, partition)
        await log.truncate(offset, evidence)
        await log.flush()
      },
      truncationRefusal: async (topicId, partition, offset) =>
        await options.reclaim?.truncationRefusal?.({ topicId, partition, offset }),
    }
    this.validateTopic = topicCreations(options.controller, { validateOnly: true })
    this.#createTopic = topicCreations(options.controller, { validateOnly: false })
    this.#growTopic = topicGrowths(options.controller)
    this.#alterConfigs = configAlterations(options.controller)
    this.#alterGroupConfigs = configRequests(options.controller, { validateOnly: false }, ConfigResourceType.GROUP)
  }

  get holdBack(): HoldBack | undefined {
    return this.#options.replicas.held
  }

  get formerLeaders(): FormerLeaders | undefined {
    const {
      brokerId: nodeId,
      controller,
      replicas: { hiddenExports },
    } = this.#options
    return (
      hiddenExports && {
        nodeId,
        nodeIds: () => lockstepNodes(controller.image).map(({ brokerId }) => brokerId),
        exportsOf: topicId => hiddenExports.of(topicId, controller.image.topics.get(topicId)?.partitions.length ?? 0),
      }
    )
  }

  get clusterId(): string {
    return this.#options.controller.image.clusterId
  }

  topic(name: string): DestinationTopic | undefined {
    return viewOf(topicByName(this.#options.controller.image, name))
  }

  topicNames(): string[] {
    return [...this.#options.controller.image.topics.values()].map(({ name }) => name)
  }

  /** The metadata image is always current, as are the ACLs. */
  async refreshTopics(): Promise<boolean> {
    return true
  }

  async refreshTopicConfigs(): Promise<void> {}

  async refreshAcls(): Promise<void> {}

  /** Every mirror is an exact copy. */
  async previewMirror(): Promise<readonly Warning[]> {
    return []
  }

  topicById(topicId: Uuid): DestinationTopic | undefined {
    return viewOf(this.#options.controller.image.topics.get(topicId))
  }

  defaultTopicConfig(key: string): string | null | undefined {
    const { image } = this.#options.controller
    if (this.#defaults?.image !== image) this.#defaults = { image, values: new Map() }
    const defaults = this.#defaults.values
    const config = defaults.has(key) ? undefined : topicConfigs.get(key)
    const { brokerId, file } = this.#options
    if (config) defaults.set(key, effectiveTopicConfig(config, configLayers(image, { brokerId, file })) ?? null)
    return defaults.get(key)
  }

  #configs(): ConfigCache {
    const { image } = this.#options.controller
    if (this.#cache?.image.configs !== image.configs || this.#cache.image.topics !== image.topics)
      this.#cache = { image, overrides: new Map() }
    return this.#cache
  }

  topicConfig(topicId: Uuid, key: string): DestinationTopicConfig | undefined {
    const { image, overrides } = this.#configs()
    const name = overrides.has(topicId) ? undefined : image.topics.get(topicId)?.name
    if (name !== undefined) overrides.set(topicId, configOverrides(image, { type: ConfigResourceType.TOPIC, name }))
    const ofTopic = overrides.get(topicId)
    const inherited = this.defaultTopicConfig(key)
    if (!ofTopic || inherited === undefined) return undefined
    const override = ofTopic.get(key)
    return { value: override ?? inherited, overridden: override !== undefined, inherited }
  }

  async alterTopicConfigs(topicId: Uuid, changes: ReadonlyMap<string, string | null>): Promise<void> {
    const { controller } = this.#options
    const topic = controller.image.topics.get(topicId)
    if (!topic) throw new Error(`topic ${topicId} does not exist on this cluster`)
    await this.#alterConfigs(topic.name, changes)
  }

  async groupConfigs(groupIds: readonly string[]): Promise<GroupConfigResults> {
    const { image } = this.#options.controller
    return new Map(
      groupIds.map((name): [string, GroupConfigResult] => {
        const overrides = configOverrides(image, { type: ConfigResourceType.GROUP, name })
        return [
          name,
          { kind: 'configs', overrides, ignored: [...overrides.keys()].filter(key => this.ignoresGroupConfig(key)) },
        ]
      }),
    )
  }

  protected ignoresGroupConfig(_key: string): boolean {
    return false
  }

  async alterGroupConfigs(groupId: string, changes: ReadonlyMap<string, string | null>): Promise<string | undefined> {
    return configRefusal(groupId, await this.#alterGroupConfigs(groupId, changes))
  }

  async createTopic(request: TopicRequest, options: CreateTopicOptions): Promise<CreateTopicResult> {
    try {
      const replicationFactor = await this.replicationFactorOf(request, options)
      // Each attempt places the topic again, because nodes and brokers can change during a throttle.
      const attempt = async (): Promise<CreatedTopic> => {
        let topic: NewTopic = { ...request, replicationFactor, assignments: new Map() }
        const assignments = await this.placeTopic(topic)
        if (assignments.size > 0) topic = { ...topic, assignments, partitions: -1, replicationFactor: -1 }
        if (options.validateOnly) return asValidation(await this.validateTopic(topic))
        const { deleted } = (await options.vacate?.()) ?? {}
        if (!deleted) return await this.#createTopic(topic)
        // Clients learn of the deletion as soon as this node does, so the creation must already be on its way.
        const [, early] = await Promise.all([deleted, this.#createTopic(topic)])
        return early.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS ? await this.#createTopic(topic) : early
      }
      const { errorCode, errorMessage, name, topicId } = await outlastThrottle(attempt, options.onThrottled)
      if (errorCode === ErrorCode.NONE) return { ok: true, topic: { name, topicId, partitions: request.partitions } }
      return {
        ok: false,
        reason: creationFailures.get(errorCode) ?? 'failed',
        message: errorMessage ?? errorName(errorCode),
        ...(isRefusal(errorCode) && { isDenied: true }),
      }
    } catch (error) {
      const message = messageOf(error)
      if (error instanceof Error && error.cause === ErrorCode.TOPIC_ALREADY_EXISTS)
        return { ok: false, reason: 'exists', message }
      const mayExist = (error instanceof OperationalError && error.retriable) || this.topic(request.name) !== undefined
      // The search for the default replication factor throws the controller's error code as its cause.
      const isDenied = error instanceof Error && typeof error.cause === 'number' && isRefusal(error.cause)
      return { ok: false, reason: mayExist ? 'unknown' : 'failed', message, ...(isDenied && { isDenied }) }
    }
  }

  configKeysOf(topicId: Uuid): readonly string[] {
    return [...topicConfigs.keys()].filter(key => this.topicConfig(topicId, key)?.overridden)
  }

  async deletionRefusal(_topic: string): Promise<string | undefined> {
    const [result] = await this.#options.controller.deleteTopics([{ name: null, topicId: randomUuid() }])
    return refusalOfProbe(result)
  }

  async removeReplaced(topic: Omit<DestinationTopic, 'partitions'>, evidence: ReplacementEvidence): Promise<void> {
    checkReplacement(topic.name, evidence)
    const [result] = await this.#options.controller.deleteTopics([{ name: null, topicId: topic.topicId }])
    requireDeleted(topic.name, result)
    if (this.topicById(topic.topicId)) throw new Error(`this node has not seen the deletion of topic ${topic.name} yet`)
  }

  async createPartitions(topicId: Uuid, count: number): Promise<void> {
    const { controller } = this.#options
    const topic = controller.image.topics.get(topicId)
    if (!topic) throw new Error(`topic ${topicId} does not exist on this cluster`)
    if (topic.partitions.length >= count) return
    const assignments = this.placePartitions(topic, count)
    const result = await this.#growTopic({ name: topic.name, newCount: count, assignments })
    requireSuccess(result, `could not expand topic ${topic.name} to ${count} partitions`)
  }

  onTopicsChanged(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  openLog(topicId: Uuid, partition: number): Promise<LockstepLog | KafkaLog> {
    return this.openNodeLog(topicId, partition)
  }

  openNodeLog(topicId: Uuid, partition: number): Promise<LockstepLog> {
    return this.openMirrorLog(topicId, partition)
  }

  async openMirrorLog(topicId: Uuid, partition: number): Promise<LocalMirrorLog> {
    const { replicas } = this.#options
    const log = new LocalMirrorLog(replicas.lookup(topicId, partition), replicas, {
      reclaim: this.#options.reclaim,
      diskSlots: this.#diskSlots,
    })
    await log.completeProducers()
    return log
  }

  protected async appendAbortMarkers(topicId: Uuid, partition: number): Promise<number> {
    const log = await this.openNodeLog(topicId, partition)
    return (await log.abortOpenTransactions()).length
  }

  acls(): ClusterAcls {
    return this.#options.hasAuthorizer
      ? aclsOf(this.#options.controller.image, this.#options.file)
      : { kind: 'security-disabled' }
  }

  createAcls(acls: readonly AclBinding[]): Promise<readonly AclRefusal[]> {
    return createAcls(this.#options.controller.acls, acls)
  }

  deleteAcls(acls: readonly AclBinding[]): Promise<readonly AclRefusal[]> {
    return deleteAcls(this.#options.controller.acls, acls)
  }

  hasLogin(user: string): boolean {
    return this.#options.controller.image.scramCredentials.values().some(credential => credential.user === user)
  }

  async describeAccess(): Promise<AccessFacts> {
    return accessOf(this.#options.controller.image, this.acls(), this.#options)
  }

  onImage(_image: MetadataImage, delta: MetadataDelta): void {
    if (delta.changedTopics.size === 0 && delta.deletedTopics.size === 0) return
    for (const listener of this.#listeners) listener()
  }

  /** Resolves to the replication factor for `placeTopic`. Rejects with an Error whose `cause` is the error code. */
  protected async replicationFactorOf(request: TopicRequest, _options: CreateTopicOptions): Promise<number> {
    return request.replicationFactor
  }

  /** Rejects if the topic has no valid replica assignment. */
  protected async placeTopic(_topic: NewTopic): Promise<Assignments> {
    return new Map()
  }

  /** Assigns the partitions that are added to reach `count`. If it returns null, the controller chooses. */
  protected placePartitions(_topic: TopicImage, _count: number): readonly (readonly number[])[] | null {
    return null
  }
}

const viewOf = (topic: TopicImage | undefined): DestinationTopic | undefined =>
  topic && { name: topic.name, topicId: topic.id, partitions: topic.partitions.length }

export const creationFailures: ReadonlyMap<number, CreateTopicFailure> = new Map([
  [ErrorCode.REQUEST_TIMED_OUT, 'unknown'],
  [ErrorCode.TOPIC_ALREADY_EXISTS, 'exists'],
  [ErrorCode.INVALID_TOPIC_EXCEPTION, 'invalid'],
  [ErrorCode.INVALID_PARTITIONS, 'invalid'],
  [ErrorCode.INVALID_REPLICATION_FACTOR, 'invalid'],
  [ErrorCode.INVALID_CONFIG, 'invalid'],
  [ErrorCode.INVALID_REQUEST, 'invalid'],
  [ErrorCode.POLICY_VIOLATION, 'invalid'],
] as const)
