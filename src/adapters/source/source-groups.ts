/** Lists the groups of a source cluster and reads their offsets from their coordinators. */

import { abortable } from '../../core/async/abort.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { GroupMembership } from '../../core/vocabulary/group-members.ts'
import { checked } from '../../kafka/client/broker-error.ts'
import {
  GroupLister,
  type GroupListerParts,
  hasOfflineShareCoordinator,
  SHARE_STATE_TOPIC,
} from '../../kafka/client/group-listing.ts'
import { groupMembers } from '../../kafka/client/group-members.ts'
import {
  type Coordinators,
  canFetchStable,
  describeShareGroupOffsets,
  findCoordinators,
  offsetFetch,
  type PartitionOffset,
  stableOffsetFetch,
  storedOffsets,
} from '../../kafka/client/group-requests.ts'
import type { KafkaClient } from '../../kafka/client/kafka-client.ts'
import type { BrokerPool } from '../../kafka/client/pool/broker-pool.ts'
import { type BrokerCall, mergingNames, type NamesCall, perBroker } from '../../kafka/client/shared-requests.ts'
import { sourceErrorOf } from '../../kafka/client/source-error-of.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { DescribeShareGroupOffsetsApi } from '../../kafka/protocol/messages/90-describe-share-group-offsets.ts'
import {
  type GroupOffset,
  type GroupPartitions,
  SourceError,
  type SourceGroupListing,
  type SourceGroupOffsets,
  type StableGroupOffsets,
} from '../../link/ports/index.ts'
import { readShareStarts } from './share-starts.ts'

type ReadOffsets = BrokerCall<string, PartitionOffset[]>

export class SourceGroups {
  readonly #client: KafkaClient
  readonly #pool: BrokerPool
  readonly #metadata: GroupListerParts['metadata']
  readonly #lister: GroupLister
  readonly #list: NamesCall<SourceGroupListing>
  readonly #findCoordinators: NamesCall<Coordinators>
  readonly #committed: ReadOffsets
  readonly #stable: BrokerCall<GroupPartitions, PartitionOffset[]>
  readonly #shareStarts: ReadOffsets
  readonly #members: BrokerCall<string, GroupMembership>

  constructor(client: KafkaClient, clock: Clock) {
    const { pool, connections } = client
    this.#client = client
    this.#pool = pool
    const find: NamesCall<Coordinators> = (ids, signal) =>
      pool.sendToAny(to => findCoordinators(to, ids, { signal }), signal)
    this.#metadata = (names, signal) => pool.metadata(names, { signal })
    this.#lister = new GroupLister({
      cluster: 'source',
      metadata: this.#metadata,
      probe: { findCoordinators: find, clock },
      connections,
    })
    this.#list = mergingNames((_, signal) => this.#lister.list(signal))
    this.#findCoordinators = mergingNames(find)
    this.#committed = perBroker(connections, offsetFetch)
    // From Kafka 4.0, this read waits until the coordinator's earlier writes are replicated. A failover goes on without it.
    this.#stable = perBroker({ to: id => pool.sharedTo(id, undefined, 'replication') }, stableOffsetFetch)
    this.#members = perBroker(connections, groupMembers)
    this.#shareStarts = perBroker(connections, describeShareGroupOffsets)
  }

  list(signal: AbortSignal): Promise<SourceGroupListing> {
    return this.#list([], signal)
  }

  offsets(groupIds: readonly string[], signal: AbortSignal): Promise<SourceGroupOffsets> {
    return this.#read(this.#committed, groupIds, signal)
  }

  async members(groupId: string, signal: AbortSignal): Promise<GroupMembership> {
    try {
      const coordinators = await this.#findCoordinators([groupId], signal)
      const { nodeId } = checked(`FindCoordinator for group ${groupId}`, coordinators.get(groupId))
      return await this.#members(nodeId, groupId, signal)
    } catch (error) {
      throw sourceErrorOf(error)
    }
  }

  /** Undefined if the source has no `require_stable`. */
  async stableOffsets(
    groups: readonly GroupPartitions[],
    signal: AbortSignal,
  ): Promise<StableGroupOffsets | undefined> {
    if (!(await this.#pool.sendToAny(async to => canFetchStable(to), signal))) return undefined
    const topicsOf = new Map(groups.map(({ groupId, topics }) => [groupId, topics]))
    const pending: GroupPartitions[] = []
    const isPending = ({ errorCode }: PartitionOffset): boolean => errorCode === ErrorCode.UNSTABLE_OFFSET_COMMIT
    const read: ReadOffsets = async (brokerId, groupId) => {
      const found = await this.#stable(brokerId, { groupId, topics: topicsOf.get(groupId) ?? [] })
      const topics = [...Map.groupBy(found.filter(isPending), ({ topic }) => topic)].map(([topic, offsets]) => ({
        topic,
        partitions: offsets.map(({ partition }) => partition),
      }))
      if (topics.length > 0) pending.push({ groupId, topics })
      return found.filter(offset => !isPending(offset))
    }
    return { ...(await this.#read(read, [...topicsOf.keys()], signal)), pending }
  }

  /** Undefined if the source does not serve DescribeShareGroupOffsets. */
  async shareOffsets(groupIds: readonly string[], signal: AbortSignal): Promise<SourceGroupOffsets | undefined> {
    const version = await this.#pool.sendToAny(async to => to.versionFor(DescribeShareGroupOffsetsApi.key), signal)
    if (version === undefined) return undefined
    const query = { spec: 'latest', isolation: 'read_uncommitted', signal } as const
    const unknown = new Map<string, PartitionOffset[]>()
    let offline: Promise<boolean> | undefined
    const read: ReadOffsets = async (brokerId, groupId) => {
      const starts = await readShareStarts({
        describe: () => this.#shareStarts(brokerId, groupId),
        highWatermark: async (topic, partition) =>
          (await this.#client.listOffsets(topic, [partition], query)).get(partition),
      })
      const unset = starts.filter(({ offset, errorCode }) => offset < 0 && errorCode === ErrorCode.NONE)
      if (unset.length === 0) return starts
      offline ??= hasOfflineShareCoordinator(this.#metadata, signal)
      const cause = `partitions of ${SHARE_STATE_TOPIC} have no leader at the source`
      if (await offline) throw new SourceError('retriable', `share group ${groupId} cannot be read, because ${cause}`)
      unknown.set(groupId, unset)
      return starts
    }
    return { ...(await this.#read(read, groupIds, signal)), unknown }
  }

  async #read(read: ReadOffsets, groupIds: readonly string[], signal: AbortSignal): Promise<SourceGroupOffsets> {
    const offsets = new Map<string, readonly GroupOffset[]>()
    const failures = new Map<string, SourceError>()
    if (groupIds.length === 0) return { offsets, failures }
    const coordinators = await this.#findCoordinators(groupIds, signal)
    const reads = groupIds.map(async groupId => {
      try {
        const { nodeId } = checked(`FindCoordinator for group ${groupId}`, coordinators.get(groupId))
        this.#lister.describableGroup ??= groupId
        offsets.set(groupId, await storedOffsets(groupId, read(nodeId, groupId)))
      } catch (error) {
        failures.set(groupId, await this.#pool.withUser(sourceErrorOf(error)))
      }
    })
    await abortable(Promise.all(reads), signal)
    return { offsets, failures }
  }
}
