/** The calls from the link coordinator to the engines of other nodes, which mirror the partitions that they lead. */
import type { Uuid } from '../../core/uuid.ts'
import type { FormerExport } from '../../core/vocabulary/tail-export.ts'
import type { RateLimit } from '../ports/index.ts'
import type { MirrorLagView } from './engine-api.ts'
import type { ProduceTraffic } from './traffic-api.ts'

/** Identifies a mirror topic in calls between nodes. */
export interface MirrorRef {
  readonly linkId: Uuid
  readonly mirrorTopic: string
  readonly topicId: Uuid
}

/** A node's report on a partition that it leads, at the time of the response. Unknown values are null. */
export interface PartitionReport extends Omit<MirrorLagView, 'state' | 'isLedHere'> {
  readonly topicId: Uuid
  /** How long the source has not responded. */
  readonly silentMs: number | null
  /** Set if `reason` is a gap audit, a fill, a small ISR or a loss. */
  readonly reasonKind?: 'audit' | 'fill' | 'min-isr' | 'loss' | undefined
  /** The time since the source was last known to have no more than the cluster holds. */
  readonly unconfirmedMs?: number | undefined
  /** The age of the oldest mirrored record that no Kafka broker has. */
  readonly unreplicatedMs?: number | undefined
  /** The time since the mirror last had every record before an open transaction of the source. */
  readonly sinceHeldBackMs?: number | undefined
  /** Why the high watermark cannot advance. */
  readonly commitBlocker?: string | undefined
  /** The rate limit that keeps the partition behind its source. */
  readonly limitedBy?: RateLimit | undefined
  /** Only while the link forwards produce requests. */
  readonly traffic?: ProduceTraffic | undefined
  /** Why the source refuses this link's forwarded batches, with the remedy. */
  readonly forwardingRefusal?: string | undefined
  /** Why the mirror's own retention deletes nothing, with the remedy. */
  readonly retentionRefusal?: string | undefined
  /** The log keeps records that the source has deleted, until the recovery point has advanced. */
  readonly trailsLogStart?: boolean | undefined
  /** The source's leader epoch at the last fetch response. The log had been validated against that leader. */
  readonly sourceLeaderEpoch?: number | undefined
  /** Other nodes send it only on request, and while the mirror is stopping. */
  readonly recentWriters?: RecentWriters | undefined
}

/** The transactional producers that a partition has received last. Times are those of the fetch responses. */
export interface RecentWriters {
  /** The list is complete from this wall time on, and up to `endOffset`. */
  readonly sinceMs: number
  readonly endOffset: number
  /** The least recent first. */
  readonly writers: readonly RecentWriter[]
}

export interface RecentWriter {
  readonly producerId: string
  readonly lastOffset: number
  readonly timeMs: number
  readonly transactionalId?: string
  /** Oldest first. */
  readonly runs: readonly TransactionRun[]
}

/** Consecutive transactions of one producer: the offset of their first batch, and the time of their last. */
export interface TransactionRun {
  readonly firstOffset: number
  readonly timeMs: number
}

/** The header of one batch. It is a tuple, because nodes exchange thousands of them every second. */
export type BatchOutline = readonly [
  kind: 'plain' | 'data' | 'commit' | 'abort',
  firstOffset: number,
  endOffset: number,
  producerId: string,
  producerEpoch: number,
]

export interface OutlineRequest {
  readonly topicId: Uuid
  readonly partition: number
  /** The `end` of the previous outline, or -1. */
  readonly from: number
}

/** The batches that a partition of a consistency set has received since the previous outline. */
export interface PartitionOutline {
  readonly topicId: Uuid
  readonly partition: number
  /** False if the outline does not begin at `from`. Its batches then stand for the transactions that are open at `end`. */
  readonly isContinued: boolean
  /** Without the batches that have one record and no transaction. */
  readonly batches: readonly BatchOutline[]
  readonly end: number
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly visibleEnd: number
  /** The node holds the partition back, also across a restart. */
  readonly isHeld: boolean
  /** `HoldBack.shareWhenFull` of all requested topics. */
  readonly shareWhenFull: number
  /** `HoldBack.fillPerMs` */
  readonly fillPerMs?: number | undefined
  /** The log ends below the cut, and the source has compacted or deleted records since, or has another leader. */
  readonly cannotRefillCut: boolean
  /** Both as of the last fetch response. */
  readonly sourceLeaderEpoch: number | null
  readonly sourceLogStart: number
}

/** Freezes the fetching of one mirror. A release names the id, so that it cannot end another freeze. */
export interface FetchFreeze {
  readonly id: string
  /** The freeze expires after this time, so that a lost coordinator cannot stall a mirror indefinitely. */
  readonly leaseMs: number
}

/** The engine of another node. Every call rejects if that node times out or knows a newer coordinator. */
export interface NodeEngine {
  /**
   * Resolves to the node's partition reports once it has replayed the state up to `position` and stopped fetching the
   * mirror. Rejects if that state says that the mirror must be fetched.
   */
  stopFetching(mirror: MirrorRef, position: number): Promise<readonly PartitionReport[]>
  /** Once this resolves, the node fetches nothing of the mirror until the freeze ends. */
  freezeFetching(mirror: MirrorRef, position: number, freeze: FetchFreeze): Promise<readonly PartitionReport[]>
  /** Takes effect once the node has replayed the state up to `position`, and not at all if that freeze has ended. */
  unfreezeFetching(mirror: MirrorRef, freezeId: string, position: number): Promise<void>
  /** Resolves once the node has replayed the state up to `position`, and has no forwarded write in flight. */
  drainForwarding(mirror: MirrorRef, position: number): Promise<void>
  /** The reports of all partitions that the node mirrors. Those of the given topics include their recent writers. */
  reports(withWriters?: readonly Uuid[]): Promise<readonly PartitionReport[]>
  /** Omits the partitions that the node does not mirror. */
  outlines(linkId: Uuid, requests: readonly OutlineRequest[]): Promise<readonly PartitionOutline[]>
  /** `FormerLeaders.exportsOf` */
  formerExports(topicId: Uuid): Promise<readonly FormerExport[] | null>
}

/** The other nodes of this cluster, according to its metadata. */
export interface ClusterNodes {
  /** The nodes that lead partitions of the topic. */
  leading(topicId: Uuid): readonly number[]
  /** The live nodes. */
  all(): readonly number[]
  engine(nodeId: number): NodeEngine
  /** Aborts the calls in flight. No call is sent afterwards. */
  close(): void
}

/** Another node did not respond to a call. */
export class NodeUnreachable extends Error {
  override readonly name = 'NodeUnreachable'
}
