/**
 * The local cluster. An adapter in `src/adapters/destination` describes it by what it can do: an optional member is a capability
 * that some destinations lack. Every node reads through `Destination`, and only the link coordinator gets
 * `DestinationAdmin`.
 */

import type { Uuid } from '../../core/uuid.ts'
import type { GroupConfigResults } from '../../core/vocabulary/group-config-result.ts'
import type { GroupMember } from '../../core/vocabulary/group-members.ts'
import type { Condition, HealthCode } from '../../core/vocabulary/health-reasons.ts'
import type { FormerExport } from '../../core/vocabulary/tail-export.ts'
import type { TopicHold } from '../../core/vocabulary/visible-end.ts'
import type { Warning } from '../../core/vocabulary/warnings.ts'
import type { AccessFacts } from './access-ports.ts'
import type { AclBinding, AclRefusal, ClusterAcls } from './acl-ports.ts'
import type { Appender } from './appender.ts'
import type { ReplicaRules } from './durability.ts'
import type { ExternalFence, FenceAcl, FenceAdmin, ReverseLimits, Takeover } from './fence-ports.ts'
import type { DestinationGroups, GroupCommit, GroupOffset } from './group-ports.ts'
import type { HandOver, HandOverPreviews } from './hand-over.ts'
import type { NodeLog, ReadableLog } from './logs.ts'
import type { PlannedMirror } from './mirror-preview.ts'
import type { Replication } from './replication.ts'

export interface DestinationTopic {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: number
}

/** One topic config of this cluster. */
export interface DestinationTopicConfig {
  /** The effective value. */
  readonly value: string | null
  /** The topic has an override of its own. */
  readonly overridden: boolean
  /** The value that would apply without an override. */
  readonly inherited: string | null
}

/** `unknown`: the controller did not respond, so the topic may still appear. */
export type CreateTopicFailure = 'exists' | 'invalid' | 'failed' | 'unknown'

/** The destination's mutation quota has refused a request. */
export interface Throttle {
  /** Names the quota and the remedy. */
  readonly message: string
  readonly waitMs: number
}

export interface CreateTopicOptions {
  readonly validateOnly: boolean
  /**
   * Resolves to true when the creation is to be sent again, and to false if it is to fail. If it rejects with a
   * retriable error, the outcome is `unknown`, and the fence stays. A validation never waits.
   */
  readonly onThrottled?: (throttle: Throttle) => Promise<boolean>
  /** The topic replaces a deleted one, whose producers may still run. Only a refusal ends the fence of its name. */
  readonly isReplacement?: boolean
  /**
   * Begins to delete the topic that has the name. Call it right before CreateTopics, because a running client can have
   * a broker create that topic again within milliseconds.
   */
  readonly vacate?: (() => Promise<{ readonly deleted: Promise<void> }>) | undefined
}

export type CreateTopicResult =
  | { readonly ok: true; readonly topic: DestinationTopic }
  | {
      readonly ok: false
      readonly reason: CreateTopicFailure
      readonly message: string
      /** True if the cluster has refused the request because the node lacks a permission. */
      readonly isDenied?: boolean
    }

export interface MirrorRef {
  readonly topicId: Uuid
  readonly name: string
  readonly isStopped: boolean
}

/** Records that use up the offsets which the source has deleted. Consumers can read them. */
export interface Fillers {
  /** False if the operator has accepted them for all mirrors. */
  readonly needConsent: boolean
  /** Lets a mirror skip deleted offsets. */
  accept(topicId: Uuid): Promise<void>
}

/** Hides the end of mirrors from consumers and followers, in the partitions that this node leads now or later. */
export interface HoldBack {
  /** Replaces all holds. It never hides a record that has been visible. */
  set(holds: ReadonlyMap<Uuid, TopicHold>): void
  /** True if the topic stays held back across a restart of this node. */
  isDurable(topicId: Uuid): boolean
  /** These topics' share of the hidden records. It is 0 while those leave other mirrors enough of the disk limit. */
  shareWhenFull(topicIds: ReadonlySet<Uuid>): number
  /**
   * The share of the room for hidden records that the traffic of all held topics takes in a millisecond. It is 0 without
   * a disk limit, and undefined until the node has measured that traffic.
   */
  fillPerMs(): number | undefined
}

