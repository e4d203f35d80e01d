/** The record of one mirror topic in `__lockstep_state`: its state, and all that must survive a coordinator change. */

import type { Uuid } from '../../../core/uuid.ts'
import type { Warning } from '../../../core/vocabulary/warnings.ts'
import type { MirrorState } from '../../api/engine-api.ts'
import type { FenceAcl } from '../../ports/index.ts'
import type { CutEnding } from './cut-record.ts'
import type { FailoverRecord, RecoveryChoice, SplitWriter } from './failover-record.ts'
import type { FailoverReportRecord } from './failover-report-record.ts'
import type { Milestones, StateChange } from './mirror-history.ts'

/** A partition that does not follow its source any more, and why. */
export interface PartitionFailure {
  readonly partition: number
  /** The REST API's MirrorTopicError. */
  readonly error: string
  readonly reason: string
  readonly timeMs: number
}

/** Where a partition ended as a mirror, durable before the write fence drops. */
export interface StopPointRecord {
  readonly partition: number
  /** The end offset of the mirrored records, before the markers of the handover. */
  readonly stopOffset: number
  /** Where the mirror's records began. Absent for the source of a reverse, and if a release before 0.7.0 stopped it. */
  readonly logStartOffset?: number | undefined
  readonly lastSourceEpoch: number | undefined
  readonly timeMs: number
  /** -1 = never fetched since the node started. */
  readonly lastSourceFetchOffset: number
  /** Lag behind the last source high watermark seen; undefined = unknown. */
  readonly lag: number | undefined
  /** The number of transactions that were open in the mirror's log, and that the handover aborts. */
  readonly openTransactions: number
  /** The first offset of those transactions. Absent if there are none, and in the records of older versions. */
  readonly abortedFrom?: number | undefined
  /** The source's producer ids in the log that this cluster may have issued too. The list is limited in length. */
  readonly overlappingProducerIds: readonly bigint[]
  /**
   * True for the source of a withdrawn reverse, which never was a mirror. Its mirror may have fewer records, or none,
   * so this offset does not prove that both clusters have the records below it.
   */
  readonly ofSource: boolean
  /** The producers whose transactions a failover may have split. */
  readonly splitWriters?: readonly SplitWriter[]
  /** `splitWriters` may be incomplete. */
  readonly hasUnknownWriters?: true
}

/** A failure of the whole topic that is retried, and since when (wall clock: it survives restarts). */
export interface TransientErrorRecord {
  readonly kind: string
  readonly sinceMs: number
}

/** An accepted failover or a decided promote. Once this is recorded, the mirror is never fetched again. */
export interface StoppingRecord {
  readonly action: 'failover' | 'promote'
  readonly sinceMs: number
  /** True if the stop sets retention to unlimited, so that the topic's own retention deletes nothing. */
  readonly keepsRetention: boolean
  readonly recovery?: RecoveryChoice
  /**
   * Set once the logs are ready for clients. Clients may be writing from then on, so the coordinator must not repeat
   * the earlier steps, which append to the logs.
   */
  readonly handOver: HandOverRecord | undefined
}

/** What a coordinator needs to continue a release after a crash. */
export interface HandOverRecord {
  /** The result of `HandOver.plan`, which only the destination reads. */
  readonly plan: string
  /** The log end offsets after the handover's markers, by partition. */
  readonly endOffsets: readonly number[]
  /** Only read. Releases before 0.6.0 stored these texts in place of `StopResult.warnings`. */
  readonly warnings: readonly string[]
}

/** What the steps of a stop have found. */
export interface StopResult {
  /** The log end offsets after the handover's markers, by partition. */
  readonly endOffsets: readonly number[]
  readonly warnings: readonly Warning[]
  readonly retentionBytesAtRisk: number | undefined
}

export interface HeldGroup {
  readonly group: string
  readonly isShare: boolean
}

/** The limits that a stop has made unlimited, because they would delete records that these groups have not read. */
export interface RetentionHold {
  readonly limits: ReadonlyMap<string, string>
  readonly groups: readonly HeldGroup[]
}

