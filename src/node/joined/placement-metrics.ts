/**
 * Figures of where partitions live in a joined cluster for /metrics; the composition root and the page of the docs call
 * it.
 */

import type { Evictor } from '../../broker/controller/joined/placement/evictor.ts'
import type { JavaReplicas } from '../../broker/controller/joined/placement/java-replicas.ts'
import type { MirrorWatch } from '../../broker/controller/joined/placement/mirror-watch.ts'
import type { MetricsSource } from '../../rest/ports.ts'
import { sampledMetrics } from '../sampled-metrics.ts'

export interface PlacementMetricsSource {
  readonly evictor: Pick<Evictor, 'foreignPartitions' | 'evictedTotal' | 'failuresTotal'>
  readonly watch: Pick<MirrorWatch, 'misplacedPartitions' | 'begunTotal' | 'returnedTotal'>
  readonly javaReplicas: () => JavaReplicas
}

export function placementMetrics({ evictor, watch, javaReplicas }: PlacementMetricsSource): MetricsSource {
  return sampledMetrics(({ gauge, counter }) => {
    const counts = Map.groupBy(watch.misplacedPartitions(), ({ condition }) => condition)
    const { fewest, below } = javaReplicas()
    gauge(
      'foreign_partitions',
      "Partitions on Lockstep nodes that belong to neither mirrors nor Lockstep's internal topics",
    ).set(evictor.foreignPartitions().length)
    counter('foreign_partitions_moved_total', 'Foreign partitions moved off Lockstep nodes since the node started').inc(
      evictor.evictedTotal,
    )
    counter('foreign_partition_failures_total', 'Failed attempts to reassign foreign partitions').inc(
      evictor.failuresTotal,
    )
    const misplaced = gauge(
      'mirror_partitions_misplaced',
      'Mirror partitions that are not led by their preferred Lockstep node, by condition: ' +
        'LED_BY_KAFKA needs attention if it lasts',
      ['condition'],
    )
    const begun = counter(
      'mirror_partition_misplacements_total',
      'Number of times that a mirror partition became misplaced',
      ['condition'],
    )
    counter('mirror_leaderships_returned_total', 'Partition leaderships that this node regained').inc(
      watch.returnedTotal,
    )
    const javaIsr = gauge(
      'mirror_java_isr',
      'Minimum number of Kafka brokers in the ISR, over the partitions of a mirror that this node leads',
      ['topic'],
    )
    gauge(
      'mirror_partitions_below_min_java_isr',
      'Mirror partitions led by this node that have fewer Kafka brokers in their ISR than min.insync.replicas: ' +
        'a promote would wait',
    ).set(below)
    for (const [condition, count] of watch.begunTotal) {
      begun.inc({ condition }, count)
      misplaced.set({ condition }, counts.get(condition)?.length ?? 0)
    }
    for (const [topic, inSync] of fewest) javaIsr.set({ topic }, inSync)
  })
}
