/**
 * The positive facts that permit an irreversible step, and the checks that the steps run on them. A fact carries the
 * values that were read, so the bound of a deletion follows from it. See docs/decisions/0018-evidence.md.
 */

/** The log end offsets that the Kafka brokers of a partition have reported. Every one of `brokers` needs an entry. */
interface BrokerReports {
  readonly brokers: readonly number[]
  readonly reportedEnds: ReadonlyMap<number, number>
}

export type RetentionEvidence =
  /** The largest timestamp of the segments below `endOffset`, or of the last records before the match of a search. */
  | {
      readonly reason: 'retention_time'
      readonly endOffset: number
      readonly largestTimestampMs: number
      readonly cutoffMs: number
    }
  /** The log has at least `keptBytes` from `endOffset` on. */
  | {
      readonly reason: 'retention_size'
      readonly endOffset: number
      readonly keptBytes: number
      readonly retentionBytes: number
    }

/** Permits raising a log start offset. */
export type StartEvidence =
  | RetentionEvidence
  | { readonly reason: 'source_log_start'; readonly sourceLogStart: number }
  | { readonly reason: 'leader_log_start'; readonly leaderLogStart: number }
  /** The log start offset of each in-sync Kafka broker. */
  | { readonly reason: 'brokers_log_start'; readonly brokerStarts: readonly number[] }
  | { readonly reason: 'delete_records'; readonly requestedOffset: number }
  /** The stored end of the fillers that a node in client mode has written to an empty log. */
  | { readonly reason: 'fillers'; readonly fillersEnd: number }
  /** This node has nothing below `localStartOffset`, and every Kafka broker ends below it. */
  | ({ readonly reason: 'lost_range'; readonly localStartOffset: number } & BrokerReports)

/** Permits removing the end of a log. */
export type TruncationEvidence =
  /** Where the last common leader epoch ends at the leader, and in this log. */
  | { readonly reason: 'leader_divergence'; readonly leaderEpochEnd: number; readonly localEpochEnd: number }
  | { readonly reason: 'leader_log_end'; readonly leaderLogEnd: number }
  /** The mirror has nothing from `sharedEnd` on that it may keep, by a comparison with the source. */
  | { readonly reason: 'source_divergence'; readonly sharedEnd: number; readonly policy: TruncationPolicy }
  /** The source has deleted the marker of a transaction, and the mirror has no offset for one. */
  | { readonly reason: 'lost_marker'; readonly transactionStart: number; readonly policy: TruncationPolicy }
  /** The leader has shown the log to consumers and followers only up to this offset. */
  | { readonly reason: 'never_visible'; readonly visibleEnd: number }
  /** The divergence point that an operator's restore or repair has recorded. */
  | { readonly reason: 'restore'; readonly recordedOffset: number }
  /** The log was read from `firstOffset` to its last batch, and had this many data records there. */
  | { readonly reason: 'foreign_markers'; readonly firstOffset: number; readonly records: number }
  | ({ readonly reason: 'brokers_log_end' } & BrokerReports)
  /** A follower outside the ISR copies the log again. Another broker's log reaches the start of this node's tail. */
  | {
      readonly reason: 'follower_rewind'
      readonly follower: number
      readonly isr: readonly number[]
      readonly supplierEnd: number
      readonly localStartOffset: number
    }

/** `mirror.unclean.truncation.policy` */
type TruncationPolicy = 'fail' | 'truncate'

/** Permits deleting this node's copy of the records below the high watermark. */
export interface DropEvidence {
  readonly reason: 'on_kafka_brokers'
  readonly highWatermark: number
  readonly inSyncBrokers: readonly number[]
  readonly requiredBrokers: number
}

/** Permits deleting the whole log of a replica. */
export type ReplicaEvidence =
  /** The id that the metadata log has removed. */
  | { readonly reason: 'topic_deleted'; readonly deletedTopicId: string }
  | { readonly reason: 'replica_moved'; readonly replicas: readonly number[] }

/** Permits deleting a fenced topic that a new mirror replaces. */
export interface ReplacementEvidence {
  readonly reason: 'replaced'
  /** The log end offsets below which every record is exported or at the remote cluster; index = partition. */
  readonly recordedEnds: readonly number[]
  readonly presentEnds: readonly number[]
}

