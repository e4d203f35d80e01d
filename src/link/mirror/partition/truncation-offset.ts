/**
 * Finds the offset to which a restore truncates a former source. The recorded stop point narrows the search, and CRCs
 * decide. Changes nothing.
 */
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import {
  type BothCopies,
  endOfBatchesBelow,
  lastBatchBelow,
  queryBounds,
  type SourceBounds,
} from './compare-batches.ts'
import { lastSharedBatch } from './last-shared-batch.ts'

export interface TruncationOffset {
  /** Everything below is common; the log has to end here. */
  readonly offset: number
  /** The remote cluster's leader epoch of the last common batch. Undefined if that cluster has deleted the batch. */
  readonly sourceEpoch: number | undefined
  readonly warnings: readonly string[]
}

export const startsBeyond = (logStartOffset: number, commonEnd: number): string =>
  `the local log starts at offset ${logStartOffset}, but the records common to both clusters end at ${commonEnd}`

/**
 * `limit` is the recorded end of the records that both clusters have. Resolves to a reason if no common offset can be
 * proved. Rejects with SourceError.
 */
export async function findTruncationOffset(
  copies: BothCopies,
  limit: number,
  known?: SourceBounds,
): Promise<TruncationOffset | string> {
  const { logStartOffset, logEndOffset } = copies.log.state()
  const bounds = known ?? (await queryBounds(copies))
  const upTo = Math.min(limit, logEndOffset, bounds.latest)
  if (upTo < logStartOffset) return startsBeyond(logStartOffset, upTo)
  const last = await lastCommon(copies, upTo, bounds)
  if (last === 'none') return `no batch below offset ${upTo} matches on both clusters`
  const warnings = last.isBelieved
    ? [`records below offset ${upTo} could not be compared, because the remote cluster has deleted them`]
    : []
  const offset = last.isTop && upTo === logEndOffset ? logEndOffset : last.end
  // Local compaction may have removed older values in favor of records that are now truncated. The remote cluster may
  // still have those values, so a partial truncation would lose keys. What it has deleted cannot be mirrored again.
  const compactedTo = offset < logEndOffset ? await copies.log.compactedTo() : 0
  if (compactedTo > offset) {
    const kept = await endOfBatchesBelow(copies.log, Math.min(offset, bounds.earliest))
    const extent = kept > logStartOffset ? `truncated to offset ${kept}` : 'fully truncated'
    warnings.push(`the local log was compacted up to offset ${compactedTo}, so it is ${extent} and mirrored again`)
    return { offset: kept, sourceEpoch: undefined, warnings }
  }
  return { offset, sourceEpoch: await sourceEpochBelow(copies, offset, bounds), warnings }
}

interface CommonEnd {
  /**
   * The end of the last common batch. In an offset gap after it, the remote cluster may have a batch that begins below
   * the limit.
   */
  readonly end: number
  /** Nothing up to the limit is different. */
  readonly isTop: boolean
  /** True if the batch is assumed to be common, because the remote cluster has deleted it. */
  readonly isBelieved: boolean
}

/** A comparison must prove the common batch, unless the remote cluster has deleted every batch below `upTo`. */
async function lastCommon(copies: BothCopies, upTo: number, bounds: SourceBounds): Promise<CommonEnd | 'none'> {
  const { logStartOffset } = copies.log.state()
  const top = await lastBatchBelow(copies.log, upTo)
  if (!top) return { end: logStartOffset, isTop: true, isBelieved: false }
  if (top.lastOffset < bounds.earliest) return { end: top.lastOffset + 1, isTop: true, isBelieved: true }
  const found = await lastSharedBatch(copies, upTo, bounds)
  return found ? { end: found.batch.lastOffset + 1, isTop: found.isTop, isBelieved: false } : 'none'
}

/** The source's leader epoch of the batch that ends at `offset`. Undefined if the source no longer has that batch. */
export async function sourceEpochBelow(
  { source, sourceTopic, partition, signal }: Pick<BothCopies, 'source' | 'sourceTopic' | 'partition' | 'signal'>,
  offset: number,
  { earliest, latest }: SourceBounds,
): Promise<number | undefined> {
  if (offset <= earliest || offset > latest) return undefined
  const bytes = await source.readBatches(sourceTopic, partition, { offset: offset - 1, maxBytes: 1, signal })
  const [batch] = batchesIn(bytes)
  return batch && batch.baseOffset < offset && batch.leaderEpoch >= 0 ? batch.leaderEpoch : undefined
}
