/**
 * Figures of share groups for /metrics: what their members hold and what is written about it; the composition root and
 * the page of the docs call it.
 */

import type { ShareMetrics } from '../broker/coordinator/share-partitions/share-partitions.ts'
import type { MetricsSource } from '../rest/ports.ts'
import { sampledMetrics } from './sampled-metrics.ts'

export interface ShareMetricsSource {
  partitions(): ShareMetrics
  /** Of the share coordinator. */
  state(): { readonly states: number; readonly writes: number }
}

export function shareMetrics(metrics: ShareMetricsSource): MetricsSource {
  return sampledMetrics(({ gauge }) => {
    const ofPartitions = metrics.partitions()
    const ofState = metrics.state()
    gauge('share_partitions', 'Active share partitions, one per group and partition').set(ofPartitions.partitions)
    gauge('share_acquired_records', 'Records currently acquired by share group members').set(ofPartitions.acquired)
    gauge('share_delivered_records', 'Records delivered to share group members since the node started').set(
      ofPartitions.delivered,
    )
    gauge('share_acknowledged_records', 'Records acknowledged by members of share groups').set(
      ofPartitions.acknowledged,
    )
    gauge('share_states', 'Partitions of share groups whose state this node coordinates').set(ofState.states)
    gauge('share_state_records', 'Records written to __share_group_state since the node started').set(ofState.writes)
  })
}
