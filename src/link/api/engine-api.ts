/** The API that the link engine offers to REST: requests and views. Names follow the REST fields. */

import type { AclWords } from '../../core/acl-command.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { Finding } from '../../core/vocabulary/findings.ts'
import type { GroupSyncState } from '../../core/vocabulary/link-states.ts'
import type { Acceptance } from '../../core/vocabulary/losses.ts'
import type { MirrorAction, MirrorActionOptions } from '../../core/vocabulary/mirror-actions.ts'
import type { MirrorRetention } from '../../core/vocabulary/retention-limits.ts'
import type { Warning } from '../../core/vocabulary/warnings.ts'
import type { RateLimit } from '../ports/index.ts'
import type { BatchesRequest, BatchesView } from './batches-api.ts'
import type { ConsistencySetView, FailoverConsistency } from './consistency-api.ts'
import type { CutoversApi } from './cutover-api.ts'
import type { CutoverGroupView, CutoverSummary } from './cutover-status-api.ts'
import type { EventsApi } from './event-api.ts'
import type { LinkHealthView, MirrorHealth } from './health-api.ts'
import type { FailoverRecovery, RecoveryPointView, SplitTransactions } from './recovery-api.ts'
import type { SchemaSyncView, SubjectView } from './schema-api.ts'
import type { SourceTopicsApi } from './source-topics-api.ts'
import type { LinkState, MirrorSelection, MirrorState, MirrorStatus, TaskView } from './statuses.ts'
import type { ProduceTraffic } from './traffic-api.ts'
import type { VerificationsApi } from './verification-api.ts'

export { healthLevels } from '../../core/vocabulary/health-reasons.ts'
export type { GroupSyncState } from '../../core/vocabulary/link-states.ts'
export type { ConsistencySetView, FailoverConsistency } from './consistency-api.ts'
export type { CutoverRequest, CutoverView } from './cutover-api.ts'
export { cutoverStates } from './cutover-api.ts'
export type { CutoverGroupView, CutoverSummary } from './cutover-status-api.ts'
export { everythingKept, type LinkEngineEvent, type NumberedEvent } from './event-api.ts'
export type { MirrorHealth } from './health-api.ts'
export type { SplitTransactions } from './recovery-api.ts'
export type { SchemaSyncView, SubjectView } from './schema-api.ts'
export type { TopicExplanation } from './source-topics-api.ts'
export type { LinkState, MirrorSelection, MirrorState, MirrorStatus } from './statuses.ts'
export type { ProduceTraffic } from './traffic-api.ts'
export type { VerificationView, VerifiedPartitionView } from './verification-api.ts'

export interface LinkConfigView {
  readonly name: string
  /** null for sensitive values and for "not set". */
  readonly value: string | null
  readonly isDefault: boolean
  readonly isReadOnly: boolean
  readonly isSensitive: boolean
  readonly type: string
  /** Null if the property has no default or is sensitive. */
  readonly defaultValue: string | null
  /** Describes the valid values. Null if the type and the documentation suffice. */
  readonly allowed: string | null
  /** One line. */
  readonly documentation: string
}

/** One change of a link's properties; DELETE resets to the default. */
export interface MovedGroup {
  readonly destinationGroup: string
  /** A filter had already excluded the group by name, so nothing was synced. */
  readonly wasExcluded: boolean
  readonly offsets: number
  /** The source topics without a mirror in which the group has offsets. */
  readonly otherTopics: readonly string[]
  /** Why the group's configs may differ from the source's. */
  readonly configWarning?: string
}

export interface LinkConfigChange {
  readonly name: string
  readonly operation: 'SET' | 'DELETE'
  /** null only with DELETE. */
  readonly value: string | null
}

export interface AlterLinkOptions extends Acceptance {
  readonly validateOnly: boolean
}

export interface AlterLinkReport {
  /** Whether a connection with the new properties has worked. Absent if none was tried. */
  readonly isConnected?: boolean
  readonly warnings: readonly Warning[]
  /** The properties that were reset as a side effect: the filters of a feature that was disabled. */
  readonly cleared: readonly string[]
}

/** A link's properties as a links file declares them. */
export interface LinkDefinition {
  readonly configs: ReadonlyMap<string, string>
  readonly syncedTopicConfigs: readonly string[]
}

