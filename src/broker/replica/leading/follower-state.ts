/** A leader's record of one follower's fetches in the current leader epoch. */

/** A follower's fetch, seen by the leader. */
export interface FollowerFetch {
  readonly replicaId: number
  /** The follower's broker epoch (KIP-903), or -1 if the request omits it. */
  readonly brokerEpoch: number
  readonly fetchOffset: number
}

/** The offsets in the last response to the follower. */
export interface SentOffsets {
  readonly highWatermark: number
  readonly logStartOffset: number
}

export class FollowerState {
  readonly id: number
  /** Log end of the follower; -1 = it has not fetched yet. */
  endOffset = -1
  /** As `endOffset`, or lower if the leader has truncated since the last fetch. The follower's records above it are others. */
  sharedEnd = -1
  /** The response to its last fetch may have given it records that the leader has truncated since. */
  mayHaveTruncatedRecords = false
  brokerEpoch = -1
  /** The time of its last fetch, or of the start of the leader epoch. */
  seenMs = Number.NaN
  #caughtUpMs = Number.NEGATIVE_INFINITY
  #leaderEndAtLastFetch: number | undefined
  #sentHighWatermark = -1
  #sentLogStart = -1

  /** A member of the ISR gets the full lag time for its first fetch. */
  constructor(options: { readonly id: number; readonly inSync: boolean; readonly nowMs: number }) {
    this.id = options.id
    this.seenMs = options.nowMs
    if (options.inSync) this.#caughtUpMs = options.nowMs
  }

  /**
   * Kafka's rule: a follower is caught up now if it has reached the log end. It was caught up at its previous fetch if
   * it has reached the log end of that time.
   */
  fetched(fetch: FollowerFetch, leaderEnd: number, nowMs: number): void {
    if (fetch.fetchOffset >= leaderEnd) this.#caughtUpMs = Math.max(this.#caughtUpMs, nowMs)
    else if (fetch.fetchOffset >= (this.#leaderEndAtLastFetch ?? Number.POSITIVE_INFINITY))
      this.#caughtUpMs = Math.max(this.#caughtUpMs, this.seenMs)
    this.seenMs = nowMs
    this.#leaderEndAtLastFetch = leaderEnd
    this.endOffset = fetch.fetchOffset
    this.sharedEnd = fetch.fetchOffset
    this.mayHaveTruncatedRecords = false
    this.brokerEpoch = fetch.brokerEpoch
  }

  isCaughtUp(leader: { readonly endOffset: number; readonly nowMs: number }, lagMaxMs: number): boolean {
    return this.endOffset === leader.endOffset || leader.nowMs - this.#caughtUpMs <= lagMaxMs
  }

  lacks({ highWatermark, logStartOffset }: SentOffsets): boolean {
    return this.#sentHighWatermark !== highWatermark || this.#sentLogStart !== logStartOffset
  }

  recordSent(offsets: SentOffsets): void {
    this.#sentHighWatermark = offsets.highWatermark
    this.#sentLogStart = offsets.logStartOffset
  }
}
