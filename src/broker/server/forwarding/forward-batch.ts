/** Takes one batch to the source and, if its acknowledgment depends on that, back into the mirror. */
import { onAbort } from '../../../core/async/abort.ts'
import type { Clock } from '../../../core/async/clock.ts'
import type { ForwardResult } from '../../../core/vocabulary/produce-forwarding.ts'
import { type BatchHeader, hasProducerId, isSequenceAfter } from '../../../kafka/protocol/batches/batch-header.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { hasProducerState } from '../../../kafka/protocol/batches/reset-marker.ts'
import { ErrorCode, errorName, errorOf } from '../../../kafka/protocol/errors.ts'
import { type AppendOutcome, failedAppend } from '../../replica/append-from-client.ts'
import type { Partition } from '../../replica/partition.ts'

export interface Flight {
  readonly partition: Partition
  /** With the source's producer id. */
  readonly header: BatchHeader
  /** The outcome of the producer's preceding batch, if that is still in flight. */
  readonly preceding: Promise<AppendOutcome> | undefined
  readonly waitsForMirror: boolean
  readonly interrupted: AbortSignal
  /** The monotonic time of the response at the latest. */
  readonly untilMs: number
  readonly clock: Clock
  /** Called if the source has the batch, but the high watermark has not reached `endOffset` in time. */
  readonly onMirrorLate: (endOffset: number) => void
}

/** Clients retry this error, and know that nothing was written. */
export const notForwarded = (message: string): AppendOutcome => failedAppend(ErrorCode.NOT_ENOUGH_REPLICAS, message)

export const behindFailed = notForwarded(
  "The records were not written, because the producer's previous batch has failed.",
)

/** Clients retry this error, and know that the batch may have been written. */
const uncertain = (message: string): AppendOutcome => failedAppend(ErrorCode.REQUEST_TIMED_OUT, message)

const moved = ({ name }: Partition): AppendOutcome =>
  failedAppend(ErrorCode.NOT_LEADER_OR_FOLLOWER, `This node no longer mirrors ${name}.`)

/** False if the log would accept any sequence number, which it also does after a reset marker. */
export function knowsProducer(
  { partition, header }: Pick<Flight, 'partition' | 'header'>,
  forwardingKey?: string,
): boolean {
  const producer = partition.log.producer(header.producerId, forwardingKey)
  return producer !== undefined && hasProducerState(producer)
}

/** Call it in the turn in which the batch is sent. Never rejects. */
export async function outcomeOfFlight(flight: Flight, sent: Promise<ForwardResult>): Promise<AppendOutcome> {
  const { partition, header } = flight
  const endBefore = partition.log.logEndOffset
  const result = await within(flight, sent)
  // A promote waits only for the batches of the current leader.
  if (result === 'interrupted' || partition.unavailable) return moved(partition)
  if (result === 'timeout') return uncertain('The source has not responded in time.')
  if (result.kind === 'unsent') return notForwarded(result.message)
  if (result.kind !== 'written' && result.kind !== 'rejected') return uncertain(result.message)
  if (result.kind === 'rejected') return await rejection(flight, result)
  const { baseOffset, logAppendTimeMs } = result
  const endOffset = baseOffset + header.recordCount
  // The source recognizes the retry of a batch that its retention has deleted, and that the mirror has skipped.
  const isDeleted = result.logStartOffset >= endOffset
  const isDoubtful = baseOffset < endBefore && !isDeleted && (producerEnd(flight) ?? -1) < endOffset
  const failure = isDoubtful ? await unlessMirroredAt(flight, baseOffset) : undefined
  return failure ?? (await acknowledgment(flight, { baseOffset, logAppendTimeMs }))
}

/**
 * Undefined if the mirror has the batch at this offset, although it has forgotten the producer. Producers expire by the
 * timestamps of their records. Another batch there means that the source has issued the offset twice.
 */
async function unlessMirroredAt(flight: Flight, offset: number): Promise<AppendOutcome | undefined> {
  const { partition, header } = flight
  const lost = uncertain(`The source has lost records that the mirror ${partition.name} has.`)
  if (!hasProducerId(header)) return lost
  const reading = partition.whole.read({ offset, maxBytes: 1, maxOffset: Infinity, minOneBatch: true })
  const read = await within(
    flight,
    reading.catch(() => 'failed' as const),
  )
  if (read === 'interrupted') return moved(partition)
  if (typeof read === 'string') return uncertain(`The mirror ${partition.name} cannot be read at offset ${offset}.`)
  const found = read.kind === 'batches' ? batchesIn(read.records).next().value : undefined
  const keys = ['producerId', 'producerEpoch', 'baseSequence'] as const
  return found?.baseOffset === offset && keys.every(key => found[key] === header[key]) ? undefined : lost
}

/** Undefined unless the batch is among its producer's last five in the mirror. Never rejects. */
export function acknowledgmentOfRetry(flight: Flight): Promise<AppendOutcome> | undefined {
  const known = flight.partition.log.checkProducer(flight.header)
  if (known.kind !== 'duplicate') return undefined
  return acknowledgment(flight, { baseOffset: known.baseOffset, logAppendTimeMs: known.timestamp })
}

