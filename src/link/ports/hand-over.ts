/**
 * How a destination makes a mirror an ordinary topic. The adapter owns the procedure, and the engine records its
 * results.
 */

import type { Clock } from '../../core/async/clock.ts'
import type { Phase } from '../../core/async/phases.ts'
import type { Logger } from '../../core/logger.ts'
import type { Uuid } from '../../core/uuid.ts'
import type { TransactionId } from '../../core/vocabulary/transaction-id.ts'
import type { Warning } from '../../core/vocabulary/warnings.ts'
import type { FenceAcl } from './fence-ports.ts'
import type { ReadableLog } from './logs.ts'

/** The action that makes a mirror writable. A promote guarantees more, so it has more preconditions. */
export type HandOverAction = 'failover' | 'promote'

/** What a handover would encounter now. A preview changes nothing. */
export interface HandOverPreview {
  /** Why the handover cannot begin, by partition. Empty if it can. */
  readonly blockers: ReadonlyMap<number, string>
  readonly warnings: readonly Warning[]
}

export interface HandOverCompletion {
  readonly topicId: Uuid
  readonly action: HandOverAction
  /** The result of `HandOver.plan`. The engine makes it durable before the first call of `complete`. */
  readonly plan: string
  /** Log ends up to which nothing may be lost; index = partition, -1 = not known. */
  readonly endOffsets: readonly number[]
  /** Partitions that had open transactions. A Kafka leader below `min.insync.replicas` has not aborted them yet. */
  readonly withOpenTransactions?: ReadonlySet<number>
  /**
   * The overrides that replace those of the fence. The fence's other overrides are removed. A topic that has left the
   * nodes and lost the fence's size limit keeps its configs.
   */
  readonly configs: ReadonlyMap<string, string>
  /** The entries of the fence that are also synced ACLs or an operator's, and must stay. */
  readonly keptAcls?: readonly FenceAcl[]
  /** Partitions that become writable, but stay on the nodes until `LeadershipTransfer.unstage`. */
  readonly keptPartitions?: ReadonlySet<number>
}

/** A log whose mirroring has stopped, before the handover appends to it. */
export interface FinalLog {
  readonly partition: number
  readonly log: ReadableLog
  /** The source's producer ids in the log that a producer of this cluster may have too. */
  readonly overlappingProducerIds: readonly bigint[]
  /** The number of offsets that the handover's markers will take. */
  readonly markers: number
  /** Where the mirrored offsets end, if the log may already have markers of the handover. */
  readonly mirroredEnd?: number | undefined
}

export interface StopPhase extends Phase {
  /** The barrier before a step. An error names the last step that began. */
  begin(step: string): Promise<void>
}

export interface HandOverRequest {
  readonly topic: string
  readonly topicId: Uuid
  readonly action?: HandOverAction | undefined
  /** The mirror's part of its forwarded producer ids. The default is the topic id. */
  readonly forwardingKey?: string
  /** Where a log that was never fetched must begin; index = partition. */
  readonly startOffsets: readonly number[]
  /** The partitions that still belong to the mirror. Clients may be writing to the others. */
  readonly partitions: readonly number[]
  /** The open transactions that get a COMMIT marker. The others are aborted. */
  readonly committed?: readonly TransactionId[] | undefined
  /** The adapter calls this once the mirrored records are durable, and appends nothing until it resolves. */
  recordStopPoints(logs: readonly FinalLog[]): Promise<void>
  /** Throws NotLinkCoordinator if this node was deposed. The adapter calls it before it changes cluster metadata. */
  assertCoordinator(): void
  readonly phase: StopPhase
  readonly clock: Clock
  readonly logger: Logger
}

export interface HandOverPreviews {
  preview(topicId: Uuid, action: HandOverAction): Promise<HandOverPreview>
  /** Which fillers make a stop unsafe now, with the remedy. An accepted stop cannot be withdrawn. */
  refusal(topicId: Uuid): Promise<string | undefined>
  previewLogs(
    topicId: Uuid,
    partitions: readonly number[],
    forwardingKey?: string,
  ): Promise<{
    readonly logs: readonly FinalLog[]
    readonly warnings: readonly Warning[]
    /** After a promote, a consumer would meet markers that it does not meet at the source. */
    readonly addsMarkers?: boolean
  }>
}

/** Any process may repeat a call, which rejects with its blocker. */
export interface HandOver {
  /** Takes the topic's partitions from the other nodes, without a response from them. */
  deposeOtherNodes(topicId: Uuid): Promise<void>
  /** Truncates records that were held back, and rejects if one has been visible. */
  dropHidden(topicId: Uuid, partition: number, offset: number): Promise<void>
  /**
   * Makes the logs durable and safe for this cluster's producers, while the topic is still fenced. Resolves to their
   * end offsets by partition.
   */
  prepare(
    request: HandOverRequest,
  ): Promise<{ readonly endOffsets: ReadonlyMap<number, number>; readonly warnings: readonly Warning[] }>
  /** The partitions that a node leads, and in which a producer may still retry a batch that was forwarded. */
  retriedPartitions(topicId: Uuid, partitions: readonly number[], forwardingKey: string): Promise<readonly number[]>
  /** Ends the waits of `prepare` for good, because the engine is stopping. The next coordinator continues the stop. */
  interrupt(): void
  /** What another process needs to continue a release. The engine stores it without reading it. */
  plan(topicId: Uuid): string
  /** Makes the topic writable, without loss below `endOffsets`. Resolves to warnings for the operator. */
  complete(request: HandOverCompletion): Promise<readonly Warning[]>
}
