import { messageOf } from '../core/errors.ts'
import { readUserStream, readUserTextSync } from '../core/user-file.ts'
import { UsageError } from './usage-error.ts'

/** Reads a file that an option names. A file that cannot be read is a usage error. */
export function readArgumentFile(path: string): string {
  try {
    return readUserTextSync(path)
  } catch (error) {
    throw new UsageError(messageOf(error))
  }
}

/** /dev/stdin cannot be opened if it is a socket, as it is for a child process of Node. */
export const readStdin = (): Promise<string> =>
  readUserStream('stdin', process.stdin).catch(error => Promise.reject(new UsageError(messageOf(error))))