/** The hidden records that nodes have exported because they lost a leadership. */
export interface FormerLeaders {
  readonly nodeId: number
  /** All registered nodes, also those that are down. */
  nodeIds(): readonly number[]
  /** Those of this node that the mirror may still lack. Null if the node may have yet to export some. */
  exportsOf(topicId: Uuid): readonly FormerExport[] | null
}

/** The message of a condition of the whole cluster, if it holds now. */
export const conditionOf = (destination: Pick<Destination, 'conditions'>, code: HealthCode): string | undefined =>
  destination.conditions().find(found => found.code === code)?.message

/** What any node may do. Synchronous members read from memory, and show the node's own completed changes. */
export interface Destination {
  readonly clusterId: string
  topic(name: string): DestinationTopic | undefined
  topicNames(): readonly string[]
  topicById(topicId: Uuid): DestinationTopic | undefined
  /** The value that a new topic would have. Undefined if this cluster does not know the key. */
  defaultTopicConfig(key: string): string | null | undefined
  /** Undefined if this cluster does not know the key or the topic. */
  topicConfig(topicId: Uuid, key: string): DestinationTopicConfig | undefined
  /** False only if a topic without an override has this value, whichever broker leads it. */
  needsOverride(key: string, value: string): boolean
  /** Calls `listener` after topics are created, deleted or change leaders. Returns the function that unsubscribes. */
  onTopicsChanged(listener: () => void): () => void
  /** True if this node mirrors the partition. `onTopicsChanged` reports changes. */
  leads(topicId: Uuid, partition: number): boolean
  /** Rejects unless a reachable Lockstep node mirrors the partition. */
  openNodeLog(topicId: Uuid, partition: number): Promise<NodeLog>
  /** Rejects unless the partition has a reachable leader. */
  openLog(topicId: Uuid, partition: number): Promise<ReadableLog>
  readonly appender: Appender
  readonly handOver: HandOverPreviews
  readonly fence?: ExternalFence | undefined
  /** Absent if a reverse always works. It returns what was last read, and may begin another read. */
  readonly reverseLimits?: (() => ReverseLimits) | undefined
  /**
   * The permissions that the nodes lack to make these topics mirrors, and to write these groups' offsets. Each is a
   * sentence with its remedy. It grants none. Absent if the nodes need no permissions.
   */
  missingPermissions?(of: {
    readonly topics: readonly string[]
    readonly groupIds: readonly string[]
  }): Promise<string[]>
  /** Absent if the log that the appender reports is all that the cluster holds. */
  readonly replication?: Replication | undefined
  /** Present if only Kafka brokers have the logs. No request makes them flush, so `NodeLog.flush` only waits. */
  readonly lacksFlush?: true | undefined
  /** Absent if an appended record is visible at once. */
  readonly holdBack?: HoldBack | undefined
  /** Absent if no leader that holds records back can be replaced. */
  readonly formerLeaders?: FormerLeaders | undefined
  /** Absent if the cluster is one broker, and can never be more. */
  readonly replicaRules?: ReplicaRules | undefined
  /** Present if the destination cannot leave an offset gap. */
  readonly fillers?: Fillers | undefined
  /**
   * Learns of topics that clients have deleted or created, unless the node learns that at once. Never rejects: the
   * result is false if the topics could not be listed.
   */
  refreshTopics(): Promise<boolean>
  /**
   * Learns of changes that other administrators have made to a topic's configs. Rejects if the configs cannot be read.
   * Concurrent calls share a request.
   */
  refreshTopicConfigs(topicId: Uuid): Promise<void>
  /** What lowers the health now: the conditions of the whole cluster, and with `mirror` also those of that topic. */
  conditions(mirror?: MirrorRef): readonly Condition[]
  /** Warns of a new mirror's limits and costs. */
  previewMirror(mirror: PlannedMirror): Promise<readonly Warning[]>
  /** `retentionMs` is how long the cluster keeps the offsets of an idle group. */
  readonly groups: DestinationGroups & { readonly retentionMs: number }
  /** Undefined if the cluster has no share groups (KIP-932). Their offsets are start offsets, without metadata. */
  readonly shareGroups: DestinationGroups | undefined
  /** A group has configs whether or not it exists. */
  groupConfigs(groupIds: readonly string[]): Promise<GroupConfigResults>
  acls(): ClusterAcls
  /** Makes `acls` current. */
  refreshAcls(): Promise<void>
  /** True if the user has SCRAM credentials in this cluster. */
  hasLogin(user: string): boolean
  /** Reads the cluster now, and never rejects. The ACLs are those that `acls` returns. */
  describeAccess(): Promise<AccessFacts>
}

