/** The data path's first step: checks that fetched batches may be appended unchanged. Pure. */
import type { BatchCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { sharedCursor } from '../../../kafka/protocol/batches/batch-cursor.ts'
import { BatchError } from '../../../kafka/protocol/batches/batch-error.ts'
import { NO_LEADER_EPOCH, readBatchHeader } from '../../../kafka/protocol/batches/batch-header.ts'
import { nextBatchPosition } from '../../../kafka/protocol/batches/batch-iteration.ts'
import { verifyBatch, verifyBatchAt } from '../../../kafka/protocol/batches/verify-batch.ts'
import type { MirrorTopicError } from '../../state/records/mirror-topic-state.ts'
import type { EpochRange } from '../../state/records/source-epochs-record.ts'

export interface VerifyContext {
  /** The mirror's log end: every batch starts here or later. */
  readonly wantedOffset: number
  /** The first batch of an empty log may start below `wantedOffset`, if the source's log starts inside that batch. */
  readonly logIsEmpty: boolean
  /** The mirror writes batches of its own, so its log can end inside a source batch or an offset gap. */
  readonly endsAnywhere?: boolean
  /** Source epoch of the last mirrored batch; undefined = none. */
  readonly lastSourceEpoch: number | undefined
}

export interface BatchRefusal {
  readonly error: MirrorTopicError
  /** Names offset and epoch. */
  readonly reason: string
}

/** The prefix that may be appended, and the reason if a batch was refused. */
export interface VerifiedBatches {
  /** Length of the prefix that passed; whole batches. */
  readonly bytes: number
  readonly batches: number
  /** Log end after appending the prefix. */
  readonly nextOffset: number
  /** Some offset below `nextOffset` has no record, between two batches or inside one. */
  readonly hasGaps: boolean
  readonly hasTransactions: boolean
  /** Source epochs that begin in the prefix. */
  readonly newEpochs: readonly EpochRange[]
  /** The first batch after the prefix and why it is refused. */
  readonly refusal: BatchRefusal | undefined
}

const NO_EPOCHS: readonly EpochRange[] = []

/**
 * Checks the length, magic 2 and the CRC, that offsets ascend from `wantedOffset`, and that source epochs never
 * decrease. Offset gaps are allowed. An incomplete batch at the end is left for the next fetch.
 */
export function verifyBatches(records: Buffer, context: VerifyContext): VerifiedBatches {
  let newEpochs: EpochRange[] | undefined
  let { wantedOffset: nextOffset, lastSourceEpoch: epoch } = context
  let bytes = 0
  let batches = 0
  let hasGaps = false
  let hasTransactions = false
  let refusal: BatchRefusal | undefined
  try {
    const cursor = sharedCursor
    while (moveTo(cursor, records, bytes)) {
      verifyBatchAt(cursor)
      const mayStartBelow = batches === 0 && (context.logIsEmpty || context.endsAnywhere === true)
      refusal = orderRefusal(cursor, { nextOffset, mayStartBelow, epoch })
      if (refusal) break
      const { leaderEpoch } = cursor
      if (leaderEpoch !== NO_LEADER_EPOCH && leaderEpoch !== epoch) {
        // The old epoch may end anywhere in an offset gap. A log that ended beyond that in the old epoch would look
        // divergent, so the gap counts towards the new one.
        const firstOffset = context.endsAnywhere ? nextOffset : Math.max(cursor.baseOffset, nextOffset)
        newEpochs ??= []
        newEpochs.push({ epoch: leaderEpoch, firstOffset })
        epoch = leaderEpoch
      }
      hasGaps ||= cursor.recordCount <= cursor.lastOffset - Math.min(nextOffset, cursor.baseOffset)
      hasTransactions ||= cursor.isTransactional
      nextOffset = cursor.lastOffset + 1
      bytes += cursor.sizeBytes
      batches++
    }
  } catch (error) {
    if (!(error instanceof BatchError)) throw error
    refusal = damage(error, nextOffset)
  }
  return { bytes, batches, nextOffset, hasGaps, hasTransactions, newEpochs: newEpochs ?? NO_EPOCHS, refusal }
}

/** False at the end of the buffer or at an incomplete batch. Throws BatchError for an invalid batch. */
function moveTo(cursor: BatchCursor, records: Buffer, position: number): boolean {
  const state = cursor.moveTo(records, position)
  if (state === 'whole') return true
  // An old message format is detected even in an incomplete batch.
  if (nextBatchPosition(records, position) === -1) return false
  verifyBatch(records, readBatchHeader(records, position))
  throw new BatchError('invalid-header', `the batch at byte ${position} is ${state}`)
}

function orderRefusal(
  header: { readonly baseOffset: number; readonly lastOffset: number; readonly leaderEpoch: number },
  expected: { nextOffset: number; mayStartBelow: boolean; epoch: number | undefined },
): BatchRefusal | undefined {
  const { baseOffset, lastOffset, leaderEpoch } = header
  const { nextOffset, epoch } = expected
  const startsBelow = baseOffset < nextOffset
  if (startsBelow && !(expected.mayStartBelow && lastOffset >= nextOffset)) {
    const reason =
      `the source sent a batch of offsets ${baseOffset} to ${lastOffset} when offset ${nextOffset} was expected: ` +
      "its batch boundaries differ from the mirror's"
    return { error: 'UNALIGNED_BATCH', reason }
  }
  if (epoch !== undefined && leaderEpoch < epoch) {
    const reason = `the batch at offset ${baseOffset} has source epoch ${leaderEpoch} after epoch ${epoch}`
    return { error: 'NON_MONOTONIC_SOURCE_EPOCH', reason }
  }
  return undefined
}

function damage(error: BatchError, nextOffset: number): BatchRefusal {
  if (error.kind === 'unsupported-magic')
    return { error: 'UNSUPPORTED_MESSAGE_FORMAT', reason: `after offset ${nextOffset - 1}: ${error.message}` }
  return { error: 'CORRUPT_BATCH', reason: `after offset ${nextOffset - 1} (${error.kind}): ${error.message}` }
}