/** The outcome of a batch that the source has at `baseOffset`. */
async function acknowledgment(
  flight: Flight,
  written: Pick<AppendOutcome, 'baseOffset' | 'logAppendTimeMs'>,
): Promise<AppendOutcome> {
  const { partition, header, waitsForMirror } = flight
  const failure = waitsForMirror ? await awaitMirror(flight, written.baseOffset + header.recordCount) : undefined
  const { logStartOffset } = partition.log
  return failure ?? { errorCode: ErrorCode.NONE, errorMessage: null, recordErrors: [], ...written, logStartOffset }
}

async function rejection(flight: Flight, result: Extract<ForwardResult, { kind: 'rejected' }>): Promise<AppendOutcome> {
  const { errorCode, message, recordErrors } = result
  if (errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
    // Clients count this error as an acknowledgment, so the mirror must have the batch.
    const endOffset = producerEnd(flight)
    const failure =
      endOffset === undefined
        ? uncertain('The source reports a duplicate that is not mirrored yet.')
        : await awaitMirror(flight, endOffset)
    if (failure) return failure
  }
  if (errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) {
    const outcome = await unlessOutOfOrder(flight)
    if (outcome) return outcome
  }
  // An error about the source's leaders, topic ids or disks would mislead a client of this cluster.
  if (errorOf(errorCode)?.retriable && !ABOUT_THE_BATCH.has(errorCode))
    return uncertain(`The source returned ${errorName(errorCode)}.`)
  return { ...failedAppend(errorCode, message, recordErrors), logStartOffset: flight.partition.log.logStartOffset }
}

const ABOUT_THE_BATCH: ReadonlySet<number> = new Set([
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
])

/**
 * Undefined if the mirror confirms the source's OUT_OF_ORDER_SEQUENCE_NUMBER. After a restart, a Kafka broker knows
 * only a producer's last batch, and returns that error for a retry of an earlier one. The producer would then send its
 * unacknowledged batches again in a new epoch, and the source would store them twice.
 */
async function unlessOutOfOrder(flight: Flight): Promise<AppendOutcome | undefined> {
  const { partition, header, preceding, interrupted } = flight
  if (preceding && (await preceding).errorCode !== ErrorCode.NONE) return behindFailed
  // If the mirror expects this batch and the source does not, then the mirror is behind, and is about to receive it.
  const isDecided = () =>
    partition.unavailable || !knowsProducer(flight) || partition.log.checkProducer(header).kind !== 'ok'
  const decided = Promise.withResolvers<void>()
  const forget = partition.watch(() => isDecided() && decided.resolve())
  const wait = isDecided() ? undefined : await within(flight, decided.promise)
  forget()
  if (interrupted.aborted || partition.unavailable) return moved(partition)
  if (wait === 'timeout') return uncertain(`The source may have the records, but the mirror ${partition.name} lags.`)
  return await acknowledgmentOfRetry(flight)
}

/** The offset after the producer's last mirrored batch, if that is this batch or a later one. */
function producerEnd({ partition, header }: Flight): number | undefined {
  const entry = hasProducerId(header) ? partition.log.producer(header.producerId) : undefined
  const last = entry?.producerEpoch === header.producerEpoch ? entry.lastBatch : undefined
  if (!last || isSequenceAfter(header.baseSequence, last.lastSequence)) return undefined
  // A Kafka broker reports no offsets for the producers below a tail.
  return last.lastOffset < 0 ? partition.log.tail.startOffset : last.lastOffset + 1
}

/** Undefined once a failover can no longer lose the records below `endOffset`. */
async function awaitMirror(flight: Flight, endOffset: number): Promise<AppendOutcome | undefined> {
  const { partition, clock, interrupted } = flight
  if (interrupted.aborted) return moved(partition)
  // After the interruption, markers and local records raise the high watermark too.
  let isMirrored = true
  const missed = Promise.withResolvers<'gone'>()
  const forget = onAbort(interrupted, () => {
    isMirrored = partition.log.logEndOffset >= endOffset
    if (!isMirrored) missed.resolve('gone')
  })
  const timeoutMs = Math.max(0, flight.untilMs - clock.monotonicMs())
  const result = await Promise.race([partition.reachHighWatermark(endOffset, { timeoutMs, clock }), missed.promise])
  forget()
  if (result === 'gone' || !isMirrored) return moved(partition)
  if (result === 'timeout') {
    flight.onMirrorLate(endOffset)
    return uncertain(partition.commitBlocker ?? `The source has the records, but the mirror ${partition.name} lags.`)
  }
  if (partition.assignment.replicas.length > 1) return undefined
  return await partition.log.flush().then(
    () => undefined,
    () => uncertain(`The source has the records, but the mirror ${partition.name} cannot be flushed.`),
  )
}

function within<T>({ clock, untilMs, interrupted }: Flight, work: Promise<T>): Promise<T | 'timeout' | 'interrupted'> {
  const { promise, resolve } = Promise.withResolvers<T | 'timeout' | 'interrupted'>()
  const timer = clock.after(Math.max(0, untilMs - clock.monotonicMs()), () => resolve('timeout'))
  const forget = onAbort(interrupted, () => resolve('interrupted'))
  void work.then(resolve)
  return promise.finally(() => {
    timer.cancel()
    forget()
  })
}
