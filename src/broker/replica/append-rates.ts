/** The average rates at which partitions append, measured from the first reading of each. */
import type { Clock } from '../../core/async/clock.ts'

interface Appending {
  readonly appendedBytes: number
}

interface Sample extends Appending {
  readonly atMs: number
}

/** A shorter measurement would take one burst for the usual traffic. */
const MEASURED_MS_MIN = 60_000
/** The average covers one or two windows, so that an outage and the backlog after it even out. */
const WINDOW_MS = 1_800_000

export class AppendRates {
  readonly #clock: Clock
  readonly #samples = new WeakMap<Appending, { older: Sample; newer: Sample }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Undefined until the partition has been measured for long enough. */
  bytesPerMs(partition: Appending): number | undefined {
    const now = { appendedBytes: partition.appendedBytes, atMs: this.#clock.monotonicMs() }
    let samples = this.#samples.get(partition) ?? { older: now, newer: now }
    if (now.atMs - samples.newer.atMs >= WINDOW_MS) samples = { older: samples.newer, newer: now }
    this.#samples.set(partition, samples)
    const ms = now.atMs - samples.older.atMs
    return ms < MEASURED_MS_MIN ? undefined : (now.appendedBytes - samples.older.appendedBytes) / ms
  }
}