export interface CheckedDefinition extends LinkDefinition {
  readonly mirrorErrors: (string | null)[]
  readonly mirrorPreviews: Warning[]
  readonly recreatedTopics: string[]
  /** The topics of this cluster that have the name of a mirror which auto-creation should add. Null if unknown. */
  readonly conflictingTopics: string[] | null
}

export interface DefinitionRequest extends Pick<CreateLinkRequest, 'name' | 'configs'> {
  readonly newMirrors: readonly CreateMirrorRequest[]
  /** Topics of this cluster that the caller deletes before it creates the new mirrors. */
  readonly deletedTopics: ReadonlySet<string>
  /** By mirror topic, the overrides that the caller sets on existing mirrors. */
  readonly mirrorConfigs?: ReadonlyMap<string, ReadonlyMap<string, string>>
}

export interface LinkView {
  readonly name: string
  readonly linkId: Uuid
  readonly mode: 'DESTINATION' | 'BIDIRECTIONAL' | 'SOURCE'
  readonly sourceClusterId: string | null
  readonly destinationClusterId: string | null
  readonly remoteClusterId: string | null
  readonly topicNames: readonly string[]
  readonly bootstrapServers: readonly string[]
  /** When the link's certificate or trust store on this node expires. */
  readonly certificateExpiryMs?: number
  readonly state: LinkState
  /** The REST API's LinkError. */
  readonly error: string
  readonly errorMessage: string | null
  /** When `error` was first seen (ms since 1970); null while NO_ERROR. */
  readonly errorSinceMs: number | null
  /** How long fetches were throttled since the node started, summed over all connections. */
  readonly heldBackMs: number
  readonly health: LinkHealthView
  /** The link's last cutover, if it has had one. */
  readonly cutover?: CutoverSummary | undefined
  /**
   * The largest partition lag of the mirrors that are not stopped. Null if a partition that should be fetched has an
   * unknown lag.
   */
  readonly lagMax: number | null
  readonly lagMsMax: number | null
  /** The same without the paused and failed mirrors. Present if the link has both kinds. */
  readonly activeLag?: { readonly lagMax: number | null; readonly lagMsMax: number | null }
  /** Bytes appended to its mirrors that are not stopped since the node started; falls when one of them ends. */
  readonly mirroredBytes: number
  readonly mirrorCounts: readonly { readonly status: MirrorStatus; readonly count: number }[]
  readonly troubledMirrors: number
  /** The first few mirrors that are failed, cannot reach the source, or are active with an error. */
  readonly mirrorProblems: readonly { readonly topic: string; readonly status: MirrorStatus; readonly reason: string }[]
  /** Stopped mirrors whose old source has stranded records. */
  readonly strandedMirrors: number
  /** Counts since the node started: the offsets that were synced, and by state those that each round skipped. */
  readonly groupOffsets: { readonly synced: number; readonly skipped: ReadonlyMap<string, number> }
  readonly ownedAcls: number
  /** Absent if the link takes no recovery points, or has no running mirror. */
  readonly recoveryPoint?: RecoveryPointView | undefined
  /** Absent if the link names none. */
  readonly consistencySets?: readonly ConsistencySetView[] | undefined
  /** Absent if the link neither syncs schemas nor has subjects to release. */
  readonly schemas?: SchemaSyncView | undefined
  readonly categoryCounts: readonly { readonly category: string; readonly count: number }[]
  readonly tasks: readonly TaskView[]
}

export interface MirrorLagView {
  readonly partition: number
  /** Records below the source's high watermark that the cluster does not hold. Null if unknown, and never negative. */
  readonly lag: number | null
  /** Null until the partition has caught up once on its leader. */
  readonly lagMs: number | null
  /** While `lagMs` is null, a lower bound for it: the time since the leader began to fetch. */
  readonly behindMs?: number | undefined
  /** -1 = never fetched. */
  readonly lastSourceFetchOffset: number
  /** The mirror's own log, null while not open here. */
  readonly logStartOffset: number | null
  readonly logEndOffset: number | null
  readonly sourceHighWatermark: number | null
  /** The first offset of the source's oldest open transaction, or its high watermark. Null before the first fetch. */
  readonly sourceLastStableOffset: number | null
  /** The lag behind the source's last stable offset, which is what read_committed consumers would miss. */
  readonly stableLag: number | null
  /** Bytes appended to this partition since the node started. */
  readonly mirroredBytes: number
  readonly mirroredBatches: number
  /** The wall time of the last fetch response for this partition. Null if there was none since the node started. */
  readonly lastFetchTimeMs: number | null
  readonly state: 'ACTIVE' | 'PAUSED' | 'FAILED' | 'STOPPED' | 'PENDING'
  readonly reason: string | null
  /** True if this node leads the partition. Otherwise the metrics come from the leader's last report. */
  readonly isLedHere: boolean
}

