/** Gives the segments the appends that were only in the journal when the process died. It precedes log recovery. */
import { messageOf } from '../../core/errors.ts'
import type { Logger } from '../../core/logger.ts'
import type { FileSystem } from './file-system.ts'
import { appendsIn, type JournaledAppend } from './journal-frames.ts'

export const JOURNAL_FILE = 'append-journal'
export const journalPath = (directory: string): string => `${directory}/${JOURNAL_FILE}`

/**
 * A replay that is interrupted can be repeated. A full disk must not prevent the start, so a segment that cannot be
 * written lacks its unflushed records, as after a power failure.
 */
export async function replayJournal(fs: FileSystem, directory: string, logger: Logger): Promise<void> {
  const journal = await fs.readFile(journalPath(directory))
  for (const [name, appends] of Map.groupBy(appendsIn(journal), append => append.name))
    await complete(fs, `${directory}/${name}`, appends).catch(error =>
      logger.warn('the last mirrored records of a segment could not be restored, and will be fetched again', {
        segment: name,
        error: messageOf(error),
      }),
    )
}

export async function removeJournal(fs: FileSystem, directory: string): Promise<void> {
  await fs.remove(journalPath(directory))
  await fs.syncDirectory(directory)
}

/** Only extends a file, and only one whose end lies in the journal's bytes and agrees with them. */
async function complete(fs: FileSystem, path: string, appends: readonly JournaledAppend[]): Promise<void> {
  const size = await fs.sizeOf(path)
  if (size === undefined) return
  const missing: Buffer[] = []
  let start = size
  let end = size
  for (const { position, bytes } of appends) {
    if (position > end) break
    if (position + bytes.length <= end) continue
    start = Math.min(start, position)
    end = position + bytes.length
    missing.push(bytes)
  }
  if (missing.length === 0) return
  const bytes = Buffer.concat(missing)
  const file = fs.file(path)
  try {
    const present = Buffer.alloc(size - start)
    await file.read(present, start)
    if (present.equals(bytes.subarray(0, present.length))) await file.write([bytes], start)
  } finally {
    await file.close()
  }
}
