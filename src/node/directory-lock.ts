/** One process per data directory: a kernel lock on the `.lock` file, which also names the process that holds it. */
import { closeSync, constants, fstatSync, ftruncateSync, openSync, readFileSync, statSync, writeSync } from 'node:fs'
import { mkdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf } from '../core/errors.ts'
import { PRIVATE_DIRECTORY_MODE } from '../core/private-modes.ts'
import { tryLockFile } from './file-lock.ts'

/**
 * Locks the directory (created if absent); resolves to the function that unlocks it. Rejects if another process holds
 * it.
 */
export async function lockDirectory(directory: string): Promise<() => Promise<void>> {
  await mkdir(directory, { recursive: true, mode: PRIVATE_DIRECTORY_MODE })
  const path = join(directory, '.lock')
  for (;;) {
    // Not a FileHandle: the garbage collector would close it, and so release the lock.
    const descriptor = openSync(path, constants.O_RDWR | constants.O_CREAT)
    let isHeld = false
    try {
      await acquire(descriptor, directory)
      // The previous holder may have removed the file after it was opened here. A lock on that file excludes no
      // process.
      isHeld = isFileAt(path, descriptor)
    } finally {
      if (!isHeld) closeSync(descriptor)
    }
    if (isHeld) return unlocker(path, descriptor)
  }
}

async function acquire(descriptor: number, directory: string): Promise<void> {
  const isLocked = await tryLockFile(descriptor).catch(error => {
    throw new Error(`cannot lock the data directory ${directory}, which must support file locks: ${messageOf(error)}`)
  })
  const holder = readFileSync(descriptor, 'utf8')
  const pid = Number(holder.split(' ')[0])
  const own = await identityOf(process.pid)
  const inUse = (by: string): Error =>
    new Error(`the data directory ${directory} is in use by ${by}. Stop that process, or use another directory`)
  const isVisible = pid > 0 && isAlive(pid) && (await identityOf(pid)) === holder
  // An earlier release may hold no kernel lock. Only the file's content then shows that this node must refuse to start.
  if (isVisible && (!isLocked || holder !== own)) throw inUse(`process ${pid}`)
  if (!isLocked) throw inUse(pid > 0 ? `process ${pid} of another container or host` : 'a Kafka broker or another node')
  ftruncateSync(descriptor)
  writeSync(descriptor, own, 0)
}

function unlocker(path: string, descriptor: number): () => Promise<void> {
  let unlocked: Promise<void> | undefined
  const unlock = async (): Promise<void> => {
    try {
      // The file is removed while it is still locked. Afterwards it could be the next holder's.
      if (isFileAt(path, descriptor)) await rm(path, { force: true })
    } finally {
      closeSync(descriptor)
    }
  }
  return () => (unlocked ??= unlock())
}

function isFileAt(path: string, descriptor: number): boolean {
  const opened = fstatSync(descriptor, { bigint: true })
  const named = statSync(path, { bigint: true, throwIfNoEntry: false })
  return named?.dev === opened.dev && named.ino === opened.ino
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/**
 * Process id and, where the system tells it, the time of its start: process ids are used again. A zombie holds nothing.
 */
async function identityOf(pid: number): Promise<string> {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '')
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return fields[0] === 'Z' ? `${pid} ended` : `${pid} ${fields[19] ?? ''}`
}
