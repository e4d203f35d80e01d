/** The brokers, topics and offsets of a cluster, as a Kafka client sees them. */
import type { Uuid } from '../uuid.ts'

export interface SourceBroker {
  readonly id: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
}

export interface SourcePartition {
  readonly partition: number
  /** -1 = no leader now. */
  readonly leader: number
  readonly leaderEpoch: number
}

export interface SourceTopic {
  readonly name: string
  /** Zero uuid below Kafka 2.8. */
  readonly topicId: Uuid
  readonly internal: boolean
  readonly partitions: readonly SourcePartition[]
  /** Of the partition with the fewest, because a reassignment adds some for a while. Absent if none are reported. */
  readonly replicas?: readonly number[]
  /** May the link's credentials read its records? Absent = the source did not tell. */
  readonly mayRead?: boolean
  /** The same for writing. */
  readonly mayWrite?: boolean
}

/** The names of the topics that the link may not write. Undefined if the source does not report permissions. */
export const unwritableOf = (topics: readonly SourceTopic[]): string[] | undefined =>
  topics.some(({ mayWrite }) => mayWrite === undefined)
    ? undefined
    : topics.flatMap(({ name, mayWrite }) => (mayWrite ? [] : name))

/** After an unclean election, the same offset ends other records, so it is meaningful only with its leader epoch. */
export interface PartitionEnd {
  readonly offset: number
  /** The epoch of the leader that returned the offset, or -1 if the cluster reports none. */
  readonly leaderEpoch: number
}

export interface TopicEnds {
  readonly topicId: Uuid
  /** Index = partition, unless the query names the partitions. */
  readonly ends: readonly PartitionEnd[]
  /** The cluster has refused `includesUnreplicated`, so these are high watermarks. */
  readonly omitsUnreplicated?: true
}

export interface EndsQuery {
  /** Returns the leaders' log end offsets instead of the high watermarks. */
  readonly includesUnreplicated: boolean
  /** The default is all of them. */
  readonly partitions?: readonly number[]
  /** Recent metadata, which saves a Metadata request. The caller must check that its topic id is still current. */
  readonly known?: SourceTopic | undefined
  readonly signal: AbortSignal
}

export type OffsetSpec = 'earliest' | 'latest' | { readonly timestampMs: bigint }

/** A partition of the topic, if it has it. Partitions are sorted, and usually complete. */
export function partitionOf(topic: SourceTopic, partition: number): SourcePartition | undefined {
  const guess = topic.partitions[partition]
  return guess?.partition === partition ? guess : topic.partitions.find(found => found.partition === partition)
}
