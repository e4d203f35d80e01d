/** An exclusive lock that the kernel holds on an open file, until the file is closed or the process ends. */
import { spawnSync } from 'node:child_process'

/**
 * Returns false if another descriptor holds the lock, in whichever process or container. On Linux this is an open file
 * description lock, which conflicts with the fcntl lock of a Kafka broker. The addon has no build for musl.
 */
export async function tryLockFile(descriptor: number): Promise<boolean> {
  const addon = await import('fs-native-extensions').catch(error => {
    if (error.code !== 'ADDON_NOT_FOUND') throw error
  })
  return addon ? addon.tryLock(descriptor) : tryLockWithFlock(descriptor)
}

/**
 * Uses the `flock` command of BusyBox or util-linux. The lock belongs to the inherited descriptor, so it outlives the
 * command. It conflicts only with other locks of its kind.
 */
export function tryLockWithFlock(descriptor: number): boolean {
  const { status, stderr, error } = spawnSync('flock', ['-n', '3'], { stdio: ['ignore', 'ignore', 'pipe', descriptor] })
  if (error) throw new Error(`this platform needs the flock command on the PATH (${error.message})`)
  if (status === 0) return true
  if (status === 1 && stderr.length === 0) return false
  throw new Error(`flock failed: ${stderr.toString().trim()}`)
}
