/** What links and failovers report of consistency sets. */

export const consistencyStates = ['CONSISTENT', 'NO_CUT', 'UNKNOWN', 'INACTIVE'] as const

export interface ConsistencySetView {
  readonly name: string
  /** The mirror topics that belong to the set now. */
  readonly topics: readonly string[]
  /** Their names on this cluster. */
  readonly groups: readonly string[]
  /** NO_CUT: a failover would fall back. INACTIVE: the link mirrors none of the set's topics. */
  readonly state: (typeof consistencyStates)[number]
  /** Why the state is not CONSISTENT, or why the cut has not advanced for long. */
  readonly reason: string | null
  /** The cut has all that the source had committed before this time. Null without a cut. */
  readonly cutTimeMs: number | null
  readonly cutAgeMs: number | null
}

/** How a failover has ended one topic of a consistency set, or how it would. */
export interface FailoverConsistency {
  readonly set: string
  /** False if the failover has fallen back, so that transactions can be split and inputs processed twice. */
  readonly isConsistent: boolean
  /** True if the set is not consistent yet, because some of its topics are still mirrors. */
  readonly isUnfinished?: boolean
  /** Why it is not consistent. */
  readonly reason: string | null
  readonly cutTimeMs: number | null
  /** The records beyond the cut, which the failover has exported and dropped. Null in a dry run. */
  readonly exportedRecords: number | null
  /** On the link coordinator. Null if nothing was exported. */
  readonly exportDirectory: string | null
}
