/**
 * Repairs a mirror's log after retention at the source has overtaken it, or the source was truncated. The incident is
 * durable before the log changes, so that no loss goes unreported. After a crash in between, the partition detects the
 * same condition again.
 */

import type { TruncationEvidence } from '../../../core/vocabulary/evidence.ts'
import { evidenceToTruncate, type LostRange, lossText } from '../../../core/vocabulary/lost-range.ts'
import { restartsAt } from '../../../core/vocabulary/visible-end.ts'
import { batchesIn } from '../../../kafka/protocol/batches/batch-iteration.ts'
import type { MirrorLog } from '../../ports/index.ts'
import type { IncidentKind } from '../../state/records/mirror-history.ts'
import { type BothCopies, endOfBatchesBelow, queryBounds } from './compare-batches.ts'
import { findDivergencePoint } from './divergence-point.ts'
import type { EpochLedger } from './epoch-ledger.ts'

export interface RepairParts {
  readonly copies: BothCopies & { readonly log: MirrorLog }
  readonly ledger: EpochLedger
  /** Counted and kept in the history. Resolves when that is durable. */
  readonly report: (kind: IncidentKind, message: string) => Promise<void>
}

export interface TruncationParts extends RepairParts {
  /** Resolves when the truncation is durable. */
  readonly truncate: (offset: number, evidence: TruncationEvidence) => Promise<void>
  /** The link's `mirror.unclean.truncation.policy`. */
  readonly policy: 'truncate'
  /** Rejects if the source topic is no longer the one that was mirrored. */
  readonly assertSameTopic: () => Promise<void>
}

/**
 * Leaves an offset gap for the records that the source deleted before they were mirrored. With `followLogStart`, it
 * also deletes the records below the gap. Resolves to the loss, if there was one.
 */
export async function skipDeleted(
  { copies, ledger, report }: RepairParts,
  {
    earliest,
    followLogStart,
    closeTransactions,
  }: { earliest: number; followLogStart: boolean; closeTransactions: (next: number) => Promise<void> },
): Promise<{ lost: number; message: string } | undefined> {
  const { log } = copies
  const { logEndOffset } = log.state()
  const next = await firstBatchOffset(copies, earliest)
  if (next <= logEndOffset) {
    const where = `its log starts at offset ${earliest}, inside the batch that continues the mirror at ${logEndOffset}`
    await report('out_of_range', `retention at the source has reached the mirror's end: ${where}; nothing was lost`)
    return undefined
  }
  const lost = next - logEndOffset
  const message =
    `retention at the source overtook the mirror: offsets ${logEndOffset} to ${next - 1}` +
    ` (${lost}) were deleted before they could be mirrored`
  await report('out_of_range', message)
  await log.assertMaySkip()
  // The log restarts, like that of a follower at the source. Its open transactions may have ended inside the gap.
  // Unless they are dropped or aborted here, they would block read_committed consumers forever.
  if (followLogStart) await log.raiseLogStart(logEndOffset, { reason: 'source_log_start', sourceLogStart: earliest })
  await closeTransactions(next)
  // The marker that ends an offset gap would count as foreign in a leader epoch that the ledger lacks.
  if (!restartsAt(log.state(), next)) await ledger.extend([], log.state())
  if (log.state().logEndOffset < next) await log.startAt(next)
  return { lost, message }
}

/**
 * The source's log may start inside a batch, and a fetch returns that batch whole. A log that does not restart must
 * therefore continue at the batch's base offset.
 */
async function firstBatchOffset(copies: BothCopies, earliest: number): Promise<number> {
  const { source, sourceTopic, partition, log, signal } = copies
  const { logStartOffset, logEndOffset, isEmpty } = log.state()
  if (restartsAt(log.state(), earliest)) return earliest
  const bytes = await source.readBatches(sourceTopic, partition, { offset: earliest, maxBytes: 1, signal })
  const baseOffset = batchesIn(bytes).next().value?.baseOffset ?? earliest
  // The first batch of an empty log may begin below its end.
  return baseOffset >= logEndOffset || (isEmpty && logStartOffset === logEndOffset)
    ? Math.min(earliest, baseOffset)
    : earliest
}

/**
 * Local compaction may have removed older values in favor of records that are now truncated. The source may still have
 * those values, so all that it still has is then truncated and mirrored again.
 */
async function untilComplete(copies: BothCopies, offset: number) {
  const { cleanedOffset = 0 } = copies.log.state()
  if (cleanedOffset <= offset) return { offset, why: '' }
  const why = `: the logs diverge at offset ${offset}, and the mirror was compacted up to ${cleanedOffset}`
  const { earliest } = await queryBounds(copies)
  return { offset: await endOfBatchesBelow(copies.log, Math.min(offset, earliest)), why }
}

/**
 * Truncates the mirror, and then its source epochs, to the divergence point. Resolves to undefined if the logs do not
 * diverge, and to `refused` without truncating if there is no divergence point in the log.
 */
export async function truncateToSource(
  parts: TruncationParts,
  reason: string,
): Promise<undefined | { truncated: string } | { refused: string }> {
  const { copies, ledger, policy } = parts
  const { log } = copies
  const { logEndOffset } = log.state()
  const found = await findDivergencePoint(copies, ledger.ranges(logEndOffset))
  if (found === undefined) return undefined
  if (typeof found === 'string') return { refused: `${reason}; nothing was truncated, because ${found}` }
  const { verified } = found
  const { offset, why } = await untilComplete(copies, found.offset)
  const truncated =
    `${reason}; the mirror's offsets ${offset} to ${logEndOffset - 1} (${logEndOffset - offset}) were truncated${why}` +
    (verified
      ? ''
      : '; the truncation offset could not be verified, because the source has deleted the earlier records')
  await truncateReported(parts, offset, { reason: 'source_divergence', sharedEnd: offset, policy }, truncated)
  return { truncated }
}

/** Truncates the mirror to the end of the Kafka brokers' logs. The caller knows that the source has the rest. */
export async function truncateToBrokers(
  { truncate, ledger, report }: RepairParts & Pick<TruncationParts, 'truncate'>,
  lost: LostRange,
): Promise<void> {
  await report('lost_replicas', `${lossText(lost)}. The mirror fetches everything from offset ${lost.from} on again`)
  await truncate(lost.from, evidenceToTruncate(lost))
  await ledger.truncateTo(lost.from)
}

export async function truncateReported(
  { truncate, ledger, report, assertSameTopic }: TruncationParts,
  offset: number,
  evidence: TruncationEvidence,
  message: string,
): Promise<void> {
  await assertSameTopic()
  await report('truncation', message)
  await truncate(offset, evidence)
  // The epochs go last. After a crash before the truncation is durable, they are what reveals the divergent tail.
  await ledger.truncateTo(offset)
}
