/** One test for each row of the tables in `journal-replay.ts`. */
import { deepEqual, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { saveCleanShutdown } from './clean-shutdown.ts'
import { MemoryFileSystem } from './fakes/memory-file-system.ts'
import { loadText } from './file-system.ts'
import { JournalFrames, NO_ENTRY } from './journal-frames.ts'
import { journalPath, replayJournal } from './journal-replay.ts'

const DIRECTORY = '/data'
const NAMES = ['a', 'b'] as const

type Name = (typeof NAMES)[number]
type Append = readonly [name: Name, position: number, bytes: string]
/** The contents of the segments that exist. */
type Segments = Partial<Record<Name, string>>

/** The bytes of one generation, with a frame for each append. */
function journalOf(appends: readonly Append[], { generation = 1, erased = '' } = {}): Buffer {
  const frames = new JournalFrames(1000)
  while (frames.generation < generation) frames.beginGeneration()
  const places = new Map<string, number>()
  for (const [name, position, bytes] of appends) {
    const nameAt = places.getOrInsertComputed(name, () => frames.addName(Buffer.from(name)))
    frames.add(nameAt, NO_ENTRY, position, Buffer.from(bytes))
    frames.seal()
  }
  for (const [name, nameAt] of places) if (name === erased) frames.erase(nameAt)
  return frames.sealed
}

const overwritten = (old: Buffer, start: Buffer): Buffer => Buffer.concat([start, old.subarray(start.length)])

async function diskWith(journal: Buffer, segments: Segments): Promise<MemoryFileSystem> {
  const fs = new MemoryFileSystem()
  await fs.createDirectory(DIRECTORY)
  const write = async (path: string, bytes: Buffer): Promise<void> => {
    const file = await fs.create(path)
    await file.write([bytes], 0)
    await file.close()
  }
  await write(journalPath(DIRECTORY), journal)
  for (const [name, text] of Object.entries(segments)) await write(`${DIRECTORY}/${name}`, Buffer.from(text))
  return fs
}

async function replayed(fs: MemoryFileSystem): Promise<Segments> {
  await replayJournal(fs, DIRECTORY)
  deepEqual(await fs.sizeOf(journalPath(DIRECTORY)), undefined)
  const segments: Segments = {}
  for (const name of NAMES) {
    const text = await loadText(fs, `${DIRECTORY}/${name}`)
    if (text !== undefined) segments[name] = text
  }
  return segments
}

const A1: Append = ['a', 0, 'a1']
const A2: Append = ['a', 2, 'a2']
const B1: Append = ['b', 0, 'b1']
const EMPTY = { a: '', b: '' }
const WHOLE = journalOf([A1, A2, B1])
const FIRST_END = journalOf([A1]).length
const SECOND_END = journalOf([A1, A2]).length

const FRAME_ROWS: Readonly<Record<string, readonly [journal: Buffer, after: Segments]>> = {
  'stops at the zeros of reserved space': [Buffer.concat([journalOf([A1]), Buffer.alloc(99)]), { a: 'a1', b: '' }],
  'finds nothing in a journal that is only reserved': [Buffer.alloc(99), EMPTY],
  'stops at a frame with an incomplete header': [WHOLE.subarray(0, FIRST_END + 5), { a: 'a1', b: '' }],
  'stops at a frame with incomplete entries': [WHOLE.subarray(0, SECOND_END - 1), { a: 'a1', b: '' }],
  'stops at a wrong CRC, although the next frame is intact': [
    Buffer.from(WHOLE.with(SECOND_END - 1, 0)),
    { a: 'a1', b: '' },
  ],
  'takes every frame of the current generation': [WHOLE, { a: 'a1a2', b: 'b1' }],
  'skips the appends of an erased name': [journalOf([A1, A2, B1], { erased: 'a' }), { a: '', b: 'b1' }],
  // In these two, the frame of A2 refers to the place that now has the name b, and would follow B1.
  'stops at a frame of an earlier generation': [
    overwritten(WHOLE, journalOf([B1], { generation: 2 })),
    { a: '', b: 'b1' },
  ],
  'stops at a frame of a later generation': [
    overwritten(journalOf([A1, A2], { generation: 2 }), journalOf([B1])),
    { a: '', b: 'b1' },
  ],
}

for (const [name, [journal, after]] of Object.entries(FRAME_ROWS))
  test(`a replay ${name}`, async () => deepEqual(await replayed(await diskWith(journal, EMPTY)), after))

/** Two appends that follow each other, and one after bytes that went to the segment directly. */
const LATER = journalOf([A2, ['a', 4, 'a3'], ['a', 8, 'a5'], B1])

const SEGMENT_ROWS: Readonly<Record<string, readonly [before: Segments, after: Segments]>> = {
  'does not create a missing segment': [{}, {}],
  'leaves a segment that ends below its appends': [{ a: 'a' }, { a: 'a' }],
  'completes a segment up to the first append that does not follow directly': [{ a: 'a1' }, { a: 'a1a2a3' }],
  'completes a segment that ends inside an append': [{ a: 'a1a2a' }, { a: 'a1a2a3' }],
  'completes a segment that has the bytes between two appends': [{ a: 'a1a2a3a4' }, { a: 'a1a2a3a4a5' }],
  'leaves a segment that differs from the append in which it ends': [{ a: 'a1a2x' }, { a: 'a1a2x' }],
  'leaves a segment that reaches beyond its appends, whatever it holds': [{ a: 'x1x2x3x4x5x6' }, { a: 'x1x2x3x4x5x6' }],
}

for (const [name, [before, after]] of Object.entries(SEGMENT_ROWS))
  test(`a replay ${name}, and continues with the next`, async () =>
    deepEqual(await replayed(await diskWith(LATER, { ...before, b: '' })), { ...after, b: 'b1' }))

test('a replay that cannot extend a segment fails, keeps the journal, and can be repeated', async () => {
  const fs = await diskWith(WHOLE, EMPTY)
  fs.failWhen = ({ name, path }) => (name === 'write' && path.endsWith('/b') ? new Error('ENOSPC') : undefined)
  await rejects(replayJournal(fs, DIRECTORY), { kind: 'storage' })
  ok(await fs.sizeOf(journalPath(DIRECTORY)))
  fs.failWhen = () => undefined
  deepEqual(await replayed(fs), { a: 'a1a2', b: 'b1' })
})

test('nothing is replayed into a directory with the marker of a clean stop', async () => {
  const fs = await diskWith(WHOLE, EMPTY)
  await saveCleanShutdown(fs, DIRECTORY, -1)
  deepEqual(await replayed(fs), EMPTY)
})
