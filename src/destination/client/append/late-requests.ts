/**
 * Tracks whether a request without a response may still be appended to a partition: one of this node, or one of the
 * previous owner. Where sequences cannot refuse such a request, the writer waits until it is too old to arrive.
 */
import type { Clock } from '../../../core/clock.ts'

/**
 * A failover shuts out a request for this long after the wait, because that costs little and nothing could detect it.
 */
const DOUBT_MS = 5 * 60_000

export class LateRequests {
  readonly #clock: Clock
  readonly #quietMs: number
  #untilMs = Number.NEGATIVE_INFINITY
  #ownUntilMs = Number.NEGATIVE_INFINITY
  /** The log end offset that proves that all of them have been appended, if there is one. */
  #completeAt: number | undefined
  #inheritedUntilMs = Number.NEGATIVE_INFINITY
  /** The highest offset at which one of this node's would end. */
  #lostEnd = 0
  #mayHitGap = false
  #hasMarkers = false

  /** `quietMs` is the longest time that a request is assumed to take to reach the log. */
  constructor(clock: Clock, quietMs: number) {
    this.#clock = clock
    this.#quietMs = quietMs
  }

  /** How long a late request can still arrive. */
  get remainingMs(): number {
    return Math.max(0, this.#untilMs - this.#clock.monotonicMs())
  }

  /** True if one of them is this node's. */
  get hasOwn(): boolean {
    return this.remainingMs > 0 && this.#clock.monotonicMs() < this.#ownUntilMs
  }

  /** How long the writer must wait before it fills an offset gap. */
  get gapWaitMs(): number {
    return this.#mayHitGap ? this.remainingMs : 0
  }

  /** True if one of them carries markers, which no sequence refuses. */
  get hasMarkers(): boolean {
    return this.#hasMarkers
  }

  /** True if one of this node's would end above this offset. */
  endsAbove(offset: number): boolean {
    return this.#lostEnd > offset
  }

  /**
   * True if a late batch could still be appended at `end`. Sequences refuse only one that the log already has, and only
   * while `isGuarded`.
   */
  mayExtend(end: number, isGuarded: boolean): boolean {
    const sinceMs = this.#clock.monotonicMs() - DOUBT_MS
    return sinceMs < this.#inheritedUntilMs || (sinceMs < this.#ownUntilMs && (!isGuarded || this.endsAbove(end)))
  }

  /** The previous owner can send until its lease ends. */
  inherit(leaseEndMs: number): void {
    this.#inheritedUntilMs = leaseEndMs + this.#quietMs
    this.#untilMs = Math.max(this.#untilMs, this.#inheritedUntilMs)
    this.#completeAt = undefined
    this.#mayHitGap = true
  }

  /** Requests of this node got no response. If they are all appended, the log ends at `endOffset`. */
  lost(endOffset: number, kind: 'batches' | 'markers'): void {
    this.#lostEnd = Math.max(this.#lostEnd, endOffset)
    this.#hasMarkers ||= kind === 'markers'
    this.#completeAt = this.remainingMs > 0 ? undefined : endOffset
    this.#ownUntilMs = this.#extend()
    this.#mayHitGap = true
  }

  /** From now on, the log end no longer shows whose request was appended. */
  sending(): void {
    this.#completeAt = undefined
  }

  /**
   * The leader has appended a batch of this node at the expected offset. So every earlier gap is full, and no other
   * node has reached the next one.
   */
  appended(): void {
    this.#mayHitGap = false
    this.#hasMarkers = false
  }

  /** The log end has moved without a response to this node. */
  moved(logEndOffset: number): void {
    if (logEndOffset === this.#completeAt) this.#untilMs = Number.NEGATIVE_INFINITY
    else if (this.remainingMs > 0) this.#extend()
    this.#mayHitGap = true
  }

  #extend(): number {
    this.#untilMs = Math.max(this.#untilMs, this.#clock.monotonicMs() + this.#quietMs)
    return this.#untilMs
  }
}
