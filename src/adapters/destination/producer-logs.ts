/** The logs of a destination that keeps the source's producer ids. The handover ends those producers through them. */
import type { MirrorLog, NodeLog, OpenTransaction, ReadableLog, TransactionId } from '../../link/ports/index.ts'

interface ProducerLog extends ReadableLog {
  /** The largest producer id in the log that is not a forwarded id, or -1n. */
  producerIdMax(): bigint
  /** The producers for which the leader has state. */
  producerIds(): readonly bigint[]
  /** Appends a COMMIT marker for each of these transactions that is open. */
  commitTransactions(committed: readonly TransactionId[]): Promise<void>
  /**
   * Appends an ABORT marker for each open transaction, and returns those transactions. A sole replica then forgets its
   * producers, except those that were forwarded with this key.
   */
  abortOpenTransactions(forwardingKey?: string): Promise<readonly OpenTransaction[]>
}

/** A partition that a Kafka broker leads. Kafka's own APIs can read it and abort its transactions. */
export interface KafkaLog extends ProducerLog {
  readonly ledBy: 'kafka'
}

/** A partition that any Lockstep node leads. */
export interface LockstepLog extends ProducerLog, NodeLog, Pick<MirrorLog, 'reclaim' | 'startAt'> {
  readonly ledBy: 'node'
  producerIds(): readonly bigint[]
  /** Truncates records that were held back. Rejects if any of them has been visible. */
  dropHidden(offset: number): Promise<void>
  /** Appends a reset marker for each of these producers, so that all replicas drop its epoch and sequence numbers. */
  resetProducers(producerIds: readonly bigint[]): Promise<void>
  /** The forwarded ids whose producers may still retry a batch that the log has under that id. */
  retryingProducerIds(): readonly bigint[]
}
