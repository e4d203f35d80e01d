/** Files of record batches: what became of transactions, and damage that is told rather than printed. */
import { deepStrictEqual, rejects } from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { type FileBatch, TailFile } from './commands/tail/tail-file.ts'

let folder: string
let whole: Buffer
before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'lockstep-tail-'))
  whole = await readFile(new URL('fakes/cut-off.log', import.meta.url))
})
after(() => rm(folder, { recursive: true }))

async function opened(bytes: Buffer): Promise<TailFile> {
  const path = join(folder, 'tail.log')
  await writeFile(path, bytes)
  return await TailFile.open(path)
}

async function batchesOf(file: TailFile): Promise<FileBatch[]> {
  const batches: FileBatch[] = []
  for await (const batch of file.batches()) batches.push(batch)
  return batches
}

test('a transaction ends with the next marker of its producer, and is open without one', async () => {
  const file = await opened(whole)
  const found = (await batchesOf(file)).map(batch => [
    batch.header.baseOffset,
    batch.header.lastOffset,
    file.endOf(batch),
  ])
  deepStrictEqual(found, [
    [8, 9, 'open'],
    [10, 10, 'aborted'],
    [11, 11, 'open'],
    [12, 12, 'open'],
  ])
})

test('a file that is cut short or damaged is refused, wherever that is', async () => {
  for (const length of [1, 60, whole.length - 1])
    await rejects(opened(whole.subarray(0, length)), /tail\.log: |middle of a batch/)
  const wrong = Buffer.from(whole)
  wrong.writeInt32BE(2_000_000_000, 8)
  await rejects(opened(wrong), /has an invalid size/)
  const flipped = Buffer.from(whole)
  flipped[70] = (flipped[70] ?? 0) ^ 1
  const file = await opened(flipped)
  const [first] = await batchesOf(file)
  await rejects(async () => first && file.decode(first, () => true), /tail\.log: .*CRC/)
})
