/**
 * Figures of a node's membership in the cluster it joined, for /metrics; the composition root and the page of the docs
 * call it.
 */

import type { ClusterMembership } from '../../broker/controller/joined/cluster-membership.ts'
import type { MetadataObserver } from '../../broker/controller/joined/metadata-observer.ts'
import { lockstepNodes } from '../../broker/metadata/lockstep-nodes.ts'
import type { MetricsSource } from '../../rest/ports.ts'
import { sampledMetrics } from '../sampled-metrics.ts'

export interface MembershipMetricsSource {
  readonly nodeId: number
  readonly observer: Pick<MetadataObserver, 'image' | 'lag' | 'failure' | 'clockSkewMs'>
  readonly membership: Pick<ClusterMembership, 'brokerEpoch' | 'heartbeatAgeMs' | 'lastHeartbeat' | 'stallsTotal'>
}

export function membershipMetrics({ nodeId, observer, membership }: MembershipMetricsSource): MetricsSource {
  return sampledMetrics(({ gauge, counter }) => {
    const { image } = observer
    const { lastHeartbeat } = membership
    gauge('membership_registered', '1 if this node is registered as a broker, otherwise 0').set(
      membership.brokerEpoch >= 0 ? 1 : 0,
    )
    gauge('membership_fenced', '1 if the controller has fenced this node, otherwise 0').set(
      (image.brokers.get(nodeId)?.fenced ?? true) ? 1 : 0,
    )
    gauge(
      'membership_heartbeat_age_seconds',
      'Time since the last heartbeat response; -1 before the first. Alert well below broker.session.timeout.ms',
    ).set((membership.heartbeatAgeMs ?? -1000) / 1000)
    gauge('membership_metadata_offset', 'Last metadata offset that all components of this node have applied').set(
      image.offset,
    )
    gauge('membership_metadata_lag', 'Committed metadata records that this node has not applied yet').set(observer.lag)
    gauge('membership_metadata_stopped', '1 if this node has stopped applying metadata and must be upgraded').set(
      observer.failure === undefined ? 0 : 1,
    )
    gauge(
      'membership_clock_skew_seconds',
      'How far the clock of this node is ahead of the active controller; NaN until measured',
    ).set((observer.clockSkewMs ?? Number.NaN) / 1000)
    gauge(
      'main_loop_stalled',
      '1 if the last heartbeat requested fencing because the main thread was blocked. ' +
        'A blocked node cannot be scraped: see lockstep_node_fenced on other nodes',
    ).set(lastHeartbeat?.kind === 'responded' && lastHeartbeat.hung ? 1 : 0)
    counter('main_loop_stalls_total', 'Number of times that a blocked main thread made the node request fencing').inc(
      membership.stallsTotal,
    )
    const nodes = gauge(
      'node_fenced',
      '1 for each registered Lockstep node that is fenced, as seen by the scraped node',
      ['node'],
    )
    for (const { brokerId, fenced } of lockstepNodes(image)) nodes.set({ node: String(brokerId) }, fenced ? 1 : 0)
  })
}
