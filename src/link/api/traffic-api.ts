/** How records reach the source of a mirror while the link forwards produce requests. */

/** Of a partition or a topic. Unknown values are null, for example after a restart or while the mirror lags. */
export interface ProduceTraffic {
  /** Written to the source in any other way than through this link, averaged over at most the last minute. */
  readonly directRecordsPerSecond: number | null
  readonly forwardedRecordsPerSecond: number | null
  /** A lower bound on the time for which no record has reached the source directly. */
  readonly directQuietMs: number | null
}

export const UNKNOWN_TRAFFIC: ProduceTraffic = {
  directRecordsPerSecond: null,
  forwardedRecordsPerSecond: null,
  directQuietMs: null,
}
