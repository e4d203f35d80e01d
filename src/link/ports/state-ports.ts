/** The port for `__lockstep_state`, the engine's only database, and for the leadership that permits writes to it. */
import type { IdRange } from '../../core/id-ranges.ts'
import type { Uuid } from '../../core/uuid.ts'

export interface StateRecord {
  readonly key: Buffer
  /** null = tombstone. */
  readonly value: Buffer | null
}

/** Another coordinator took over, or this node does not lead the state topic. */
export class NotLinkCoordinator extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'NotLinkCoordinator'
  }
}

/** The link coordinator is the leader of the state topic, for one leader epoch. */
export interface StateLeadership {
  /** The leader epoch in which this node leads the state topic. Undefined if it does not lead. */
  readonly term: number | undefined
  /** Why the cluster has no coordinator. Undefined if this node or another one coordinates. */
  readonly vacancy: string | undefined
  /** Set while this node fails to fetch the state from its leader. */
  readonly readError?: string | undefined
  /** Calls `listener` after the leadership has changed. Returns the function that unsubscribes. */
  onChanged(listener: () => void): () => void
  /** How long the requests of a deposed coordinator may still be in flight. */
  readonly lateRequestsMs: number
  /** The offset in the state topic up to which this node has replayed. It is comparable between nodes. */
  readonly position: number
  /** Resolves when this node has replayed everything below `position`. Rejects after a timeout. */
  reached(position: number): Promise<void>
  /** Resolves when this node has replayed everything that was durable at the call. Rejects after a timeout. */
  caughtUp(): Promise<void>
  /** Passes the leadership to an in-sync node that was not tried yet. Resolves to false if there is none. */
  handOver(): Promise<boolean>
  /**
   * Asks the coordinator on another node to write these records, which must be based on the state that is replayed at
   * the time of the call. Resolves when `onRecords` has seen them. Rejects as soon as another write changes one of
   * their keys or `refusal` returns a reason, and after a timeout if the coordinator does not respond.
   */
  propose(records: readonly StateRecord[], refusal: ProposalRefusal): Promise<void>
  /** Delivers proposals while this node coordinates. A proposal may be repeated, and a refusal gets no response. */
  onProposal(listener: (proposal: StateProposal) => Promise<void>): void
}

/** Records that the leader of a mirror partition, on another node, asks the coordinator to write. */
export interface StateProposal {
  /** Names the sender in messages. */
  readonly sender: string
  readonly records: readonly StateRecord[]
  /**
   * True if none of these keys was written since the sender decided. The coordinator must check this right before the
   * append, or it could overwrite a newer record.
   */
  isCurrent(): boolean
  readonly leads: LeadsPartition
}

/** True if the sender of a proposal leads the partition, according to the cluster's metadata. */
export type LeadsPartition = (topicId: Uuid, partition: number) => boolean

/** Why the coordinator would refuse a proposal now. Undefined if it would not. */
export type ProposalRefusal = (leads: LeadsPartition) => string | undefined

export interface StateLog {
  /**
   * Replays the log, then calls `onRecords` with each further durable batch in order, including this node's own.
   * Resolves when the log end at the time of the call has been replayed. May be called again after it has rejected.
   */
  open(onRecords: (records: readonly StateRecord[]) => void): Promise<void>
  /**
   * Appends one atomic batch if this node is still the link coordinator. Resolves when the batch is durable and
   * `onRecords` has seen it. Rejects with NotLinkCoordinator, or with the storage error.
   */
  append(records: readonly StateRecord[]): Promise<void>
  /** Absent if the cluster has no other nodes. This node is then always the coordinator. */
  readonly leadership?: StateLeadership
  close(): Promise<void>
}

/** The producer ids of this cluster that no producer can have, which the state topic keeps for the destination. */
export interface ReservedProducerIds {
  read(): readonly IdRange[]
  /** Replaces them. Rejects unless this node is the link coordinator. */
  write(ranges: readonly IdRange[]): Promise<void>
}
