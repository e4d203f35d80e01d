/** The groups of a Kafka cluster for REST, read from their coordinators in client and joined mode. */

import {
  GroupCoordinators,
  type GroupCoordinatorsOptions,
} from '../../adapters/destination/groups/group-coordinators.ts'
import { isRefusal } from '../../broker/metadata/missing-permission.ts'
import { BrokerError, checked } from '../../kafka/client/broker-error.ts'
import {
  describeShareGroupOffsets,
  listGroups,
  offsetFetch,
  type PartitionOffset,
  storedOffsets,
} from '../../kafka/client/group-requests.ts'
import { type BrokerCall, perBroker, type SharedApi } from '../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { DescribeGroupsApi } from '../../kafka/protocol/messages/15-describe-groups.ts'
import { DeleteGroupsApi } from '../../kafka/protocol/messages/42-delete-groups.ts'
import { ConsumerGroupDescribeApi } from '../../kafka/protocol/messages/69-consumer-group-describe.ts'
import { ShareGroupDescribeApi } from '../../kafka/protocol/messages/77-share-group-describe.ts'
import {
  StreamsGroupDescribeApi,
  type StreamsGroupDescribeResponse,
} from '../../kafka/protocol/messages/89-streams-group-describe.ts'
import type { GroupAdmin, GroupLagView, GroupView } from '../../rest/cluster-ports.ts'
import { forRest, refusal } from '../client/rest/rest-errors.ts'
import { classicView, foreignView, lagViews, modernView } from './group-admin.ts'

export const OFFSETS_TOPIC = '__consumer_offsets'

export interface BrokerGroupsOptions extends GroupCoordinatorsOptions {
  /** The leader of each partition of `__consumer_offsets`. Empty if the topic is absent or hidden from this node. */
  coordinatorIds(): Promise<readonly number[]>
  /** Rejects or resolves to undefined if the high watermark is unknown. */
  endOf(topic: string, partition: number): Promise<number | undefined>
}

export class BrokerGroupAdmin implements GroupAdmin {
  readonly #options: BrokerGroupsOptions
  readonly #coordinators: GroupCoordinators
  readonly #describe: BrokerCall<string, GroupView | undefined>
  readonly #offsets: BrokerCall<string, PartitionOffset[]>
  readonly #shareOffsets: BrokerCall<string, PartitionOffset[]>

  constructor(options: BrokerGroupsOptions) {
    const { brokers } = options
    this.#options = options
    this.#coordinators = new GroupCoordinators(options)
    this.#describe = perBroker(brokers, describeGroups)
    this.#offsets = perBroker(brokers, offsetFetch)
    this.#shareOffsets = perBroker(brokers, describeShareGroupOffsets)
  }

  /** Rejects if a broker is unreachable or a coordinator is offline, because the list could then be incomplete. */
  async list(): Promise<GroupView[]> {
    const { cluster, brokers, coordinatorIds } = this.#options
    const leaders = await forRest(coordinatorIds())
    const ids = cluster.kafkaBrokers().map(({ id }) => id)
    const offline = leaders.findIndex(leader => !ids.includes(leader))
    if (offline >= 0 || ids.length === 0) {
      const cause = offline >= 0 ? `leads ${OFFSETS_TOPIC}-${offline}` : 'is known'
      const message = `The consumer groups are unknown, because no running Kafka broker ${cause}. Check the brokers.`
      throw refusal(ErrorCode.COORDINATOR_NOT_AVAILABLE, message)
    }
    const listAt = async (brokerId: number): Promise<GroupView[]> => {
      const listed = await listGroups(await brokers.to(brokerId), brokerId)
      return await Promise.all(
        listed.map(async ({ groupId, state: groupState, type: groupType }) => {
          // DESCRIBE on the cluster lists all groups, but a node in client mode may describe only the synced ones.
          const described = await this.#describe(brokerId, groupId).catch(error =>
            error instanceof BrokerError && isRefusal(error.errorCode) ? undefined : Promise.reject(error),
          )
          return { ...(described ?? foreignView({ groupId, groupState, groupType })), coordinatorId: brokerId }
        }),
      )
    }
    const groups = await forRest(Promise.all(ids.map(listAt)))
    return groups.flat().sort((a, b) => (a.groupId < b.groupId ? -1 : 1))
  }

  describe(groupId: string): Promise<GroupView | undefined> {
    return this.#atCoordinator(groupId, brokerId => this.#describe(brokerId, groupId))
  }

  async lags(group: GroupView): Promise<GroupLagView[]> {
    const { groupId, type } = group
    const read = type === 'share' ? this.#shareOffsets : this.#offsets
    const positions = await this.#atCoordinator(groupId, brokerId => storedOffsets(groupId, read(brokerId, groupId)))
    return await lagViews(group, positions, (topic, partition) =>
      this.#options.endOf(topic, partition).then(
        end => end ?? null,
        () => null,
      ),
    )
  }

  coordinatorId(groupId: string): Promise<number> {
    return this.#atCoordinator(groupId, async brokerId => brokerId)
  }

  async deleteGroup(groupId: string): Promise<void> {
    await this.#atCoordinator(groupId, async brokerId => {
      const to = await this.#options.brokers.to(brokerId)
      checked('DeleteGroups', (await to.send(DeleteGroupsApi, { groupsNames: [groupId] })).response.results[0])
    })
  }

  async #atCoordinator<T>(groupId: string, request: (brokerId: number) => Promise<T>): Promise<T> {
    const result = await this.#coordinators.send(groupId, async brokerId => ({ value: await request(brokerId) }))
    if (typeof result !== 'number') return result.value
    throw refusal(result, new BrokerError(`A request for group ${groupId}`, result).message)
  }
}

