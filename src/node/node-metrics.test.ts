/** The event loop's lag keeps the meaning that it has with the library's default interval. */
import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { nodeMetrics } from './node-metrics.ts'

test('the longer interval between samples does not count as lag', async t => {
  const histogram = { min: 250e6, max: 3250e6, mean: 300e6, stddev: 5e6, percentile: () => 0, enable() {}, reset() {} }
  t.mock.method(process.getBuiltinModule('node:perf_hooks'), 'monitorEventLoopDelay', () => histogram)
  const text = await nodeMetrics({ version: '1.0.0' }).text()
  const lagMs = (name: string) =>
    Math.round(1000 * Number(text.match(new RegExp(`^nodejs_eventloop_lag_${name}_seconds (.*)`, 'm'))?.[1]))
  deepEqual(['min', 'max', 'mean', 'stddev', 'p99'].map(lagMs), [10, 3010, 60, 5, 0])
})
