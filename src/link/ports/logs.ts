/** The partition logs of the local cluster. What a log offers depends on which broker leads the partition. */
import type { LostRange } from '../../core/vocabulary/lost-range.ts'
import type { RetentionLimits } from '../../core/vocabulary/retention-limits.ts'
import type { OpenTransaction } from './transaction-ports.ts'

export interface MirrorLogState {
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly highWatermark: number
  /** Absent if only `openTransactions` can hold it below the high watermark. */
  readonly lastStableOffset?: number
  /** Present while the topic is held back. Neither consumers nor followers have seen the log from there on. */
  readonly visibleEnd?: number | undefined
  /** Present with `visibleEnd`, which it exceeds if the log ends below its cut. */
  readonly holdLimit?: number | undefined
  readonly leaderEpoch: number
  /** True if the log has no batch, even below its start offset. Its first batch may then begin below the log end. */
  readonly isEmpty: boolean
  /** Present while the destination uses up the offsets below this one, which can take minutes. */
  readonly fillingTo?: number
  /** Compaction may have removed records below this offset. Absent if nothing was compacted. */
  readonly cleanedOffset?: number
  /** Describes the records that the node has dropped and the Kafka brokers have lost, with the remedy. */
  readonly loss?: string
  /** The range of `loss`, also while a broker that is down may still have it. */
  readonly missingRange?: LostRange | undefined
  /** Present once every Kafka broker has reported such a loss. Nothing can be replicated until the log goes back. */
  readonly lostRange?: LostRange | undefined
  /** The leader epoch of the last batch, as of the last `refresh`. Absent if there is none or it is unknown. */
  readonly lastEpoch?: number | undefined
  /**
   * The largest log end offset in the ISR, as of the last `refresh`. It exceeds `logEndOffset` until every in-sync
   * replica has applied a truncation. Absent if unknown.
   */
  readonly replicasEnd?: number | undefined
  /**
   * Present while the ISR is smaller than `min.insync.replicas`, which stops the high watermark. All replicas in the
   * ISR have the log up to `replicatedEnd`.
   */
  readonly underMinIsr?: { readonly inSync: number; readonly required: number; readonly replicatedEnd: number }
}

/** Another writer moved the log, or the partition has another leader. */
export class MirrorLogConflict extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'MirrorLogConflict'
  }
}

/** The source's first record from an offset on. */
export interface SourceStart {
  /** -1 if it has none. */
  readonly timestamp: number
  /** True if the record lies above the offset, or belongs to a transaction, which may have been aborted. */
  readonly mayBeGap: boolean
}

/** What the engine offers to a log whose writes can take minutes, or land at an unexpected offset. */
export interface LogSupervisor {
  /** Aborted when mirroring stops. Calls in progress then end soon, and later ones fail. */
  readonly signal: AbortSignal
  /** Describes how the log differs from the source from this offset on. Undefined if it does not. */
  compareTail(fromOffset: number): Promise<string | undefined>
  /** Undefined if the source has no record from this offset on, or cannot be read. */
  sourceStartAt(offset: number): Promise<SourceStart | undefined>
  /** Shows the log's state in the metrics before its first append, and keeps the log in use after an error. */
  attach(): void
  /** Reports that the log has not confirmed its end for long, or that it has now. Nothing is fetched meanwhile. */
  setWaiting(isWaiting: boolean): void
  /** Fails the mirror, for a fatal error outside `append`. */
  fail(reason: string, isForeignWrite?: boolean): void
}

/** The log of any partition. If another broker leads it, the synchronous methods return its last response. */
export interface ReadableLog {
  state(): MirrorLogState
  /** Requests the current state from the leader. */
  refresh(): Promise<MirrorLogState>
  /**
   * Whole batches from the one that contains `offset`: at least one, and otherwise at most `maxBytes`. The result is
   * empty only if no batch lies between `offset` and the log end. Rejects if the leader withholds batches.
   */
  readBatches(range: { offset: number; maxBytes: number }): Promise<Buffer>
  /** The offset below which any broker may have compacted the log, or 0. This may read the log. */
  compactedTo(): Promise<number>
  openTransactions(): readonly OpenTransaction[]
  /** The producers that have state in the log. Absent if the destination does not keep the source's producer ids. */
  producerIds?(): readonly bigint[]
}

/** A partition that any Lockstep node mirrors. */
export interface NodeLog extends ReadableLog {
  /** Waits for the writes that are already queued. */
  settle(): Promise<MirrorLogState>
  /** Resolves when everything that was appended before the call is on disk. */
  flush(): Promise<void>
  lastBatch(): Promise<{ baseOffset: number; lastOffset: number; crc: number } | undefined>
  /** The bytes that retention with these limits would delete now. */
  retentionBytesAtRisk(limits: RetentionLimits): Promise<number>
}
