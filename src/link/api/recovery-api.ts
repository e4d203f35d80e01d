/** What links and failovers report of recovery points. */

export interface RecoveryPointView {
  /** The mirrors hold all that the source had acknowledged before this time. Null if no such time is known. */
  readonly timeMs: number | null
  readonly ageMs: number | null
  /** The link's `recovery.point.objective.ms`. */
  readonly objectiveMs: number | null
  /** The first few mirror topics that keep the recovery point from advancing. */
  readonly heldBackBy: readonly string[]
  /** The recovery point does not advance, because the offset sync fails for a group. */
  readonly awaitsGroups?: true
  /** Why the last round could not read the source's end offsets. */
  readonly error: string | null
}

/** The recovery point of the topics of one failover. */
export interface FailoverRecovery extends Pick<RecoveryPointView, 'timeMs' | 'heldBackBy'> {
  /** False if the groups keep their latest offsets. */
  readonly isUsed: boolean
}

/** The transactional producers that wrote to a topic after the recovery point. */
export interface SplitTransactions {
  readonly producers: readonly {
    readonly producerId: number
    readonly transactionalId: string | null
    readonly partition: number
    /** The producer's transactions below this offset are whole. Null if it is unknown. */
    readonly firstOffset: number | null
    /** The last offset that was mirrored of this producer. Null if it is unknown. */
    readonly lastOffset: number | null
    /** The first offset of its open transaction, which the failover aborts. */
    readonly abortedOffset: number | null
  }[]
  /** False if more producers may be affected, for example because a node has restarted. */
  readonly isComplete: boolean
}
