/**
 * Enforces a link's `mirror.max.bytes.per.second`. Slots wait here before a fetch, and are charged for its response.
 */
import { type Clock, sleep } from '../../../core/async/clock.ts'
import type { RateLimit } from '../../../link/ports/index.ts'
import { RecentShare } from './recent-share.ts'

/** A fetch requests this fraction of a second's bytes, so that slots and partitions alternate often. */
const TURNS_PER_SECOND = 4
/** Smaller responses would add more overhead than they smooth the rate. */
const TURN_BYTES_MIN = 16 * 1024
/** Unused rate accumulates for at most this long. */
const UNUSED_MS_MAX = 1000
/** A link that uses less of its limit is held up by something else, such as the network or the disk. */
const LIMIT_SHARE_MIN = 0.85
/** A broker throttles after each burst, so even a quota that binds leaves the link fetching for much of the time. */
const QUOTA_SHARE_MIN = 0.25
const RECENTLY_THROTTLED_MS = 60_000

/**
 * A token bucket that can go negative. A response is charged on arrival, when its size is known, and no slot fetches
 * until the balance recovers. All waiting slots then proceed, so none starves.
 */
export class FetchThrottle {
  readonly #clock: Clock
  #bytesPerSecond: number | undefined
  #balance = 0
  #countedAtMs = 0
  #waitedMs = 0
  /** The waits that have not ended. */
  readonly #waits = new Set<{ readonly beganMs: number }>()
  #throttledUntilMs = Number.NEGATIVE_INFINITY
  /** The bucket is not full, so none of the allowed rate goes unused. */
  #inUse = new RecentShare()
  /** By broker, because each broker enforces its quotas separately. */
  readonly #throttled = new Map<number, RecentShare>()
  #changed = new AbortController()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Sets the limit and resets the balance. Undefined means unlimited. */
  limit(bytesPerSecond: number | undefined): void {
    if (bytesPerSecond === this.#bytesPerSecond) return
    this.#bytesPerSecond = bytesPerSecond
    this.#balance = 0
    this.#inUse = new RecentShare()
    this.#countedAtMs = this.#clock.monotonicMs()
    this.#changed.abort()
    this.#changed = new AbortController()
  }

  get isLimited(): boolean {
    return this.#bytesPerSecond !== undefined
  }

  /** The total time for which this limit and the source's quotas have delayed fetches, summed over all slots. */
  get waitedMs(): number {
    const nowMs = this.#clock.monotonicMs()
    return [...this.#waits].reduce((sum, { beganMs }) => sum + nowMs - beganMs, this.#waitedMs)
  }

  /** The limit that has set the pace of fetches from this broker in the last few seconds, if any. */
  bindingLimit(brokerId: number): RateLimit | undefined {
    const nowMs = this.#clock.monotonicMs()
    if (this.#inUse.at(nowMs) >= LIMIT_SHARE_MIN) return 'LINK_RATE_LIMIT'
    return (this.#throttled.get(brokerId)?.at(nowMs) ?? 0) >= QUOTA_SHARE_MIN ? 'SOURCE_QUOTA' : undefined
  }

  /** True if a quota of the source has throttled any fetch recently. */
  get wasThrottled(): boolean {
    return this.#clock.monotonicMs() < this.#throttledUntilMs + RECENTLY_THROTTLED_MS
  }

  /** Caps the size of a fetch under the limit. */
  turnBytes(bytes: number): number {
    if (this.#bytesPerSecond === undefined) return bytes
    return Math.min(bytes, Math.max(TURN_BYTES_MIN, Math.floor(this.#bytesPerSecond / TURNS_PER_SECOND)))
  }

  /** Resolves when a fetch may be sent, or when the signal is aborted. `onWait` is called before each wait. */
  async turn(signal: AbortSignal, onWait?: (ms: number) => void): Promise<void> {
    const wait = { beganMs: this.#clock.monotonicMs() }
    this.#waits.add(wait)
    for (let waitMs = this.#waitMs(); waitMs > 0 && !signal.aborted; waitMs = this.#waitMs()) {
      onWait?.(waitMs)
      await sleep(this.#clock, waitMs, AbortSignal.any([signal, this.#changed.signal]))
    }
    this.#waits.delete(wait)
    this.#waitedMs += this.#clock.monotonicMs() - wait.beganMs
  }

  /** Charges the bytes of a response. */
  pay(bytes: number): void {
    if (this.#bytesPerSecond === undefined) return
    this.#count(this.#bytesPerSecond)
    this.#balance -= bytes
    this.#inUse.holdFor(UNUSED_MS_MAX - (this.#balance * 1000) / this.#bytesPerSecond, this.#countedAtMs)
  }

  /** Records the throttle time of a response. */
  heldBack(ms: number, brokerId: number): void {
    if (ms <= 0) return
    this.#waitedMs += ms
    this.#throttledUntilMs = Math.max(this.#throttledUntilMs, this.#clock.monotonicMs() + ms)
    const share = this.#throttled.getOrInsertComputed(brokerId, () => new RecentShare())
    share.holdFor(ms, this.#clock.monotonicMs())
  }

  #waitMs(): number {
    const bytesPerSecond = this.#bytesPerSecond
    if (bytesPerSecond === undefined) return 0
    this.#count(bytesPerSecond)
    return this.#balance >= 0 ? 0 : Math.max(1, Math.ceil((-this.#balance * 1000) / bytesPerSecond))
  }

  #count(bytesPerSecond: number): void {
    const nowMs = this.#clock.monotonicMs()
    const earned = ((nowMs - this.#countedAtMs) * bytesPerSecond) / 1000
    this.#countedAtMs = nowMs
    this.#balance = Math.min(this.#balance + earned, (bytesPerSecond * UNUSED_MS_MAX) / 1000)
  }
}
