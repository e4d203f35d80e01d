/** Identifies where the lock of a data directory is valid. A joined node reads it when it starts. */
import { readFile, readlink, stat } from 'node:fs/promises'

/**
 * The machine boot, the process namespace and the directory itself. Holding the lock proves that an earlier process
 * of the same scope has ended. It proves nothing about a copy of the directory, or about another container, whose
 * process may be of a release that takes no kernel lock. Returns undefined on systems that do not report these.
 */
export async function lockScope(directory: string): Promise<string | undefined> {
  try {
    const boot = await readFile('/proc/sys/kernel/random/boot_id', 'utf8')
    const { dev, ino } = await stat(directory, { bigint: true })
    return `${boot.trim()} ${await readlink('/proc/self/ns/pid')} ${dev}:${ino}`
  } catch {
    return undefined
  }
}
