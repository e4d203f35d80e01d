/** Finds the shortest `offsets.retention.minutes` of the Kafka brokers, which decides how often offsets are renewed. */

import type { Clock } from '../../../core/async/clock.ts'
import { describeBrokerConfig } from '../../../kafka/client/config-requests.ts'
import type { Connections } from '../../../kafka/client/shared-requests.ts'
import type { ClusterView } from '../cluster-view.ts'

const MINUTE_MS = 60_000

interface OffsetRetentionOptions {
  readonly cluster: Pick<ClusterView, 'kafkaBrokers'>
  readonly brokers: Connections
  readonly clock: Clock
}

/**
 * The function returns one minute, Kafka's minimum, until all live brokers have responded. The config changes only with
 * a restart, so it is requested again when the set of brokers changes, or a minute after a failure.
 */
export function brokersOffsetRetention({ cluster, brokers, clock }: OffsetRetentionOptions): () => number {
  let known: { readonly of: string; minutes: number; retryAtMs: number } | undefined
  const minutesAt = async (id: number): Promise<number> =>
    Number(await describeBrokerConfig(await brokers.to(id), id, 'offsets.retention.minutes')) || 1
  return () => {
    const live = cluster.kafkaBrokers()
    const of = live.map(({ id, epoch }) => `${id}@${epoch}`).join()
    if (known?.of === of && clock.monotonicMs() < known.retryAtMs) return known.minutes * MINUTE_MS
    const next = { of, minutes: 1, retryAtMs: Number.POSITIVE_INFINITY }
    known = next
    Promise.all(live.map(({ id }) => minutesAt(id))).then(
      minutes => {
        if (minutes.length > 0) next.minutes = Math.min(...minutes)
      },
      () => {
        next.retryAtMs = clock.monotonicMs() + MINUTE_MS
      },
    )
    return MINUTE_MS
  }
}
