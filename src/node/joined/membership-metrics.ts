/** Figures of a node's membership in the cluster it joined, for /metrics; the composition root and the page of the docs call it. */
import { Counter, Gauge, Registry } from 'prom-client'
import type { ClusterMembership } from '../../controller/joined/cluster-membership.ts'
import type { MetadataObserver } from '../../controller/joined/metadata-observer.ts'
import { lockstepNodes } from '../../metadata/lockstep-nodes.ts'
import type { MetricsSource } from '../../rest/ports.ts'

export interface MembershipFigures {
  readonly nodeId: number
  readonly observer: Pick<MetadataObserver, 'image' | 'lag' | 'failure' | 'clockSkewMs'>
  readonly membership: Pick<ClusterMembership, 'brokerEpoch' | 'heartbeatAgeMs' | 'lastHeartbeat' | 'stallsTotal'>
}

export function membershipMetrics({ nodeId, observer, membership }: MembershipFigures): MetricsSource {
  const registry = new Registry()
  const gauge = (name: string, help: string) =>
    new Gauge({ name: `lockstep_membership_${name}`, help, registers: [registry] })
  const registered = gauge('registered', '1 if this node is registered as a broker, otherwise 0')
  const fenced = gauge('fenced', '1 if the controller has fenced this node, otherwise 0')
  const age = gauge(
    'heartbeat_age_seconds',
    'Time since the last heartbeat response; -1 before the first. Alert well below broker.session.timeout.ms',
  )
  const offset = gauge('metadata_offset', 'Last metadata offset that all components of this node have applied')
  const lag = gauge('metadata_lag', 'Committed metadata records that this node has not applied yet')
  const stopped = gauge('metadata_stopped', '1 if this node has stopped applying metadata and must be upgraded')
  const skew = gauge(
    'clock_skew_seconds',
    'How far the clock of this node is ahead of the active controller; NaN until measured',
  )
  const stalled = new Gauge({
    name: 'lockstep_main_loop_stalled',
    help: '1 if the last heartbeat requested fencing because the main thread was blocked. A blocked node cannot be scraped: see lockstep_node_fenced on other nodes',
    registers: [registry],
  })
  const stalls = new Counter({
    name: 'lockstep_main_loop_stalls_total',
    help: 'Number of times that a blocked main thread made the node request fencing',
    registers: [registry],
  })
  const nodes = new Gauge({
    name: 'lockstep_node_fenced',
    help: '1 for each registered Lockstep node that is fenced, as seen by the scraped node',
    labelNames: ['node'],
    registers: [registry],
  })
  return {
    text: () => {
      const { image } = observer
      const { lastHeartbeat } = membership
      stalled.set(lastHeartbeat?.kind === 'answered' && lastHeartbeat.hung ? 1 : 0)
      stalls.reset()
      stalls.inc(membership.stallsTotal)
      nodes.reset()
      for (const { brokerId, fenced } of lockstepNodes(image)) nodes.set({ node: String(brokerId) }, fenced ? 1 : 0)
      registered.set(membership.brokerEpoch >= 0 ? 1 : 0)
      fenced.set((image.brokers.get(nodeId)?.fenced ?? true) ? 1 : 0)
      age.set((membership.heartbeatAgeMs ?? -1000) / 1000)
      offset.set(image.offset)
      lag.set(observer.lag)
      stopped.set(observer.failure === undefined ? 0 : 1)
      skew.set((observer.clockSkewMs ?? Number.NaN) / 1000)
      return registry.metrics()
    },
  }
}
