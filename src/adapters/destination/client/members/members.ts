/** What the nodes of client mode share through the destination cluster: a group, and a state topic. */
import type { Uuid } from '../../../../core/uuid.ts'
import type { StateLeadership, StateLog } from '../../../../link/ports/index.ts'
import type { ClusterView } from '../../cluster-view.ts'
import type { Assignment, Exceptions } from './assignment.ts'

/** A period in which no other node has had a lease for a partition. */
export interface Tenure {
  /** Changes whenever another node may have written to the partition in between. */
  readonly id: number
  /** True if every earlier owner drained its writers, or has been gone for minutes. Also true without a predecessor. */
  readonly isClean: boolean
  /** When it began, on the monotonic clock. Every earlier lease ends before `sinceMs + leaseMs`. */
  readonly sinceMs: number
}

/**
 * Called when the lease is given up, before a rebalance and when the node stops. Resolves to true when every request
 * that changes the cluster has had its response. Resolves to false if such a request may still take effect.
 */
export type Drain = () => Promise<boolean>

export interface Membership extends ClusterView {
  readonly nodeId: number
  readonly leaseMs: number
  /** Undefined until this node has joined the group. */
  ownerOf(topicId: Uuid, partition: number): number | undefined
  /** True if `tenureOf` returns a tenure. It stays true while the lease is suspended. */
  owns(topicId: Uuid, partition: number): boolean
  /** A tenure begins only after this node has replayed all state that earlier owners could have seen. */
  tenureOf(topicId: Uuid, partition: number): Tenure | undefined
  /** Changes whenever a tenure ends. Never negative. */
  tenuresVersion(): number
  /** Ends the tenures of a deleted topic. */
  forget(topicId: Uuid): void
  /**
   * A writer checks this and its tenure's id in the turn in which it sends. Every rebalance suspends the lease briefly,
   * also for the partitions that stay.
   */
  hasLease(): boolean
  /** Why `hasLease` is false, or undefined. */
  leaseFault(): string | undefined
  /** Calls `listener` after a change of members, tenures or the lease. Returns the function that unsubscribes. */
  onChanged(listener: () => void): () => void
  /** Returns the function that unsubscribes. */
  onDrain(drain: Drain): () => void
  /** Why a call that claims to come from the link coordinator is rejected, or undefined. */
  refusal(claimed: { readonly nodeId: number; readonly term: number }): string | undefined
}

/** What the link coordinator needs to move partitions between the nodes. */
export interface Owners {
  readonly roster:
    | (Pick<Assignment, 'nodes'> & { readonly isClean: boolean; readonly exceptions?: Exceptions })
    | undefined
  /**
   * Replaces the exceptions in a rebalance, and resolves when this node has its lease again. Another change of the group
   * can overtake that, and the exceptions then stay as they are.
   */
  reassign(exceptions: Exceptions): Promise<void>
}

/** The adapter's own small records in the state topic. The link engine does not see them. */
export interface Store {
  /** Reads from memory. */
  get(key: string): Buffer | undefined
  /** Changes whenever a value does. Without it, a reader must not cache. */
  version?(): number
  /** The keys that begin with `prefix`. */
  keys(prefix: string): string[]
  /**
   * Resolves when the value is durable and `get` returns it. Null deletes the key. Rejects if the key has a newer value
   * than `get` returned at the time of the call. After any other failure, the value may still be written.
   */
  put(key: string, value: Buffer | null): Promise<void>
  /** Resolves when `get` shows every write that any node had completed at the time of the call. */
  refresh(): Promise<void>
}

export interface RelayedCall {
  readonly name: string
  readonly body: unknown
}

/** Calls between nodes that cannot reach each other. Calls and responses are JSON. */
export interface Relay {
  /** Only for the link coordinator. Rejects after a timeout, or when the node has left the group. */
  send(nodeId: number, call: RelayedCall): Promise<unknown>
  serve(respond: (call: RelayedCall, from: number) => Promise<unknown>): void
}

export interface Members {
  readonly membership: Membership & Owners
  readonly stateLog: StateLog & { readonly leadership: StateLeadership }
  readonly statusLog: StateLog
  /** Loaded when `openMembers` resolves. It can be written after `start`. */
  readonly store: Store
  readonly relay: Relay
  /** Joins the group, and resolves when this node has its first lease. Rejects with the reason after a minute. */
  start(restUrl: string): Promise<void>
  /** Drains the writers, hands over the partitions and leaves the group. Call it after the engine has stopped. */
  close(): Promise<void>
}
