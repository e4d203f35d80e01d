/** The records of `__lockstep_status`. The status publisher writes them, and the links of other clusters read them. */
import type { Uuid } from '../../../core/uuid.ts'

/** Written last in the first publication. Once it exists, a reader may treat a missing record as absent. */
export interface ClusterStatus {
  readonly clusterId: string
  /** The release of the link coordinator. Releases before 0.7.0 do not publish it. */
  readonly release?: string | undefined
  /** The cluster can turn an ordinary topic into a mirror, which a reverse requires. */
  readonly takesReverses: boolean
  /** Its mirrors keep only the committed records, in batches of their own, as in client mode. */
  readonly rebatches?: boolean
  /** Why it takes no reverses now, with the remedy. */
  readonly reverseBlocker?: string | undefined
  /** Why it cannot stop the producers of a topic that is reversed. */
  readonly fenceWeakness?: string | undefined
}

export interface LinkStatus {
  readonly linkId: Uuid
  readonly name: string
  /** The `link.mode`. Another Lockstep version may publish an unknown one. */
  readonly mode: string
  readonly remoteClusterId: string | undefined
  readonly createdTimeMs: number
  /** The link's `consumer.offset.group.filters`. Empty if it syncs no groups; undefined if not published. */
  readonly groupFilters: string | undefined
  /** The filters with which a bidirectional link without a prefix creates mirrors. Undefined if it creates none. */
  readonly topicFilters?: string | undefined
  /** The `acl.filters` of a bidirectional link that syncs ACLs. */
  readonly aclFilters?: string | undefined
  /** The names under which a bidirectional link authenticates at its peer. Absent if they are unknown. */
  readonly users?: readonly string[]
  /** The principals of its cluster's nodes, and of the brokers that they have joined. Absent if they are unknown. */
  readonly nodePrincipals?: readonly string[]
  /** The `acl.sync.site.principals` of a bidirectional link. Absent if there are none. */
  readonly sitePrincipals?: readonly string[]
  /** The link syncs neither `retention.ms` nor `retention.bytes`. Releases before 0.7.0 do not publish it. */
  readonly keepsRetention?: boolean
  /** `cluster.link.paused`. */
  readonly isPaused: boolean
  /** The error of the link's PeerCheck task. Undefined if there is none, or if it is not published. */
  readonly problem: string | undefined
}

/** Who Lockstep is at the two clusters of a bidirectional link. */
export type LinkIdentity = Pick<LinkStatus, 'users' | 'nodePrincipals'>

/** One topic of one cluster in the chain behind a mirror. */
export interface ChainHop {
  readonly clusterId: string
  readonly topic: string
  /** Zero uuid where the cluster has no topic ids. */
  readonly topicId: Uuid
}

/**
 * Why a chain ends:
 * - `origin`: the last hop is not a mirror.
 * - `unchecked`: the status of the last hop's cluster could not be read.
 * - `loop`: the chain returns to an earlier hop.
 * - `too-long`: hops beyond `hopsMax` are omitted.
 */
export type ChainEnd = 'origin' | 'unchecked' | 'loop' | 'too-long'

/** The maximum length of a chain. */
export const hopsMax = 16

/** The true value of a topic config, even if the cluster overrides it while mirroring. */
export interface PublishedConfig {
  readonly name: string
  readonly value: string | null
  readonly overridden: boolean
}

export interface MirrorStatus {
  readonly linkId: Uuid
  readonly mirrorTopic: string
  readonly topicId: Uuid
  readonly linkName: string
  /** A mirror state, possibly of another Lockstep version. Every state but STOPPED counts as a mirror. */
  readonly state: string
  readonly stateEpoch: number
  readonly stateTimeMs: number
  readonly partitions: number
  /** The source first, then what it mirrors, and so on. */
  readonly chain: readonly ChainHop[]
  /** A ChainEnd, or an unknown value of another Lockstep version. */
  readonly chainEnd: string
  /** Empty when STOPPED, because the topic then has no write fence. */
  readonly configs: readonly PublishedConfig[]
  /** The principals whose DENY WRITE on the topic belongs to its write fence. Absent if there are none. */
  readonly deniedWriters?: readonly string[]
  /** The true values of the limits that a retention hold has made unlimited. Absent without a hold. */
  readonly heldLimits?: readonly { readonly name: string; readonly value: string }[]
}

/** Where a mirror partition stopped, and the source epochs of its records. A restore starts from this. */
export interface StopPointStatus {
  readonly linkId: Uuid
  readonly mirrorTopic: string
  readonly partition: number
  readonly topicId: Uuid
  readonly sourceClusterId: string
  readonly sourceTopicId: Uuid
  /** The end offset of the mirrored records, before any marker that Lockstep appended. */
  readonly stopOffset: number
  /** Where the mirror's records began when it stopped. Releases before 0.7.0 do not publish it. */
  readonly logStartOffset?: number | undefined
  readonly lastSourceEpoch: number | undefined
  readonly timeMs: number
  /** Ascending; each range begins at `firstOffset` and ends where the next begins. */
  readonly sourceEpochs: readonly { readonly epoch: number; readonly firstOffset: number }[]
  /**
   * The topic was the source in a reverse and remained it. The peer's mirror may hold fewer of its records, or none.
   */
  readonly ofSource: boolean
  /** The first offset of the transactions that the stop has aborted. The source may have committed them. */
  readonly abortedFrom?: number | undefined
}

/** The progress of a reverse. Both sides publish one. */
export interface ReversalStatus {
  readonly linkId: Uuid
  readonly mirrorTopic: string
  readonly topicId: Uuid
  /** The state epoch of the matching mirror record. If the two differ, the records do not belong together. */
  readonly stateEpoch: number
  /** Identifies the reverse. The mirror side assigns it. */
  readonly request: number
  /** The old source is to end up PAUSED. */
  readonly paused: boolean
  /** Old source: its final end offsets, by partition. Empty until they are known. */
  readonly sealedOffsets: readonly number[]
  /** Old source: it withdraws from the reverse, to remain the source. */
  readonly withdrawn: boolean
  /** Old source: the number of transactions that it aborted. */
  readonly abortedTransactions: number
  /** Old source: how long neither side was writable. Undefined until that has ended. */
  readonly windowMs: number | undefined
  /** The current step, for display. May be empty. */
  readonly reason: string
  /** Old source: clients may still write to it. */
  readonly admitsWriters: boolean
  /** Old source: its write fence does not stop every producer, so the mirror waits until they have stopped. */
  readonly isUnfenced?: boolean
  /** Mirror: it takes over without catching up, and waits only for the source to reject writes. */
  readonly isHurried: boolean
}

/** True if the link writes the topic, rather than clients. */
export const isMirroring = ({ state }: Pick<MirrorStatus, 'state'>): boolean => state !== 'STOPPED'
