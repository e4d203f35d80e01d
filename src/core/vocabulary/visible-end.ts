/** How much of a mirror of a consistency set its leader shows to consumers and followers. */

export interface VisibleEnd {
  readonly end: number
  /** The first offset of the oldest transaction that is open at `end`, or else `end`. */
  readonly stableEnd: number
}

/** Index = partition, and a partition without an entry shows nothing. `present` shows what the log has at that time. */
export type TopicHold = readonly VisibleEnd[] | 'present'

/**
 * True if a log that skips to `offset` begins again there, and false if it leaves an offset gap. A log start offset
 * beyond the hold would take the high watermark with it, and no failover could end the log at its cut.
 */
export const restartsAt = (
  log: { readonly logStartOffset: number; readonly logEndOffset: number; readonly holdLimit?: number | undefined },
  offset: number,
): boolean => log.logStartOffset === log.logEndOffset && offset <= (log.holdLimit ?? offset)

/** A node cannot drop hidden records, and the other mirrors need the rest of its disk limit. */
export const HIDDEN_SHARE_MAX = 0.5