export interface CatchUpView {
  readonly state: 'ESTIMATING' | 'CATCHING_UP' | 'NOT_SHRINKING' | 'STALLED'
  readonly lag: number
  readonly peakLag: number
  readonly percent: number
  readonly remainingMs: number | null
  /** Present if a rate limit holds the backlog up. */
  readonly limitedBy?: RateLimit
  /** Present if the lag of some mirrors does not shrink, although that of their link may. */
  readonly stuckMirrorCount?: number
}

export interface LagSample {
  readonly timeMs: number
  /** A mirror's total lag, or a link's largest partition lag. */
  readonly lag: number | null
  readonly bytesPerSecond: number | null
  /** Only for a link that has a recovery point. */
  readonly recoveryPointAgeMs?: number
}

/** Without a topic, each method covers the whole link. */
export interface LagHistoryApi {
  /** Oldest first. */
  samples(link: string, topic?: string): LagSample[]
  /** Null if there is no backlog, or its size is unknown. */
  catchUp(link: string, topic?: string): CatchUpView | null
}

export interface MirrorView {
  readonly linkName: string
  readonly mirrorTopicName: string
  readonly sourceTopicName: string
  /** True for a STOPPED mirror whose topic was deleted, even if another topic now has its name. */
  readonly isTopicDeleted?: boolean
  readonly numPartitions: number
  readonly lags: readonly MirrorLagView[]
  readonly status: MirrorStatus
  /** The REST API's MirrorTopicError. */
  readonly error: string
  readonly reason: string | null
  readonly health: MirrorHealth
  readonly held: boolean
  readonly stateTimeMs: number
  /** Null if the lag of a partition is unknown, or the mirror lacks partitions of its source. */
  readonly lagMax: number | null
  readonly lagTotal: number | null
  readonly lagMs: number | null
  /** The lag in time, divided by delete.retention.ms. Only for a compacted topic that is still mirrored. */
  readonly deleteRetentionRatio?: number | undefined
  /** Only while the link forwards produce requests, and until the mirror has stopped. */
  readonly traffic?: ProduceTraffic
  /** Present while clients can write to the mirror. It does not lower the health, because it may be a choice. */
  readonly fenceWarning?: string
  /** Absent once the mirror has stopped. */
  readonly retention?: MirrorRetention & { readonly ownConfigs: readonly string[]; readonly description: string }
  readonly allowedActions: readonly string[]
  /** The errors that block a state transition, such as a promote. They are cleared when it succeeds. */
  readonly stateTransitionErrors: readonly {
    readonly code: string
    readonly message: string
    /** Wall clock. */
    readonly sinceMs: number
  }[]
  readonly stopPoints: readonly StopPoint[]
  /** Only after a failover that may have split transactions. */
  readonly splitTransactions?: SplitTransactions
  /** Null unless the mirror is STOPPED and its source has been checked. */
  readonly stranded: StrandedView | null
  /** The current or last reverse of this topic. Null if there was none, or another action has followed it. */
  readonly reversal: ReversalView | null
}

/** One entry of a mirror's history: a change of state, or an incident that changed none. */
export interface MirrorHistoryEntry {
  readonly timeMs: number
  /** The state from then on. */
  readonly state: MirrorState
  /** Equals `state` for an incident. Null if the topic was no mirror before, or the previous entry was dropped. */
  readonly previousState: MirrorState | null
  readonly event: string
  readonly reason: string
}

export interface CreateLinkRequest {
  readonly name: string
  readonly sourceClusterId: string | undefined
  readonly destinationClusterId: string | undefined
  readonly remoteClusterId: string | undefined
  readonly clusterLinkId: string | undefined
  /** The link whose connection properties are copied. */
  readonly connectionFrom?: string
  readonly configs: ReadonlyMap<string, string>
}

export interface CreateMirrorRequest {
  readonly sourceTopicName: string
  readonly mirrorTopicName: string | undefined
  readonly replicationFactor: number | undefined
  readonly configs: ReadonlyMap<string, string>
}