/** These versions report an unknown group, or one of another protocol, as Dead. */
const DESCRIBE_GROUPS = { min: 0, max: 5 }

/** An active task reads its partition of each input topic of its subtopology. */
function streamsView({
  groupId,
  groupState,
  topology,
  members,
}: StreamsGroupDescribeResponse['groups'][number]): GroupView {
  const inputs = new Map(
    topology?.subtopologies?.map(({ subtopologyId, sourceTopics, repartitionSourceTopics }) => [
      subtopologyId,
      [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)],
    ]),
  )
  return {
    ...foreignView({ groupId, groupState, groupType: 'streams' }),
    members: members.map(({ memberId, instanceId, clientId, assignment }) => ({
      memberId,
      instanceId,
      clientId,
      assignment: assignment.activeTasks.flatMap(({ subtopologyId, partitions }) =>
        (inputs.get(subtopologyId) ?? []).flatMap(topic => partitions.map(partition => ({ topic, partition }))),
      ),
    })),
  }
}

/** The result is undefined for an unknown group. */
const describeGroups: SharedApi<string, GroupView | undefined> = {
  keyOf: groupId => groupId,
  itemsMax: 1000,
  async send(connection, groups) {
    const version = connection.versionFor(DescribeGroupsApi.key, DESCRIBE_GROUPS)
    const { response } = await connection.send(DescribeGroupsApi, { groups }, { version })
    const classic = new Map(response.groups.map(group => [group.groupId, group]))
    const modern = new Map<string, GroupView>()
    const undescribed = (): string[] => groups.filter(id => classic.get(id)?.groupState === 'Dead' && !modern.has(id))
    for (const type of ['consumer', 'share'] as const) {
      const request = { groupIds: undescribed(), includeAuthorizedOperations: false }
      const { key } = type === 'consumer' ? ConsumerGroupDescribeApi : ShareGroupDescribeApi
      if (request.groupIds.length === 0 || connection.versionFor(key) === undefined) continue
      const { response: described } = await (type === 'consumer'
        ? connection.send(ConsumerGroupDescribeApi, request)
        : connection.send(ShareGroupDescribeApi, request))
      for (const group of described.groups)
        if (group.errorCode === ErrorCode.NONE) modern.set(group.groupId, modernView(type, group))
    }
    const groupIds = undescribed()
    if (groupIds.length > 0 && connection.versionFor(StreamsGroupDescribeApi.key) !== undefined) {
      const request = { groupIds, includeAuthorizedOperations: false }
      for (const group of (await connection.send(StreamsGroupDescribeApi, request)).response.groups)
        if (group.errorCode === ErrorCode.NONE) modern.set(group.groupId, streamsView(group))
    }
    return groupId => {
      const group = checked(`DescribeGroups for group ${groupId}`, classic.get(groupId))
      return group.groupState === 'Dead' ? modern.get(groupId) : classicView(group)
    }
  },
}
