// Kinds of damage to one partition directory of a stopped node.
import { readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { awaitSegments, settleJournal } from '../node-journal.ts'

/** Paths of the segments that hold data, in offset order. */
export async function segmentsIn(directory: string): Promise<string[]> {
  await awaitSegments(directory)
  const paths: string[] = []
  for (const name of (await readdir(directory)).filter(name => name.endsWith('.log')).sort())
    if ((await stat(join(directory, name))).size > 0) paths.push(join(directory, name))
  return paths
}

type Damage = (directory: string) => Promise<void>

/** Damages the segment at `share` of the log: 0 is the first one, 1 the last one. An empty log stays as it is. */
const ofSegment =
  (share: number, damage: (path: string, directory: string) => Promise<void>): Damage =>
  async directory => {
    await settleJournal(dirname(directory))
    const segments = await segmentsIn(directory)
    const path = segments[Math.floor(share * (segments.length - 1))]
    if (path !== undefined) await damage(path, directory)
  }

/** Also removes the indexes and the producer snapshot, which would be a trace. */
async function remove(path: string, directory: string): Promise<void> {
  for (const name of await readdir(directory))
    if (name.startsWith(basename(path, '.log'))) await rm(join(directory, name))
}

async function shorten(path: string): Promise<void> {
  await truncate(path, Math.floor((await stat(path)).size / 2))
}

async function corrupt(path: string): Promise<void> {
  const bytes = await readFile(path)
  await writeFile(path, bytes.fill(0xa5, bytes.length - 4))
}

export const logDamage: Readonly<Record<string, Damage>> = {
  'a removed partition directory': directory => rm(directory, { recursive: true }),
  'a missing first segment': ofSegment(0, remove),
  'a missing middle segment': ofSegment(0.5, remove),
  'a missing last segment': ofSegment(1, remove),
  'a shortened middle segment': ofSegment(0.5, shorten),
  'a shortened tail': ofSegment(1, shorten),
  'a corrupt tail': ofSegment(1, corrupt),
}