/** The changes by which a deposed link coordinator could interfere with its successor. */
export interface DestinationAdmin {
  createTopic(
    request: {
      name: string
      partitions: number
      replicationFactor: number
      configs: ReadonlyMap<string, string>
      /** Default: `standard`. Only for a destination whose fence has `forwarding`. */
      fence?: 'standard' | 'forwarding'
      /** The operator's entries that equal the fence's. They stay if the creation fails. */
      operatorAcls?: readonly FenceAcl[]
    },
    options: CreateTopicOptions,
  ): Promise<CreateTopicResult>
  /**
   * Why the cluster would refuse this topic without a write fence, although `createTopic` accepts it. Changes
   * nothing.
   */
  refusalWithoutFence(request: Parameters<DestinationAdmin['createTopic']>[0]): Promise<string | undefined>
  /**
   * Grows the topic to `count` partitions, and resolves when it has them. Idempotent. An administrator may have created
   * those from `firstNew` on, which are then moved to where a mirror needs them.
   */
  createPartitions(topicId: Uuid, count: number, firstNew?: number): Promise<void>
  /** Sets overrides, or with null removes them; other keys stay. Rejects with the reason, having changed nothing. */
  alterTopicConfigs(topicId: Uuid, changes: ReadonlyMap<string, string | null>): Promise<void>
  /** Commits without a member id. A group that has members refuses that, and nothing is written. */
  commitGroupOffsets(groupId: string, offsets: readonly GroupOffset[]): Promise<GroupCommit>
  /** Removes members from a consumer group. They join again by themselves. Only a commit shows that it has worked. */
  removeGroupMembers(groupId: string, members: readonly GroupMember[]): Promise<void>
  /** Like `commitGroupOffsets` for a share group, which is created if it does not exist. */
  setShareGroupOffsets(groupId: string, offsets: readonly GroupOffset[]): Promise<GroupCommit>
  /** Sets overrides, or with null removes them. Resolves to the reason if the cluster refuses that, and changes nothing. */
  alterGroupConfigs(groupId: string, changes: ReadonlyMap<string, string | null>): Promise<string | undefined>
  /** Resolves to the ACLs that were refused. An ACL that already exists is no refusal. */
  createAcls(acls: readonly AclBinding[]): Promise<readonly AclRefusal[]>
  /** Resolves to the ACLs that could not be deleted. An ACL that does not exist is no refusal. */
  deleteAcls(acls: readonly AclBinding[]): Promise<readonly AclRefusal[]>
  /** Like `deleteAcls` for entries that others have deleted, but sends no deletion. Present if the adapter keeps records. */
  forgetAcls?(acls: readonly AclBinding[]): Promise<unknown>
  readonly handOver: HandOver
  readonly fence?: FenceAdmin | undefined
  readonly takeover: Takeover
}

export type DestinationAdapter = Destination & DestinationAdmin

/** The engine's decision for the write gate: whether ordinary clients may write to a topic. */
export type WriteStatus =
  /** `isStaged`: the topic is the source of a reverse. Other brokers lead it, and this node is copying it. */
  | { readonly kind: 'writable'; readonly isStaged?: true }
  /** The status is not known yet, so the client must retry. */
  | { readonly kind: 'unknown'; readonly message: string }
  | {
      readonly kind: 'mirror'
      /** Names the topic, the link and the remedy. */
      readonly message: string
      /** True for the source topic of a reverse while it still accepts transaction markers. */
      readonly takesMarkers: boolean
      /** The topic configs that the link syncs. Undefined if that is unknown, and then all count as synced. */
      readonly copiedConfigs: ReadonlySet<string> | undefined
    }