/** The outcome for one topic of a batch; `errorCode` null = accepted. */
export interface AlterMirrorRow {
  readonly mirrorTopicName: string
  readonly errorCode: number | null
  /** The name of the error's row, if it has one. */
  readonly errorName?: string
  /** With LOSS_NOT_ACCEPTED, the code that a request must accept. */
  readonly lossCode?: string
  readonly errorMessage: string | null
  readonly lags: readonly MirrorLagView[]
  /** Only in a dry run on an existing mirror. */
  readonly health?: MirrorHealth
  readonly partitions: readonly {
    readonly partition: number
    readonly endOffset: number | null
    readonly stopOffset: number | null
    readonly lastKnownLag: number | null
    readonly waitingFor: string | null
    /** Resume: the offsets above the mirror's log start that the source has deleted meanwhile. Absent if unknown. */
    readonly deletedAtSource?: number
  }[]
  /** Open transactions that were (or would be) aborted. */
  readonly openTransactions: number
  /** Promote: synced groups whose offsets here are not those of the source yet. */
  readonly groupsBehind?: readonly string[]
  /** Promote: those of them that cannot be synced, because they have members in this cluster. */
  readonly groupsInUse?: readonly string[]
  /** Promote: an upper bound on the age of the last write at the source, if that was recent. */
  readonly sourceLastWriteAgeMs?: number | undefined
  /** Failover: the state and age of each synced group's offsets. */
  readonly groupOffsets?: readonly GroupOffsetAge[]
  /** Failover: the link's `consumer.offset.sync.ms`, on which the estimated repeats depend. */
  readonly offsetSyncMs?: number | undefined
  /** Failover: absent if the link takes no recovery points. */
  readonly recovery?: FailoverRecovery
  /** Failover: absent unless the topic belongs to a consistency set. */
  readonly consistency?: FailoverConsistency
  /** Failover: absent if no transaction can have been split. */
  readonly splitTransactions?: SplitTransactions
  /** Failover with schema sync: the time since the last complete sync began. Null if none is known. */
  readonly schemaSyncAgeMs?: number | null
  /** Failover: the bytes that the retention after the failover will soon delete. Absent if unknown. */
  readonly retentionBytesAtRisk?: number
  /** Failover: the source's producer ids that this cluster may have issued too. Their producer state is cleared. */
  readonly overlappingProducerIds?: readonly number[]
  /** Those `warnings` of a promote's dry run that are about the destination. The readiness report repeats them. */
  readonly handOverWarnings?: readonly Warning[]
  /** Restore: the number of records that only this cluster has, and that are truncated. */
  readonly messagesTruncated?: number
  /** Restore: the same by partition. The offset is -1 if nothing is truncated. */
  readonly truncation?: readonly {
    readonly partition: number
    readonly offsetTruncatedTo: number
    readonly messagesTruncated: number
  }[]
  /** Restore: present if the topic is replaced by a new mirror. */
  readonly recopy?: RecopyView
  readonly warnings?: readonly Warning[]
}

/** The offsets of a local partition that the operator has saved. `toOffset` is exclusive. */
export interface ExportedRange {
  readonly topicId: Uuid
  readonly partition: number
  readonly fromOffset: number
  readonly toOffset: number
}

export interface RecopyView {
  /** Of the topic that is deleted. */
  readonly topicId: Uuid
  /** Estimates for the new copy. Null if they are unknown. */
  readonly bytes: number | null
  readonly seconds: number | null
  /** What only this cluster has: records above the common offset, and history below the remote log start offset. */
  readonly ranges: readonly (Omit<ExportedRange, 'topicId'> & { readonly kind: 'stranded' | 'history' })[]
}

export interface FailoverView {
  /** When the last of the topics stopped. Null if there is none. */
  readonly timeMs: number | null
  readonly rows: readonly AlterMirrorRow[]
  /** The topics whose failover is accepted but has not finished, if there are any. */
  readonly unfinished?: readonly string[]
}

export interface DeleteLinkReport {
  readonly failedOver: readonly string[]
  readonly warnings: readonly Warning[]
}

/** An ACL that a link created, with the names that Kafka's tools use. */
export interface OwnedAclView {
  readonly resourceType: string
  readonly resourceName: string
  readonly patternType: string
  readonly principal: string
  readonly host: string
  readonly operation: string
  readonly permission: string
  /** True if the principal has SCRAM credentials here. Null for the wildcard and for other principal types. */
  readonly hasLogin: boolean | null
}

/** An ACL that a link has deleted from this cluster. */
export interface DeletedAclView {
  readonly acl: AclWords
  readonly timeMs: number
}

