/** The groups of a Kafka cluster for REST, read from their coordinators in client and joined mode. */

import {
  GroupCoordinators,
  type GroupCoordinatorsOptions,
} from '../../adapters/destination/groups/group-coordinators.ts'
import { isRefusal } from '../../broker/metadata/missing-permission.ts'
import { BrokerError, checked } from '../../kafka/client/broker-error.ts'
import { deleteGroup } from '../../kafka/client/group-changes.ts'
import { describeGroups } from '../../kafka/client/group-members.ts'
import {
  describeShareGroupOffsets,
  listGroups,
  offsetFetch,
  type PartitionOffset,
  storedOffsets,
} from '../../kafka/client/group-requests.ts'
import { type BrokerCall, perBroker, type SharedApi } from '../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { StreamsGroupDescribeResponse } from '../../kafka/protocol/messages/89-streams-group-describe.ts'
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
    this.#describe = perBroker(brokers, groupViews)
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
      checked('DeleteGroups', await deleteGroup(to, groupId))
    })
  }

  async #atCoordinator<T>(groupId: string, request: (brokerId: number) => Promise<T>): Promise<T> {
    const result = await this.#coordinators.send(groupId, async brokerId => ({ value: await request(brokerId) }))
    if (typeof result !== 'number') return result.value
    throw refusal(result, new BrokerError(`A request for group ${groupId}`, result).message)
  }
}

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
const groupViews: SharedApi<string, GroupView | undefined> = {
  keyOf: groupId => groupId,
  itemsMax: 1000,
  async send(connection, groups) {
    const resultsOf = await describeGroups(connection, groups)
    return groupId => {
      const results = resultsOf(groupId)
      if (results.length === 0) return undefined
      const found = results.find(one => one?.errorCode === ErrorCode.NONE) ?? results[0]
      const group = checked(`DescribeGroups for group ${groupId}`, found)
      if (group.type === 'classic') return classicView(group)
      return group.type === 'streams' ? streamsView(group) : modernView(group.type, group)
    }
  },
}
