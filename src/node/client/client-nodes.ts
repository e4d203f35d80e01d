/** The health, the metrics and the node list of client mode. All of them follow from the group of nodes. */

import type { GroupNode } from '../../adapters/destination/client/members/assignment.ts'
import type { Membership } from '../../adapters/destination/client/members/members.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { Engine } from '../../link/index.ts'
import type { NodeView } from '../../rest/cluster-ports.ts'
import type { Health, MetricsSource } from '../../rest/ports.ts'
import { statusReasons } from '../rest/local-node.ts'
import { sampledMetrics } from '../sampled-metrics.ts'

export const CLIENT_MODE_GUARANTEE =
  'In client mode, a mirror has every committed record at its source offset, with its key, value, headers and ' +
  'timestamp. Batch bytes, aborted records and producer ids are not kept.'

interface Assignment {
  readonly membership: Pick<Membership, 'nodeId' | 'liveNodes' | 'ownerOf' | 'leaseFault'>
  /** The topics that are mirrors at present. */
  readonly mirrorTopics: () => readonly { readonly topicId: Uuid; readonly partitions: number }[]
}

export interface ClientNodeParts extends Assignment {
  readonly membership: Assignment['membership'] & Pick<Membership, 'restUrlOf' | 'coordinatorId'>
  readonly engine: Pick<Engine, 'ready' | 'whyLoading' | 'statusIsDue' | 'faults'>
  /** Why the destination's metadata is outdated. */
  readonly staleReason: () => string | undefined
  /** Why the link state cannot be written. */
  readonly stateBlocker: () => string | undefined
}

export function clientHealth({ membership, engine, staleReason, stateBlocker }: ClientNodeParts): Required<Health> {
  return {
    warnings: () => [staleReason() ?? []].flat(),
    notReadyReasons() {
      const leaseFault = membership.leaseFault()
      // The engine's faults follow from a lost lease.
      const faults = leaseFault === undefined ? engine.faults() : [leaseFault, stateBlocker() ?? []].flat()
      if (faults.length > 0) return faults
      return engine.whyLoading === undefined ? statusReasons(engine) : [engine.whyLoading]
    },
  }
}

/** Lists this node even while it is not in the group. The health of the others is only that they are members. */
export function clientNodes(
  parts: ClientNodeParts,
  own: { version: string; restUrl: string },
  lost: readonly GroupNode[] = [],
): NodeView[] {
  const { membership, engine } = parts
  const owned = ownedPartitions(parts)
  const health = clientHealth(parts)
  const reasons = [...health.notReadyReasons(), ...health.warnings()]
  const isFaulty = membership.leaseFault() !== undefined || engine.faults().length + health.warnings().length > 0
  const live = [membership.nodeId, ...membership.liveNodes()]
  const ids = [...new Set([...live, ...lost.map(({ nodeId }) => nodeId)])].sort((a, b) => a - b)
  return ids.map((nodeId): NodeView => {
    const member = {
      nodeId,
      mode: 'CLIENT',
      guarantee: CLIENT_MODE_GUARANTEE,
      version: null,
      restUrl: membership.restUrlOf(nodeId) ?? '',
      partitionsLed: owned.get(nodeId) ?? 0,
      mirrorPartitionsLed: owned.get(nodeId) ?? 0,
      cordoned: false,
      health: 'HEALTHY',
      healthMessage: null,
      linkCoordinator: nodeId === membership.coordinatorId(),
    } as const
    const gone = live.includes(nodeId) ? undefined : lost.find(node => node.nodeId === nodeId)
    if (gone) {
      const healthMessage = `it has left the group without a clean shutdown. Start or replace it, or run: lockstep node unregister ${nodeId}`
      return { ...member, restUrl: gone.restUrl, health: 'UNHEALTHY', healthMessage }
    }
    if (nodeId !== membership.nodeId) return member
    const thisNode = { ...member, ...own, linkCoordinator: engine.ready }
    if (reasons.length === 0) return thisNode
    return { ...thisNode, health: isFaulty ? 'UNHEALTHY' : 'STARTING', healthMessage: reasons.join('; ') }
  })
}

export function clientModeMetrics(parts: Assignment): MetricsSource {
  const { membership } = parts
  return sampledMetrics(({ gauge }) => {
    gauge('client_mode_lease', '1 while this node may write to the destination. A rebalance suspends it briefly').set(
      membership.leaseFault() === undefined ? 1 : 0,
    )
    gauge('client_mode_nodes', 'Nodes in the group, as last seen by this node').set(membership.liveNodes().length)
    gauge('client_mode_partitions', 'Mirror partitions that are assigned to this node').set(
      ownedPartitions(parts).get(membership.nodeId) ?? 0,
    )
  })
}

function ownedPartitions({ membership, mirrorTopics }: Assignment): Map<number, number> {
  const counts = new Map<number, number>()
  for (const { topicId, partitions } of mirrorTopics())
    for (let partition = 0; partition < partitions; partition++) {
      const owner = membership.ownerOf(topicId, partition)
      if (owner !== undefined) counts.set(owner, (counts.get(owner) ?? 0) + 1)
    }
  return counts
}
