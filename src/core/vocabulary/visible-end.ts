/** How much of a mirror of a consistency set its leader shows to consumers and followers. */

export interface VisibleEnd {
  readonly end: number
  /** The first offset of the oldest transaction that is open at `end`, or else `end`. */
  readonly stableEnd: number
}

/** Index = partition, and a partition without an entry shows nothing. `present` shows what the log has at that time. */
export type TopicHold = readonly VisibleEnd[] | 'present'
