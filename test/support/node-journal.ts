/** A node's last small appends are in its journal for a few seconds. Tests that use its segment files allow for that. */
import { ok } from 'node:assert/strict'
import { readFile, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { appendsIn } from '../../src/broker/log/journal-frames.ts'
import { journalPath, replayJournal } from '../../src/broker/log/journal-replay.ts'
import { nodeFileSystem } from '../../src/broker/log/node-file-system.ts'
import { isAlive } from './cache.ts'
import { eventually } from './eventually.ts'

/** Prepares the data directory of a killed node for damage to its segments, which a replay would otherwise repair. */
export const settleJournal = (dataDirectory: string): Promise<void> => replayJournal(nodeFileSystem(), dataDirectory)

/** Resolves when the segments in a partition's folder have all earlier appends of a running node. */
export async function awaitSegments(folder: string): Promise<void> {
  const dataDirectory = dirname(folder)
  let first: Buffer | undefined
  await eventually(async () => {
    const journal = await readFile(journalPath(dataDirectory)).catch(() => undefined)
    first ??= journal
    // A later generation has another first frame, and begins only when the segments have all of the earlier one.
    if (!journal || !first?.subarray(0, 12).equals(journal.subarray(0, 12))) return
    if (!(await isLocked(dataDirectory))) return
    const ends = new Map([...appendsIn(first)].map(({ name, position, bytes }) => [name, position + bytes.length]))
    for (const [name, end] of ends) {
      if (dirname(name) !== basename(folder)) continue
      const { size } = await stat(join(dataDirectory, name))
      ok(size >= end, `${name} has ${size} bytes, and its appends in the journal end at ${end}`)
    }
  })
}

async function isLocked(dataDirectory: string): Promise<boolean> {
  const owner = Number.parseInt(await readFile(join(dataDirectory, '.lock'), 'utf8').catch(() => ''), 10)
  return owner > 0 && isAlive(owner)
}
