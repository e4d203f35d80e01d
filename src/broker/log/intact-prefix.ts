/** Reduces a damaged replicated log to an intact prefix, so that replication restores the rest; recovery calls it. */
import { isIntact } from './damage.ts'
import type { DroppedRanges } from './dropped-ranges.ts'
import { LEADER_EPOCH_CHECKPOINT, parseSegmentFileName } from './file-names.ts'
import { LeaderEpochs } from './leader-epochs.ts'
import type { LogEnvironment } from './log-contents.ts'
import type { Segment } from './segment.ts'
import type { SegmentInventory } from './segment-inventory.ts'
import { scanBatches } from './segment-scan.ts'

/** How much of a log's end is checksummed after a clean shutdown, at least. */
const TAIL_BYTES = 64 * 1024

interface StoredLog {
  readonly environment: LogEnvironment
  readonly directory: string
  readonly name: string
  /** From the checkpoint, which is always saved before segments are deleted. */
  readonly logStartOffset: number
}

/**
 * Completes an interrupted drop, and deletes everything from the first missing or resized segment on. Returns true if
 * the directory changed.
 */
export async function dropDamagedSegments(
  { environment: { fs, logger }, directory, name, logStartOffset }: StoredLog,
  { inventory, dropped }: { readonly inventory: SegmentInventory; readonly dropped: DroppedRanges },
  fileNames: readonly string[],
): Promise<boolean> {
  const all = fileNames.toSorted().flatMap(fileName => {
    const parsed = parseSegmentFileName(fileName)
    return parsed ? [{ fileName, ...parsed }] : []
  })
  const files = all.filter(({ offset }) => offset >= dropped.endOffset)
  for (const { fileName } of all.slice(0, all.length - files.length)) await fs.remove(`${directory}/${fileName}`)
  const firstBase = files.find(({ kind }) => kind === 'log')?.offset ?? logStartOffset
  const isPartial = dropped.endOffset > logStartOffset
  // The local batches cannot show the leader epochs of the dropped ones.
  const isBroken = isPartial
    ? firstBase !== dropped.endOffset ||
      !(await LeaderEpochs.load(fs, `${directory}/${LEADER_EPOCH_CHECKPOINT}`)).latest
    : firstBase > logStartOffset
  const from = isBroken ? 0 : await inventory.firstDamaged()
  if (from === undefined) return files.length < all.length
  logger.error('a log segment is missing or damaged; the log is truncated and will be fetched from the leader', {
    log: name,
    offset: Math.max(from, logStartOffset),
  })
  if (from <= firstBase) {
    await dropped.remove()
    dropped.reset(0)
    await fs.remove(`${directory}/${LEADER_EPOCH_CHECKPOINT}`)
  }
  for (const { fileName, offset } of files.reverse()) if (offset >= from) await fs.remove(`${directory}/${fileName}`)
  await fs.syncDirectory(directory)
  return true
}

/** True if the last batches of a segment with usable indexes are complete and have valid checksums. */
export async function hasIntactTail({ indexes, file, sizeBytes }: Segment): Promise<boolean> {
  let entry = sizeBytes > TAIL_BYTES ? await indexes.offsets.last() : undefined
  while (entry && entry.position > sizeBytes - TAIL_BYTES) entry = await indexes.offsets.lookup(entry.offset - 1)
  const range = { from: entry?.position ?? 0, to: sizeBytes, need: 'whole' } as const
  const end = await scanBatches(file, range, cursor => (isIntact(cursor) ? 'continue' : 'invalid'))
  return end.reason === 'end'
}
