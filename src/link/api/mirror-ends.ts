/** Where a mirror ended, and how it changed roles with its source, as REST sees it; part of engine-api. */

export interface StopPoint {
  readonly partition: number
  /** End of what came from the source, before any marker of ours. */
  readonly stopOffset: number
  readonly lastSourceEpoch: number | null
  readonly stopTimeMs: number
}

export interface ReversalView {
  /** What it was when the reverse began. */
  readonly role: 'MIRROR' | 'SOURCE'
  /** State of the counterpart as read last; null = it is an ordinary topic, UNKNOWN = it was not read. */
  readonly peerStatus: string | null
  readonly peerReason: string | null
  /** How long nobody could write either of both; null = not over. */
  readonly readOnlyMs: number | null
  /** Transactions that were open at the old source, and were aborted. */
  readonly abortedTransactions: number
}

/** What the old source has beyond the stop points of a stopped mirror. */
export interface StrandedView {
  /** A count of offsets, which includes transaction markers. */
  readonly records: number
  /** Only partitions with stranded records. The end offset is exclusive. */
  readonly partitions: readonly {
    readonly partition: number
    readonly startOffset: number
    readonly endOffset: number
  }[]
  readonly checkedTimeMs: number
}
