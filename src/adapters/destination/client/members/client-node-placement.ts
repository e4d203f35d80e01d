/** Moves partitions between the nodes of client mode for the balancer, as exceptions in the roster. */
import type { Uuid } from '../../../../core/uuid.ts'
import type { NodePlacement } from '../../../../link/ports/index.ts'
import { ownerAmong, partitionKey, topicIdIn } from './assignment.ts'
import type { Members } from './members.ts'

/** No node gets a lease without the roster, so it must fit into Kafka's default of 1 MB for a batch. */
const EXCEPTIONS_MAX = 20_000

/** `partitionsOf` returns 0 for a topic that is no mirror. */
export function clientNodePlacement(
  membership: Members['membership'],
  partitionsOf: (topicId: Uuid) => number,
): NodePlacement {
  return {
    nodes: () => membership.liveNodes(),
    drainedCount: () => 0,
    placesOf: topicId =>
      Array.from({ length: partitionsOf(topicId) }, (_, partition) => ({
        leader: membership.ownerOf(topicId, partition),
        state: 'movable',
      })),
    async blocker() {
      const { roster } = membership
      if (!roster || !membership.hasLease()) return membership.leaseFault()
      // Each new owner would have to wait for those requests.
      return roster.isClean ? undefined : 'requests of a lost node may still be in flight'
    },
    async advance(moves) {
      const { nodes = [], exceptions = {} } = membership.roster ?? {}
      const live = membership.liveNodes()
      const next = new Map(
        Object.entries(exceptions).filter(([key, node]) => live.includes(node) && partitionsOf(topicIdIn(key)) > 0),
      )
      for (const { topicId, partition, to } of moves) {
        if (ownerAmong(nodes, topicId, partition) === to) next.delete(partitionKey(topicId, partition))
        else next.set(partitionKey(topicId, partition), to)
      }
      if (next.size > EXCEPTIONS_MAX) throw new Error(`the limit of ${EXCEPTIONS_MAX} moved partitions is reached`)
      await membership.reassign(Object.fromEntries(next))
    },
  }
}