/** Where a restore truncates one partition. It is decided while the topic is fenced. */
export interface TruncationRecord {
  readonly partition: number
  /** The truncation offset. The remote cluster has everything below it too. */
  readonly offset: number
  /** The log end offset at the time of the decision. */
  readonly endOffset: number
  /** The number of data records between the two offsets. */
  readonly messages: number
  /** The remote cluster's leader epoch of the last common batch. Undefined if that cluster has deleted the batch. */
  readonly sourceEpoch: number | undefined
}

/** A restore in progress, which makes a topic a mirror of the cluster that took over from it. */
export interface RestoreRecord {
  /** It ends as PAUSED. */
  readonly paused: boolean
  /** The records are exported before they are truncated. */
  readonly exportsTail: boolean
  readonly sinceMs: number
  /** Empty until they are decided. The repair of a failed mirror lists only the partitions with foreign batches. */
  readonly truncations: readonly TruncationRecord[]
  /** The destination's plan to release the topic unchanged if the restore is abandoned. */
  readonly plan: string
  /** Why the restore was abandoned. The topic is then returning to its previous state. */
  readonly givenUp: string | undefined
  /** The topic stays read-only until a request names its exported ranges. */
  readonly awaitsExport: boolean
}

/** A reverse of a mirror and its source. Both clusters keep this record. */
export interface ReversalRecord {
  /** The old source ends as PAUSED. */
  readonly paused: boolean
  readonly sinceMs: number
  /** Identifies the reverse on both clusters: the mirror's state epoch when it began. */
  readonly request: number
  /** At the mirror: the unit ids and topics that it is reversed together with. */
  readonly together: readonly string[]
  /** At the old source: the topic no longer accepts even transaction markers. */
  readonly closed: boolean
  /** At the old source: where its partitions end, once they are closed; index = partition. */
  readonly sealedOffsets: readonly number[]
  /** At the old source: transactions that had not ended in time, and were aborted. */
  readonly abortedTransactions: number
  /** The reverse is being withdrawn, or was. The old source becomes writable once the mirror follows it again. */
  readonly withdrawn: boolean
  /** How long neither topic was writable, by the old source's clock. Undefined until this cluster knows the end. */
  readonly windowMs: number | undefined
  /** At the old source, if other brokers lead it: whether they still accept client writes. */
  readonly writers: ReversalWriters
  /** At the old source: its write fence does not stop every producer. */
  readonly isUnfenced?: true
  /** At the mirror: a failover was requested, so it takes over with what it has as soon as the source has closed. */
  readonly hurried: boolean
  /** At the old source: the destination's plan to release the topic unchanged. */
  readonly plan: string
  /** At the old source: why the reverse was abandoned. The topic is then returning to its previous state. */
  readonly givenUp: string | undefined
}

/**
 * `admitted`: clients write while this node copies the topic. `leaving`: the brokers are applying the write block.
 * `refused`: no client can write.
 */
export type ReversalWriters = 'admitted' | 'leaving' | 'refused'

/** The record of a reverse that has just been requested. */
export const newReversal = (
  of: Pick<ReversalRecord, 'paused' | 'sinceMs' | 'request' | 'together'> &
    Partial<Pick<ReversalRecord, 'writers' | 'plan'>>,
): ReversalRecord => {
  const open = { closed: false, sealedOffsets: [], abortedTransactions: 0, withdrawn: false, windowMs: undefined }
  return { ...open, writers: 'refused', hurried: false, plan: '', givenUp: undefined, ...of }
}

