/** Appends a client's records to one partition, and waits as `acks` requires. */

import type { Clock } from '../../core/async/clock.ts'
import { durationText } from '../../core/duration-text.ts'
import { isTransactional } from '../../kafka/protocol/batches/batch-header.ts'
import { ErrorCode } from '../../kafka/protocol/errors.ts'
import { ClientAppendError, MalformedAppend, type RecordError } from './client-append-error.ts'
import { errorCodeOf } from './log-failure.ts'
import type { Partition } from './partition.ts'
import { PartitionUnavailable } from './partition-unavailable.ts'
import { checkTransactional, type TransactionProof } from './transactional-records.ts'
import { type ValidBatch, validateClientBatch } from './validate-client-batch.ts'
import type { WriteRefusal } from './write-gate.ts'

/** 0: no wait. 1: flushed on this node. -1: flushed and below the high watermark. */
export type Acks = 0 | 1 | -1

export interface ClientAppend {
  readonly records: Buffer | null
  readonly acks: Acks
  /** How long acks=-1 may take. */
  readonly timeoutMs: number
  readonly produceVersion: number
  /** The write gate. It is checked in the write queue right before the append, and when validation fails. */
  readonly refusal: () => WriteRefusal | undefined
  /** Set for a promoted topic whose producers continue the batches that were forwarded with this key. */
  readonly forwardingKey?: string | undefined
  /** For transactional records. */
  readonly transaction?: TransactionProof | undefined
}

/** Offsets and times are -1 where an error leaves them unknown. */
export interface AppendOutcome {
  readonly errorCode: number
  readonly errorMessage: string | null
  readonly recordErrors: readonly RecordError[]
  readonly baseOffset: number
  readonly logAppendTimeMs: bigint
  readonly logStartOffset: number
}

export interface AppendContext {
  readonly clock: Clock
  /** Reports a log that cannot be written. */
  storageFailed(partition: Partition, error: unknown): void
  /** Schedules a background flush, for an append that no client waits for. */
  flushSoon(partition: Partition): void
}

interface Appended {
  readonly baseOffset: number
  readonly endOffset: number
  readonly logAppendTimeMs: bigint
}

/** Never rejects: errors are part of the outcome. */
export async function appendFromClient(
  partition: Partition,
  request: ClientAppend,
  context: AppendContext,
): Promise<AppendOutcome> {
  try {
    const batch = validated(partition, request, context)
    const appended = await partition.writes.run(() => append(partition, batch, request))
    if (request.acks === 0) context.flushSoon(partition)
    else await acknowledge(partition, appended, { request, clock: context.clock })
    return {
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      recordErrors: [],
      baseOffset: appended.baseOffset,
      logAppendTimeMs: appended.logAppendTimeMs,
      logStartOffset: partition.log.logStartOffset,
    }
  } catch (error) {
    return refusedOutcome(partition, error, context)
  }
}

/**
 * The write gate's error takes precedence over a validation error. A client that writes to a fenced mirror would
 * otherwise get a misleading MESSAGE_TOO_LARGE.
 */
function validated(partition: Partition, request: ClientAppend, { clock }: AppendContext): ValidBatch {
  const { records, produceVersion } = request
  try {
    return validateClientBatch(records, partition.settings, { nowMs: clock.nowMs(), produceVersion })
  } catch (error) {
    assertWritable(request)
    throw error
  }
}

function assertWritable(request: ClientAppend): void {
  const refusal = request.refusal()
  if (refusal) throw new ClientAppendError(refusal.errorCode, refusal.message)
}

/** Runs inside the partition's write queue: nothing changes between the checks and the append. */
async function append(partition: Partition, batch: ValidBatch, request: ClientAppend): Promise<Appended> {
  partition.assertAvailable()
  assertWritable(request)
  if (request.acks === -1 && partition.isr.length < partition.effectiveMinIsr)
    throw new ClientAppendError(
      ErrorCode.NOT_ENOUGH_REPLICAS,
      `${partition.name} has ${partition.isr.length} in-sync replicas, ${partition.effectiveMinIsr} are needed`,
    )
  const blocker = request.acks === -1 ? partition.commitBlocker : undefined
  if (blocker !== undefined) throw new ClientAppendError(ErrorCode.NOT_ENOUGH_REPLICAS, blocker)
  const transactional = isTransactional(batch.header)
  if (transactional) checkTransactional(partition, batch.header, request.transaction)
  const result = await partition.log.appendAsLeader(batch.bytes, {
    leaderEpoch: partition.leaderEpoch,
    forwardingKey: request.forwardingKey,
  })
  switch (result.kind) {
    case 'refused':
      throw new ClientAppendError(result.errorCode, `${partition.name}: ${result.message}`)
    case 'duplicate':
      // A retry of one of the producer's recent batches gets its original offsets.
      return {
        baseOffset: result.baseOffset,
        endOffset: result.lastOffset + 1,
        logAppendTimeMs: result.timestamp,
      }
    case 'appended':
      if (transactional) partition.verifications.appended(batch.header.producerId)
      partition.appended(batch.bytes.length)
      return {
        baseOffset: result.baseOffset,
        endOffset: result.lastOffset + 1,
        logAppendTimeMs: batch.logAppendTimeMs,
      }
  }
}

async function acknowledge(
  partition: Partition,
  appended: Appended,
  wait: { readonly request: ClientAppend; readonly clock: Clock },
): Promise<void> {
  await partition.log.flush()
  if (wait.request.acks !== -1) return
  const result = await partition.reachHighWatermark(appended.endOffset, {
    timeoutMs: wait.request.timeoutMs,
    clock: wait.clock,
  })
  if (result === 'reached') {
    if (partition.isr.length >= partition.effectiveMinIsr) return
    throw new ClientAppendError(
      ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
      `${partition.name}: the records were written, but to too few in-sync replicas`,
    )
  }
  if (result === 'gone')
    throw partition.unavailable ?? new PartitionUnavailable(ErrorCode.NOT_LEADER_OR_FOLLOWER, `${partition.name} moved`)
  throw new ClientAppendError(
    ErrorCode.REQUEST_TIMED_OUT,
    partition.commitBlocker ?? `${partition.name}: not replicated in ${durationText(wait.request.timeoutMs)}`,
  )
}

function refusedOutcome(partition: Partition, error: unknown, context: AppendContext): AppendOutcome {
  if (error instanceof ClientAppendError) {
    const refused = failedAppend(error.errorCode, error.message, error.recordErrors)
    const returnsLogStart = !(error instanceof MalformedAppend) && !WITHOUT_LOG_START.has(error.errorCode)
    return returnsLogStart ? { ...refused, logStartOffset: partition.log.logStartOffset } : refused
  }
  if (error instanceof PartitionUnavailable) return failedAppend(error.errorCode, error.message)
  if (partition.unavailable) return failedAppend(partition.unavailable.errorCode, partition.unavailable.message)
  const errorCode = errorCodeOf(error)
  if (errorCode === ErrorCode.KAFKA_STORAGE_ERROR) context.storageFailed(partition, error)
  return failedAppend(errorCode, `${partition.name}: the log cannot be written`)
}

/** Errors for which Kafka's response has no log start offset. */
const WITHOUT_LOG_START: ReadonlySet<number> = new Set([
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
  ErrorCode.CORRUPT_MESSAGE,
])

export const failedAppend = (
  errorCode: number,
  errorMessage: string | null,
  recordErrors: readonly RecordError[] = [],
): AppendOutcome => ({
  errorCode,
  errorMessage,
  recordErrors,
  baseOffset: -1,
  logAppendTimeMs: -1n,
  logStartOffset: -1,
})
