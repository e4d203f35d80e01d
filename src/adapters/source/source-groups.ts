/** Lists the groups of a source cluster and reads their offsets from their coordinators. */

import { abortable } from '../../core/async/abort.ts'
import type { Clock } from '../../core/async/clock.ts'
import type { GroupMembership } from '../../core/vocabulary/group-members.ts'
import { checked } from '../../kafka/client/broker-error.ts'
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
import type {
  GroupOffset,
  GroupPartitions,
  SourceError,
  SourceGroupListing,
  SourceGroupOffsets,
  StableGroupOffsets,
} from '../../link/ports/index.ts'
import { GroupLister, type GroupListerParts } from './group-listing.ts'

type ReadOffsets = BrokerCall<string, PartitionOffset[]>

export class SourceGroups {
  readonly #pool: BrokerPool
  readonly #lister: GroupLister
  readonly #list: NamesCall<SourceGroupListing>
  readonly #findCoordinators: NamesCall<Coordinators>
  readonly #committed: ReadOffsets
  readonly #stable: BrokerCall<GroupPartitions, PartitionOffset[]>
  readonly #shareStarts: ReadOffsets
  readonly #members: BrokerCall<string, GroupMembership>

  constructor({ pool, connections }: KafkaClient, clock: Clock) {
    this.#pool = pool
    const find: NamesCall<Coordinators> = (ids, signal) =>
      pool.sendToAny(to => findCoordinators(to, ids, { signal }), signal)
    const metadata: GroupListerParts['metadata'] = (names, signal) => pool.metadata(names, { signal })
    this.#lister = new GroupLister({ metadata, findCoordinators: find, connections, clock })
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
    return version === undefined ? undefined : await this.#read(this.#shareStarts, groupIds, signal)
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
