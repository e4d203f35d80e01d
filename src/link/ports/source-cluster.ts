/** The remote cluster of a link. `src/adapters/source` implements it. */

import type {
  EndsQuery,
  OffsetSpec,
  SourceBroker,
  SourceTopic,
  TopicEnds,
} from '../../core/vocabulary/cluster-metadata.ts'
import type { ForwardedBatch, ForwardResult } from '../../core/vocabulary/produce-forwarding.ts'
import type { ClientQuota, ScramUsers } from './access-ports.ts'
import type { AclBinding, ClusterAcls } from './acl-ports.ts'
import type { IsolationLevel } from './appender.ts'
import type { EpochEnd, SourceFetcher } from './fetch-sink.ts'
import type { SourceGroups } from './group-ports.ts'
import type { SourceConnectionSettings } from './source-settings.ts'
import type { SourceProbe, SourceSurvey } from './source-survey.ts'
import type { DescribedTransactions, TransactionalWriters } from './transaction-ports.ts'
import type { Tunnels } from './tunnel-ports.ts'

export interface SourceClusterFacts {
  readonly clusterId: string
  readonly brokers: readonly SourceBroker[]
}

/** Effective value of one topic config at the source. */
export interface SourceTopicConfig {
  readonly value: string | null
  /** An override of the topic itself, rather than a default of the broker. */
  readonly overridden: boolean
}

export interface SourceClusterFactory {
  /**
   * Never fails, because connections are opened on first use. `onTransientError` is called each time a connection fails
   * to open or is lost.
   */
  open(settings: SourceConnectionSettings, onTransientError?: () => void): SourceCluster
  /** Without it, source-initiated links stay unavailable. */
  readonly tunnels?: Tunnels
}

/** One remote cluster as a link sees it. Every request rejects with SourceError. */
export interface SourceCluster extends SourceGroups {
  /** Sends a new request to a bootstrap server, without using cached metadata. */
  describeCluster(signal?: AbortSignal): Promise<SourceClusterFacts>
  /**
   * Checks a bootstrap server, then the brokers that were recently unreachable, then whether any of these topics may be
   * described. Rejects if one of the three checks fails entirely.
   */
  probe(topics: readonly string[], signal?: AbortSignal): Promise<SourceProbe>
  /** Runs every check for a preflight. Failures are part of the result. */
  survey(signal?: AbortSignal): Promise<SourceSurvey>
  /**
   * The metadata of the named topics, without those that do not exist. `'all'` lists the topics that the link may
   * describe, without those that cannot be described now.
   */
  describeTopics(names: readonly string[] | 'all', signal?: AbortSignal): Promise<SourceTopic[]>
  /** The topic's replicas, without those on Lockstep nodes that have joined the source. Never rejects. */
  replicationFactor(topic: SourceTopic): Promise<number>
  /** With `keys`, the source may omit all other configs. */
  describeTopicConfigs(
    names: readonly string[],
    signal?: AbortSignal,
    keys?: readonly string[],
  ): Promise<Map<string, Map<string, SourceTopicConfig>>>
  /** Sends ListOffsets to each partition's leader. A timestamp after the last record returns the end offset. */
  listOffsets(
    topic: string,
    partitions: readonly number[],
    query: {
      readonly spec: OffsetSpec
      readonly isolation: IsolationLevel
      readonly signal?: AbortSignal | undefined
    },
  ): Promise<Map<number, number>>
  /** Reads the ends of the partitions. Only the signal limits the time, since a timer per topic would be costly. */
  topicEnds(topic: string, query: EndsQuery): Promise<TopicEnds>
  /**
   * Reads raw batches from `offset` on, at most about `maxBytes`. An empty result proves that the source has no batch
   * at or above `offset`. Rejects if the source withholds records, as it does under a quota.
   */
  readBatches(
    topic: string,
    partition: number,
    range: {
      readonly offset: number
      readonly maxBytes: number
      /**
       * For bulk reads: waits for the link's throttle, and requests as much as a fetch may. Other reads do not wait, so
       * that no decision queues behind mirrored data, but their bytes count against the throttle too.
       */
      readonly takesTurns?: boolean
      /** With `takesTurns`, the offset at which the caller stops. The result may still go beyond it. */
      readonly endOffset?: number
      /** The broker to read from, by default the leader. The source's preferred replica (KIP-392) is ignored. */
      readonly replica?: number | undefined
      /**
       * Under read_committed, the log ends at its last stable offset, and the result is that of `committedBatches`,
       * which may throw BatchError. The default is read_uncommitted.
       */
      readonly isolation?: IsolationLevel | undefined
      /** Recent metadata, which saves a Metadata request. */
      readonly known?: SourceTopic | undefined
      readonly signal?: AbortSignal | undefined
    },
  ): Promise<Buffer>
  /** Sends OffsetForLeaderEpoch to the partition's leader (KIP-320). */
  endOfEpoch(
    topic: string,
    partition: number,
    query: { readonly epoch: number; readonly signal?: AbortSignal | undefined },
  ): Promise<EpochEnd>
  /** The open transactions in these partitions. A source may not support or permit the request. */
  openTransactions(topic: string, partitions: readonly number[], signal?: AbortSignal): Promise<DescribedTransactions>
  transactionalWriters(topic: string, signal?: AbortSignal): Promise<TransactionalWriters>
  /** The ids of those writers. Rejects unless every partition is described. With `sinceMs`, it omits those that have been idle since before then. */
  transactionalProducers(topic: string, signal: AbortSignal, sinceMs?: number): Promise<bigint[]>
  /** Undefined if no coordinator lists the producer, as without DESCRIBE on its transactional id. */
  transactionalIdOf(producerId: bigint, signal?: AbortSignal): Promise<string | undefined>
  describeAcls(signal?: AbortSignal): Promise<ClusterAcls>
  /**
   * Runs reads that an operator waits for. Rejects once the source has sent no response at all for 10 s, and leaves
   * `work` running. A slow source is not cut off.
   */
  whileResponding<T>(work: () => Promise<T>): Promise<T>
  readonly fetcher: SourceFetcher
  readonly admin: SourceAdmin
  /** Absent if the source cannot be written to. */
  readonly producer?: SourceProducer | undefined
  /** Closes all connections and waits for them. */
  close(): Promise<void>
}

