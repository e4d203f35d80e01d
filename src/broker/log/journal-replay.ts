/**
 * Gives the segments the appends that were only in the journal when the process died. It precedes log recovery.
 * `journal-replay.test.ts` has a test for each row of these tables.
 *
 * `appendsIn` reads the frames in order. The first frame defines the current generation.
 *
 *     frame        CRC     generation   then
 *     zeros                             stop: the space was only reserved
 *     incomplete                        stop
 *     complete     wrong   any          stop
 *     complete     right   current      replay its appends, except those of an erased name
 *     complete     right   earlier      stop: the places of its names now belong to other files
 *     complete     right   later        stop: likewise, after a power failure has left an old first frame
 *
 * `complete` then compares each segment with its appends.
 *
 *     the segment          the append in which it ends   then
 *     is missing                                         leave it: its log has deleted it
 *     ends below them                                    leave it: a power failure has taken the bytes in between
 *     ends within them     agrees                        write the rest, as far as the appends follow each other
 *     ends within them     differs                       leave it: another program has written to it
 *     has them all                                       leave it
 *     cannot be extended                                 keep the journal, and fail the start
 *
 * If the directory has the marker of a clean stop, nothing is replayed.
 */
import { messageOf } from '../../core/errors.ts'
import { loadCleanShutdown } from './clean-shutdown.ts'
import type { FileSystem } from './file-system.ts'
import { appendsIn, type JournaledAppend } from './journal-frames.ts'
import { LogError } from './log-error.ts'

export const journalPath = (directory: string): string => `${directory}/append-journal`

/**
 * Replays the journal, if there is one, and removes it. After a failure or an interruption, the journal is still there,
 * and the replay can be repeated.
 */
export async function replayJournal(fs: FileSystem, directory: string): Promise<void> {
  const path = journalPath(directory)
  if ((await fs.sizeOf(path)) === undefined) return
  // A clean stop leaves no journal, so another program, such as Kafka, has used the directory since it was written.
  const appends = (await loadCleanShutdown(fs, directory)) ? [] : appendsIn(await fs.readFile(path))
  for (const [name, ofSegment] of Map.groupBy(appends, append => append.name))
    await complete(fs, `${directory}/${name}`, ofSegment).catch(cause => {
      const message =
        `the last mirrored records of ${name} cannot be copied from ${path}: ${messageOf(cause)}. ` +
        'Free some disk space or repair the disk, and start the node again'
      throw new LogError('storage', message, { cause })
    })
  await removeJournal(fs, directory)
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
