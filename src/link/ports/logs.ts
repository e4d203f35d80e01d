/** The partition logs of the local cluster. What a log offers depends on who leads the partition. */
import type { RetentionLimits } from '../../core/retention-limits.ts'
import type { OpenTransaction } from './transaction-ports.ts'

/** What a destination's log can do; a destination of another kind may lack some of it. */
export interface MirrorLogCapabilities {
  readonly truncate: boolean
  readonly startAnywhere: boolean
  readonly resetProducers: boolean
}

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

/** One mirror partition's log at the destination. */
export interface MirrorLog {
  readonly capabilities: MirrorLogCapabilities
  /** Of a log that another node leads: as its last answer said. */
  state(): MirrorLogState
  /** As it is now, wherever it is led; `state` says so from then on. */
  refresh(): Promise<MirrorLogState>
  /**
   * To be called before the log is used, whenever this node has come to lead it: what others appended meanwhile is cut if it is no
   * record of theirs; rejects if it is.
   */
  reclaim(): Promise<void>
  /**
   * Appends whole verified batches as they are; only the leader epoch is restamped. `expectedEndOffset` is compared with the
   * log end, `leaderEpoch`, if given, with the present one; the first batch of an empty log may begin below it. Rejects with MirrorLogConflict. The buffer may be
   * modified in place and must stay untouched by the caller until this settles.
   */
  append(batches: Buffer, options: { expectedEndOffset: number; leaderEpoch?: number }): Promise<MirrorLogState>
  /** Makes an empty log begin at `offset`, or moves the end forward to it, leaving a hole. */
  startAt(offset: number): Promise<MirrorLogState>
  /** Raises the log start as far as the log allows (never above the high watermark); never lowers it. */
  raiseLogStart(offset: number): Promise<MirrorLogState>
  truncateTo(offset: number): Promise<MirrorLogState>
  openTransactions(): readonly OpenTransaction[]
  /** Appends an ABORT marker for every open transaction; resolves to what was aborted. */
  abortOpenTransactions(): Promise<readonly OpenTransaction[]>
  /** Appends a reset marker for each of these producers, so that all replicas drop its epoch and sequence numbers. */
  resetProducers(producerIds: readonly bigint[]): Promise<void>
  /** The last batch, for comparison with the source. */
  lastBatch(): Promise<{ baseOffset: number; lastOffset: number; crc: number } | undefined>
  /**
   * Below it, records may have been removed because a later one of their key was there, by whichever broker; 0 = nothing was. May
   * read the log.
   */
  compactedTo(): Promise<number>
  /** Raw batches for verify. */
  readBatches(range: { offset: number; maxBytes: number }): Promise<Buffer>
  /** Largest producer id in the log; -1n if none. */
  producerIdMax(): bigint
  /** Producers that would be taken for those of this cluster if they had the same ids. */
  producerIds(): readonly bigint[]
  /** How many bytes retention within these limits would delete now, if nothing kept it from the log. */
  retentionBytesAtRisk(limits: RetentionLimits): Promise<number>
  /** Resolves when everything appended before the call is on disk. */
  flush(): Promise<void>
}