/** Writes forwarded batches to the leaders of a source. */
export interface SourceProducer {
  /** Sends the batch at most once, only to this topic id. `signal` withdraws it until then. Never rejects. */
  send(topic: Pick<SourceTopic, 'name' | 'topicId'>, batch: ForwardedBatch, signal: AbortSignal): Promise<ForwardResult>
}

/** The administrative requests that only a cutover or a check sends to a source. Every method rejects with SourceError. */
export interface SourceAdmin {
  /** Whether the link's principal has Alter on the cluster. Undefined if the source does not report it. */
  mayAlterAcls(signal: AbortSignal): Promise<boolean | undefined>
  /** Those of the ids that the source would not list for the link, whether or not such groups exist. */
  hiddenGroups(groupIds: readonly string[]): Promise<string[]>
  /** Idempotent. A refusal that a retry cannot change has the failure `authorization`. */
  createAcls(acls: readonly AclBinding[], signal: AbortSignal): Promise<void>
  deleteAcls(acls: readonly AclBinding[], signal: AbortSignal): Promise<void>
  /** The ACLs of one principal that each live broker enforces now, by broker id. */
  aclsByBroker(principal: string, signal: AbortSignal): Promise<ReadonlyMap<number, readonly AclBinding[]>>
  /**
   * The leaders' log end offsets, by topic and partition. Unlike high watermarks, they include records that were
   * acknowledged with acks=1, or will be acknowledged with acks=all, and are not replicated yet.
   */
  logEndOffsets(topics: readonly string[], signal: AbortSignal): Promise<ReadonlyMap<string, readonly number[]>>
  /** The bytes on the leader's disk. Needs Describe on the cluster. */
  partitionSize(led: { readonly topic: string; readonly partition: number; readonly leader: number }): Promise<number>
  /**
   * By producer id, the timestamp of its last record in these topics. Omits producers that are not idempotent, and
   * what the source does not support or permit.
   */
  lastTimestamps(topics: readonly string[], signal: AbortSignal): Promise<ReadonlyMap<bigint, number>>
  /** The transactions that have yet to write a marker. Omits what the source does not support or permit. */
  unfinishedTransactions(
    signal: AbortSignal,
  ): Promise<readonly { transactionalId: string; topics: readonly string[] }[]>
  /** Empty unless the source has the feature `transaction.version=2`. Omits the ids that the link may not describe. */
  version2TransactionalIds(signal: AbortSignal): Promise<readonly string[]>
  /** The users that the link authenticates as, without `User:`. Empty if its credentials do not reveal one. */
  ownUserNames(): Promise<readonly string[]>
  scramUsers(signal: AbortSignal): Promise<ScramUsers>
  clientQuotas(signal: AbortSignal): Promise<readonly ClientQuota[]>
}