export interface MirrorRecord {
  readonly linkId: Uuid
  readonly mirrorTopic: string
  /** Binds the record to one destination topic. A recreated topic of the same name is not this mirror. */
  readonly topicId: Uuid
  readonly sourceTopic: string
  readonly sourceTopicId: Uuid
  readonly sourceClusterId: string
  readonly createdTimeMs: number
  readonly state: MirrorState
  /** Grows with every change of state. */
  readonly stateEpoch: number
  readonly stateTimeMs: number
  readonly reason: string | undefined
  /** A pause has suspended the reverse. REST has released this name. */
  readonly held: boolean
  /** The state that FAILED was entered from. */
  readonly failedFrom: MirrorState | undefined
  readonly failures: readonly PartitionFailure[]
  readonly transientErrors: readonly TransientErrorRecord[]
  readonly stopping: StoppingRecord | undefined
  /** While PENDING_SETUP_FOR_RESTORE or PENDING_RESTORE. */
  readonly restore: RestoreRecord | undefined
  /** The current or last reverse. It is kept until the next action. */
  readonly reversal: ReversalRecord | undefined
  /** The unit ids and topics that this mirror stops together with. Unit ids last until STOPPED (join-unit.ts). */
  readonly together: readonly string[]
  /** Index = partition. Resolved once, at creation. */
  readonly startOffsets: readonly number[]
  readonly stopPoints: readonly StopPointRecord[]
  /**
   * The intended overrides of the configs that the fence overrides while mirroring. It also holds the inherited
   * retention, if that equaled the source's and so needed no override.
   */
  readonly trueConfigs: ReadonlyMap<string, string>
  /**
   * The retention overrides that the operator did not set on the mirror, such as those that the link once synced. Absent
   * while the link syncs both, and until the first config sync of a former primary or of a mirror from before 0.6.0.
   */
  readonly copiedRetention?: ReadonlyMap<string, string>
  /** The `FenceKind` of an external write fence. Absent for the standard one, and once the mirror has stopped. */
  readonly fence?: 'changing' | 'forwarding'
  /** The ACLs of the standard fence that existed before it, or after the kill switch. A stop leaves them. */
  readonly operatorAcls?: readonly FenceAcl[]
  /** Whether a pending promote holds forwarded requests. Absent until it first releases them, which means held. */
  readonly promoteHold?: { readonly isHeld: boolean; readonly sinceMs: number }
  /** The loss codes that the requests for the pending promote or reverse have accepted. */
  readonly acceptedLosses?: readonly string[]
  /**
   * Present while nodes lead partitions of the stopped topic, to recognize the retries of its forwarded producers.
   * `plan` is that of the handover.
   */
  readonly retryWindow?: { readonly plan: string; readonly sinceMs: number }
  /** Present from the stop until the limits have returned, or the topic becomes a mirror again. */
  readonly retentionHold?: RetentionHold
  /** When a reverse or a restore last made the writable topic a mirror. Absent if that was before release 0.4.0. */
  readonly convertedMs?: number
  /**
   * Grows in the order in which topics became mirrors, whatever the clocks of the coordinators show. Absent if release
   * 0.4.0 or an earlier one last wrote the record.
   */
  readonly serial?: number
  /**
   * Below these offsets, the source may be a client-mode copy of this topic, with other batches and without aborted
   * records; index = partition.
   */
  readonly rebatchedEnds?: readonly number[]
  /**
   * Below these offsets, the topic has records from its time as the primary that its source never had; index =
   * partition. Only retention deletes them, until the source's log start offset passes that offset (kept-history.ts).
   */
  readonly historyEnds?: readonly number[]
  /** Present from the acceptance of a failover until the stopped topic changes its state again. */
  readonly failover?: FailoverRecord
  /** Present from the handover until the stopped topic changes its state again. Releases before 0.6.0 store none. */
  readonly stopResult?: StopResult
  readonly failoverReport?: FailoverReportRecord
  /** Of the last failover, if the mirror belonged to a consistency set. */
  readonly cutEnding?: CutEnding | undefined
  readonly milestones: Milestones
  /** Only for display. It is bounded, so no decision may depend on it. */
  readonly history: readonly StateChange[]
}

/**
 * The mirror's part of its forwarded producer ids. It changes whenever the topic becomes a mirror again. The source may
 * still know a producer's earlier forwarded id, without the sequence numbers that the producer has used here since.
 */
export const forwardingKeyOf = ({ topicId, convertedMs }: Pick<MirrorRecord, 'topicId' | 'convertedMs'>): string =>
  convertedMs === undefined ? topicId : `${topicId}/${convertedMs}`

/** No topic name contains a colon. */
export const UNIT_ID_PREFIX = 'unit:'

export const isUnitId = (entry: string): boolean => entry.startsWith(UNIT_ID_PREFIX)

/** The partitions that failed because of foreign records, or because they were reassigned away from the nodes. */
export const disturbedPartitions = ({ failures }: MirrorRecord): number[] =>
  failures.filter(({ error }) => error === 'ILLEGAL_STATE').map(({ partition }) => partition)