/** A change that ACL sync leaves to the operator. */
export interface WithheldAclChangeView {
  readonly change: 'CREATE' | 'DELETE'
  readonly acl: Omit<OwnedAclView, 'hasLogin'>
  /** One of the stopped mirrors that the change affects. */
  readonly mirrorTopic: string
  readonly reason: string
}

/** Every method rejects with OperationalError (core/errors.ts); its row says status and code. */
export interface LinkEngine {
  readonly verifications: VerificationsApi
  readonly cutovers: CutoversApi
  readonly topics: SourceTopicsApi
  readonly events: EventsApi
  readonly lagHistory: LagHistoryApi
  /** The bytes per second that a node mirrors. Null if unknown, as on every node but the link coordinator. */
  nodeTraffic(nodeId: number): number | null
  /** The state topic has been replayed and this node is the link coordinator. */
  readonly ready: boolean
  /** The reason while `ready` is false. */
  readonly whyNotReady: string
  /** True from `ready` until the first attempt to publish the link status for other clusters has ended. */
  statusIsDue(): boolean
  /** True once the state topic is replayed. Any node can then describe links and mirrors. */
  readonly replayed: boolean
  createLink(
    request: CreateLinkRequest,
    options: { validateOnly: boolean; validateLink: boolean },
  ): Promise<{ readonly linkId: Uuid; readonly warnings: readonly Warning[] }>
  /** Runs the checks of `createLink`, and changes nothing. */
  preflightLink(request: CreateLinkRequest): Promise<Finding[]>
  listLinks(): LinkView[]
  describeLink(name: string): LinkView
  describeLinkConfigs(name: string): LinkConfigView[]
  /** All changes or none. */
  alterLinkConfigs(
    name: string,
    changes: readonly LinkConfigChange[],
    options: AlterLinkOptions,
  ): Promise<AlterLinkReport>
  deleteLink(name: string, options: AlterLinkOptions & { force: boolean }): Promise<DeleteLinkReport>
  resetSecretKey(options: { validateOnly: boolean }): Promise<SecretKeyReset>
  createMirror(
    link: string,
    request: CreateMirrorRequest,
    options?: { validateOnly: boolean },
  ): Promise<{ readonly warnings: readonly Warning[] }>
  /** The retention configs of a mirror whose changes must go through `alterOwnRetention`. */
  ownRetentionKeys(topic: string): readonly string[]
  /** Null resets a config. Rejects with LOSS_NOT_ACCEPTED if records would be deleted, except in a dry run. */
  alterOwnRetention(
    topic: string,
    changes: ReadonlyMap<string, string | null>,
    options: AlterLinkOptions,
  ): Promise<void>
  /** Warns of the records that these overrides would delete from a mirror. Null resets a config. */
  previewRetention(topic: string, change: { readonly configs: ReadonlyMap<string, string | null> }): Promise<Warning[]>
  /** True if the topic is a mirror that has not stopped, or if this node does not know the link state yet. */
  mayBeMirror(topic: string): boolean
  /** Warns if the topic is a mirror that may have the only copy of its records. */
  previewDeletion(topic: string): Promise<Warning[]>
  describeDefinition(link: string): LinkDefinition
  /** Changes nothing. Rejects if the properties are invalid, and returns an error or null for each new mirror. */
  checkDefinition(request: DefinitionRequest): Promise<CheckedDefinition>
  /** All links when `link` is undefined. */
  listMirrors(filter: { link: string | undefined; status: string | undefined }): MirrorView[]
  describeMirror(link: string, topic: string): MirrorView
  /** The last 100 entries, the newest first. */
  describeHistory(link: string, topic: string): MirrorHistoryEntry[]
  /** The offsets as of the last rounds of offset sync. */
  listGroupOffsets(link: string): GroupOffsetView[]
  /** Marks SYNCED offsets that this cluster no longer holds as STALE. */
  checkGroupOffsets(link: string): Promise<void>
  /** Reads which groups of the source would have no offsets here or skip records, although no setting excludes them. */
  checkGroupSelection(link: string): Promise<Warning[]>
  /** The synced groups of the link's last cutover, as this cluster has them now. */
  listCutoverGroups(link: string): Promise<CutoverGroupView[]>
  /** Lets the link overwrite the group's offsets in this cluster. Resolves to the number of offsets. */
  adoptGroup(link: string, group: string): Promise<number>
  /** Syncs the last offsets of a source group that has stopped, and excludes it from the sync. */
  moveGroup(link: string, group: string, options?: Acceptance): Promise<MovedGroup>
  /** In the order of their resources. */
  listOwnedAcls(link: string): OwnedAclView[]
  /** In an order that never widens access when they are applied. Undefined until the source's ACLs are read. */
  listWithheldAclChanges(link: string): WithheldAclChangeView[] | undefined
  /** The oldest deletion first. */
  listDeletedAcls(link: string): DeletedAclView[]
  /** Creates those of the ACLs that the link has deleted, with the DENY entries that limit them. Resolves to them all. */
  restoreAcls(link: string, acls: readonly AclWords[]): Promise<AclWords[]>
  /** In the order of their names, as of the last round of schema sync. */
  listSubjects(link: string): readonly SubjectView[]
  /** The rows of the mirrors that a failover has stopped, in the order of their names. */
  describeFailover(link: string): FailoverView
  /** Reads a bounded part of a topic of this cluster, which need not be a mirror. */
  readBatches(link: string, request: BatchesRequest): Promise<BatchesView>
  /** Runs a sync task once more, now. */
  runTask(link: string, task: string): void
  /** The incidents on this node since it started, by kind. Every kind is present. */
  incidentCounts(): ReadonlyMap<string, number>
  alterMirrors(
    link: string,
    action: MirrorAction,
    request: MirrorActionOptions & {
      selection: MirrorSelection
      validateOnly: boolean
      /** For the dry run of a failover. It runs the periodic offset and ACL syncs first, and waits longer for the source. */
      isDrill?: boolean
      awaitExport?: boolean | undefined
      exported?: readonly ExportedRange[] | undefined
    },
  ): Promise<AlterMirrorRow[]>
}

