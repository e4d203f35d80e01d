/** Reads and writes the offsets of the groups of the destination, as an admin client does. */

import { mapAll } from '../../../core/async/bounded-work.ts'
import { sleep } from '../../../core/async/clock.ts'
import { messageOf } from '../../../core/errors.ts'
import type { GroupMember, GroupMembership } from '../../../core/vocabulary/group-members.ts'
import { BrokerError } from '../../../kafka/client/broker-error.ts'
import { ConnectionLanes, type ConnectionOpener } from '../../../kafka/client/connection-lanes.ts'
import {
  alterShareOffsets,
  commitOffsets,
  deleteOffsets,
  deniesCommits,
  removeMembers,
} from '../../../kafka/client/group-changes.ts'
import {
  type GroupListerParts,
  hasOfflineShareCoordinator,
  SHARE_STATE_TOPIC,
} from '../../../kafka/client/group-listing.ts'
import { groupMembers } from '../../../kafka/client/group-members.ts'
import {
  describeShareGroupOffsets,
  hasOffset,
  offsetFetch,
  type PartitionOffset,
} from '../../../kafka/client/group-requests.ts'
import { type BrokerCall, type Connection, type Connections, perBroker } from '../../../kafka/client/shared-requests.ts'
import { ErrorCode } from '../../../kafka/protocol/errors.ts'
import {
  type DestinationGroup,
  type GroupCommit,
  type GroupOffset,
  NotLinkCoordinator,
} from '../../../link/ports/index.ts'
import { commitWithoutMember, failureOf, isDeletion } from '../group-commit.ts'
import { GroupCoordinators, type GroupCoordinatorsOptions, isCoordinatorError } from './group-coordinators.ts'

interface GroupRequestsOptions extends GroupCoordinatorsOptions {
  readonly brokers: Connections & ConnectionOpener
  readonly metadata: GroupListerParts['metadata']
  /** Checked right before every write, because a deposed link coordinator must not write. */
  readonly mayWrite: () => boolean
  /** Runs each write. */
  readonly track?: <T>(send: () => Promise<T>) => Promise<T>
}

/** The longest that a commit is in flight. A new link coordinator waits this long for those of its predecessor. */
const COMMIT_MS = 10_000

/** Concurrent reads share their requests. A read never rejects. */
export class GroupRequests {
  readonly #options: GroupRequestsOptions
  readonly #coordinators: GroupCoordinators
  readonly #lanes: ConnectionLanes
  /** By group: resolves when its last commit without a response is too old to arrive. */
  readonly #lostCommits = new Map<string, Promise<void>>()
  readonly #offsets: BrokerCall<string, PartitionOffset[]>
  readonly #members: BrokerCall<string, GroupMembership>
  readonly #shareOffsets: BrokerCall<string, PartitionOffset[]>

  constructor(options: GroupRequestsOptions) {
    this.#options = options
    this.#coordinators = new GroupCoordinators(options)
    this.#lanes = new ConnectionLanes(options.brokers, options.clock)
    this.#offsets = perBroker(options.brokers, offsetFetch)
    this.#members = perBroker(options.brokers, groupMembers)
    this.#shareOffsets = perBroker(options.brokers, describeShareGroupOffsets)
  }

  async read(groupId: string): Promise<DestinationGroup> {
    await this.#lostCommits.get(groupId)
    const result = await this.#coordinators.send(groupId, id =>
      Promise.all([this.#offsets(id, groupId), this.#members(id, groupId)]),
    )
    return typeof result === 'number' ? unreadable(result, { groupId }) : groupOf(...result)
  }

  async readShareStarts(groupId: string): Promise<DestinationGroup> {
    await this.#lostCommits.get(groupId)
    const result = await this.#coordinators.send(groupId, id =>
      Promise.all([this.#shareOffsets(id, groupId), this.#members(id, groupId)]),
    )
    if (result === ErrorCode.GROUP_ID_NOT_FOUND) return groupOf([], { hasMembers: false, members: [] })
    if (typeof result === 'number') return unreadable(result, { groupId })
    const failed = result[0].find(({ errorCode }) => errorCode !== ErrorCode.NONE)
    if (failed) return unreadable(failed.errorCode, { groupId, topic: failed.topic })
    const unknown = result[0].flatMap(({ topic, partition, offset }) => (offset < 0 ? { topic, partition } : []))
    if (unknown.length === 0) return groupOf(...result)
    const message = await hasOfflineShareCoordinator(this.#options.metadata).then(
      isOffline => isOffline && `partitions of ${SHARE_STATE_TOPIC} have no leader at the destination`,
      messageOf,
    )
    return message === false ? { ...groupOf(...result), unknown } : { kind: 'retriable', message }
  }

  async commit(groupId: string, offsets: readonly GroupOffset[]): Promise<GroupCommit> {
    if (isDeletion(offsets)) {
      const codes = await this.#write(groupId, connection => deleteAt(connection, groupId, offsets))
      if ([codes].flat().every(code => code === ErrorCode.NONE)) return { kind: 'committed' }
    }
    return await commitWithoutMember({ groupId, offsets }, async some => {
      const result = await this.#write(groupId, connection => commitTo(connection, groupId, some))
      return typeof result === 'number' ? some.map(() => result) : result
    })
  }

  /** The commit that follows reports a refusal, because it needs the same permission. */
  async removeMembers(groupId: string, members: readonly GroupMember[]): Promise<void> {
    await this.#write(groupId, async connection => {
      const errorCode = await removeMembers(connection, groupId, members, COMMIT_MS)
      if (isCoordinatorError(errorCode)) throw new BrokerError('LeaveGroup', errorCode)
      return { errorCode }
    })
  }

