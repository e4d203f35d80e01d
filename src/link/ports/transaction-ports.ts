/** Open transactions in a mirror's log and in a source partition. */
import type { SourceError } from '../../core/vocabulary/source-error.ts'

export interface OpenTransaction {
  readonly producerId: bigint
  readonly producerEpoch: number
  /** Of the producer's last marker. Absent or -1 if unknown. */
  readonly coordinatorEpoch?: number
  readonly firstOffset: number
}

/** An open transaction in a partition of the source. */
export interface SourceTransaction {
  readonly partition: number
  readonly producerId: bigint
  readonly startOffset: number
  /** Undefined if the transaction coordinator did not report it. */
  readonly transactionalId: string | undefined
  /** The timestamp of the producer's last record, which the producer may have chosen. */
  readonly lastWriteMs?: number | undefined
  /** The coordinator's state for the producer, such as Ongoing. Undefined if it is not reported. */
  readonly state?: string | undefined
}

export interface DescribedTransactions {
  readonly transactions: readonly SourceTransaction[]
  /** Set if a partition could not be described. Its transactions are then unknown. */
  readonly error?: SourceError | undefined
}

/** The transactional producers for which the leaders of a source topic have state, by default for a day. */
export interface TransactionalWriters {
  readonly transactionalIds: readonly string[]
  /** The number of such producers that no transaction coordinator listed. */
  readonly unnamed: number
  /** Set if a leader or a coordinator could not be queried. The result is then incomplete. */
  readonly error?: unknown
}

/** The result of a request to abort transactions. */
export interface AbortedTransactions {
  readonly aborted: number
  /** The number of transactions that were already ending. */
  readonly ending: number
}
