/** Part of the destination port: how this cluster keeps clients out of mirrors, and makes a mirror an ordinary topic again. */
import type { Uuid } from '../../core/uuid.ts'
import type { AclBinding } from './acl-ports.ts'

/** The verb by which a mirror becomes writable: a promote promises more, and so needs more. */
export type ReleaseVerb = 'failover' | 'promote'

/** How a release would go now; nothing is changed by asking. */
export interface ReleaseOutlook {
  /** Why it cannot begin now, by partition; empty = it can. */
  readonly obstacles: ReadonlyMap<number, string>
  /** What an operator should know who asks for it. */
  readonly warnings: readonly string[]
}

export interface ReleaseRequest {
  readonly topicId: Uuid
  readonly verb: ReleaseVerb
  /** What `plan` answered, durable since before the first call. */
  readonly plan: string
  /** Log ends up to which nothing may be lost; index = partition, -1 = not known. */
  readonly endOffsets: readonly number[]
  /** Partitions that had open transactions. A Kafka leader below `min.insync.replicas` has not aborted them yet. */
  readonly withOpenTransactions?: ReadonlySet<number>
  /** Overrides of parked configs that hold from now on; the others are removed. */
  readonly configs: ReadonlyMap<string, string>
  /** The fence's ALLOW entry is also a synced ACL. Deleting it would lock out the clients that it admits at the source. */
  readonly keepsAllow?: boolean
}

interface Fence {
  /** Topic configs that the fence overrides while a topic is a mirror. The mirror's record keeps the intended values. */
  readonly parkedConfigs: ReadonlySet<string>
  /**
   * Prepares an ordinary topic, whose mirror record is durable, for mirroring. This node becomes the leader in new leader
   * epochs, so that consumers detect a later truncation. Any process may repeat the call, which rejects with its blocker.
   */
  enclose(topicId: Uuid): Promise<void>
  /** Elects another in-sync replica wherever another node leads. It needs no response from that node. */
  deposeOtherNodes?(topicId: Uuid): Promise<void>
  /**
   * Makes the topic ordinary and writable in new leader epochs, without loss below `endOffsets`. Any process may repeat
   * the call. Resolves to warnings for the operator, and rejects with its blocker.
   */
  release(request: ReleaseRequest): Promise<readonly string[]>
}

/** The fence of a standalone node. Every client passes its write gate, so only leader epochs have to change. */
export interface NodeFence extends Fence {
  readonly hasOtherLeaders: false
}

/** The fence in joined mode, where Kafka brokers would accept writes to any partition that they come to lead. */
export interface BrokerFence extends Fence {
  readonly hasOtherLeaders: true
  /** Reverts external changes to the fence, and resolves to their names. Level-triggered. */
  restore(topicId: Uuid): Promise<readonly string[]>
  /**
   * The entries with which fences preserve allow.everyone.if.no.acl.found, on topics that have other ACLs by now.
   * They keep such a topic open to everybody. Absent if the fence uses no ACLs.
   */
  obsoleteAllows?(): readonly AclBinding[]
  /** Removes the fence of a deleted mirror topic, unless the topic has been recreated. */
  forget(topic: string): Promise<void>
  /**
   * Starts the slow part of `enclose` while clients still write. Resolves at once to the blocker, or to undefined if
   * there is none. The call may be repeated, and `unstage` undoes it.
   */
  stage(topicId: Uuid): Promise<string | undefined>
  unstage(request: Pick<ReleaseRequest, 'topicId' | 'plan'>): Promise<void>
  /** Blocks client writes at every broker. The call may be repeated, rejects with its blocker, and `release` undoes it. */
  shut(topicId: Uuid): Promise<void>
  /** Reports the topics whose fence may have changed. Returns the function that unsubscribes. */
  onDisturbed(listener: (topicIds: readonly Uuid[]) => void): () => void
  /** True if the partition was reassigned so that no Lockstep node has a replica. */
  isTakenAway(topicId: Uuid, partition: number): boolean
  outlook(topicId: Uuid, verb: ReleaseVerb): Promise<ReleaseOutlook>
  /** What another process needs to continue a release. The caller stores it without reading it. */
  plan(topicId: Uuid): string
}

export type WriteFence = NodeFence | BrokerFence

/** Undefined on a standalone node. */
export const brokerFence = ({ fence }: { readonly fence: WriteFence }): BrokerFence | undefined =>
  fence.hasOtherLeaders ? fence : undefined
