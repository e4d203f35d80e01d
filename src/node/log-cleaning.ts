/**
 * The cleaner of a node: its partitions, Kafka's `log.cleaner.*` as they are now, and its figures; node.ts starts it.
 */

import { type CleanerSettings, LogCleaner } from '../broker/log/cleaner/log-cleaner.ts'
import { configLayers, effectiveBrokerConfig } from '../broker/metadata/config-resolution.ts'
import type { MetadataImage } from '../broker/metadata/metadata-image.ts'
import type { Replica } from '../broker/replica/replica.ts'
import type { ReplicaSet } from '../broker/replica/replica-set.ts'
import type { Clock } from '../core/async/clock.ts'
import type { Logger } from '../core/logger.ts'
import type { MetricsSource } from '../rest/ports.ts'
import { sampledMetrics } from './sampled-metrics.ts'

export interface LogCleaningOptions {
  readonly replicas: Pick<ReplicaSet, 'hosted' | 'storageFailed'>
  readonly image: () => MetadataImage
  readonly brokerId: number
  readonly file: ReadonlyMap<string, string>
  readonly clock: Clock
  readonly logger: Logger
}

export interface LogCleaning {
  readonly metrics: readonly MetricsSource[]
  close(): Promise<void>
}

/** Does nothing if `log.cleaner.enable` is off. */
export function startLogCleaner(options: LogCleaningOptions): LogCleaning {
  const { replicas, clock, logger } = options
  if (textOf(options, 'log.cleaner.enable').trim().toLowerCase() === 'false')
    return { metrics: [], close: async () => {} }
  const cleaner = new LogCleaner<Replica>({
    partitions: () => replicas.hosted,
    failed: (partition, error) => replicas.storageFailed(partition, error),
    settings: () => settingsOf(options),
    clock,
    logger,
  })
  return { metrics: [cleanerMetrics(cleaner)], close: () => cleaner.close() }
}

function settingsOf(options: LogCleaningOptions): CleanerSettings {
  const number = (name: string): number => Number(textOf(options, name))
  return {
    threads: number('log.cleaner.threads'),
    backoffMs: number('log.cleaner.backoff.ms'),
    dedupeBufferBytes: number('log.cleaner.dedupe.buffer.size'),
    dedupeBufferLoadFactor: number('log.cleaner.io.buffer.load.factor'),
    ioBufferBytes: number('log.cleaner.io.buffer.size'),
    ioBytesPerSecondMax: number('log.cleaner.io.max.bytes.per.second'),
  }
}

const textOf = ({ image, brokerId, file }: LogCleaningOptions, name: string): string =>
  effectiveBrokerConfig(name, configLayers(image(), { brokerId, file })) ?? ''

/** What the cleaner does, for /metrics. */
export function cleanerMetrics(cleaner: Pick<LogCleaner<Replica>, 'metrics'>): MetricsSource {
  return sampledMetrics(({ gauge }) => {
    const metrics = cleaner.metrics
    const uncleanable = gauge(
      'log_cleaner_uncleanable_partition',
      'Logs that cannot be cleaned; the reason is in the node log',
      ['partition'],
    )
    gauge('log_cleaner_max_dirty_ratio', 'Highest dirty ratio of any log at the last check, 0 to 1').set(
      metrics.dirtiestRatio,
    )
    gauge(
      'log_cleaner_max_compaction_delay_seconds',
      'Time by which max.compaction.lag.ms was exceeded at the last check',
    ).set(metrics.overdueMsMax / 1000)
    gauge('log_cleaner_seconds_since_last_run', 'Time since the cleaner last checked for logs to clean').set(
      metrics.msSinceLastCheck / 1000,
    )
    gauge('log_cleaner_passes', 'Logs cleaned since the node started').set(metrics.passes)
    const bytes = gauge('log_cleaner_bytes', 'Bytes read and written by the cleaner since the node started', [
      'direction',
    ])
    gauge('log_cleaner_records_removed', 'Records removed by the cleaner since the node started').set(
      metrics.recordsRemoved,
    )
    for (const { partition } of metrics.uncleanable) uncleanable.set({ partition }, 1)
    bytes.set({ direction: 'read' }, metrics.bytesRead)
    bytes.set({ direction: 'written' }, metrics.bytesWritten)
  })
}
