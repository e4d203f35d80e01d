/** Sizes a link's backfill from the measured rate and round-trip time. Pure; owned by the backfill. */
import { BATCHES_PER_RESPONSE_MIN, fitToBatches, responseTargetMs } from './fetch-window.ts'

/** The source's send buffer limits each connection, so the window is spread over many. */
const CONNECTIONS_MAX = 32
/** With two, the line stays busy while one connection waits for its next response. */
const CONNECTIONS_MIN = 2
const BYTES_PER_CONNECTION = 512 * 1024
/**
 * Half of what Kafka's default send buffer carries per round trip. A connection at that limit looks like a full line,
 * so there must always be more connections than the measured rate needs, or the rate would never rise.
 */
const BYTES_PER_ROUND_TRIP = 48 * 1024
const INITIAL_BYTES = 256 * 1024
/** Consecutive ranges overlap by about one batch, so shorter ranges waste more of the line. */
const RANGE_BATCHES = 20
/** Above this size a range holds fewer batches, so that the budget still covers several connections. */
const RANGE_BYTES = 4 * 1024 * 1024
/** Requests leave at this multiple of the measured rate. Sent together, they would also finish together. */
const PACING_GAIN = 2

/** How many requests one partition keeps in flight, and the size of each. */
export interface BackfillShare {
  readonly requests: number
  readonly bytes: number
}

export class BackfillWindow {
  readonly #bytesMax: number
  #roundTripMs = Number.POSITIVE_INFINITY
  #bytesPerMs: number | undefined
  #receivedBytes = 0
  #nextSendMs = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get #bytes(): number {
    const wanted =
      this.#bytesPerMs === undefined ? INITIAL_BYTES : this.#bytesPerMs * responseTargetMs(this.#roundTripMs)
    return Math.min(wanted, this.#bytesMax)
  }

  get #connectionsForRate(): number {
    return this.#bytesPerMs === undefined ? 1 : Math.ceil((this.#bytesPerMs * this.#roundTripMs) / BYTES_PER_ROUND_TRIP)
  }

  get connections(): number {
    const forWindow = Math.floor(this.#bytes / BYTES_PER_CONNECTION)
    return Math.min(CONNECTIONS_MAX, Math.max(CONNECTIONS_MIN, forWindow, this.#connectionsForRate))
  }

  /** Keeps the minimum, because queueing inflates the other samples. */
  observeRoundTrip(ms: number): void {
    this.#roundTripMs = Math.min(this.#roundTripMs, ms)
  }

  shareOf(partitions: number, batchBytes: number): BackfillShare {
    const rangeBytes = Math.max(
      BATCHES_PER_RESPONSE_MIN * batchBytes,
      Math.min(RANGE_BATCHES * batchBytes, RANGE_BYTES),
    )
    const forWindow = this.#bytes / Math.max(BYTES_PER_CONNECTION, rangeBytes)
    const forRate = Math.min(this.#connectionsForRate, this.#bytesMax / rangeBytes)
    const requests = Math.max(1, Math.floor(Math.min(Math.max(forWindow, forRate), this.connections) / partitions))
    const bytes = Math.max(this.#bytes / partitions / requests, requests > 1 ? rangeBytes : 0)
    return { requests, bytes: Math.min(fitToBatches(bytes, batchBytes), this.#bytesMax) }
  }

  /** Returns how long a read-ahead request of this size should wait. */
  pace(bytes: number, nowMs: number): number {
    const sendMs = Math.max(nowMs, this.#nextSendMs)
    this.#nextSendMs = sendMs + (this.#bytesPerMs ? bytes / (PACING_GAIN * this.#bytesPerMs) : 0)
    return sendMs - nowMs
  }

  /** Starts a rate sample. It covers what all connections receive while this request is in flight. */
  sent(sentMs: number): (bytes: number, receivedMs: number) => void {
    const before = this.#receivedBytes
    return (bytes, receivedMs) => {
      this.#receivedBytes += bytes
      const sample = (this.#receivedBytes - before) / Math.max(1, receivedMs - sentMs)
      this.#bytesPerMs = ((this.#bytesPerMs ?? sample) + sample) / 2
    }
  }
}
