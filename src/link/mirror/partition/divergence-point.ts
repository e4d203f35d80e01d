/** Finds the divergence point of a mirror and its truncated source. Epochs narrow the search, and CRCs decide. */
import { type EpochEnd, SourceError } from '../../ports/index.ts'
import type { EpochRange } from '../../state/records/source-epochs-record.ts'
import { type BothCopies, compareBatch, endOfBatchesBelow, lastBatchBelow, queryBounds } from './compare-batches.ts'
import { endOfEpoch } from './epoch-ledger.ts'
import { lastSharedBatch } from './last-shared-batch.ts'

export interface DivergencePoint {
  /** Everything below is common; at or above the mirror's log start. */
  readonly offset: number
  /** True if the batch below `offset` is equal, or there is none. False if the source has deleted it. */
  readonly verified: boolean
}

/**
 * Resolves to undefined if the logs do not diverge, and to a reason if the source ends below the mirror's log start.
 * Changes nothing. Rejects with SourceError.
 */
export async function findDivergencePoint(
  copies: BothCopies,
  ranges: readonly EpochRange[],
): Promise<DivergencePoint | undefined | string> {
  const { log } = copies
  const { logStartOffset, logEndOffset } = log.state()
  const bounds = await queryBounds(copies)
  let offset = Math.min(await commonByEpochs(copies, ranges), bounds.latest)
  if (offset >= logEndOffset) {
    const last = await lastBatchBelow(log, logEndOffset)
    if (!last || (await compareBatch(copies, last, bounds)) !== 'different') return undefined
    offset = logEndOffset
  }
  if (offset < logStartOffset)
    return `the source ends at offset ${offset}, below the mirror's log start ${logStartOffset}`
  const common = await lastSharedBatch(copies, offset, bounds)
  // The point must not lie inside an offset gap, where the source may have a batch that begins below it.
  if (common) return { offset: common.batch.lastOffset + 1, verified: true }
  // Nothing shows that the batches which the source has deleted differ, and the mirror may hold their only copy.
  const kept = await endOfBatchesBelow(log, Math.min(offset, bounds.earliest))
  return { offset: kept, verified: kept === logStartOffset }
}

/** The divergence point according to the epochs, or the log end offset if they show none. */
async function commonByEpochs(copies: BothCopies, ranges: readonly EpochRange[]): Promise<number> {
  const state = copies.log.state()
  for (const { epoch: requestedEpoch } of ranges.toReversed()) {
    const response = await epochEndIfSupported(copies, requestedEpoch)
    if (!response) break
    if (response.epoch < 0 || response.endOffset < 0) continue
    const upTo = ranges.filter(range => range.epoch <= requestedEpoch)
    const logEndOffset = ranges[upTo.length]?.firstOffset ?? state.logEndOffset
    const found = divergenceOf({ ...response, requestedEpoch }, { ...state, ranges: upTo, logEndOffset })
    return found?.common ?? logEndOffset
  }
  return state.logEndOffset
}

/** Where an epoch ends at the source. Undefined if the source does not support OffsetForLeaderEpoch. */
export async function epochEndIfSupported(copies: BothCopies, epoch: number): Promise<EpochEnd | undefined> {
  const { source, sourceTopic, partition, signal } = copies
  try {
    return await source.endOfEpoch(sourceTopic, partition, { epoch, signal })
  } catch (error) {
    if (error instanceof SourceError && error.failure === 'unsupported-version') return undefined
    throw error
  }
}

/**
 * Describes how the mirror's last batch differs from the source. Undefined if it is equal, or if retention or
 * compaction has left nothing to compare. Rejects with SourceError.
 */
export async function tailDivergence(copies: BothCopies): Promise<string | undefined> {
  const last = await lastBatchBelow(copies.log, copies.log.state().logEndOffset)
  if (!last) return undefined
  const bounds = await queryBounds(copies)
  if ((await compareBatch(copies, last, bounds)) !== 'different') return undefined
  return last.lastOffset >= bounds.latest
    ? `the source ends at offset ${bounds.latest}, but the mirror has data up to ${last.lastOffset + 1}`
    : `the source has different records at offsets ${last.baseOffset} to ${last.lastOffset}, the mirror's last batch`
}

/** A divergence that an OffsetForLeaderEpoch response reveals. */
export interface Divergence {
  /** The logs may be equal below this offset. Undefined if the response does not locate the divergence point. */
  readonly common: number | undefined
  readonly reason: string
}

/** undefined = the source continues the log. `ranges` describe what is in the log. */
export function divergenceOf(
  response: EpochEnd & { readonly requestedEpoch: number },
  log: { readonly ranges: readonly EpochRange[]; readonly logStartOffset: number; readonly logEndOffset: number },
): Divergence | undefined {
  const { requestedEpoch, epoch, endOffset } = response
  const { ranges, logStartOffset, logEndOffset } = log
  if (epoch < 0 || endOffset < 0)
    return {
      common: undefined,
      reason: `the source has no leader epoch ${requestedEpoch}, the epoch of the mirror's last batch`,
    }
  const ours = epoch === requestedEpoch ? logEndOffset : (endOfEpoch(ranges, epoch, logEndOffset) ?? logStartOffset)
  const common = Math.min(ours, endOffset)
  if (common >= logEndOffset) return undefined
  const reason =
    `the source's epoch ${epoch} ends at offset ${endOffset}, but the mirror has data up to ${logEndOffset} in ` +
    `epoch ${requestedEpoch}; the logs diverge at offset ${common}`
  return { common, reason }
}
