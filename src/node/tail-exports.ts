/**
 * Keeps what restores cut off as files: segments as Kafka writes them, which its tools read too. Made by the
 * composition root for the link engine.
 */
import { access, constants, mkdir, open, rename, rm, rmdir, unlink } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import type { ExportFiles } from '../broker/replica/hidden-exports.ts'
import { PRIVATE_DIRECTORY_MODE, PRIVATE_FILE_MODE } from '../core/private-modes.ts'
import { checkExportRemoval, type ExportEvidence } from '../core/vocabulary/evidence.ts'
import type { ExportedTail, TailExports } from '../core/vocabulary/tail-export.ts'

/** The default lies beside the data directory, because Kafka takes every directory among its logs for one. */
export const exportDirectoryOf = (configured: string | undefined, dataDirectory: string): string =>
  configured ?? `${resolve(dataDirectory)}-exports`

export function tailExports(exportDirectory: string): TailExports & Pick<ExportFiles, 'discard'> {
  const pathOf = ({ topic, partition, baseOffset, timeMs }: ExportedTail) => {
    const when = new Date(timeMs).toISOString().replaceAll(/[:.]/g, '-')
    const name = `${String(baseOffset).padStart(20, '0')}.log`
    return join(exportDirectory, `${topic}-${when}`, String(partition), name)
  }
  return {
    pathOf,
    write: (tail, batches) => createFile(pathOf(tail), batches),
    discard: (tail, evidence) => discardFile(pathOf(tail), evidence),
    assertWritable: () => assertWritable(resolve(exportDirectory)),
  }
}

/** A missing directory needs a writable parent. The trailing slash makes a file fail. */
const assertWritable = (directory: string): Promise<void> =>
  access(`${directory}/`, constants.W_OK | constants.X_OK).catch(async error => {
    if (error.code !== 'ENOENT') throw error
    await assertWritable(dirname(directory))
  })

/** Under another name until it is whole. */
async function createFile(path: string, batches: AsyncIterable<Buffer> | Iterable<Buffer>): Promise<void> {
  const directory = dirname(path)
  await mkdir(directory, { recursive: true, mode: PRIVATE_DIRECTORY_MODE })
  const unfinished = `${path}.part`
  // A file that an interrupted attempt has left would keep its mode.
  await rm(unfinished, { force: true })
  const file = await open(unfinished, 'w', PRIVATE_FILE_MODE)
  try {
    // Unlike `write`, this fails if the disk takes only a part.
    for await (const bytes of batches) await file.appendFile(bytes)
    await file.sync()
    await rename(unfinished, path)
  } catch (error) {
    await unlink(unfinished).catch(() => {})
    throw error
  } finally {
    await file.close()
  }
  await syncDirectory(directory)
}

async function discardFile(path: string, evidence: ExportEvidence): Promise<void> {
  checkExportRemoval(path, evidence)
  await unlink(path)
  // The directory of the topic can have other partitions.
  for (const directory of [dirname(path), dirname(dirname(path))]) await rmdir(directory).catch(() => {})
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path)
  await directory.sync()
  await directory.close()
}
