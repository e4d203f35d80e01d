/** Decides whether transactional records may be appended to a partition (KIP-890). */
import type { Clock } from '../../core/async/clock.ts'
import type { BatchHeader } from '../../kafka/protocol/batches/batch-header.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { ClientAppendError } from './client-append-error.ts'
import type { Partition } from './partition.ts'
import type { TransactionalBatch, VerificationGuard } from './transaction-verifications.ts'

export interface TransactionProof {
  /** The guard of a successful verification. Undefined if the transaction was already open in this partition. */
  readonly guard: VerificationGuard | undefined
  /** False where the operator has switched verification off. */
  readonly required: boolean
}

/**
 * Returns a guard if the coordinator must verify the transaction, or undefined if that is already open in this
 * partition. Throws ClientAppendError with INVALID_PRODUCER_EPOCH for a fenced producer.
 */
export function beginVerification(
  partition: Partition,
  batch: TransactionalBatch,
  how: { readonly bumpsEpoch: boolean; readonly clock: Clock },
): VerificationGuard | undefined {
  refuseFenced(partition, batch)
  return isOpenHere(partition, batch) ? undefined : partition.verifications.begin(batch, how)
}

/**
 * Must run in the write queue, right before the append. Throws as `checkOpen` does, or with
 * OUT_OF_ORDER_SEQUENCE_NUMBER. A duplicate batch passes, because it is not appended.
 */
export function checkTransactional(
  partition: Partition,
  header: BatchHeader,
  proof: TransactionProof | undefined,
): void {
  if (partition.log.checkProducer(header).kind === 'duplicate') return
  checkOpen(partition, header, proof)
  const known = (partition.log.producer(header.producerId)?.batches.length ?? 0) > 0
  if (partition.verifications.isOutOfOrder(header, known))
    throw new ClientAppendError(
      ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
      `${partition.name}: producer ${header.producerId} has records in flight before sequence ${header.baseSequence}`,
    )
}

/**
 * Must run in the write queue, right before the append. Throws ClientAppendError with INVALID_PRODUCER_EPOCH, or with
 * INVALID_TXN_STATE if the transaction is unverified or a marker was written after the verification began.
 */
export function checkOpen(partition: Partition, producer: Producer, proof: TransactionProof | undefined): void {
  if (isOpenHere(partition, producer)) return
  refuseFenced(partition, producer)
  if (proof?.required === false || partition.verifications.holds(proof?.guard)) return
  throw new ClientAppendError(
    ErrorCode.INVALID_TXN_STATE,
    `${partition.name}: the records are not part of an ongoing transaction`,
  )
}

interface Producer {
  readonly producerId: bigint
  readonly producerEpoch: number
}

/** A transaction of the producer, in this epoch, has records here and no marker yet. */
function isOpenHere(partition: Partition, batch: Producer): boolean {
  const entry = partition.log.producer(batch.producerId)
  return entry !== undefined && entry.transactionFirstOffset >= 0 && entry.producerEpoch === batch.producerEpoch
}

function refuseFenced(partition: Partition, batch: Producer): void {
  const epoch = partition.log.producer(batch.producerId)?.producerEpoch ?? -1
  if (batch.producerEpoch >= epoch) return
  throw new ClientAppendError(
    ErrorCode.INVALID_PRODUCER_EPOCH,
    `${partition.name}: the epoch of producer ${batch.producerId} is ${epoch}, not ${batch.producerEpoch}`,
  )
}
