/** A destination's optional write fence in the cluster, and its takeover of an ordinary topic. */

import type { Uuid } from '../../core/uuid.ts'
import type { ReplacementEvidence } from '../../core/vocabulary/evidence.ts'
import type { AclBinding } from './acl-ports.ts'
import type { ReleaseChecks } from './refused-configs.ts'
import type { AbortedTransactions } from './transaction-ports.ts'

/**
 * `forwarding` is the fence of a link that forwards produce requests. It has no ACLs, and overrides more configs. A
 * fence that is `changing` between the two may have any part of both.
 */
export type FenceKind = 'standard' | 'changing' | 'forwarding'

/** The standard fence's ALLOW ALL and DENY WRITE for `User:*`. An operator can create identical entries. */
export type FenceAcl = 'allow' | 'deny'

/** The stored name of a principal's ALLOW entries. It shares a list with principals, and cannot equal one. */
export const fenceAllowOf = (principal: string): string => `ALLOW ${principal}`

export interface ForwardingFence {
  /** The topic configs that it overrides in addition to those of the standard fence. */
  readonly overriddenConfigs: ReadonlySet<string>
  /** Why the forwarded producers of these mirrors could get errors that they do not retry, each with its remedy. */
  risks(topicIds: readonly Uuid[]): readonly string[]
  /** The entries that exist for this topic name, whether or not a fence has created them. */
  presentAcls(topic: string): readonly FenceAcl[]
  /** True if the cluster denies access without an ACL, so that no fence creates the `allow` entry. */
  lacksAllow(): boolean
  /** True if the topic has a fence's `max.message.bytes`, even if no mirror's record accounts for it. */
  hasSizeLimit(topic: string): boolean
}

export interface FenceChange {
  readonly topicId: Uuid
  readonly kind: Exclude<FenceKind, 'changing'>
  /** The intended overrides, which replace those of the forwarding fence. */
  readonly configs: ReadonlyMap<string, string>
  /** The entries that must stay, because they are also synced ACLs or an operator's. */
  readonly keptAcls: readonly FenceAcl[]
}

/**
 * Configs or ACLs that keep clients out of mirrors, because brokers do not consult the engine's write gate. An operator
 * can change them, so the engine restores them. They outlive the mirror's record, so a topic needs a release to be
 * writable.
 */
export interface ExternalFence {
  /** Topic configs that the fence overrides while mirroring. The mirror's record keeps the intended values. */
  readonly overriddenConfigs: ReadonlySet<string>
  readonly releases: ReleaseChecks
  /** Warns that clients can write to the topic in spite of the fence. */
  weakness(topic: string): string | undefined
  /** Reports the topics whose fence may have changed. Returns the function that unsubscribes. */
  onDisturbed(listener: (topicIds: readonly Uuid[]) => void): () => void
  /** True if the partition was reassigned so that no Lockstep node can mirror it. */
  isTakenAway(topicId: Uuid, partition: number): boolean
  /**
   * The entries with which fences preserve allow.everyone.if.no.acl.found, on topics that have other ACLs by now. They
   * keep such a topic open to every principal.
   */
  obsoleteAllows(): readonly AclBinding[]
  /**
   * The principals that have a DENY WRITE only for the fence, and `fenceAllowOf` those whose ALLOW entries on the topic
   * belong to it.
   */
  deniedWriters(topic: string): readonly string[]
  /** Present if a link that forwards needs another fence. */
  readonly forwarding?: ForwardingFence | undefined
}

export interface FenceAdmin {
  /** Reverts external changes to the fence, and resolves to their names. Level-triggered. */
  restore(topicId: Uuid): Promise<readonly string[]>
  /** Sets the overrides that depend on the intended values of `overriddenConfigs`, if the fence has any. */
  follow(topicId: Uuid, intended: ReadonlyMap<string, string>): Promise<void>
  /** Replaces the topic's fence, which stays effective throughout. Repeatable. Only for a fence with `forwarding`. */
  change(request: FenceChange): Promise<void>
  /**
   * Present if a node's metadata can lag behind the link state. Call it before the topic's mirror is recorded, so that
   * no node takes the topic for deleted.
   */
  remember?(topicId: Uuid): Promise<void>
  /** Removes the fence of a deleted mirror topic, unless the topic has been recreated. It leaves `keptAcls`. */
  forget(topic: string, keptAcls?: readonly FenceAcl[]): Promise<void>
  /** Removes the access that the nodes needed until a mirror was STOPPED or deleted. Level-triggered. */
  withdraw(isMirror: (topic: string) => boolean): Promise<void>
}

