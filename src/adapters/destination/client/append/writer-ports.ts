/** What the appender of client mode needs from the other parts of the adapter, and what it offers to them. */

import type { Pending } from '../../../../core/async/maybe-promise.ts'
import type { DeletionLog } from '../../../../core/deletion-log.ts'
import type { Uuid } from '../../../../core/uuid.ts'
import type { BrokerClient } from '../../../../kafka/client/broker-client.ts'
import type { ProducerState } from '../../../../kafka/client/partition-requests.ts'
import type { Connection, Connections } from '../../../../kafka/client/shared-requests.ts'
import type { AdoptedLogs, Appender, NodeLog } from '../../../../link/ports/index.ts'
import type { Membership, Store } from '../members/members.ts'

export interface WriteConnection extends Connection {
  readonly isOpen: boolean
  readonly renewal: Promise<void> | undefined
  readonly mutedUntilMs: number
  close(): void
}

/** The part of KafkaClient that the appender uses. */
export interface WriterClient {
  readonly options: { readonly settings: { readonly requestTimeoutMs: number } }
  readonly brokers: Pick<BrokerClient, 'listOffset' | 'findRecord' | 'producerStates' | 'readBatches'>
  readonly connections: Connections
  readonly pool: {
    connectTo(brokerId: number): Promise<WriteConnection>
    sendToAny<T>(request: (connection: Connection) => Promise<T>): Promise<T>
  }
}

export type WriterMembership = Pick<Membership, 'leaseMs' | 'hasLease' | 'tenureOf' | 'tenuresVersion'>

export type WriterStore = Pick<Store, 'get' | 'version' | 'put' | 'refresh'>

export interface Route {
  readonly topic: string
  /** -1 if the partition has no leader. */
  readonly leader: number
  readonly leaderEpoch: number
}

/** The destination's metadata. */
export interface WriterTopics {
  /** Undefined if the partition is unknown. */
  routeOf(topicId: Uuid, partition: number): Route | undefined
  /** True once the brokers have denied that the topic exists. */
  isDeleted(topicId: Uuid): boolean
  /** Requests the topic's metadata again. Concurrent calls share a request. */
  refresh(topicId: Uuid): Promise<void>
  /** The id of the topic that has this name at the broker, if there is one. */
  idAt(brokerId: number, topic: string): Promise<Uuid | undefined>
  /** The effective value of a topic config. */
  config(topicId: Uuid, key: string): string | null | undefined
  /** Changes whenever a result of `config` may. Never negative. */
  configsVersion(): number
  /** Names a DENY that keeps the nodes from writing the topic, with the remedy. */
  denialOf(topicId: Uuid): string | undefined
  /** Resolves when `config` shows what the cluster has now. */
  reloadConfigs(topicId: Uuid): Promise<unknown>
  /** Resolves when the topic accepts records without a key. It does so until every partition has resumed compaction. */
  suspendCompaction(topicId: Uuid, partition: number): Promise<void>
  /** Sends no request unless the partition has suspended compaction. */
  resumeCompaction(topicId: Uuid, partition: number): Pending
}

/** How the offsets that have no committed record at the source are used up. */
export interface FillPolicy {
  /** WriteTxnMarkers, empty transactions, or neither, which fails the mirror at its first offset gap. */
  readonly gaps: 'markers' | 'transactions' | 'none'
  /** In a compacted topic, fills gaps before records that are older than the mirror with tombstones of the next key. */
  readonly tombstones: boolean
  /** Writes fillers without the operator's consent to a mirror that may have consumers. */
  readonly acceptsFillers?: boolean
}

/** Records that the source does not have, and that consumers can read. */
export interface VisibleFillers {
  readonly kind: 'start-offset' | 'tombstones'
  /** They all lie below this offset. */
  readonly endOffset: number
}

/** A log in which everything is replicated, and its producers at that moment. */
export interface SettledLog {
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly producers: readonly ProducerState[]
}

export interface FinishOptions {
  readonly startOffset: number
  /** The mirror has reached the end of its source, as in a promote. */
  readonly isCaughtUp?: boolean | undefined
  readonly signal?: AbortSignal | undefined
}

export interface FinishedLog {
  /** The offset after the last one that was mirrored. Only markers follow it. */
  readonly endOffset: number
  /** Why the log is not an exact copy, if a foreign or misplaced write was found. */
  readonly damage: string | undefined
  /** The log from this offset on was written in requests whose results are unknown, and was not compared since. */
  readonly uncomparedFrom: number | undefined
}

export interface ClientAppender extends Appender {
  readonly deletions: DeletionLog
  /** The log of any partition, as far as it is replicated. Its state is that of the last `refresh`. */
  openForReading(topicId: Uuid, partition: number): Promise<NodeLog>
  /** Any node may call this. Rejects while the leader has records that are not replicated. */
  settledLog(topicId: Uuid, partition: number): Promise<SettledLog>
  /** Lets a new mirror continue logs that others have written, also after `finish`. No node may be mirroring them. */
  adopt(logs: AdoptedLogs): Promise<void>
  /**
   * Ends the mirroring of a partition, on every node. It fills an empty log up to `startOffset`, deletes such
   * fillers, and makes sure that no batch of any node can still be appended. The first call that succeeds must be made
   * on the partition's owner. After that, any node returns the same result.
   */
  finish(topicId: Uuid, partition: number, options: FinishOptions): Promise<FinishedLog>
  /** Any node may call this. It reads the log to find out whether compaction has removed the tombstones. */
  visibleFillers(topicId: Uuid, partition: number): Promise<VisibleFillers | undefined>
  /** Any node may call this. It lets every partition write fillers until it follows its source again. */
  acceptFillers(topicId: Uuid, partitions: number): Promise<void>
  /** True if markers have filled an offset gap of the partition. */
  hasMarkers(topicId: Uuid, partition: number): boolean
  /** True if this node mirrors the partition, and a failover would end it with a marker now. */
  needsSeal(topicId: Uuid, partition: number): boolean
  /** Any node may call this. Resolves to a timestamp for which a search finds no offset, although there is one. */
  failingSearch(topicId: Uuid, partition: number): Promise<number | undefined>
  /** Call this while the lease is suspended. Resolves to false if a request of this node may still be appended. */
  drain(): Promise<boolean>
  /** Removes what is stored about the partitions of a topic that is deleted or no longer a mirror. */
  forget(topicId: Uuid, partitions: number): Promise<void>
  close(): Promise<void>
}
