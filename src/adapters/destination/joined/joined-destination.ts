/**
 * The destination adapter of joined mode. It places topics on Lockstep nodes and Kafka brokers, and reaches group
 * coordinators over the network.
 */

import { AclOperation } from '../../../broker/metadata/authorizer.ts'
import type { ClusterCommands } from '../../../broker/metadata/cluster-commands.ts'
import type { Controller, NewTopic } from '../../../broker/metadata/controller-port.ts'
import { isJavaBroker, isLockstepNode, lockstepNode } from '../../../broker/metadata/lockstep-nodes.ts'
import type { TopicImage } from '../../../broker/metadata/metadata-image.ts'
import { topicByName } from '../../../broker/metadata/metadata-image.ts'
import { missingPermission } from '../../../broker/metadata/missing-permission.ts'
import {
  assignableJavaBrokers,
  firstPlaces,
  type MirrorPlacementWanted,
  type Placement,
  placeGrowth,
  placeMirror,
} from '../../../broker/metadata/placement/mirror-placement.ts'
import { reassignmentGoal } from '../../../broker/metadata/placement/reassignment.ts'
import { javaReplicas, lockstepReplicas } from '../../../broker/metadata/placement/usable-brokers.ts'
import { Batcher } from '../../../core/async/batcher.ts'
import type { Random } from '../../../core/async/random.ts'
import type { Uuid } from '../../../core/uuid.ts'
import type { GroupMember } from '../../../core/vocabulary/group-members.ts'
import { type Condition, condition } from '../../../core/vocabulary/health-reasons.ts'
import type { BrokerClient } from '../../../kafka/client/broker-client.ts'
import { GroupLister } from '../../../kafka/client/group-listing.ts'
import { OPERATIONS_OMITTED, requestMetadata } from '../../../kafka/client/metadata-request.ts'
import type { Connections } from '../../../kafka/client/shared-requests.ts'
import { asValidation, outlastThrottle } from '../../../kafka/network/mutation-quota.ts'
import { hasProducerState } from '../../../kafka/protocol/batches/reset-marker.ts'
import { ErrorCode, errorName } from '../../../kafka/protocol/errors.ts'
import type {
  CreateTopicOptions,
  CreateTopicResult,
  Destination,
  DestinationAdapter,
  GroupCommit,
  GroupOffset,
  ReplicaRules,
  Takeover,
} from '../../../link/ports/index.ts'
import { explainFenceRefusal } from '../accepted-configs.ts'
import { type Assignments, ClusterDestination, type ClusterDestinationOptions } from '../cluster-destination.ts'
import { requireSuccess } from '../controller-batches.ts'
import { type ListedKind, listGroupIds } from '../groups/group-listing.ts'
import type { GroupRequests } from '../groups/group-requests.ts'
import type { LogReclaim } from '../mirror-log.ts'
import { producerHandOver } from '../producer-hand-over.ts'
import type { KafkaLog, LockstepLog } from '../producer-logs.ts'
import { replicationVerdicts } from '../replication-verdicts.ts'
import { smallValidations } from '../small-validations.ts'
import { isTakenAway } from './hand-over-plan.ts'
import type { JoinedFence } from './joined-fence.ts'
import { type JoinedReplication, joinedReplication } from './joined-replication.ts'
import { joinedCoordinatorMetadata, joinedView } from './joined-view.ts'
import { KafkaBrokerLog, type KafkaBrokerLogOptions } from './kafka-broker-log.ts'
import { type NodeLogs, OtherNodeLog } from './other-node-log.ts'
import type { ProducerIdBarrier } from './producer-id-barrier.ts'
import { replicaAhead } from './replica-ahead.ts'
import { previewWithResetMarkers } from './reset-marker-preview.ts'
import type { TransactionAborts } from './transaction-aborts.ts'

export interface JoinedDestinationOptions extends ClusterDestinationOptions {
  readonly controller: Controller & { readonly cluster: Pick<ClusterCommands, 'alterPartitionReassignments'> }
  readonly fence: JoinedFence
  readonly reclaim: LogReclaim
  readonly client: KafkaBrokerLogOptions['client'] & Pick<BrokerClient, 'listOffset'>
  readonly nodeLogs: Pick<NodeLogs, 'call'>
  readonly barrier: Pick<ProducerIdBarrier, 'raiseAbove' | 'mayBeInUse' | 'settled'>
  readonly transactions: Pick<TransactionAborts, 'abort'>
  readonly groups: Pick<
    GroupRequests,
    'read' | 'commit' | 'readShareStarts' | 'setShareStarts' | 'removeMembers' | 'missingPermissions'
  >
  readonly brokers: Connections
  readonly random: Random
  readonly staleReason: () => string | undefined
}

