/**
 * The Lockstep nodes of a Kafka cluster as one of them tells them in `GET /nodes`, and whether this one is ready; made
 * at start.
 */

import { stateTopicName } from '../../adapters/destination/state-topic.ts'
import type { ClusterMembership } from '../../broker/controller/joined/cluster-membership.ts'
import type { MetadataObserver } from '../../broker/controller/joined/metadata-observer.ts'
import { type LockstepNode, lockstepNodes, restUrlOf } from '../../broker/metadata/lockstep-nodes.ts'
import { type MetadataImage, topicByName } from '../../broker/metadata/metadata-image.ts'
import type { LinkEngine } from '../../link/api/engine-api.ts'
import type { Engine } from '../../link/index.ts'
import type { NodeView } from '../../rest/cluster-ports.ts'
import type { Health } from '../../rest/ports.ts'
import { type LedBy, partitionsLedBy, statusReasons } from '../rest/local-node.ts'
import { clockFaults, controllerFaults, stateTopicFaults } from './cluster-faults.ts'

/** A node is ready if it is a broker that may lead, follows the metadata and can serve link requests. */
export function joinedHealth(of: {
  readonly nodeId: number
  readonly observer: Pick<MetadataObserver, 'image' | 'failure' | 'clockSkewMs'>
  readonly membership: Pick<ClusterMembership, 'brokerEpoch' | 'isServing' | 'heartbeatAgeMs'>
  readonly heartbeatIntervalMs: number
  readonly engine: Pick<Engine, 'statusIsDue' | 'whyLoading' | 'faults'>
  /** Problems of the disk and the replicas. */
  readonly faults: () => string[]
  /** Why mirrors wait for disk space. The node stays ready, because it must still serve a failover. */
  readonly limitProblem?: () => string | undefined
  readonly rejoining: (image: MetadataImage) => string | undefined
}): Health & { faults(): string[] } {
  const { nodeId, observer, membership, engine } = of
  const membershipReason = (): string | undefined => {
    if (!membership.isServing) return 'this node is starting'
    if (membership.brokerEpoch < 0) return 'this node is not registered with the cluster'
    const known = observer.image.brokers.get(nodeId)
    if (known?.epoch !== membership.brokerEpoch) return 'the registration of this node is not in the metadata yet'
    if (known.inControlledShutdown) return 'this node is shutting down'
    return known.fenced ? 'the controller has fenced this node' : of.rejoining(observer.image)
  }
  const faults = (): string[] => {
    if (observer.failure) return [observer.failure.message]
    const causes = [...of.faults(), ...controllerFaults(membership.heartbeatAgeMs, of.heartbeatIntervalMs)]
    // Links are expected to be unavailable while the node joins or leaves.
    if (causes.length > 0 || membershipReason() !== undefined) return causes
    return [...engine.faults(), ...stateTopicFaults(observer.image)]
  }
  // A skew leaves the node ready. A controller with a wrong clock would otherwise take all nodes out of service.
  const warnings = (): string[] => [...clockFaults(observer.clockSkewMs), ...[of.limitProblem?.() ?? []].flat()]
  return {
    faults: () => [...faults(), ...warnings()],
    warnings,
    notReadyReasons() {
      const found = faults()
      if (found.length > 0) return found
      const reason = membershipReason() ?? engine.whyLoading
      return reason === undefined ? statusReasons(engine) : [reason]
    },
  }
}

export function joinedNodes(of: {
  readonly nodeId: number
  /** Of this node; that of others is not in the metadata. */
  readonly version: string
  readonly image: MetadataImage
  readonly engine: LedBy['engine'] & Pick<LinkEngine, 'ready'>
  readonly notReady: readonly string[]
  /** What makes this node unhealthy. Not all of it makes it unready. */
  readonly faults: readonly string[]
}): NodeView[] {
  const { nodeId, version, image, engine } = of
  const reasons = [...new Set([...of.notReady, ...of.faults])]
  const coordinator = topicByName(image, stateTopicName)?.partitions[0]?.leader
  return lockstepNodes(image).map(node => {
    const isThis = node.brokerId === nodeId
    const healthMessage = isThis && reasons.length > 0 ? reasons.join('; ') : messageOfState(node)
    return {
      nodeId: node.brokerId,
      mode: 'JOINED',
      version: isThis ? version : null,
      restUrl: restUrlOf(node),
      ...partitionsLedBy({ nodeId: node.brokerId, image, engine }),
      cordoned: (image.brokers.get(node.brokerId)?.cordonedLogDirs ?? []).length > 0,
      health: isThis && of.faults.length > 0 ? 'UNHEALTHY' : healthOf(node, healthMessage),
      healthMessage,
      linkCoordinator: isThis ? engine.ready : node.brokerId === coordinator,
    }
  })
}

function healthOf(node: LockstepNode, message: string | null): NodeView['health'] {
  if (node.inControlledShutdown) return 'LEAVING'
  if (node.fenced) return 'FENCED'
  return message === null ? 'HEALTHY' : 'STARTING'
}

function messageOfState({ fenced, inControlledShutdown }: LockstepNode): string | null {
  if (inControlledShutdown) return 'it is in controlled shutdown'
  return fenced ? 'its broker session expired, or it requested fencing' : null
}