/** A link property that is encrypted with a key that the link coordinator does not have. */
export interface UnreadableSecret {
  readonly link: string
  readonly property: string
  readonly keyId: string
}

export interface SecretKeyReset {
  readonly keyId: string | undefined
  /** Undefined if the cluster already used `keyId`. */
  readonly replacedKeyId: string | undefined
  readonly unreadable: readonly UnreadableSecret[]
}

/** Where a mirror partition stopped. */
export interface StopPoint {
  readonly partition: number
  /** The end offset of the mirrored records, before the markers of the handover. */
  readonly stopOffset: number
  readonly lastSourceEpoch: number | null
  readonly stopTimeMs: number
}

export interface ReversalView {
  /** The topic's role when the reverse began. */
  readonly role: 'MIRROR' | 'SOURCE'
  /** The last known state of the peer's topic. Null for an ordinary topic, and UNKNOWN if it was not read. */
  readonly peerStatus: string | null
  readonly peerReason: string | null
  /** How long neither topic was writable. Null until that has ended. */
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
  /** True if the link forwards, so that producers may have written the same records to this cluster. */
  readonly mayBeRetried: boolean
  /** Present if the source has stopped a mirror of this topic too, so that it may be the primary. */
  readonly bothStopped?: true
}

/** The offset of one group in one partition of a topic that is mirrored, as the group offset sync sees it. */
export interface GroupOffsetView {
  readonly group: string
  readonly sourceGroup: string
  /** REMOTE_MIRROR: the topic is this cluster's own, and the group reads the peer's mirror of it. */
  readonly topicType: 'LOCAL_MIRROR' | 'REMOTE_MIRROR'
  readonly topic: string
  readonly partition: number
  readonly sourceOffset: number
  /** The offset that the link synced last, and its last write. Null if it has written none since the node started. */
  readonly syncedOffset: number | null
  readonly syncedTimeMs: number | null
  readonly clamped: boolean
  /** Time since the source was last seen to have the commit that this cluster holds; null = it holds none. */
  readonly ageMs: number | null
  readonly state: GroupSyncState
  readonly reason: string | null
}

/** One group's offsets in one topic, summarized over the partitions. */
export interface GroupOffsetAge extends Pick<GroupOffsetView, 'group' | 'state' | 'reason' | 'ageMs'> {
  /**
   * Failover: the offsets between where the group resumes and its last known commit at the source. Null if the link
   * does not set where it resumes.
   */
  readonly repeatedRecords?: number | null
  /** Failover: about how many more records the group has processed at the source after that commit. Null if unknown. */
  readonly estimatedRepeats?: number | null
  /** Failover: the new records that a job skips if it resumes from its own copy of that commit. Absent if none. */
  readonly checkpointSkips?: number
}
