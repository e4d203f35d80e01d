/** The local cluster. `src/destination` implements it. A partition can be led by any of its brokers. */

import type { Uuid } from '../../core/uuid.ts'
import type { AclBinding, AclRefusal, ClusterAcls } from './acl-ports.ts'
import type { WriteFence } from './fence-ports.ts'
import type { DestinationGroups } from './group-ports.ts'
import type { KafkaLog, MirrorLog, NodeLog } from './logs.ts'
import type { Replication } from './replication.ts'
import type { AbortedTransactions } from './transaction-ports.ts'

export interface DestinationTopic {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: number
}

/** One topic config of this cluster. */
export interface DestinationTopicConfig {
  /** The value that holds. */
  readonly value: string | null
  /** The topic has an override of its own. */
  readonly overridden: boolean
  /** What would hold without it. */
  readonly inherited: string | null
}

/** `unknown`: the controller did not respond, so the topic may still appear. */
export type CreateTopicFailure = 'exists' | 'invalid' | 'failed' | 'unknown'

export type CreateTopicResult =
  | { readonly ok: true; readonly topic: DestinationTopic }
  | { readonly ok: false; readonly reason: CreateTopicFailure; readonly message: string }

/** This cluster as the link engine sees it. */
export interface Destination extends DestinationGroups {
  readonly clusterId: string
  topic(name: string): DestinationTopic | undefined
  topicById(topicId: Uuid): DestinationTopic | undefined
  /** What a new topic would have for this topic config; undefined = a key that is not known here. */
  defaultTopicConfig(key: string): string | null | undefined
  /** What a topic config is now; undefined = a key that is not known here, or no such topic. */
  topicConfig(topicId: Uuid, key: string): DestinationTopicConfig | undefined
  /** Sets overrides, or with null removes them; other keys stay. Rejects with the reason, having changed nothing. */
  alterTopicConfigs(topicId: Uuid, changes: ReadonlyMap<string, string | null>): Promise<void>
  createTopic(
    request: { name: string; partitions: number; replicationFactor: number; configs: ReadonlyMap<string, string> },
    options: { validateOnly: boolean },
  ): Promise<CreateTopicResult>
  /** Grows the topic to `count` partitions; resolves when it has them, at once if it had. */
  createPartitions(topicId: Uuid, count: number): Promise<void>
  /** Called after topics appeared or went (also those of others). Returns the function that stops the calls. */
  onTopicsChanged(listener: () => void): () => void
  /** Does this node lead the partition? Then it is mirrored here. Answers from memory; changes are told by `onTopicsChanged`. */
  leads(topicId: Uuid, partition: number): boolean
  /** Rejects unless this node leads the partition. */
  openMirrorLog(topicId: Uuid, partition: number): Promise<MirrorLog>
  /** Rejects unless a reachable Lockstep node leads the partition. */
  openNodeLog(topicId: Uuid, partition: number): Promise<NodeLog>
  /** Rejects unless the partition has a reachable leader. */
  openLog(topicId: Uuid, partition: number): Promise<NodeLog | KafkaLog>
  /** True if a producer of this cluster may have this id, or may get it despite `raiseProducerIds`. */
  mayUseProducerId(producerId: bigint): boolean
  /** The producers for which the partition's in-sync Kafka replicas have state. */
  followerProducerIds(topicId: Uuid, partition: number): Promise<readonly bigint[]>
  /** Makes later producer id blocks start above `highest` or, if that is out of reach, above the nearer `mirrored` ids. */
  raiseProducerIds(highest: bigint, mirrored: ReadonlySet<bigint>): Promise<void>
  readonly fence: WriteFence
  /** Absent on a standalone node, whose own log is all that the cluster holds. */
  readonly replication?: Replication | undefined
  /**
   * Aborts what these producers have open in the topic, as time-outs would: they learn of it. Resolves to how many, and to how many more
   * are about to end; rejects where that cannot be known now. Absent where there are no coordinators.
   */
  abortTransactions?(topic: string, producerIds: ReadonlySet<bigint>): Promise<AbortedTransactions>
  acls(): ClusterAcls
  /** Resolves to those that were refused; one that is there already is none of them. */
  createAcls(acls: readonly AclBinding[]): Promise<readonly AclRefusal[]>
  /** Resolves to those that could not be deleted; one that is not there is none of them. */
  deleteAcls(acls: readonly AclBinding[]): Promise<readonly AclRefusal[]>
  /** Has somebody of this name SCRAM credentials here? */
  hasLogin(user: string): boolean
}

/** What the engine answers to the write gate: may ordinary clients write a topic? */
export type WriteStatus =
  /** `isStaged`: a copy is being made here of the source of a reverse, which others lead. */
  | { readonly kind: 'writable'; readonly isStaged?: true }
  /** Not known yet: the client shall try again. */
  | { readonly kind: 'unknown'; readonly message: string }
  | {
      readonly kind: 'mirror'
      /** Names topic and link, and what to do. */
      readonly message: string
      /** The source topic of a reverse: it still takes transaction markers. */
      readonly takesMarkers: boolean
      /** Topic configs that the link copies; undefined = all, since it cannot be told. */
      readonly copiedConfigs: ReadonlySet<string> | undefined
    }
