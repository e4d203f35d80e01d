/**
 * Lets a mirror's log start offset trail the recovery point, and the cut of its consistency set. Kafka Streams deletes what it has committed, and a group
 * that a failover rewinds needs those records again.
 */
import type { Clock } from '../../../core/async/clock.ts'

/** What a failover would need of one partition. */
export interface NeededRecords {
  /** The lowest offset to which it would set a group. */
  readonly offset: number
  /** The time of the oldest recovery point that it could use. */
  readonly pointMs: number
  readonly rewindMaxMs: number
}

/** The link coordinator dates the recovery point by its own clock. */
const CLOCK_SKEW_MS = 2000
const SEEN_MAX = 1000

export class LogStartTrail {
  readonly #needed: () => NeededRecords | undefined
  readonly #clock: Clock
  /** The source's log start offsets that the mirror has yet to follow, oldest first. */
  #seen: { readonly offset: number; readonly timeMs: number }[] = []
  readonly #cutStart: () => number | undefined
  #sourceStart = 0
  #isReleased = false

  /** `needed` returns undefined if no failover rewinds a group in this partition, and `cutStart` without a cut. */
  constructor(
    needed: () => NeededRecords | undefined,
    clock: Clock,
    cutStart: () => number | undefined = () => undefined,
  ) {
    this.#cutStart = cutStart
    this.#needed = needed
    this.#clock = clock
  }

  /** The log start offset that the mirror may have now. Call it while the source's is higher than the mirror's. */
  allowed(sourceStart: number): number {
    const ofCut = this.#cutStart()
    this.#sourceStart = ofCut === undefined ? 0 : sourceStart
    return Math.min(this.#allowedByPoint(sourceStart), ofCut ?? sourceStart)
  }

  get isHeldByCut(): boolean {
    return this.#cutStart() !== undefined
  }

  #allowedByPoint(sourceStart: number): number {
    const needed = this.#isReleased ? undefined : this.#needed()
    if (!needed || needed.offset >= sourceStart) {
      this.#seen = []
      return sourceStart
    }
    const nowMs = this.#clock.nowMs()
    if (this.#seen.at(-1)?.offset !== sourceStart)
      this.#seen = [...this.#seen.slice(0, SEEN_MAX - 1), { offset: sourceStart, timeMs: nowMs }]
    // A later recovery point has the output of all that was deleted before it, so no group needs those records.
    const dueMs = Math.max(needed.pointMs - CLOCK_SKEW_MS, nowMs - needed.rewindMaxMs)
    const due = this.#seen.findLastIndex(({ timeMs }) => timeMs <= dueMs)
    const offset = Math.max(needed.offset, this.#seen[due]?.offset ?? 0)
    if (due > 0) this.#seen = this.#seen.slice(due)
    return Math.min(offset, sourceStart)
  }

  /** True if a failover within the link's limit would return a group to records below this offset. */
  isNeededBelow(offset: number): boolean {
    const needed = this.#isReleased ? undefined : this.#needed()
    return needed !== undefined && needed.offset < offset && this.#clock.nowMs() - needed.pointMs < needed.rewindMaxMs
  }

  /** Ends the trailing. Returns the source's log start offset, or 0 if the mirror has followed it. */
  release(): number {
    this.#isReleased = true
    // The promote can still end in a failover at the cut.
    return Math.min(this.#seen.at(-1)?.offset ?? this.#sourceStart, this.#cutStart() ?? Number.POSITIVE_INFINITY)
  }
}