export type RecordEvidence = StartEvidence | TruncationEvidence | DropEvidence | ReplicaEvidence

interface Acl {
  readonly resourceType: number
  readonly patternType: number
  readonly resourceName: string
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

/** Permits deleting topics, groups, subjects or files by their names, or ACLs. */
export type RemovalEvidence<Item extends string | Acl> =
  /** What Lockstep has recorded as its own, or has created in this process. */
  | { readonly reason: 'ownership_record'; readonly recorded: readonly Item[] }
  /** The whole form of the names that Lockstep gives to its own resources. */
  | { readonly reason: 'reserved_name'; readonly pattern: RegExp }
  | { readonly reason: 'operator_request'; readonly requested: readonly Item[] }

/** Permits an ACL on a resource. With `allow.everyone.if.no.acl.found`, the first one locks out every other client. */
export type GrantEvidence =
  /** The operations that the cluster has denied on the whole resource. A denial proves that it is closed. */
  | { readonly deniedOperations: readonly string[] }
  | {
      /** True if an ACL that was read covers every name of the resource. */
      readonly hasAcl: boolean
      /** What the operator has stated or a probe has proved. Undefined if it is unknown. */
      readonly allowsIfNoAcl: boolean | undefined
      /** True if an ALLOW for every principal is created first. */
      readonly keepsAccess: boolean
    }

export interface ExportEvidence {
  readonly exportDigest: string
  readonly committedDigest: string
}

/** A caller has asked for more than its evidence permits. Nothing was removed. */
export class MissingEvidence extends Error {
  constructor(step: string, evidence: object) {
    const facts = JSON.stringify(evidence, (_, value) => (value instanceof Map ? Object.fromEntries(value) : value))
    super(`refused to ${step}, because the evidence does not permit it: ${facts}`)
  }
}

/** Throws MissingEvidence unless the records below `offset` may be deleted. */
export function checkStart(partition: string, offset: number, evidence: StartEvidence | DropEvidence): void {
  const bound = highestStart(evidence)
  if (!(isOffset(bound) && offset <= bound))
    throw new MissingEvidence(`delete the records of ${partition} below offset ${offset}`, evidence)
}

/** Throws MissingEvidence unless the records from `offset` on may be deleted. */
export function checkTruncation(partition: string, offset: number, evidence: TruncationEvidence): void {
  const bound = lowestEnd(evidence)
  if (!(isOffset(bound) && offset >= bound))
    throw new MissingEvidence(`truncate ${partition} to offset ${offset}`, evidence)
}

/** Throws MissingEvidence unless the broker may delete its replica. */
export function checkReplicaRemoval(
  { name, topicId, brokerId }: { readonly name: string; readonly topicId: string; readonly brokerId: number },
  evidence: ReplicaEvidence,
): void {
  const isPermitted =
    evidence.reason === 'topic_deleted'
      ? evidence.deletedTopicId === topicId
      : evidence.replicas.length > 0 && !evidence.replicas.includes(brokerId)
  if (!isPermitted) throw new MissingEvidence(`delete the log of ${name}`, evidence)
}

/** Throws MissingEvidence unless the log has the exported batches below its high watermark. */
export function checkExportRemoval(path: string, evidence: ExportEvidence): void {
  if (!evidence.exportDigest || evidence.exportDigest !== evidence.committedDigest)
    throw new MissingEvidence(`delete ${path}`, evidence)
}

/** Throws MissingEvidence unless every log of the topic still ends where it was compared and exported. */
export function checkReplacement(topic: string, evidence: ReplacementEvidence): void {
  const { recordedEnds, presentEnds } = evidence
  if (presentEnds.length === 0 || !presentEnds.every(isOffset) || String(presentEnds) !== String(recordedEnds))
    throw new MissingEvidence(`delete the topic ${topic}`, evidence)
}

/** Throws MissingEvidence unless the evidence names every item. */
export function checkRemoval<Item extends string | Acl>(
  kind: 'topic' | 'group' | 'offset' | 'subject' | 'file' | 'ACL',
  items: readonly Item[],
  evidence: RemovalEvidence<Item>,
): void {
  if (items.length === 0) return
  const covered = new Set(coveredBy(items, evidence))
  const foreign = items.find(item => !covered.has(item))
  if (foreign !== undefined)
    throw new MissingEvidence(`delete the ${kind} ${keyOf(foreign)}`, { reason: evidence.reason })
}

/** Those of the items that may be deleted. */
export function coveredBy<Item extends string | Acl>(items: readonly Item[], evidence: RemovalEvidence<Item>): Item[] {
  if (evidence.reason === 'reserved_name')
    return items.filter(item => evidence.pattern.test(typeof item === 'string' ? item : item.resourceName))
  const named = new Set((evidence.reason === 'ownership_record' ? evidence.recorded : evidence.requested).map(keyOf))
  return items.filter(item => named.has(keyOf(item)))
}

/** Throws MissingEvidence if an ACL on the resource could lock out clients that it does not name. */
export function checkGrant(resource: string, evidence: GrantEvidence): void {
  const isPermitted =
    'deniedOperations' in evidence
      ? evidence.deniedOperations.length > 0
      : evidence.hasAcl || evidence.allowsIfNoAcl === false || evidence.keepsAccess
  if (!isPermitted) throw new MissingEvidence(`create the first ACL on ${resource}`, evidence)
}

function keyOf(item: string | Acl): string {
  if (typeof item === 'string') return item
  const { resourceType, patternType, resourceName, principal, host, operation, permissionType } = item
  return JSON.stringify([resourceType, patternType, resourceName, principal, host, operation, permissionType])
}

/** Kafka reports an unknown offset, timestamp or limit as -1, so a negative value is never a fact. */
const isOffset = (value: number | undefined): value is number => Number.isSafeInteger(value) && Number(value) >= 0

function highestStart(evidence: StartEvidence | DropEvidence): number | undefined {
  switch (evidence.reason) {
    case 'retention_time': {
      const { largestTimestampMs, cutoffMs, endOffset } = evidence
      return largestTimestampMs >= 0 && largestTimestampMs < cutoffMs ? endOffset : undefined
    }
    case 'retention_size': {
      const { keptBytes, retentionBytes, endOffset } = evidence
      return retentionBytes >= 0 && keptBytes >= retentionBytes ? endOffset : undefined
    }
    case 'source_log_start':
      return evidence.sourceLogStart
    case 'leader_log_start':
      return evidence.leaderLogStart
    case 'brokers_log_start':
      return Math.min(...evidence.brokerStarts)
    case 'delete_records':
      return evidence.requestedOffset
    case 'fillers':
      return evidence.fillersEnd
    case 'lost_range':
      return (largestEnd(evidence) ?? Infinity) < evidence.localStartOffset ? evidence.localStartOffset : undefined
    case 'on_kafka_brokers':
      return evidence.inSyncBrokers.length >= Math.max(1, evidence.requiredBrokers) ? evidence.highWatermark : undefined
  }
}

function lowestEnd(evidence: TruncationEvidence): number | undefined {
  switch (evidence.reason) {
    case 'leader_divergence':
      return Math.min(evidence.leaderEpochEnd, evidence.localEpochEnd)
    case 'leader_log_end':
      return evidence.leaderLogEnd
    case 'source_divergence':
      return evidence.policy === 'truncate' ? evidence.sharedEnd : undefined
    case 'lost_marker':
      return evidence.policy === 'truncate' ? evidence.transactionStart : undefined
    case 'never_visible':
      return evidence.visibleEnd
    case 'restore':
      return evidence.recordedOffset
    case 'foreign_markers':
      return evidence.records === 0 ? evidence.firstOffset : undefined
    case 'brokers_log_end':
      return largestEnd(evidence)
    case 'follower_rewind':
      return mayRewind(evidence) ? 0 : undefined
  }
}

export const mayRewind = (evidence: Extract<TruncationEvidence, { reason: 'follower_rewind' }>): boolean =>
  !evidence.isr.includes(evidence.follower) && evidence.supplierEnd >= evidence.localStartOffset

/** Undefined unless every broker has reported. */
function largestEnd({ brokers, reportedEnds }: BrokerReports): number | undefined {
  const ends = brokers.map(id => reportedEnds.get(id))
  return ends.length > 0 && ends.every(isOffset) ? Math.max(...ends) : undefined
}
