/** Gives the reset markers of earlier releases a delete horizon, in the segment files of a stopped broker or node. */
import { existsSync } from 'node:fs'
import { constants, copyFile, type FileHandle, open, readdir, rename, rm, stat } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { messageOf } from '../core/errors.ts'
import { readBatchHeader } from '../kafka/protocol/batches/batch-header.ts'
import { HEADER_BYTES, LOG_OVERHEAD_BYTES, magicAt, sizeAt } from '../kafka/protocol/batches/batch-layout.ts'
import { stopsKafkaCleaner, withDeleteHorizon } from '../kafka/protocol/batches/reset-marker.ts'
import { verifyBatch } from '../kafka/protocol/batches/verify-batch.ts'
import { lockDirectory } from './directory-lock.ts'
import { seesKafkaLocks } from './file-lock.ts'

const SEGMENT_NAME = /^\d{20}\.log$/
const READ_BYTES = 256 * 1024

interface Repair {
  readonly offset: number
  readonly position: number
  readonly bytes: Buffer
}

/** Resolves to the offsets of the affected markers. A dry run takes no lock, so the broker may be running. */
export async function repairResetMarkers(
  partitionDirectory: string,
  { dryRun }: { readonly dryRun: boolean },
): Promise<number[]> {
  const logDirectory = dirname(resolve(partitionDirectory))
  if (!existsSync(join(logDirectory, 'meta.properties')))
    throw new Error(`${partitionDirectory} is not a partition directory. Name one such as LOG_DIR/orders-0`)
  // A running broker would keep appending to the file that the repair replaces, and those records would be lost.
  if (!dryRun && !(await seesKafkaLocks()))
    throw new Error('this platform cannot detect a running broker. Run the repair on a system with glibc')
  const unlock = dryRun ? undefined : await lockDirectory(logDirectory)
  try {
    const offsets: number[] = []
    for (const name of (await readdir(partitionDirectory)).filter(name => SEGMENT_NAME.test(name)).sort()) {
      const segment = join(partitionDirectory, name)
      const repairs = await findRepairs(segment)
      if (!dryRun && repairs.length > 0) await replaceSegment(segment, repairs)
      for (const { offset } of repairs) offsets.push(offset)
    }
    return offsets
  } finally {
    await unlock?.()
  }
}

async function findRepairs(segment: string): Promise<Repair[]> {
  const file = await open(segment)
  try {
    const repairs: Repair[] = []
    for await (const { position, sizeBytes } of affectedBatches(file)) {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(sizeBytes), 0, sizeBytes, position)
      // The broker truncates an incomplete last batch when it starts.
      if (bytesRead < sizeBytes) break
      const header = readBatchHeader(buffer, 0)
      // A new CRC would hide damage.
      verifyBatch(buffer, header)
      repairs.push({ offset: header.baseOffset, position, bytes: withDeleteHorizon(buffer, header) })
    }
    return repairs
  } catch (error) {
    throw new Error(`cannot read ${segment}: ${messageOf(error)}`)
  } finally {
    await file.close()
  }
}

async function* affectedBatches(file: FileHandle): AsyncGenerator<{ position: number; sizeBytes: number }> {
  const buffer = Buffer.alloc(READ_BYTES)
  for (let start = 0; ;) {
    const { bytesRead } = await file.read(buffer, 0, READ_BYTES, start)
    if (bytesRead < HEADER_BYTES) return
    let next = 0
    while (next + HEADER_BYTES <= bytesRead) {
      const sizeBytes = sizeAt(buffer, next)
      // Zeros follow the last batch of a preallocated segment.
      if (sizeBytes === LOG_OVERHEAD_BYTES) return
      if (sizeBytes < LOG_OVERHEAD_BYTES) throw new Error(`the batch at byte ${start + next} has a negative size`)
      const isOldFormat = [0, 1].includes(magicAt(buffer, next))
      if (!isOldFormat && stopsKafkaCleaner(readBatchHeader(buffer, next))) yield { position: start + next, sizeBytes }
      next += sizeBytes
    }
    start += next
  }
}

/** Changes a copy and renames it, so that a crash leaves either the old segment or the new one. */
async function replaceSegment(segment: string, repairs: readonly Repair[]): Promise<void> {
  // A broker removes files with this suffix when it starts.
  const copy = `${segment}.deleted`
  const { uid, gid, atime, mtime } = await stat(segment)
  try {
    await copyFile(segment, copy, constants.COPYFILE_FICLONE)
    await changeDurably(copy, 'r+', async file => {
      for (const { position, bytes } of repairs) await file.write(bytes, 0, bytes.length, position)
      await file.chown(uid, gid)
      await file.utimes(atime, mtime)
    })
    await rename(copy, segment)
  } finally {
    await rm(copy, { force: true })
  }
  await changeDurably(dirname(segment), 'r')
}

async function changeDurably(path: string, flags: string, change?: (file: FileHandle) => Promise<void>): Promise<void> {
  const file = await open(path, flags)
  try {
    await change?.(file)
    await file.sync()
  } finally {
    await file.close()
  }
}
