/** The destination adapter of a standalone node, which leads every partition and coordinates every group. */

import type { Controller } from '../../broker/metadata/controller-port.ts'
import type { ProducerIds } from '../../broker/replica/producer-ids.ts'
import { mapAll } from '../../core/async/bounded-work.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { GroupMember } from '../../core/vocabulary/group-members.ts'
import type { Condition } from '../../core/vocabulary/health-reasons.ts'
import type { Destination, DestinationAdapter, GroupCommit, GroupOffset, Takeover } from '../../link/ports/index.ts'
import { ClusterDestination, type ClusterDestinationOptions } from './cluster-destination.ts'
import { commitToGroup, type LinkedGroups, listGroupIds, readGroup } from './group-offsets.ts'
import { producerHandOver } from './producer-hand-over.ts'
import { type LinkedShareGroups, linkedShareGroups, setStarts } from './share-group-offsets.ts'

export interface LocalDestinationOptions extends ClusterDestinationOptions {
  readonly controller: Controller
  readonly producerIds: Pick<ProducerIds, 'raiseAbove'>
  /** Aborts the open transactions of the topic. See abortOpenTransactions. */
  readonly abortTransactions: (topic: string) => Promise<{ readonly aborted: number; readonly ending: number }>
  /** Looked up when it is needed: coordinators start later than the destination. */
  readonly groups: () => LinkedGroups & LinkedShareGroups
}

/**
 * Every client passes this node's write gate, so there is no fence. A takeover and a release only begin new leader
 * epochs.
 */
export class LocalDestination extends ClusterDestination implements DestinationAdapter {
  readonly #options: LocalDestinationOptions

  readonly handOver = producerHandOver({
    openLog: (topicId, partition) => this.openLog(topicId, partition),
    mayUseProducerId: id => id < this.#options.controller.image.nextProducerId,
    raiseProducerIds: async highest => void (await this.#options.producerIds.raiseAbove(highest)),
    complete: ({ topicId }) => this.#beginEpochs(topicId).then(() => []),
  })

  readonly takeover: Takeover = {
    takeOver: topicId => this.#beginEpochs(topicId),
    abortTransactions: topic => this.#options.abortTransactions(topic),
    appendAbortMarkers: (topicId, partition) => this.appendAbortMarkers(topicId, partition),
    configKeysOf: topicId => this.configKeysOf(topicId),
    deletionRefusal: topic => this.deletionRefusal(topic),
    removeReplaced: (topic, evidence) => this.removeReplaced(topic, evidence),
  }

  constructor(options: LocalDestinationOptions) {
    super(options)
    this.#options = options
  }

  conditions(): readonly Condition[] {
    return []
  }

  async refusalWithoutFence(): Promise<undefined> {}

  leads(): boolean {
    return true
  }

  needsOverride(key: string, value: string): boolean {
    return this.defaultTopicConfig(key) !== value
  }

  async #beginEpochs(topicId: Uuid): Promise<void> {
    const { controller } = this.#options
    const partitions = controller.image.topics.get(topicId)?.partitions ?? []
    await mapAll(partitions, (_, partition) => controller.bumpLeaderEpoch(topicId, partition))
  }

  get groups(): Destination['groups'] {
    const { groups, controller, groupOffsetRetentionMs } = this.#options
    return {
      groupIds: () => listGroupIds(groups()),
      offsets: groupId => readGroup(groups(), groupId, controller.image),
      retentionMs: groupOffsetRetentionMs(),
    }
  }

  /** The node's coordinator runs no Streams groups. */
  protected override ignoresGroupConfig(key: string): boolean {
    return key.startsWith('streams.')
  }

  get shareGroups(): Destination['shareGroups'] {
    return linkedShareGroups(this.#options.groups())
  }

  setShareGroupOffsets(groupId: string, offsets: readonly GroupOffset[]): Promise<GroupCommit> {
    return setStarts(this.#options.groups(), groupId, offsets)
  }

  async removeGroupMembers(groupId: string, members: readonly GroupMember[]): Promise<void> {
    const leaving = members.map(({ memberId, instanceId }) => ({ memberId, groupInstanceId: instanceId }))
    await this.#options.groups().leave(groupId, leaving)
  }

  commitGroupOffsets(groupId: string, offsets: readonly GroupOffset[]): Promise<GroupCommit> {
    return commitToGroup(this.#options.groups(), { groupId, offsets }, this.#options.controller.image)
  }
}
