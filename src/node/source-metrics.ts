/** How long source clusters take to answer, for /metrics; the node hands its observer to the source factory. */
import { Histogram, Registry } from '@prometheus-io/client'
import type { ObservedRequest } from '../kafka/client/pool/observed-request.ts'
import type { MetricsSource } from '../rest/ports.ts'

export interface SourceMetrics extends MetricsSource {
  observe(request: ObservedRequest): void
}

/** Links with series of their own: names that are only tried out leave some behind. */
const linksMax = 500
/** One observation in each round would find the histogram's code out of the CPU's caches, and cost 50 µs. */
const PENDING_MAX = 256

export function sourceMetrics(): SourceMetrics {
  const registry = new Registry()
  const seconds = new Histogram({
    name: 'lockstep_source_request_seconds',
    help: 'Latency of requests to the source; for fetches it includes up to replica.fetch.wait.max.ms',
    // Names of apis would make too many series: fetches wait on purpose, everything else does not.
    labelNames: ['link', 'request'],
    buckets: [0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30],
    registers: [registry],
  })
  const links = new Set<string>()
  const pending: ObservedRequest[] = []
  const observePending = (): void => {
    for (const { linkName: name, api, ms } of pending.splice(0)) {
      if (links.size < linksMax) links.add(name)
      const link = links.has(name) ? name : ''
      seconds.observe({ link, request: api.startsWith('Fetch') ? 'fetch' : 'other' }, ms / 1000)
    }
  }
  return {
    observe(request) {
      if (pending.push(request) === PENDING_MAX) observePending()
    },
    text() {
      observePending()
      return registry.metrics()
    },
  }
}
