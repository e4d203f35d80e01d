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
  /** Absent while the traffic is unknown, or the cut does not advance. */
  readonly outage?: SurvivedOutage | undefined
}

/** The longest outage of the source or the link after which a set still keeps its cut. */
export interface SurvivedOutage {
  /** At the recent traffic. Null if no disk limit bounds it, or no record has arrived. */
  readonly maxMs: number | null
  /** `mirror.consistency.hold.max.ms`, within which the mirrors must then catch up. */
  readonly holdMaxMs: number
}

/** Where the records beyond the cut of one topic are. */
export interface CutExports {
  /** The link coordinator's directory, and the files of former leaders. A standalone node has no id here. */
  readonly paths: readonly { readonly nodeId: number | undefined; readonly path: string }[]
  /** The nodes whose exports are unknown. */
  readonly unknownNodes: readonly number[]
  /** True if the exports have records without a transaction, which `lockstep tail produce` writes back exactly once. */
  readonly canWriteBack: boolean
  /** The set's transactions that must be written back, if this topic has one of them. Each is `producerId:epoch`. */
  readonly transactions: readonly string[]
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
  /** Absent in a dry run, and for a failover of release 0.5.0. */
  readonly exports?: CutExports | undefined
}
