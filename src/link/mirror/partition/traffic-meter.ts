/**
 * Counts the records of one mirror partition by the way in which they reached the source: forwarded by this link, or
 * directly. It reads only batch headers. A forwarded batch is recognized by its producer id or, if it has none, by the
 * offset in the source's produce response. Any other batch counts as direct, so that no producer is overlooked.
 */
import { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { type ProduceTraffic, UNKNOWN_TRAFFIC } from '../../api/traffic-api.ts'

/** True for a producer id under which this link writes to the source. */
export type ForwardedProducerTest = (producerId: bigint) => boolean

const WINDOW_MS = 60_000
const BUCKET_MS = 5000
/** A shorter observation gives no rates, because it would miss most producers that pause. */
const OBSERVED_MS_MIN = 10_000
/** With a larger lag, the mirror does not show what the source receives now. */
const LAG_MS_MAX = 5000
/** Bounds the memory of a partition whose mirror or produce responses have stalled. */
const BATCHES_MAX = 10_000

type Route = 'direct' | 'forwarded'

interface MirroredBatch {
  readonly baseOffset: number
  readonly records: number
  readonly atMs: number
  /** The number of requests sent before the batch was mirrored. A later one cannot have written it. */
  readonly requestsBefore: number
}

/** Times are monotonic. */
export class TrafficMeter {
  #isForwardedProducer: ForwardedProducerTest | undefined
  /** The start of the observation. A backlog is not counted, because its records can have any age. */
  #sinceMs: number | undefined
  #lastDirectMs = Number.NEGATIVE_INFINITY
  #buckets: ({ readonly startMs: number } & Record<Route, number>)[] = []
  #requests = 0
  /** The numbers of the requests without a response, ascending. */
  readonly #inFlight = new Set<number>()
  /** The base offsets of forwarded batches without a producer id that have not been counted yet. */
  readonly #forwardedOffsets = new Set<number>()
  /** Batches without a producer id that may have overtaken their produce response. */
  #undecided: MirroredBatch[] = []

  /** Undefined turns the meter off. */
  configure(isForwardedProducer: ForwardedProducerTest | undefined): void {
    if (!isForwardedProducer) this.reset()
    this.#isForwardedProducer = isForwardedProducer
  }

  get isOn(): boolean {
    return this.#isForwardedProducer !== undefined
  }

  /** Starts the observation if the mirror has caught up. */
  noteLag(lagMs: number | null, atMs: number): void {
    if (this.isOn && lagMs !== null && lagMs <= LAG_MS_MAX) this.#sinceMs ??= atMs
  }

  /** Forgets the observation. Another node may mirror the partition from now on, and this one would miss records. */
  reset(): void {
    this.#sinceMs = undefined
    this.#buckets = []
    this.#undecided = []
    this.#forwardedOffsets.clear()
  }

  /**
   * Called before a batch without a producer id is sent to the source. The caller must call the result with the batch's
   * offset at the source, or with undefined if the request has failed.
   */
  forwarding(): (baseOffset: number | undefined) => void {
    const request = this.#requests++
    this.#inFlight.add(request)
    return baseOffset => {
      if (!this.#inFlight.delete(request)) return
      if (baseOffset !== undefined) this.#forwardedOffsets.add(baseOffset)
      this.#decide()
    }
  }

  /** Counts verified batches that were appended to the mirror. */
  mirrored(batches: Buffer, atMs: number): void {
    const isForwardedProducer = this.#isForwardedProducer
    if (!isForwardedProducer) return
    const cursor = new BatchCursor()
    for (let position = 0; cursor.moveTo(batches, position) === 'whole'; position += cursor.sizeBytes) {
      const { baseOffset, recordCount: records } = cursor
      if (cursor.isControl || records === 0) continue
      if (cursor.hasProducerId)
        this.#count(isForwardedProducer(cursor.producerId) ? 'forwarded' : 'direct', records, atMs)
      else this.#undecided.push({ baseOffset, records, atMs, requestsBefore: this.#requests })
    }
    this.#decide()
  }

  /** Undefined while the meter is off. */
  report(lagMs: number | null, atMs: number): ProduceTraffic | undefined {
    if (!this.isOn) return undefined
    if (this.#sinceMs === undefined || lagMs === null) return UNKNOWN_TRAFFIC
    const knownUntilMs = Math.min(atMs - lagMs, this.#undecided[0]?.atMs ?? atMs)
    if (atMs - knownUntilMs > LAG_MS_MAX) return UNKNOWN_TRAFFIC
    const fromMs = Math.max(this.#sinceMs, bucketStart(atMs - WINDOW_MS))
    const buckets = this.#buckets.filter(({ startMs }) => startMs + BUCKET_MS > fromMs)
    const rateOf = (route: Route) =>
      atMs - fromMs < OBSERVED_MS_MIN
        ? null
        : (buckets.reduce((sum, bucket) => sum + bucket[route], 0) * 1000) / (atMs - fromMs)
    return {
      directRecordsPerSecond: rateOf('direct'),
      forwardedRecordsPerSecond: rateOf('forwarded'),
      directQuietMs: Math.max(0, Math.floor(knownUntilMs - Math.max(this.#sinceMs, this.#lastDirectMs))),
    }
  }

  #decide(): void {
    const [oldestInFlight = Number.POSITIVE_INFINITY] = this.#inFlight
    const waiting = this.#undecided.findIndex(({ requestsBefore }) => requestsBefore > oldestInFlight)
    const decided = this.#undecided.splice(0, waiting === -1 ? this.#undecided.length : waiting)
    for (const { baseOffset, records, atMs } of decided)
      this.#count(this.#forwardedOffsets.delete(baseOffset) ? 'forwarded' : 'direct', records, atMs)
    if (this.#undecided.length + this.#forwardedOffsets.size > BATCHES_MAX) this.reset()
  }

  #count(route: Route, records: number, atMs: number): void {
    if (this.#sinceMs === undefined) return
    if (route === 'direct') this.#lastDirectMs = Math.max(this.#lastDirectMs, atMs)
    let bucket = this.#buckets.at(-1)
    if (!bucket || atMs >= bucket.startMs + BUCKET_MS) {
      bucket = { startMs: bucketStart(atMs), direct: 0, forwarded: 0 }
      this.#buckets = [...this.#buckets.slice(-WINDOW_MS / BUCKET_MS), bucket]
    }
    bucket[route] += records
  }
}

const bucketStart = (atMs: number): number => Math.floor(atMs / BUCKET_MS) * BUCKET_MS
