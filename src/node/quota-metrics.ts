/** Figures of client quotas for /metrics; the composition root and the page of the docs call it. */

import { clientQuotaKeys } from '../broker/metadata/client-quotas.ts'
import type { ClientQuotas } from '../broker/server/quotas/client-quotas.ts'
import type { MetricsSource } from '../rest/ports.ts'
import { sampledMetrics } from './sampled-metrics.ts'

export function quotaMetrics(quotas: Pick<ClientQuotas, 'metrics'>): MetricsSource {
  return sampledMetrics(({ gauge }) => {
    const requests = gauge('quota_throttled_requests', 'Requests throttled by a quota since the node started', [
      'quota',
    ])
    const seconds = gauge('quota_throttle_seconds', 'Total throttle time returned to clients since the node started', [
      'quota',
    ])
    for (const quota of clientQuotaKeys) {
      const reported = quotas.metrics(quota)
      requests.set({ quota }, reported.requests)
      seconds.set({ quota }, reported.ms / 1000)
    }
  })
}
