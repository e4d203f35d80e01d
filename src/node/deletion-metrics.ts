/** The deletions of records for /metrics, in every mode. */
import type { DeletionLog } from '../core/deletion-log.ts'
import type { MetricsSource } from '../rest/ports.ts'
import { sampledMetrics } from './sampled-metrics.ts'

export const deletionMetrics = (deletions: Pick<DeletionLog, 'offsetsTotal'>): MetricsSource =>
  sampledMetrics(({ counter }) => {
    const offsets = counter(
      'deleted_offsets_total',
      'Offsets that this node has deleted, truncated or dropped from partitions, by the evidence that permitted it',
      ['reason'],
    )
    for (const [reason, count] of deletions.offsetsTotal) offsets.inc({ reason }, count)
  })
