/** The partition logs of the local cluster. What a log offers depends on who leads the partition. */
import type { RetentionLimits } from '../../core/retention-limits.ts'
import type { OpenTransaction } from './transaction-ports.ts'

export interface MirrorLogState {
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly highWatermark: number
  readonly leaderEpoch: number
  /** Holds no batch, not even one below the log start: the first to be appended may begin below the log end. */
  readonly isEmpty: boolean
  /** Below it, records may have been removed because a later one of their key was there; absent = nothing was compacted. */
  readonly cleanedOffset?: number
  /** Leader epoch of the last batch here; absent = there is none, or it is not known. Told by `refresh`, like the next. */
  readonly lastEpoch?: number | undefined
  /**
   * Largest end of the log at any in-sync replica: above the log end until a cut has reached them all. Absent = not known now.
   */
  readonly replicasEnd?: number | undefined
  /**
   * Present while the ISR is smaller than `min.insync.replicas`, which stops the high watermark. All replicas in the
   * ISR have the log up to `replicatedEnd`.
   */
  readonly underMinIsr?: { readonly inSync: number; readonly required: number; readonly replicatedEnd: number }
}

/** The compare-and-set of an append failed: somebody else moved the log, or we are not its leader any more. */
export class MirrorLogConflict extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'MirrorLogConflict'
  }
}

/** The log of any partition. If another broker leads it, the synchronous methods return its last response. */
export interface ReadableLog {
  state(): MirrorLogState
  /** Requests the current state from the leader. */
  refresh(): Promise<MirrorLogState>
  /** Whole batches from the one that contains `offset`: at least one, and otherwise at most `maxBytes`. */
  readBatches(range: { offset: number; maxBytes: number }): Promise<Buffer>
  /** The offset below which any broker may have compacted the log, or 0. This may read the log. */
  compactedTo(): Promise<number>
  openTransactions(): readonly OpenTransaction[]
  /** The largest producer id in the log, or -1n. */
  producerIdMax(): bigint
  /** The producers for which the leader has state. */
  producerIds(): readonly bigint[]
}

interface AbortableLog extends ReadableLog {
  /** Appends an ABORT marker for each open transaction, and returns those transactions. */
  abortOpenTransactions(): Promise<readonly OpenTransaction[]>
}

/** A partition that a Kafka broker leads. Kafka's own APIs can read it and abort its transactions. */
export interface KafkaLog extends AbortableLog {
  readonly ledBy: 'kafka'
}

/** A partition that any Lockstep node leads. The link coordinator starts and stops mirrors through it. */
export interface NodeLog extends AbortableLog {
  readonly ledBy: 'node'
  /** False if the leader runs release 0.1.0. */
  readonly canResetProducers: boolean
  /** Truncates markers that another leader has appended, and rejects if there are records. Call it before any write. */
  reclaim(): Promise<void>
  /** Makes an empty log begin at `offset`, or moves the log end forward to it and leaves an offset gap. */
  startAt(offset: number): Promise<MirrorLogState>
  /** Waits for the writes that are already queued. */
  settle(): Promise<MirrorLogState>
  /** Resolves when everything that was appended before the call is on disk. */
  flush(): Promise<void>
  /** Appends a reset marker for each of these producers, so that all replicas drop its epoch and sequence numbers. */
  resetProducers(producerIds: readonly bigint[]): Promise<void>
  lastBatch(): Promise<{ baseOffset: number; lastOffset: number; crc: number } | undefined>
  /** The bytes that retention with these limits would delete now. */
  retentionBytesAtRisk(limits: RetentionLimits): Promise<number>
}

/** A partition that this node leads. The data path writes to it. */
export interface MirrorLog extends NodeLog {
  /**
   * Appends verified batches and changes only their leader epoch, in place: the caller must not touch the buffer until
   * this settles. Rejects with MirrorLogConflict unless the log has the expected end offset and leader epoch. The first
   * batch of an empty log may begin below that offset.
   */
  append(batches: Buffer, options: { expectedEndOffset: number; leaderEpoch?: number }): Promise<MirrorLogState>
  /** Raises the log start offset, at most to the high watermark. */
  raiseLogStart(offset: number): Promise<MirrorLogState>
  truncateTo(offset: number): Promise<MirrorLogState>
}
