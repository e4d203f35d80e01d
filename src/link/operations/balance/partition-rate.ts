/** Derives the traffic of one partition from the byte counters of its leaders, for the balancer. */

const MINUTE_MS = 60_000
const MINUTES_MAX = 60

export interface CounterReading {
  readonly leader: number | undefined
  /** NaN if the leader has not reported. */
  readonly bytes: number
  readonly atMs: number
}

export class PartitionRate {
  #last: CounterReading | undefined
  /** The rates of the last minutes, oldest first. */
  readonly #minutes: number[] = []
  #minuteBytes = 0
  #minuteMs = 0

  /** Returns the bytes per second since the previous reading, or NaN if they are unknown. */
  record(reading: CounterReading, { isTypical }: { readonly isTypical: boolean }): number {
    const last = this.#last
    this.#last = reading
    // Each leader has its own counter, which also restarts when the link reconnects.
    if (!last || last.leader !== reading.leader || !(reading.bytes >= last.bytes)) return Number.NaN
    const [bytes, ms] = [reading.bytes - last.bytes, reading.atMs - last.atMs]
    if (isTypical) this.#add(bytes, ms)
    return (1000 * bytes) / ms
  }

  /** The median of the last hour's minutes, which a burst or a short backlog does not change. */
  get typical(): number {
    return this.#minutes.toSorted((a, b) => a - b)[(this.#minutes.length - 1) >> 1] ?? this.#ofThisMinute
  }

  get #ofThisMinute(): number {
    return Math.round((1000 * this.#minuteBytes) / Math.max(1, this.#minuteMs))
  }

  #add(bytes: number, ms: number): void {
    this.#minuteBytes += bytes
    this.#minuteMs += ms
    if (this.#minuteMs < MINUTE_MS) return
    if (this.#minutes.push(this.#ofThisMinute) > MINUTES_MAX) this.#minutes.shift()
    this.#minuteBytes = 0
    this.#minuteMs = 0
  }
}
