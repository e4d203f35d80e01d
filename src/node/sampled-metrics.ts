/** Metrics whose values other components keep. Every scrape declares and sets them again, so no series goes stale. */
import { Counter, Gauge, Registry } from '@prometheus-io/client'
import type { MetricsSource } from '../rest/ports.ts'

/** Names get the prefix `lockstep_`. */
type Declare<Metric> = (name: string, help: string, labelNames?: readonly string[]) => Metric

export function sampledMetrics(
  sample: (declare: { gauge: Declare<Gauge<string>>; counter: Declare<Counter<string>> }) => void,
): MetricsSource {
  return {
    text: () => {
      const registry = new Registry()
      const registers = [registry]
      sample({
        gauge: (name, help, labelNames = []) => new Gauge({ name: `lockstep_${name}`, help, labelNames, registers }),
        counter: (name, help, labelNames = []) =>
          new Counter({ name: `lockstep_${name}`, help, labelNames, registers }),
      })
      return registry.metrics()
    },
  }
}
