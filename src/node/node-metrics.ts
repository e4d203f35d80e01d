/** Figures of the process itself (memory, event loop, garbage collection) for /metrics. */
import { collectDefaultMetrics, Gauge, Registry } from '@prometheus-io/client'
import type { MetricsSource } from '../rest/ports.ts'

/** Each sample wakes the process. At the library's defaults, that would be most of an idle node's CPU time. */
const LAG_SAMPLE_MS = 250
const UTILIZATION_SAMPLE_MS = 5000
const DEFAULT_SAMPLE_MS = 10
const SAMPLED_LAGS = ['min', 'max', 'mean', 'p50', 'p90', 'p99'] as const

/** `commit` = that of the build, if it is known. */
export function nodeMetrics({ version, commit = '' }: { version: string; commit?: string | undefined }): MetricsSource {
  const registry = new Registry()
  collectDefaultMetrics({
    register: registry,
    eventLoopMonitoringPrecision: LAG_SAMPLE_MS,
    eventLoopUtilizationTimeout: UTILIZATION_SAMPLE_MS,
  })
  for (const name of SAMPLED_LAGS)
    lower(registry.getSingleMetric(`nodejs_eventloop_lag_${name}_seconds`) as Gauge<string>)
  const info = new Gauge({
    name: 'lockstep_info',
    help: 'Version of the node, and the commit of its build (empty if unknown)',
    labelNames: ['version', 'commit'],
    registers: [registry],
  })
  info.set({ version, commit }, 1)
  return { text: () => registry.metrics() }
}

/** A sample includes the interval. Without the added part, an idle node reports what it would by default. */
function lower(gauge: Gauge<string>): void {
  const set = gauge.set.bind(gauge)
  const extraSeconds = (LAG_SAMPLE_MS - DEFAULT_SAMPLE_MS) / 1000
  Object.assign(gauge, { set: (labels: object, seconds: number) => set(labels, Math.max(0, seconds - extraSeconds)) })
}
