/** The groups of the destination for REST, read from their coordinators. */
import { BrokerError, checked } from '../../../client/broker-error.ts'
import {
  describeShareGroupOffsets,
  listGroups,
  offsetFetch,
  type PartitionOffset,
  storedOffsets,
} from '../../../client/group-requests.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { type BrokerCall, perBroker, type SharedApi } from '../../../client/shared-requests.ts'
import { GroupCoordinators } from '../../../destination/groups/group-coordinators.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { DescribeGroupsApi } from '../../../protocol/messages/15-describe-groups.ts'
import { ConsumerGroupDescribeApi } from '../../../protocol/messages/69-consumer-group-describe.ts'
import { ShareGroupDescribeApi } from '../../../protocol/messages/77-share-group-describe.ts'
import {
  StreamsGroupDescribeApi,
  type StreamsGroupDescribeResponse,
} from '../../../protocol/messages/89-streams-group-describe.ts'
import type { GroupAdmin, GroupLagView, GroupView } from '../../../rest/cluster-ports.ts'
import { classicView, foreignView, lagViews, modernView } from '../../rest/group-admin.ts'
import { forRest, refusal } from './rest-errors.ts'

export class ClientGroupAdmin implements GroupAdmin {
  readonly #client: KafkaClient
  readonly #coordinators: GroupCoordinators
  readonly #describe: BrokerCall<string, GroupView | undefined>
  readonly #offsets: BrokerCall<string, PartitionOffset[]>
  readonly #shareOffsets: BrokerCall<string, PartitionOffset[]>

  constructor(client: KafkaClient) {
    const { connections: brokers, pool, options } = client
    this.#client = client
    this.#coordinators = new GroupCoordinators({ ...options, brokers, cluster: { kafkaBrokers: () => pool.brokers } })
    this.#describe = perBroker(brokers, describeGroups)
    this.#offsets = perBroker(brokers, offsetFetch)
    this.#shareOffsets = perBroker(brokers, describeShareGroupOffsets)
  }

  /** Rejects if a broker is unreachable, because the list could then be incomplete. */
  async list(): Promise<GroupView[]> {
    const { pool, connections } = this.#client
    const listAt = async (brokerId: number): Promise<GroupView[]> => {
      const listed = await listGroups(await connections.to(brokerId), brokerId)
      return await Promise.all(
        listed.map(
          async ({ groupId, state: groupState, type: groupType }) =>
            (await this.#describe(brokerId, groupId)) ?? foreignView({ groupId, groupState, groupType }),
        ),
      )
    }
    const groups = await forRest(Promise.all(pool.brokers.map(({ id }) => listAt(id))))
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
      this.#client.listOffsets(topic, [partition], { spec: 'latest', isolation: 'read_uncommitted' }).then(
        ends => ends.get(partition) ?? null,
        () => null,
      ),
    )
  }

  coordinatorId(groupId: string): Promise<number> {
    return this.#atCoordinator(groupId, async brokerId => brokerId)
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
