/**
 * Decides whether the partitions of a source broker share one slot. Small records that arrive together then take one
 * round instead of one for each slot. Several connections are faster for a backlog, and for more traffic than
 * one TCP window carries.
 */

/** With a longer round trip, rounds are few anyway. */
const PACED_ROUND_TRIP_MS_MAX = 20
/** Below a broker's default send buffer, a response needs no second round trip. */
const WINDOW_BYTES_MIN = 100 * 1024
/** So many full responses in a row, over so long a time, are a backlog, and not the end of a short stall. */
const FULL_ROUNDS_MAX = 3
const FULL_MS_MAX = 500
/** A busy broker is slow for a moment, which looks like a small TCP window. */
const SLOW_MS_MAX = 2000
const PERIOD_MS = 2000
/** Fewer rounds cost little. A partition that moves also waits for the end of a poll, which is short only in a busy slot. */
const ROUNDS_MIN = 100
/** A distant source allows fewer rounds. There, the rounds must keep this many slots busy. */
const BUSY_SLOTS_MIN = 1.5
/** Nothing is gained if one slot has most rounds, and the source would read more partitions in each of them. */
const BUSIEST_SHARE_MAX = 0.6
/** Fewer partitions seldom have data at the same time. */
const PARTITIONS_MIN = 32
/** Keeps regular bursts from moving the partitions back and forth. It doubles each time that sharing ends. */
const SPREAD_MS_MIN = 10_000
const SPREAD_MS_MAX = 15 * 60_000
/** After sharing for this long, the doubling starts again. Spread partitions cost almost twice the CPU time. */
const SETTLED_MS = 2 * 60_000

const PACE_MS_MAX = 5

/** A response with records. */
export interface Round {
  readonly slot: object
  /** The number of those that have records. */
  readonly partitions: number
  /** The response, or the part of one partition, has nearly reached its size limit. */
  readonly isFull: boolean
  readonly bytes: number
  /** From the request to the response. */
  readonly tookMs: number
  readonly roundTripMs: number
  readonly atMs: number
}

export class SlotDemand {
  #isShared = false
  #periodEndMs = 0
  #fullRounds = 0
  #fullSinceMs = 0
  #sharedSinceMs = 0
  #spreadMs = SPREAD_MS_MIN / 2
  /** By slot, in this period. */
  readonly #rounds = new Map<object, number>()

  get isShared(): boolean {
    return this.#isShared
  }

  /**
   * The pause before the shared slot's next request, which lets more records share it. It is a millisecond for each
   * further partition of the last round, so a quiet link has none.
   */
  paceMs({ partitions, isFull, roundTripMs }: Round): number {
    return this.#isShared && !isFull && roundTripMs < PACED_ROUND_TRIP_MS_MAX
      ? Math.min(PACE_MS_MAX, partitions - 1)
      : 0
  }

  /** `partitions` counts those of the broker. */
  record(round: Round, partitions: () => number): void {
    const { slot, roundTripMs, atMs } = round
    const isFull = round.isFull || fillsConnection(round)
    this.#fullRounds = isFull ? this.#fullRounds + 1 : 0
    if (this.#fullRounds === 1) this.#fullSinceMs = atMs
    if (this.#fullRounds >= FULL_ROUNDS_MAX && atMs - this.#fullSinceMs >= (round.isFull ? FULL_MS_MAX : SLOW_MS_MAX)) {
      if (this.#isShared)
        this.#spreadMs =
          atMs - this.#sharedSinceMs >= SETTLED_MS ? SPREAD_MS_MIN : Math.min(SPREAD_MS_MAX, 2 * this.#spreadMs)
      this.#isShared = false
      this.#rounds.clear()
      this.#periodEndMs = atMs + this.#spreadMs
    }
    if (isFull || this.#isShared || atMs < this.#periodEndMs - PERIOD_MS) return
    if (atMs >= this.#periodEndMs) {
      const counts = [...this.#rounds.values()]
      const all = counts.reduce((sum, count) => sum + count, 0)
      this.#isShared =
        all >= Math.min(ROUNDS_MIN, (BUSY_SLOTS_MIN * PERIOD_MS) / roundTripMs) &&
        Math.max(...counts) <= BUSIEST_SHARE_MAX * all &&
        partitions() >= PARTITIONS_MIN
      if (this.#isShared) this.#sharedSinceMs = atMs
      this.#rounds.clear()
      this.#periodEndMs = atMs + PERIOD_MS
    }
    this.#rounds.set(slot, (this.#rounds.get(slot) ?? 0) + 1)
  }
}

/** True if the response has taken several round trips, as it does when the TCP window limits it. */
const fillsConnection = ({ bytes, tookMs, roundTripMs }: Round): boolean =>
  roundTripMs >= PACED_ROUND_TRIP_MS_MAX && bytes >= WINDOW_BYTES_MIN && tookMs >= 3 * roundTripMs
