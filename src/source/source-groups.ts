/** Lists the groups of a source cluster and reads their offsets from their coordinators. */
import { checked } from '../client/broker-error.ts'
import {
  type Coordinators,
  describeShareGroupOffsets,
  findCoordinators,
  hasOffset,
  listGroups,
  offsetFetch,
  type PartitionOffset,
} from '../client/group-requests.ts'
import {
  type BrokerCall,
  type Connections,
  mergingNames,
  type NamesCall,
  perBroker,
} from '../client/shared-requests.ts'
import { abortable } from '../core/abort.ts'
import type { GroupOffset, SourceError, SourceGroup, SourceGroupOffsets } from '../link/ports/index.ts'
import { DescribeShareGroupOffsetsApi } from '../protocol/messages/90-describe-share-group-offsets.ts'
import type { BrokerPool } from './broker-pool.ts'
import { sourceErrorOf } from './source-error-of.ts'
import { metadataOf } from './topic-requests.ts'

type ReadOffsets = BrokerCall<string, PartitionOffset[]>

export class SourceGroups {
  readonly #pool: BrokerPool
  readonly #list: NamesCall<SourceGroup[]>
  readonly #findCoordinators: NamesCall<Coordinators>
  readonly #committed: ReadOffsets
  readonly #shareStarts: ReadOffsets

  constructor(pool: BrokerPool, connections: Connections) {
    this.#pool = pool
    this.#list = mergingNames(async (_, signal) => {
      const { brokers } = await metadataOf(pool, [], { signal })
      return (await Promise.all(brokers.map(async ({ id }) => listGroups(await connections.to(id), id)))).flat()
    })
    this.#findCoordinators = mergingNames((ids, signal) =>
      pool.sendToAny(to => findCoordinators(to, ids, { signal }), signal),
    )
    this.#committed = perBroker(connections, offsetFetch)
    this.#shareStarts = perBroker(connections, describeShareGroupOffsets)
  }

  /** Rejects if any broker fails, because its groups would appear deleted. */
  list(signal: AbortSignal): Promise<SourceGroup[]> {
    return this.#list([], signal)
  }

  offsets(groupIds: readonly string[], signal: AbortSignal): Promise<SourceGroupOffsets> {
    return this.#read(this.#committed, groupIds, signal)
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
        offsets.set(groupId, (await read(nodeId, groupId)).filter(hasOffset))
      } catch (error) {
        failures.set(groupId, sourceErrorOf(error))
      }
    })
    await abortable(Promise.all(reads), signal)
    return { offsets, failures }
  }
}