/** Turns a topic that has records into a mirror. Any process may repeat a call, which rejects with its blocker. */
export interface Takeover {
  /**
   * Fences a topic whose mirror record is durable. A node that can truncate becomes the leader in new leader epochs, so
   * that consumers detect the truncation.
   */
  takeOver(topicId: Uuid): Promise<void>
  /** Makes the transaction coordinators abort these producers' transactions in the topic, so the producers notice. */
  abortTransactions(topic: string, producerIds: ReadonlySet<bigint>): Promise<AbortedTransactions>
  /** Aborts the transactions that no coordinator knows, and resolves to their number. */
  appendAbortMarkers(topicId: Uuid, partition: number): Promise<number>
  /** Present if other brokers lead ordinary topics, and can regain the leadership after a takeover. */
  readonly transfer?: LeadershipTransfer | undefined
  /** Present if the nodes lead no partition, so that they can neither refuse a marker nor remove one. */
  readonly adoption?: Adoption | undefined
  /** The configs that the topic overrides. */
  configKeysOf(topicId: Uuid): readonly string[]
  /** Why the cluster is known to refuse the deletion of this topic, with the remedy. Changes nothing. */
  deletionRefusal(topic: string): Promise<string | undefined>
  /**
   * Deletes the topic with this id. Resolves when `Destination.topicById` no longer shows it. After any rejection but
   * DeletionRefused, the deletion may still take effect.
   */
  removeReplaced(topic: { readonly name: string; readonly topicId: Uuid }, evidence: ReplacementEvidence): Promise<void>
}

/** The cluster has refused to delete a topic. The message is a clause with the cause. */
export class DeletionRefused extends Error {}

export interface AdoptedLogs {
  readonly topicId: Uuid
  /** Where mirroring continues; index = partition. */
  readonly endOffsets: readonly number[]
  /** When the restore or the reverse began. It tells a repeated call from the next takeover. */
  readonly sinceMs: number
}

/** The steps with which a client of the cluster continues a log that others have written. */
export interface Adoption {
  /** Reads the topic again, and resolves to why it cannot become a mirror, with the remedy. Changes nothing. */
  refusal(topicId: Uuid, plan?: { readonly replacesDeny: boolean }): Promise<string | undefined>
  /** The producers whose transactions can still append a marker. Rejects unless the logs are fully replicated. */
  pendingTransactions(topicId: Uuid): Promise<ReadonlySet<bigint>>
  /** Lets the appender continue at these offsets. From then on, the fence also replaces a cutover's write block. */
  adopt(logs: AdoptedLogs): Promise<void>
}

/** What the peer must know before it requests a reverse. Each is a clause with its remedy. */
export interface ReverseLimits {
  /** Why no topic of this cluster can become a mirror. */
  readonly blocker?: string | undefined
  /** Why the write fence stops no producer. */
  readonly weakness?: string | undefined
}

/** The steps before `takeOver` that keep the time without a writable topic short. */
export interface LeadershipTransfer {
  /** Prepares while clients still write, as by copying the topic to this node. Resolves at once, to the blocker if any. */
  stage(topicId: Uuid): Promise<string | undefined>
  /** Gives a writable topic to the other brokers, by the plan of its handover. It undoes `stage`. */
  unstage(request: {
    readonly topicId: Uuid
    readonly plan: string
    /** These partitions stay on the nodes. */
    readonly keptPartitions?: ReadonlySet<number>
  }): Promise<void>
  /** Blocks client writes at every broker. A release undoes it. */
  blockWrites(topicId: Uuid): Promise<void>
}