  /** Creates the group if it does not exist. */
  async setShareStarts(groupId: string, offsets: readonly GroupOffset[]): Promise<GroupCommit> {
    const result = await this.#write(groupId, connection => setStartsAt(connection, groupId, offsets))
    return typeof result === 'number'
      ? { kind: 'failed', errorCode: result, ...failureOf(result, { groupId }) }
      : result
  }

  /** A sentence with the remedy for each group whose offsets the nodes may not write. Rejects if that is unknown. */
  async missingPermissions(groupIds: readonly string[]): Promise<string[]> {
    if (groupIds.length === 0) return []
    const { brokers, cluster } = this.#options
    for (let left = cluster.kafkaBrokers().length - 1; ; left--) {
      try {
        const to = await brokers.to(this.#coordinators.anyBroker())
        const denied = await mapAll(groupIds, async groupId => ((await deniesCommits(to, groupId)) ? groupId : []))
        return denied.flat().map(groupId => failureOf(ErrorCode.GROUP_AUTHORIZATION_FAILED, { groupId }).message)
      } catch (error) {
        if (left <= 0) throw error
      }
    }
  }

  #write<T extends object>(groupId: string, send: (connection: Connection) => Promise<T>): Promise<T | number> {
    return this.#coordinators.send(groupId, brokerId =>
      this.#lanes.run(brokerId, connection => {
        if (!this.#options.mayWrite()) throw new NotLinkCoordinator('this node is no longer the link coordinator')
        return (this.#options.track?.(() => send(connection)) ?? send(connection)).catch(error => {
          if (!(error instanceof BrokerError)) this.#noteLostCommit(groupId)
          throw error
        })
      }),
    )
  }

  /**
   * The engine reads a group before it commits, and takes an offset that it did not write last for a client's. A read
   * therefore waits for lost commits, or a late one would rewind the group and end its sync with a conflict.
   */
  #noteLostCommit(groupId: string): void {
    const tooOld = sleep(this.#options.clock, COMMIT_MS).then(() => {
      if (this.#lostCommits.get(groupId) === tooOld) this.#lostCommits.delete(groupId)
    })
    this.#lostCommits.set(groupId, tooOld)
  }
}

function unreadable(errorCode: number, of: { groupId: string; topic?: string }): DestinationGroup {
  return { kind: 'retriable', ...failureOf(errorCode, of) }
}

const groupOf = (
  offsets: readonly PartitionOffset[],
  { members, ...membership }: GroupMembership,
): Extract<DestinationGroup, { kind: 'offsets' }> => ({
  kind: 'offsets',
  offsets: offsets
    .filter(hasOffset)
    .map(({ topic, partition, offset, metadata }) => ({ topic, partition, offset, metadata })),
  ...membership,
  ...(members.length > 0 && { members }),
})

const deleteAt = (to: Connection, groupId: string, offsets: readonly GroupOffset[]): Promise<number[]> =>
  deleteOffsets(to, groupId, offsets, COMMIT_MS)

async function setStartsAt(to: Connection, groupId: string, offsets: readonly GroupOffset[]): Promise<GroupCommit> {
  const codes = await alterShareOffsets(to, groupId, offsets, COMMIT_MS)
  const errorCode = codes.find(code => code !== ErrorCode.NONE)
  if (errorCode === undefined) return { kind: 'committed' }
  const topic = offsets[codes.indexOf(errorCode) - 1]?.topic
  if (isCoordinatorError(errorCode)) throw new BrokerError('AlterShareGroupOffsets', errorCode)
  if (errorCode === ErrorCode.NON_EMPTY_GROUP) return { kind: 'in-use' }
  if (errorCode === ErrorCode.GROUP_ID_NOT_FOUND)
    return { kind: 'other-type', message: `group '${groupId}' has a different type on this cluster` }
  return { kind: 'failed', ...failureOf(errorCode, { groupId, topic }) }
}

/** An error code per offset. */
async function commitTo(connection: Connection, groupId: string, offsets: readonly GroupOffset[]): Promise<number[]> {
  const byName = offsets.map(({ topic, partition, offset, metadata }) => ({ topic, partition, offset, metadata }))
  const codes = await commitOffsets(connection, groupId, byName, COMMIT_MS)
  for (const code of codes) if (isCoordinatorError(code)) throw new BrokerError('OffsetCommit', code)
  return codes
}
