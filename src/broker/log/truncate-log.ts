/**
 * Cuts of a log as whole operations: what will be left is announced before, so that a crash on the way is seen through;
 * PartitionLog calls them.
 */
import type { EpochEntry } from './leader-epochs.ts'
import type { LogContents } from './log-contents.ts'
import type { LogWriter } from './log-writer.ts'
import { extendTo, startFullyAt, truncateTo, truncationPoint } from './truncation.ts'

/** The log and what runs its changes. */
export interface WritableLog {
  readonly contents: LogContents
  readonly writer: LogWriter
}

/** Drops everything from `offset` on, durably. The end becomes `offset`, or the base of the batch that held it. */
export async function truncateLog({ contents, writer }: WritableLog, offset: number): Promise<void> {
  const { logStartOffset } = contents
  if (offset >= contents.logEndOffset) return truncateTo(contents, offset)
  if (offset > logStartOffset && offset < contents.localStartOffset)
    return restartAsTail({ contents, writer }, { logStartOffset, offset, epochs: contents.epochs.entries })
  const end = await truncationPoint(contents, offset)
  // Nothing readable is left: a batch that holds the log start goes as a whole.
  if (end <= logStartOffset) return beginAt({ contents, writer }, Math.min(offset, logStartOffset))
  await writer.truncate({ logStartOffset, logEndOffset: end }, () => truncateTo(contents, end))
}

/** Drops everything and begins at `offset`. */
export const beginAt = ({ contents, writer }: WritableLog, offset: number): Promise<void> =>
  writer.truncate({ logStartOffset: offset, logEndOffset: offset }, () => startFullyAt(contents, offset))

/** A log without local batches. */
export interface TailStart {
  readonly logStartOffset: number
  /** Its end, which must lie above its start and not inside a batch. */
  readonly offset: number
  readonly epochs: readonly EpochEntry[]
}

/** The dropped range is stored last, so that a crash on the way leaves a log that recovery finds damaged. */
export const restartAsTail = ({ contents, writer }: WritableLog, start: TailStart): Promise<void> =>
  writer.truncate({ logStartOffset: start.logStartOffset, logEndOffset: start.offset }, async () => {
    await contents.inventory?.save([])
    await startFullyAt(contents, start.offset, start.logStartOffset)
    for (const { epoch, startOffset } of start.epochs)
      if (startOffset < start.offset) contents.epochs.assign(epoch, startOffset)
    await contents.epochs.save()
    await contents.dropped.add([], start.offset)
  })

/**
 * Moves the log end forward, leaving a hole; a log without batches begins there instead. Does nothing below the end.
 */
export async function growTo({ contents, writer }: WritableLog, offset: number): Promise<void> {
  if (offset <= contents.logEndOffset) return
  if (contents.isEmpty) await beginAt({ contents, writer }, offset)
  else await writer.alone(() => extendTo(contents, offset))
}
