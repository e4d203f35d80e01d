/**
 * Appends the marker that ends a transaction to one partition. Kafka's checks of the producer epoch and the coordinator
 * epoch run in the same step.
 */
import type { Clock } from '../../core/async/clock.ts'
import { buildEndMarker } from '../../kafka/protocol/batches/control-batch.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import type { AppendContext } from './append-from-client.ts'
import { errorCodeOf } from './log-failure.ts'
import type { Partition } from './partition.ts'
import { PartitionUnavailable } from './partition-unavailable.ts'

/** The end of a producer's transaction, as its coordinator decided it. */
export interface TransactionEnd {
  readonly producerId: bigint
  readonly producerEpoch: number
  readonly committed: boolean
  /** Leader epoch of the coordinator's partition of `__transaction_state`. */
  readonly coordinatorEpoch: number
  /** From version 2 on, the marker's producer epoch must exceed that of the records (KIP-890). */
  readonly transactionVersion: number
}

const REPLICATION_TIMEOUT_MS = 30_000

/**
 * Resolves to NONE when the marker is flushed and below the high watermark. Otherwise resolves to an error code, such
 * as INVALID_PRODUCER_EPOCH or TRANSACTION_COORDINATOR_FENCED. Calls `appended` after the marker's append and before
 * any later one. Never rejects.
 */
export async function appendEndMarker(
  partition: Partition,
  end: TransactionEnd,
  context: AppendContext & { readonly appended?: () => void },
): Promise<number> {
  try {
    const appended = await partition.writes.run(() => append(partition, end, context))
    if ('errorCode' in appended) return appended.errorCode
    await partition.log.flush()
    const until = { timeoutMs: REPLICATION_TIMEOUT_MS, clock: context.clock }
    const reached = await partition.reachHighWatermark(appended.endOffset, until)
    if (reached === 'reached') return ErrorCode.NONE
    return reached === 'gone' ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.REQUEST_TIMED_OUT
  } catch (error) {
    if (error instanceof PartitionUnavailable) return error.errorCode
    if (partition.unavailable) return partition.unavailable.errorCode
    const errorCode = errorCodeOf(error)
    if (errorCode === ErrorCode.KAFKA_STORAGE_ERROR) context.storageFailed(partition, error)
    return errorCode
  }
}

async function append(
  partition: Partition,
  end: TransactionEnd,
  { clock, appended }: { readonly clock: Clock; readonly appended?: () => void },
): Promise<{ readonly endOffset: number } | { readonly errorCode: number }> {
  partition.assertAvailable()
  if (partition.isr.length < partition.effectiveMinIsr) return { errorCode: ErrorCode.NOT_ENOUGH_REPLICAS }
  const { leaderEpoch, log } = partition
  const marker = buildEndMarker({
    type: end.committed ? 'commit' : 'abort',
    producerId: end.producerId,
    producerEpoch: end.producerEpoch,
    coordinatorEpoch: end.coordinatorEpoch,
    offset: log.logEndOffset,
    timestamp: BigInt(clock.nowMs()),
    leaderEpoch,
  })
  const { transactionVersion } = end
  const result = await log.appendAsLeader(marker, { leaderEpoch, origin: 'coordinator', transactionVersion })
  if (result.kind === 'refused') return { errorCode: result.errorCode }
  partition.verifications.ended(end)
  partition.appended(marker.length)
  appended?.()
  return { endOffset: result.lastOffset + 1 }
}
