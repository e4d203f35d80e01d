/** Detects divergence from a source that cannot report where its leader epochs end, by comparing batches instead. */
import { type EpochEnd, SourceError } from '../../ports/index.ts'
import { askBounds, type BothCopies, compareBatch, lastBatchBelow } from './compare-batches.ts'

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
  const bounds = await askBounds(copies)
  if ((await compareBatch(copies, last, bounds)) !== 'different') return undefined
  return last.lastOffset >= bounds.latest
    ? `the source ends at offset ${bounds.latest}, but the mirror has data up to ${last.lastOffset + 1}`
    : `the source has different records at offsets ${last.baseOffset} to ${last.lastOffset}, the mirror's last batch`
}
