/** The one reader of files that users supply: properties, filters, key stores, tokens, users and keys. */
import { isUtf8 } from 'node:buffer'
import { closeSync, constants, fstatSync, openSync, readSync, type Stats } from 'node:fs'
import { open } from 'node:fs/promises'

/** Large enough for a system's CA bundle and for 10,000 hashed passwords. */
export const USER_FILE_BYTES_MAX: number = 4 * 1024 * 1024
const CHUNK_BYTES = 16 * 1024

/** A file cannot be read. The message names the path and the cause, and never quotes the content. */
export class UserFileError extends Error {
  /** The cause, without the path. */
  readonly reason: string
  /** The system's error code, such as ENOENT. */
  readonly code: string | undefined

  constructor(path: string, reason: string, code?: string) {
    super(`cannot read ${path}: ${reason}`)
    this.name = 'UserFileError'
    this.reason = reason
    this.code = code
  }
}

/** Reads a regular file. A pipe or a device is refused, because it could block a running node. */
export async function readUserFile(path: string): Promise<Buffer> {
  try {
    await using file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK)
    const stats = await file.stat()
    checkBeforeReading(path, stats)
    if (!stats.isFile()) throw new UserFileError(path, 'it is not a regular file')
    const chunks: Buffer[] = await file.createReadStream({ end: USER_FILE_BYTES_MAX }).toArray()
    return withinLimit(path, Buffer.concat(chunks))
  } catch (error) {
    throw explained(path, error)
  }
}

/** Reads a regular file as text, see `decodeUserText`. */
export const readUserText = async (path: string): Promise<string> => decodeUserText(await readUserFile(path))

/** Like `readUserText`, for commands and start-up. It may block, so it also accepts pipes such as /dev/stdin. */
export function readUserTextSync(path: string): string {
  let file: number | undefined
  try {
    file = openSync(path, 'r')
    checkBeforeReading(path, fstatSync(file))
    const chunks: Buffer[] = []
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES)
    for (let [length, count] = [0, -1]; count !== 0 && length <= USER_FILE_BYTES_MAX; length += count) {
      count = readSync(file, chunk)
      chunks.push(Buffer.from(chunk.subarray(0, count)))
    }
    return decodeUserText(withinLimit(path, Buffer.concat(chunks)))
  } catch (error) {
    throw explained(path, error)
  } finally {
    if (file !== undefined) closeSync(file)
  }
}

/** Reads a stream such as standard input to its end, as text. It stops reading at the limit. */
export async function readUserStream(name: string, stream: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = []
  let length = 0
  try {
    for await (const chunk of stream) {
      chunks.push(chunk)
      length += chunk.length
      if (length > USER_FILE_BYTES_MAX) throw new UserFileError(name, TOO_LARGE)
    }
  } catch (error) {
    throw explained(name, error)
  }
  return decodeUserText(Buffer.concat(chunks))
}

/**
 * Decodes UTF-8 or UTF-16, with or without a byte order mark. Anything else is read as ISO 8859-1, the encoding of
 * Java's properties files. Every line of the result ends with "\n". Concatenated files can have a mark on any line.
 */
export function decodeUserText(bytes: Buffer): string {
  return decoded(bytes)
    .replace(/\r\n?/g, '\n')
    .replace(/^\uFEFF+/gm, '')
}

function decoded(bytes: Buffer): string {
  const [first, second] = bytes
  if ((first === 0xff && second === 0xfe) || second === 0) return new TextDecoder('utf-16le').decode(bytes)
  if ((first === 0xfe && second === 0xff) || first === 0) return new TextDecoder('utf-16be').decode(bytes)
  return bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1')
}

const TOO_LARGE = `it is larger than the limit of ${USER_FILE_BYTES_MAX / 1024 / 1024} MiB`

function checkBeforeReading(path: string, stats: Stats): void {
  if (stats.isDirectory()) throw new UserFileError(path, 'it is a directory')
  if (stats.size > USER_FILE_BYTES_MAX) throw new UserFileError(path, TOO_LARGE)
}

/** A pipe has no size, and a file can grow after its size was checked. */
function withinLimit(path: string, bytes: Buffer): Buffer {
  if (bytes.length > USER_FILE_BYTES_MAX) throw new UserFileError(path, TOO_LARGE)
  return bytes
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'no such file',
  ENOTDIR: 'no such file',
  EACCES: 'permission denied',
  ENAMETOOLONG: 'the path is too long',
}

function explained(path: string, error: unknown): UserFileError {
  if (error instanceof UserFileError) return error
  const { code = 'unknown error' } = error as NodeJS.ErrnoException
  return new UserFileError(path, `${REASONS[code] ?? 'it cannot be opened'} (${code})`, code)
}
