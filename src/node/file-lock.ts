/** An exclusive lock that the kernel holds on an open file, until the file is closed or the process ends. */
import { spawnSync } from 'node:child_process'

/** The addon has no build for musl. */
async function loadAddon(): Promise<typeof import('fs-native-extensions') | undefined> {
  try {
    return await import('fs-native-extensions')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ADDON_NOT_FOUND') return undefined
    throw error
  }
}

/** True if `tryLockFile` fails on a file that a Kafka broker has locked. */
export const seesKafkaLocks = async (): Promise<boolean> => (await loadAddon()) !== undefined

/**
 * Returns false if another descriptor holds the lock, in whichever process or container. On Linux this is an open file
 * description lock, which conflicts with the fcntl lock of a Kafka broker.
 */
export async function tryLockFile(descriptor: number): Promise<boolean> {
  const addon = await loadAddon()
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