export class JoinedDestination extends ClusterDestination implements DestinationAdapter {
  readonly replicaRules: ReplicaRules = {
    replicasOf: topicId => {
      const { image } = this.#options.controller
      const counts = image.topics.get(topicId)?.partitions.map(({ replicas }) => javaReplicas(image, replicas).length)
      return counts?.reduce((fewest, count) => Math.min(fewest, count))
    },
    validate: replicationVerdicts({
      validate: topic => this.validateTopic({ ...topic, assignments: new Map() }),
      needsJoinedNodes: async factor => factor > assignableJavaBrokers(this.#options.controller.image).length,
    }),
  }
  readonly fence: JoinedFence
  readonly handOver: DestinationAdapter['handOver']
  readonly takeover: Takeover
  readonly replication: JoinedReplication
  readonly #options: JoinedDestinationOptions
  /** Topics that are created together are placed together, so that their leaders are spread over the nodes. */
  readonly #placements = new Batcher<MirrorPlacementWanted, Placement>(async topics => {
    const { image } = this.#options.controller
    const leads = firstPlaces(image)
    return topics.map(wanted => placeMirror(image, { ...wanted, leads }))
  })

  /** The controller's default replication factor, as of its last response. */
  #defaultFactor: number | undefined

  constructor(options: JoinedDestinationOptions) {
    super(options)
    this.#options = options
    const { fence, barrier, transactions } = options
    this.fence = fence
    this.takeover = {
      takeOver: topicId => fence.takeOver(topicId),
      abortTransactions: (topic, producerIds) => transactions.abort(topic, producerIds),
      appendAbortMarkers: (topicId, partition) => this.appendAbortMarkers(topicId, partition),
      configKeysOf: topicId => this.configKeysOf(topicId),
      deletionRefusal: topic => this.deletionRefusal(topic),
      removeReplaced: (topic, evidence) => this.removeReplaced(topic, evidence),
      transfer: fence,
    }
    const handOver = producerHandOver({
      openLog: (topicId, partition) => this.openLog(topicId, partition),
      mayUseProducerId: id => barrier.mayBeInUse(id),
      raiseProducerIds: (highest, mirrored) => barrier.raiseAbove([highest, ...mirrored]),
      complete: request => fence.handOver(request),
      brokers: {
        preview: (topicId, action) => fence.preview(topicId, action),
        plan: topicId => fence.plan(topicId),
        deposeOtherNodes: topicId => fence.deposeOtherNodes(topicId),
        producerIds: (topicId, partition) => this.#followerProducerIds(topicId, partition),
        replicaAhead: (topicId, partition, offset) => this.#replicaAhead(topicId, partition, offset),
        takeOver: this.takeover.takeOver,
      },
    })
    const previewLogs = previewWithResetMarkers({
      previewLogs: handOver.previewLogs,
      barrier,
      producersAtLeader: async (topicId, partition) => {
        const topic = options.controller.image.topics.get(topicId)
        const leader = topic?.partitions[partition]?.leader ?? -1
        return topic && leader >= 0 ? await options.client.producerStates(leader, topic.name, partition) : []
      },
    })
    this.handOver = { ...handOver, previewLogs }
    this.replication = joinedReplication({ ...options, image: () => options.controller.image })
  }

  conditions(): readonly Condition[] {
    return [
      ...condition('STALE_METADATA', this.#options.staleReason()),
      ...condition('LINK_STATE_BLOCKED', this.replication.stateBlocker()),
    ]
  }

  leads(topicId: Uuid, partition: number): boolean {
    const { controller, brokerId } = this.#options
    return controller.image.topics.get(topicId)?.partitions[partition]?.leader === brokerId
  }

  /**
   * Kafka brokers lead a promoted topic. Their defaults depend on their version and files, which this node cannot see.
   */
  needsOverride(): boolean {
    return true
  }

  /** A broker that fails the request must not block a failover. The leader's own producer state still applies. */
  async #followerProducerIds(topicId: Uuid, partition: number): Promise<readonly bigint[]> {
    const { controller, client } = this.#options
    const { image } = controller
    const topic = image.topics.get(topicId)
    if (!topic) return []
    const brokers = topic.partitions[partition]?.isr.filter(id => isJavaBroker(image, id)) ?? []
    const responses = await Promise.allSettled(brokers.map(id => client.producerStates(id, topic.name, partition)))
    return responses
      .flatMap(response => (response.status === 'fulfilled' ? response.value : []))
      .filter(hasProducerState)
      .map(({ producerId }) => producerId)
  }

  async #replicaAhead(topicId: Uuid, partition: number, offset: number): Promise<string | undefined> {
    const { controller, client } = this.#options
    const topic = controller.image.topics.get(topicId)
    const placed = topic?.partitions[partition]
    if (!topic || !placed) return 'the topic was deleted'
    const { leader, leaderEpoch, isr } = placed
    const brokers = isr.filter(id => isJavaBroker(controller.image, id))
    return await replicaAhead(client, { topic: topic.name, partition, leader, leaderEpoch, brokers }, offset)
  }

  override async openNodeLog(topicId: Uuid, partition: number): Promise<LockstepLog> {
    const { controller, brokerId, nodeLogs } = this.#options
    const { image } = controller
    const topic = image.topics.get(topicId)
    const { leader = -1, leaderEpoch = -1 } = topic?.partitions[partition] ?? {}
    if (!topic || leader === brokerId || !lockstepNode(image, leader))
      return await this.openMirrorLog(topicId, partition)
    const call: NodeLogs['call'] = (node, request) => nodeLogs.call(node, request)
    return await OtherNodeLog.open({ topicId, partition, leader, leaderEpoch, call })
  }

  /** Also opens a partition that a Kafka broker leads: of an ordinary topic, or of a mirror that no node leads. */
  override async openLog(topicId: Uuid, partition: number): Promise<LockstepLog | KafkaLog> {
    const { controller, client } = this.#options
    const { image } = controller
    const topic = image.topics.get(topicId)
    const placed = topic?.partitions[partition]
    if (!topic || !placed || placed.leader < 0 || isLockstepNode(image, placed.leader))
      return await this.openNodeLog(topicId, partition)
    return await KafkaBrokerLog.open({ topic: topic.name, partition, placed, client })
  }

  override async createTopic(
    request: Parameters<ClusterDestination['createTopic']>[0],
    options: CreateTopicOptions,
  ): Promise<CreateTopicResult> {
    const { fence } = this.#options
    const fenced = { ...request, configs: fence.configsOf(request.configs, request.fence) }
    const createsAcls = !options.validateOnly && request.fence !== 'forwarding'
    if (createsAcls) await fence.guard(request.name)
    const result = await super.createTopic(fenced, options)
    if (result.ok) return result
    const isRetried = result.reason === 'unknown' || (options.isReplacement && result.reason !== 'invalid')
    if (createsAcls && !isRetried) await fence.unguard(request.name, request.operatorAcls)
    return { ...result, message: explainFenceRefusal(result.message, fence.configsOf(new Map(), request.fence)) }
  }

  override async deletionRefusal(topic: string): Promise<string | undefined> {
    const { controller, brokers } = this.#options
    const [broker] = joinedView(() => controller.image).kafkaBrokers()
    const describe = async (id: number) =>
      await requestMetadata(await brokers.to(id), [topic], { withPermissions: true })
    // A broker that is down must not prevent a failback. The deletion itself then shows a missing permission.
    const described = broker === undefined ? undefined : await describe(broker.id).catch(() => undefined)
    const allowed = described?.topics[0]?.topicAuthorizedOperations ?? OPERATIONS_OMITTED
    const isDenied = allowed !== OPERATIONS_OMITTED && (allowed & (1 << AclOperation.DELETE)) === 0
    if (isDenied) return missingPermission({ operation: 'DELETE', resource: 'TOPIC', name: topic })
    return await super.deletionRefusal(topic)
  }

  async refusalWithoutFence(request: Parameters<ClusterDestination['createTopic']>[0]): Promise<string | undefined> {
    const refusalOf = async (partitions: number): Promise<string | undefined> => {
      const result = await super.createTopic({ ...request, partitions }, { validateOnly: true })
      return !result.ok && result.reason === 'invalid' ? result.message : undefined
    }
    // One partition costs the least of the mutation quota, but a policy may require more.
    const refusal = await refusalOf(1)
    return refusal === undefined || request.partitions === 1 ? refusal : await refusalOf(request.partitions)
  }

  /** Undefined while the feature `share.version` is off. */
  get shareGroups(): Destination['shareGroups'] {
    const { controller, groups } = this.#options
    if ((controller.image.features.get('share.version') ?? 0) < 1) return undefined
    return {
      groupIds: () => this.#groupsOf('share'),
      offsets: groupId => groups.readShareStarts(groupId),
    }
  }

  get groups(): Destination['groups'] {
    const { groups, groupOffsetRetentionMs } = this.#options
    return {
      groupIds: () => this.#groupsOf('committing'),
      offsets: groupId => groups.read(groupId),
      get retentionMs() {
        return groupOffsetRetentionMs()
      },
    }
  }

  #groupsOf(kind: ListedKind): Promise<readonly string[]> {
    const { controller, brokers } = this.#options
    const metadata = joinedCoordinatorMetadata(() => controller.image)
    return listGroupIds(new GroupLister({ cluster: 'destination', metadata, connections: brokers }), kind)
  }

  missingPermissions({ groupIds }: { readonly groupIds: readonly string[] }): Promise<string[]> {
    return this.#options.groups.missingPermissions(groupIds)
  }

  setShareGroupOffsets(groupId: string, offsets: readonly GroupOffset[]): Promise<GroupCommit> {
    return this.#options.groups.setShareStarts(groupId, offsets)
  }

  removeGroupMembers(groupId: string, members: readonly GroupMember[]): Promise<void> {
    return this.#options.groups.removeMembers(groupId, members)
  }

  commitGroupOffsets(groupId: string, offsets: readonly GroupOffset[]): Promise<GroupCommit> {
    return this.#options.groups.commit(groupId, offsets)
  }

  protected override async placeTopic(topic: NewTopic): Promise<Assignments> {
    const { random } = this.#options
    const { replicationFactor } = topic
    if (replicationFactor === -1) return new Map()
    const placed = await this.#placements.call({ count: topic.partitions, replicationFactor, random })
    return new Map(assignmentsOf(placed).entries())
  }

  /**
   * Kafka's controller places an administrator's partitions on Kafka brokers only. If the mirror gained them like that,
   * it would fail, because they look like partitions that an operator has taken away.
   */
  override async createPartitions(topicId: Uuid, count: number, firstNew: number = count): Promise<void> {
    await super.createPartitions(topicId, count)
    const { controller } = this.#options
    const { image } = controller
    const topic = image.topics.get(topicId)
    const foreign = [...(topic?.partitions.entries() ?? [])]
      .slice(firstNew, count)
      .filter(([, placed]) => isTakenAway(image, placed))
    if (!topic || foreign.length === 0) return
    const places = this.placePartitions(topic, topic.partitions.length + foreign.length)
    const results = await controller.cluster.alterPartitionReassignments(
      foreign.map(([partition, placed], index) => ({
        topic: topic.name,
        partition,
        replicas: [...lockstepReplicas(image, places[index] ?? []), ...reassignmentGoal(placed)],
      })),
    )
    for (const result of results) requireSuccess(result, `could not move ${topic.name}-${result.partition} to a node`)
  }

  protected override placePartitions(topic: TopicImage, newCount: number): readonly (readonly number[])[] {
    const { controller, random } = this.#options
    return assignmentsOf(placeGrowth(controller.image, { topic, newCount, random }))
  }

  /**
   * Only the controller knows the default replication factor. A validate-only CreateTopics request returns it, unless
   * it is throttled. A dry run does not wait then, and resolves to -1, so that the controller places the replicas.
   */
  protected override async replicationFactorOf(
    { name, partitions: count, replicationFactor }: Parameters<ClusterDestination['createTopic']>[0],
    { validateOnly, onThrottled, vacate }: CreateTopicOptions,
  ): Promise<number> {
    if (replicationFactor !== -1) return replicationFactor
    // The controller validates no name that is taken. A topic that a broker has created has the default factor.
    const { image } = this.#options.controller
    const present = vacate && topicByName(image, name)?.partitions[0]
    if (present) return this.#defaultFactor ?? present.replicas.filter(id => isJavaBroker(image, id)).length
    const validate = smallValidations(count)
    const request = { name, replicationFactor, assignments: new Map(), configs: new Map() }
    const { errorCode, errorMessage } = await outlastThrottle(async () => {
      const result = await validate(partitions => this.validateTopic({ ...request, partitions }))
      if (result.errorCode === ErrorCode.NONE) this.#defaultFactor = result.replicationFactor
      return validateOnly || this.#defaultFactor !== undefined ? asValidation(result) : result
    }, onThrottled)
    if (errorCode !== ErrorCode.NONE) throw new Error(errorMessage ?? errorName(errorCode), { cause: errorCode })
    return this.#defaultFactor ?? -1
  }
}

function assignmentsOf(placed: Placement): readonly (readonly number[])[] {
  if (placed.ok) return placed.assignments
  throw new Error(placed.error.errorMessage ?? 'no valid replica assignment for the topic')
}
